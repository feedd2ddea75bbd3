/** Registers Releases. */

import { AddressPolicy } from '../../activities/hooks/http/addresses.ts';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { ConnectionGuard } from '../../activities/hooks/http/guard.ts';
import { createReleaseActivities } from '../../activities/release/activities.ts';
import { createMemberClusters } from '../../activities/release/clusters/registry.ts';
import type { MemberClusters } from '../../activities/release/clusters/types.ts';
import { connectRelease, type ReleasePorts, releaseClusterIndexes } from '../../activities/release/ports.ts';
import { restoreBareFields } from '../../core/release/bare-fields.ts';
import type { Release } from '../../crds/release/release.ts';
import { createKubernetesClient } from '../../kubernetes/client.ts';
import { Credentials } from '../../kubernetes/credentials.ts';
import { pause } from '../../kubernetes/deadline.ts';
import { ProxySettings } from '../../kubernetes/proxy.ts';
import { releases } from '../../kubernetes/resource-types.ts';
import { NAMESPACE_LIMITS } from '../../kubernetes/response-limits.ts';
import { RELEASE_QUEUE } from '../../workflows/queues.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { exposeAttention, type JudgedObject } from '../metrics/attention.ts';
import { createCommandHistory } from '../rebuild/signal-task.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onEveryReplica, onLeader } from '../tasks.ts';
import { readTemporalOptions } from '../temporal/settings.ts';
import { readVersion } from '../version.ts';
import { createReleaseController } from './controller.ts';
import { exposeReleaseMetrics } from './metrics.ts';
import { warnAboutMisconfigured } from './misconfigured-warnings.ts';

const KEEP_ALIVE_MS = 30_000;
const REMOTE_WRITES = { qps: 100, burst: 200 };

export function setUpReleases(context: FeatureContext): Feature {
  const { caches } = context;
  const store = caches.watch(releases, {
    clusterIndexes: releaseClusterIndexes,
    trim: (release) => noteBareSelector(restoreBareFields(release)),
  });
  const memberClusters = setUpMemberClusters(context);
  const ports = { ...withRejectedStatusEvents(context.ports), releases: store, memberClusters };
  exposeReleaseMetrics(ports.metrics.registry, ports.metrics.mode, store);
  const workloads = [ports.stores.gameDeployments, ports.stores.gameStatefulSets, ...context.workloadStores];
  // Only this feature has the stores of all kinds with that condition.
  exposeAttention(
    ports.metrics.registry,
    () => [...workloads, store].flatMap((each): JudgedObject[] => each.list()),
    ports.nowMs,
  );
  return {
    tasks: [
      onEveryReplica('member-connections', (signal) => keepConnected(ports, signal)),
      onLeader('stray-member-warnings', () => warnAboutMisconfigured(ports, workloads)),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, store)),
    ],
    workers: ({ client }) => [
      { taskQueue: RELEASE_QUEUE, activities: createReleaseActivities({ ...ports, ...createCommandHistory(client) }) },
    ],
    controllers: () => [createReleaseController(ports)],
  };
}

/** Any replica may get the next activity, so each keeps the caches of all members. */
async function keepConnected(ports: ReleasePorts, signal: AbortSignal): Promise<void> {
  const touch = (release: Release): void => void connectRelease(ports, release);
  const unsubscribe = ports.releases.onChange(({ object }) => touch(object));
  while (!signal.aborted) {
    ports.releases.list().forEach(touch);
    await pause(KEEP_ALIVE_MS, signal);
  }
  unsubscribe();
}

/** Connects Releases to the namespaces of their members, under the network rules of hooks. */
function setUpMemberClusters({ config, ports, onStop }: FeatureContext): MemberClusters {
  const { addresses, endpointRules } = config.hooks;
  const deniedEndpoints = expandEndpointRules(endpointRules, readTemporalOptions(config).address);
  const { env } = process;
  const userAgent = `holdfast/${readVersion()}`;
  const credentials = new Credentials({ kubeconfigPath: config.kubeconfigPath, context: config.context, env });
  onStop(() => credentials.close());
  const readOwnOrigin = async (): Promise<string> => (await credentials.current()).origin;
  const clusters = createMemberClusters({
    confinement: config.namespaces && { namespaces: config.namespaces, readOwnOrigin },
    client: ports.client,
    log: ports.log,
    guard: new ConnectionGuard(new AddressPolicy(addresses), deniedEndpoints),
    proxies: new ProxySettings(env),
    createClient: (kubeconfigText, lookup) =>
      createKubernetesClient({
        kubeconfigText,
        lookup,
        env,
        userAgent,
        writes: REMOTE_WRITES,
        responseLimits: NAMESPACE_LIMITS,
      }),
  });
  onStop(() => clusters.stop());
  return clusters;
}
