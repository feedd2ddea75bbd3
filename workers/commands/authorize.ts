/** Reads what decides whether a Command may be carried out. */
import { findPolicyGap } from '../../core/commands/policy.ts';
import { COMMAND_POLICY } from '../../crds/api.ts';
import type { Command } from '../../crds/command.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import {
  admissionPolicies,
  admissionPolicyBindings,
  type ObjectRef,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';

/** The controller may not read the kinds that it does not manage. */
export const readIfAllowed = (
  client: KubernetesClient,
  type: ResourceType,
  ref: ObjectRef,
): Promise<KubernetesObject | undefined> =>
  findObject(client, type, ref).catch((error: unknown) => {
    if (!isApiError(error, 'forbidden')) throw error;
    return undefined;
  });

export async function readPolicyGap(client: KubernetesClient, command: Command): Promise<string | undefined> {
  const [policy, binding] = await Promise.all([
    readIfAllowed(client, admissionPolicies, { name: COMMAND_POLICY }),
    readIfAllowed(client, admissionPolicyBindings, { name: COMMAND_POLICY }),
  ]);
  return findPolicyGap(command, policy, binding);
}
