/** Chooses how a VM migrates, and to which node. */
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Candidate } from '../../../crds/compute/compute-node-status.ts';
import type { Migration, MigrationMode } from '../../../crds/compute/migration.ts';
import type { Cause } from '../../cause.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { withoutChange } from '../placement/change.ts';
import { usesHostCpu } from '../placement/cpu.ts';
import { place } from '../placement/place.ts';
import { MAX_MIGRATIONS_PER_NODE } from '../placement/reservations.ts';
import type { MigrationConstraints, PlacementInput } from '../placement/types.ts';
import { findLiveBlocker } from './eligibility.ts';

export const TOO_MANY_MIGRATIONS: Cause = {
  reason: 'TooManyMigrations',
  message: `Waiting for other moves: a node takes part in at most ${MAX_MIGRATIONS_PER_NODE} at a time`,
};

export interface MigrationAttempt {
  mode: MigrationMode;
  /** With the machine that the target gets. */
  vm: ComputeNode;
  constraints: MigrationConstraints;
}

/** In order of preference. A reboot applies a pending change of the spec, unless that may be what fails. */
function listAttempts(
  vm: PlacedVm,
  instance: Instance,
  { cause, strategy, sourceNode, failures }: Migration,
): MigrationAttempt[] {
  const unchanged = withoutChange(vm);
  const machines = (vm.status.refusedChange ?? failures) === undefined ? [vm, unchanged] : [unchanged, vm];
  const rebooting = (mode: MigrationMode): MigrationAttempt[] =>
    [...new Set(machines)].map((each) => ({ mode, vm: each, constraints: { sourceNode } }));
  if (instance.agent?.state !== 'running') {
    if (cause === 'Command') return rebooting('Stopped');
    // The disk takes no room from running VMs and may borrow quota. The VM grows on the new node, under its own quota.
    const needsRoom = cause === 'Start';
    return [
      { mode: 'Stopped', vm: needsRoom ? vm : unchanged, constraints: { sourceNode, isDiskOnly: true, needsRoom } },
    ];
  }
  if (strategy === 'Restart' || (strategy === 'LiveOrRestart' && findLiveBlocker(vm, instance)))
    return rebooting('Restart');
  const { accelerator, cpuVendor, cpuFingerprint, cpuSupport } = instance.runtime ?? {};
  const sameCpu = {
    accelerator,
    cpuVendor,
    ...(usesHostCpu(unchanged.spec.cpuModel) && { cpuFingerprint, cpuSupport }),
  };
  const live: MigrationAttempt = { mode: 'Live', vm: unchanged, constraints: { sourceNode, sameCpu } };
  return strategy === 'Live' ? [live] : [live, ...rebooting('Restart')];
}

export function placeTarget(
  vm: PlacedVm,
  instance: Instance,
  migration: Migration,
  readInput: (attempt: MigrationAttempt) => PlacementInput,
): { attempt: MigrationAttempt; allocation: Allocation; candidates: Candidate[] } | Cause {
  let failure = { reason: '', message: '' };
  for (const attempt of listAttempts(vm, instance, migration)) {
    const input = readInput(attempt);
    const result = place(input);
    if ('allocation' in result) return { attempt, ...result };
    // A wait for a turn is no reason to reboot the guest.
    const unlimited = place({ ...input, migration: { ...attempt.constraints, ignoresLimit: true } });
    if ('allocation' in unlimited) return TOO_MANY_MIGRATIONS;
    const { reason, message } = unlimited.candidates[0] ?? unlimited;
    const isUnknownNode = reason === 'NoNodes' && migration.requestedNode !== undefined;
    failure = {
      reason: unlimited.reason,
      message: isUnknownNode ? 'it does not exist, or has no ready node agent' : message,
    };
  }
  const { requestedNode } = migration;
  const subject = requestedNode === undefined ? 'No node can' : `Node ${requestedNode} cannot`;
  return { ...failure, message: `${subject} take the VM: ${failure.message}` };
}
