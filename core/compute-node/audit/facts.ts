/** What the notes of a VM are made from. Facts are stored in histories, so they hold no user data and no guest's message. */

import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Interruption, Power, Restart, VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { Migration } from '../../../crds/compute/migration.ts';
import { findEditors } from '../../audit/editors.ts';
import { conditionOf, isTerminal, isTerminating } from '../../pods/predicates.ts';
import { compareAge, isOpen } from '../../restic/backup.ts';
import { SCHEDULE_LABEL } from '../../restic/listed.ts';
import { findCondition } from '../../util/conditions.ts';
import { truncateText } from '../../util/truncate.ts';
import { backupToRestore } from '../backup/restored-vm.ts';
import { hasLostVm } from '../backup/source-vm.ts';
import type { DiskOutcome } from '../disks/release.ts';
import { hasEnded } from '../migration/record.ts';
import { FINALIZER } from '../names.ts';
import type { Instance, Vm, VmObservation } from '../observation.ts';
import { isImporting } from '../rebuild/source.ts';
import { activeRestore } from '../restore/record.ts';
import type { Step } from '../steps.ts';

export interface Size {
  vcpus: number;
  memoryMiB: number;
}

/** The parts of the spec that request something. */
export interface Requests extends Size {
  powerState: Power['state'];
  restartId?: string;
  rootGiB?: number;
  nodeName?: string;
}

export interface BackupFacts {
  id: string;
  name: string;
  state: 'Open' | 'Completed' | 'Failed';
  repository?: string;
  reason?: string;
  schedule?: string;
  /** The field managers of a backup that has no schedule. */
  editors?: string[];
}

export interface DiskFacts {
  /** `LeftBehind`: the VM was abandoned. `Gone`: the disk was to stay, but its node or claim is gone. */
  outcome: DiskOutcome | 'LeftBehind' | 'Gone';
  /** The name of the root disk's claim, or the ID of its directory. */
  root: string;
  /** Absent for a claim. */
  node?: string;
  dataClaims: string[];
}

export interface VmFacts {
  uid: string;
  /** `New` until the VM has its finalizer, so that a new workflow does not take an old VM for a new one. */
  stage?: 'New' | 'Deleting';
  phase: VmPhase;
  reason?: string;
  step?: Step;
  requests: Requests;
  editors: Partial<Record<keyof Requests, string[]>>;
  power: Pick<Power, 'state' | 'source' | 'mode' | 'sequence' | 'observedSequence'>;
  restart?: Pick<Restart, 'sequence' | 'mode' | 'result'>;
  boots: number;
  crashes: number;
  interruption?: Pick<Interruption, 'time' | 'reason'>;
  /** These two are absent until a pod is scheduled. */
  node?: string;
  size?: Size;
  rootGiB?: number;
  /** Why a change of the size cannot apply. */
  blocker?: string;
  cordon?: 'Cordoned' | 'BeingRemoved';
  /** Absent while the cluster does not respond. `id` is absent unless a pod is scheduled and not ending. */
  pod?: { id?: string; disruption?: string };
  migration?: Pick<Migration, 'sequence' | 'cause' | 'mode' | 'sourceNode' | 'targetNode' | 'reason'> & {
    state: 'Open' | 'Completed' | 'Failed';
  };
  /** The backup that the VM has yet to get its disks from. */
  restoringFrom?: string;
  recovery?: {
    sequence: number;
    cause: 'Restore' | 'Undo' | 'Rebuild' | 'DeadNode';
    isAutomatic?: boolean;
    state: 'Open' | 'Completed' | 'Cancelled';
    node: string;
    backup?: string;
    /** Why it was cancelled, or which disk a rebuild has chosen. */
    refusal?: string;
  };
  /** Absent until the cache of backups is filled. */
  backups?: BackupFacts[];
  /** Only just before a deleted VM gives up its disks. */
  disks?: DiskFacts;
}

const ID_LENGTH = 8;
const MAX_REFUSAL_LENGTH = 200;

const SPEC_PATHS: Record<keyof Requests, string[]> = {
  powerState: ['powerState'],
  restartId: ['restart', 'id'],
  vcpus: ['resources', 'vcpus'],
  memoryMiB: ['resources', 'memoryMiB'],
  rootGiB: ['root', 'sizeGiB'],
  nodeName: ['placement', 'nodeName'],
};

