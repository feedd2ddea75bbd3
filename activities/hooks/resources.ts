/** Resources shared by all hooks in the process: connection pools, the Secret cache and the allowed kinds. */
import type { KubernetesClient } from '../../kubernetes/client.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import { AddressPolicy, type AddressRules } from './http/addresses.ts';
import { HookAgents } from './http/agents.ts';
import { SecretReader } from './secrets.ts';

interface HookAccessPolicy {
  /** Defaults to denying only DENIED_BY_DEFAULT. */
  addresses?: AddressRules;
  /** Kinds other than Pod that the `kubernetes` provider may read and patch. */
  kinds?: readonly ResourceType[];
}

export function createHookResources(client: KubernetesClient, { addresses, kinds = [] }: HookAccessPolicy = {}) {
  return {
    agents: new HookAgents(new AddressPolicy(addresses)),
    kinds: new Map(kinds.map((type) => [`${type.group}/${type.version}/${type.kind}`, type])),
    secrets: new SecretReader(client, Date.now),
  };
}
