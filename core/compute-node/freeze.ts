/**
 * Decides whether a backup may freeze a guest. A freeze that did not end is remembered twice: by the agent, which needs no
 * controller for that, and in the VM's status, which outlasts the disk. See docs/adr/0025-vm-pod.md.
 */
import type { FreezeSpec } from '../../crds/compute/guest-agent.ts';
import type { Consistency } from './snapshot.ts';

/** Controller to agent. */
export interface FreezePolicy extends FreezeSpec {
  unendedFreeze?: string;
}

/**
 * While the boot lasts, the guest owes an answer to a freeze that is `awaited`, has confirmed one that is `held`, and has stayed
 * frozen for too long if it is `stuck`. `ended` and `failed` are final.
 */
export const FREEZE_STATES = ['awaited', 'held', 'stuck', 'ended', 'failed'] as const;

/** Agent to controller. It is stored with the disk before the guest is asked, and moves with the guest. */
export interface FreezeRecord {
  /** Also identifies the freeze. */
  startedAt: string;
  bootCount: number;
  state: (typeof FREEZE_STATES)[number];
}

/** When the freeze began that has not ended well, unless the owner has acknowledged it. */
export function findUnendedFreeze(
  { unendedFreeze, acknowledgedHang }: FreezePolicy,
  record: FreezeRecord | undefined,
): string | undefined {
  const remembered = unendedFreeze === acknowledgedHang ? undefined : unendedFreeze;
  // An undone restore brings back the record of an earlier freeze.
  if (record === undefined || record.startedAt < (remembered ?? '')) return remembered;
  const isHealthy = record.state === 'ended' || record.state === 'held';
  return isHealthy || record.startedAt === acknowledgedHang ? undefined : record.startedAt;
}

export const explainSuspension = (startedAt: string): string =>
  `The freeze of ${startedAt} did not end in time, so backups take none and are crash-consistent. To allow it again, set the ComputeNode's spec.freeze.acknowledgedHang to "${startedAt}". To do without it, set spec.freeze.enabled to false`;

/** What a backup reports if it may not freeze the guest. */
export function forbidFreeze(policy: FreezePolicy, record: FreezeRecord | undefined): Consistency | undefined {
  const consistency = 'Crash';
  if (policy.enabled === false)
    return { consistency, freezeReason: 'Disabled', freezeError: "The ComputeNode's spec.freeze.enabled is false" };
  const startedAt = findUnendedFreeze(policy, record);
  if (startedAt === undefined) return undefined;
  return { consistency, freezeReason: 'Suspended', freezeError: explainSuspension(startedAt) };
}