/** `vm` must come from the API server, for its field managers. The result lacks `backups` and `disks`. */
export function toVmFacts(vm: Vm, observation: VmObservation, step: Step | undefined): VmFacts {
  const { metadata, spec, status } = vm;
  const { state, source, mode, sequence, observedSequence, restart, specRestartId: restartId } = status.power;
  const { node, machine } = status.placement?.state === 'Bound' ? status.placement : {};
  const { vcpus, memoryMiB } = spec.resources;
  const { powerState, root, placement } = spec;
  const editors = Object.entries(SPEC_PATHS).map(([key, path]) => [key, findEditors(vm, [['spec', ...path]])] as const);
  const stage = metadata.finalizers?.includes(FINALIZER) ? undefined : 'New';
  return {
    uid: metadata.uid ?? '',
    stage: isTerminating(vm) ? 'Deleting' : stage,
    phase: status.phase ?? 'Pending',
    reason: status.reason,
    step,
    requests: { powerState, restartId, vcpus, memoryMiB, rootGiB: root.sizeGiB, nodeName: placement?.nodeName },
    editors: Object.fromEntries(editors.filter(([, managers]) => managers.length > 0)),
    power: { state, source, mode, sequence, observedSequence },
    restart: restart && { sequence: restart.sequence, mode: restart.mode, result: restart.result },
    boots: status.bootCount,
    crashes: status.crashCount ?? 0,
    interruption: status.lastInterruption && {
      time: status.lastInterruption.time,
      reason: status.lastInterruption.reason,
    },
    node,
    size: machine && { vcpus: machine.vcpus, memoryMiB: machine.memoryMiB },
    rootGiB: status.rootSizeGiB,
    blocker: findBlocker(vm),
    ...(observation.kind === 'instance' && toInstanceFacts(observation)),
    migration: status.migration && toMigrationFacts(status.migration),
    restoringFrom: findAwaitedBackup(vm),
    recovery: toRecoveryFacts(vm),
  };
}

const findAwaitedBackup = (vm: Vm): string | undefined => activeRestore(vm)?.backup ?? backupToRestore(vm);

function findBlocker({ status: { conditions } }: Vm): string | undefined {
  const growth = findCondition(conditions, 'DiskResizePending')?.reason;
  const isWaiting = growth === 'WaitingForGuest' || growth === 'WaitingForClaim';
  return findCondition(conditions, 'ChangeBlocked')?.reason ?? (isWaiting ? undefined : growth);
}

function toInstanceFacts({ pod, isCordoned, isBeingRemoved }: Instance): Pick<VmFacts, 'pod' | 'cordon'> {
  const isLive = pod?.spec.nodeName !== undefined && !isTerminating(pod) && !isTerminal(pod);
  const disruption = pod && conditionOf(pod, 'DisruptionTarget');
  const cordon = isCordoned ? 'Cordoned' : undefined;
  return {
    cordon: isBeingRemoved ? 'BeingRemoved' : cordon,
    pod: {
      id: isLive ? pod.metadata.uid?.slice(0, ID_LENGTH) : undefined,
      disruption: disruption?.status === 'True' ? disruption.reason : undefined,
    },
  };
}

function toMigrationFacts(migration: Migration): VmFacts['migration'] {
  const { sequence, cause, mode, sourceNode, targetNode, reason, phase } = migration;
  const outcome = phase === 'Completed' ? phase : 'Failed';
  return { sequence, cause, mode, sourceNode, targetNode, reason, state: hasEnded(migration) ? outcome : 'Open' };
}

function toRecoveryFacts(vm: Vm): VmFacts['recovery'] {
  if (vm.status.recovery === undefined) return undefined;
  const { sequence, cause = 'DeadNode', isAutomatic, phase, node, backup, message } = vm.status.recovery;
  const progress = phase === 'Placed' && findAwaitedBackup(vm) === undefined && !isImporting(vm) ? 'Completed' : 'Open';
  const refusal = message && truncateText(message, MAX_REFUSAL_LENGTH);
  return { sequence, cause, isAutomatic, state: phase === 'Cancelled' ? phase : progress, node, backup, refusal };
}

/** A VM can have hundreds of backups. Each wakes its workflow when it ends, so the latest are enough. */
const RECENT_MS = 6 * 3_600_000;
const MAX_BACKUPS = 8;

function endedAtMs({ status }: ComputeNodeBackup): number {
  return Date.parse(status?.completedAt ?? findCondition(status?.conditions, 'Stalled')?.lastTransitionTime ?? '');
}

/** Returns the recently ended backups of this VM, then those under way. Each group has the oldest first. */
export function selectBackups(vm: Vm, backups: readonly ComputeNodeBackup[], nowMs: number): ComputeNodeBackup[] {
  const own = backups.filter((backup) => backup.spec.snapshot === undefined && !hasLostVm(backup, vm));
  const sinceMs = Math.max(nowMs - RECENT_MS, Date.parse(vm.metadata.creationTimestamp ?? '') || 0);
  const ended = own.filter((backup) => !isOpen(backup) && endedAtMs(backup) >= sinceMs);
  return [
    ...ended.sort((a, b) => endedAtMs(a) - endedAtMs(b)).slice(-MAX_BACKUPS),
    ...own.filter(isOpen).sort(compareAge).slice(0, MAX_BACKUPS),
  ];
}

export function toBackupFacts(backup: ComputeNodeBackup): BackupFacts {
  const { metadata, spec, status } = backup;
  const outcome = status?.completedAt === undefined ? 'Failed' : 'Completed';
  const state = isOpen(backup) ? 'Open' : outcome;
  return {
    id: metadata.uid?.slice(0, ID_LENGTH) ?? '',
    name: metadata.name,
    state,
    repository: spec.repository,
    reason: state === 'Failed' ? status?.reason : undefined,
    schedule: metadata.labels?.[SCHEDULE_LABEL],
  };
}
