/** Resources shared by all hooks in the process: connection pools, the Secret cache and the allowed kinds. */
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { type Environment, ProxySettings } from '../../kubernetes/proxy.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import { AddressPolicy, type AddressRules } from './http/addresses.ts';
import { HookAgents } from './http/agents.ts';
import type { Endpoint } from './http/endpoints.ts';
import { Logins } from './logins.ts';
import { SecretReader } from './secrets.ts';

interface HookAccessPolicy {
  /** Defaults to denying only DENIED_BY_DEFAULT. */
  addresses?: AddressRules;
  deniedEndpoints?: readonly Endpoint[];
  /** Kinds other than Pod that the `kubernetes` provider may read and patch. */
  kinds?: readonly ResourceType[];
  /** Selects the proxy. Defaults to no proxy. */
  env?: Environment;
}

export function createHookResources(client: KubernetesClient, access: HookAccessPolicy = {}) {
  const { addresses, deniedEndpoints, kinds = [], env = {} } = access;
  const agents = new HookAgents({
    policy: new AddressPolicy(addresses),
    deniedEndpoints,
    proxies: new ProxySettings(env),
  });
  const monotonicMs = (): number => performance.now();
  return {
    agents,
    kinds: new Map(kinds.map((type) => [`${type.group}/${type.version}/${type.kind}`, type])),
    logins: new Logins(monotonicMs),
    tokens: new Map(),
    secrets: new SecretReader(client, monotonicMs),
  };
}
