/** Reads and writes `status.migration`. */
import type { Placement } from '../../../crds/compute/allocation.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Migration, MigrationPhase } from '../../../crds/compute/migration.ts';
import { isMover } from '../disks/mover.ts';
import { isOtherKey, TARGET_DISK_LOST, type TransferReport } from '../transfer.ts';

export const MIGRATION_IN_DOUBT = 'MigrationInDoubt';
/** The reason of a migration that a user has aborted. */
export const ABORTED = 'Aborted';
export const POD_REFUSED = 'PodRefused';

/** The phases of a migration that succeeds, from the reservation of its target to the last one before the commit. */
export const TRANSFER_PHASES: readonly MigrationPhase[] = ['Preparing', 'Copying', 'Switching', 'Yielded'];

/** After this many since a cordon, a VM stays on its node, or moves with a reboot. */
export const MAX_FAILURES = 3;

export const isLastLiveAttempt = ({ cause, strategy, failures }: Migration): boolean =>
  cause === 'Cordon' && strategy === 'LiveOrRestart' && failures === MAX_FAILURES - 1;

export const hasEnded = ({ phase }: Migration): boolean => phase === 'Completed' || phase === 'Failed';

/** True while either side may end up with the disk. */
export const isUndecided = (migration: Migration | undefined): boolean =>
  migration !== undefined && (TRANSFER_PHASES.includes(migration.phase) || migration.phase === 'Aborting');

/**
 * For a migration that was refused: true if the guest may have written to the claims of its data disks on the target. A take-back
 * returns the root disk and the memory to the moment of the handover, but not those disks.
 */
export const hasStaleMemory = (
  { mode, isForced, reason }: Pick<Migration, 'mode' | 'isForced' | 'reason'>,
  hasDataDisks: boolean,
): boolean => hasDataDisks && mode === 'Live' && (isForced === true || reason === TARGET_DISK_LOST.reason);

export interface Reports {
  source?: TransferReport;
  target?: TransferReport;
}

/** The key of the target that has the data. The status remembers it for a source that has lost its pod. */
export const expectedKey = (migration: Pick<Migration, 'targetKey'>, source?: TransferReport): string | undefined =>
  source?.targetKey ?? migration.targetKey;

/**
 * A target may not know that it has lost anything, and can refuse for any reason. One that returns with empty storage has
 * another key. One that refuses after it has told the source of its commit no longer has the disk either.
 */
export const hasLostDisk = (migration: Pick<Migration, 'targetKey'>, { source, target }: Reports): boolean =>
  target?.state !== 'accepted' &&
  (target?.reason === TARGET_DISK_LOST.reason ||
    (source?.state === 'accepted' && target?.state === 'refused') ||
    isOtherKey(expectedKey(migration, source), target?.targetKey));

/** If the target has lost the disk since it told the source, the source has the only copy. */
export const isCommitted = (migration: Pick<Migration, 'targetKey'>, reports: Reports): boolean =>
  [reports.source, reports.target].some((report) => report?.state === 'accepted') && !hasLostDisk(migration, reports);

export function activeMigration({ status }: ComputeNode): Migration | undefined {
  return status?.migration === undefined || hasEnded(status.migration) ? undefined : status.migration;
}

/** True from the reservation of the target to the end. A migration that is still Pending has changed nothing. */
export const hasMigrationBegun = (vm: ComputeNode): boolean => (activeMigration(vm)?.phase ?? 'Pending') !== 'Pending';

/** A migration off a cordoned node needs a pod there. So does a restore in place, which has deleted the one that was running. */
export const needsPodDespiteCordon = (vm: ComputeNode): boolean =>
  isMover(vm) ||
  activeMigration(vm) !== undefined ||
  (vm.status?.power?.observedSequence ?? 0) < (vm.status?.recovery?.powerSequence ?? 0);

export const msInPhase = ({ transitions }: Migration, nowMs: number): number =>
  nowMs - Date.parse(transitions.at(-1)?.at ?? '');

type Request = Pick<Migration, 'cause' | 'strategy' | 'sourceNode' | 'requestedNode'>;

export function beginMigration(previous: Migration | undefined, request: Request, nowMs: number): Migration {
  const { sequence = 0, failures, lastCommandAt, removedDisk } = previous ?? {};
  const transitions: Migration['transitions'] = [{ phase: 'Pending', at: new Date(nowMs).toISOString() }];
  return { ...request, sequence: sequence + 1, phase: 'Pending', transitions, failures, lastCommandAt, removedDisk };
}

export function enterPhase(migration: Migration, phase: MigrationPhase, nowMs: number): Migration {
  if (migration.phase === phase) return migration;
  const transitions = [...migration.transitions, { phase, at: new Date(nowMs).toISOString() }];
  const next = { ...migration, phase, transitions };
  // The last report of a source that has died would claim for ever that the guest is slowed down.
  return hasEnded(next) && next.progress ? { ...next, progress: { ...next.progress, slowdown: undefined } } : next;
}

/** The stored name of the reservation: the resources of the other node in a migration without a copy. See reattach.ts. */
export const RESERVATION_FIELD = 'standby';

export const reservationOf = (migration: Migration | undefined): Placement | undefined =>
  migration?.[RESERVATION_FIELD];

/** What the VM has on the other node, with or without a pod. */
export const otherSideOf = (migration: Migration | undefined): Placement | undefined =>
  migration?.peer ?? reservationOf(migration);

/** The user owns such a claim, so a migration attaches it to the target instead of copying it. */
export const keepsVolumeClaim = ({ spec }: ComputeNode): boolean => spec.root.claimName !== undefined;

/** True from the reservation of the target to the end of a migration without a copy. */
export const isReattaching = (vm: ComputeNode): boolean => keepsVolumeClaim(vm) && hasMigrationBegun(vm);
