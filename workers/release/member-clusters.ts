/** Connects Releases to the namespaces of their members, under the network rules of hooks. */
import { AddressPolicy } from '../../activities/hooks/http/addresses.ts';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { ConnectionGuard } from '../../activities/hooks/http/guard.ts';
import { createMemberClusters } from '../../activities/release/clusters/registry.ts';
import type { MemberClusters } from '../../activities/release/clusters/types.ts';
import { createKubernetesClient } from '../../kubernetes/client.ts';
import { ProxySettings } from '../../kubernetes/proxy.ts';
import type { FeatureContext } from '../feature.ts';
import { readTemporalOptions } from '../temporal/connection.ts';
import { readVersion } from '../version.ts';

const REMOTE_WRITES = { qps: 100, burst: 200 };

export function setUpMemberClusters({ config, ports, onStop }: FeatureContext): MemberClusters {
  const { addresses, endpointRules } = config.hooks;
  const deniedEndpoints = expandEndpointRules(endpointRules, readTemporalOptions(config).address);
  const { env } = process;
  const userAgent = `holdfast/${readVersion()}`;
  const clusters = createMemberClusters({
    client: ports.client,
    log: ports.log,
    guard: new ConnectionGuard(new AddressPolicy(addresses), deniedEndpoints),
    proxies: new ProxySettings(env),
    createClient: (kubeconfigText, lookup) =>
      createKubernetesClient({ kubeconfigText, lookup, env, userAgent, writes: REMOTE_WRITES }),
  });
  onStop(() => clusters.stop());
  return clusters;
}
