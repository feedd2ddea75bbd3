/** Decides whether the admission policy has checked a Command. */

import { COMMAND_POLICY } from '../../crds/api.ts';
import type { Command } from '../../crds/command.ts';
import type { KubernetesObject, ObjectMeta } from '../../crds/kubernetes.ts';
import { enforcesPolicy, type PolicyBindingSpec } from '../util/policy-binding.ts';
import { createdAtMs } from './lifetime.ts';

/** A ValidatingAdmissionPolicy or its binding. */
export interface PolicyObject extends KubernetesObject {
  metadata: ObjectMeta & { managedFields?: { time?: string; subresource?: string }[] };
  spec?: PolicyBindingSpec;
}

/** API servers load policies once a second, and the timestamps are whole seconds. */
const ACTIVATION_MS = 3_000;

/** Returns why the Command's user and permission are unverified, or undefined if they are verified. */
export function findPolicyGap(
  command: Command,
  policy: PolicyObject | undefined,
  binding: PolicyObject | undefined,
): string | undefined {
  if (policy === undefined || binding === undefined || !enforcesPolicy(binding.spec, COMMAND_POLICY))
    return `The admission policy ${COMMAND_POLICY} or its binding is missing or not enforced, so Commands cannot be authorized. \`holdfast install\` or the chart adds both`;
  const activeAtMs = Math.max(changedAtMs(policy), changedAtMs(binding)) + ACTIVATION_MS;
  if (createdAtMs(command) >= activeAtMs) return undefined;
  return `The Command was created before the admission policy ${COMMAND_POLICY} took effect: send it again`;
}

function changedAtMs({ metadata: { creationTimestamp = '', generation, managedFields = [] } }: PolicyObject): number {
  const edits =
    generation === 1 ? [] : managedFields.flatMap(({ time, subresource }) => (subresource ? [] : (time ?? [])));
  return Math.max(...[creationTimestamp, ...edits].map((time) => Date.parse(time)));
}
