/**
 * Names the state of a VM's restore, as derived from `status.recovery` and `status.restore`. The request and the stage are
 * separate, because a command can arrive at any stage of an earlier one: an undo stops a VM that is still being restored.
 */

import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { isImporting } from '../rebuild/source.ts';
import { pendingRootCopy, reservedEarlierDisks } from './earlier-disks.ts';
import { activeRestore } from './record.ts';

/** The latest command. It stays the cause after it has ended or was cancelled. */
type RestoreCause =
  /** There was no command, so any restore is that of `spec.image.backup`. */
  | 'newVm'
  /** The command `recover`, or a fence. */
  | 'nodeLost'
  /** The command `restore`. */
  | 'inPlace'
  /** The command `undoRestore`, or the VM's deletion during `copyingInPlace`. */
  | 'undo'
  /** A start or restart that replaces the root disk, or the command `abort`. See ../rebuild/. */
  | 'rebuild';

/** What that command does until one status write gives the VM its new placement. */
type Request =
  | 'none'
  /** The VM gives up its pod, to be placed again after the loss of a node. */
  | 'leavingNode'
  /** The guest shuts down, to get other disks on the same node. */
  | 'stopping';

/** How far the disks of the current placement are. */
type Stage =
  /** Also while a new VM waits for its backup, or copies one from a claim: see `backupToRestore`. */
  | 'none'
  /** A new or recovered VM gets its disks from a repository. */
  | 'copying'
  /** A restore in place or a rebuild fills new disks, on which no guest has run. The VM's data is still on the earlier ones. */
  | 'copyingInPlace'
  /** The disks are complete, and the VM still holds those that a restore in place or an undo has replaced. */
  | 'releasingOldDisks';

interface RestoreState {
  cause: RestoreCause;
  request: Request;
  stage: Stage;
}

export function restoreStateOf(vm: ComputeNode): RestoreState {
  const cause = causeOf(vm);
  return { cause, request: requestOf(vm, cause), stage: stageOf(vm) };
}

const STAYS_ON_NODE: Record<RestoreCause, boolean> = {
  newVm: false,
  nodeLost: false,
  inPlace: true,
  undo: true,
  rebuild: true,
};

/** True if the command exchanges the VM's disks on the node that it has. */
export const staysOnNode = (cause: RestoreCause): boolean => STAYS_ON_NODE[cause];

function causeOf({ status }: ComputeNode): RestoreCause {
  if (status?.recovery === undefined) return 'newVm';
  const { cause } = status.recovery;
  return cause === undefined ? 'nodeLost' : ({ Restore: 'inPlace', Undo: 'undo', Rebuild: 'rebuild' } as const)[cause];
}

function requestOf({ status }: ComputeNode, cause: RestoreCause): Request {
  if (status?.recovery?.phase !== 'Pending') return 'none';
  return staysOnNode(cause) ? 'stopping' : 'leavingNode';
}

function stageOf(vm: ComputeNode): Stage {
  const { restore, recovery } = vm.status ?? {};
  const active = activeRestore(vm);
  if (active !== undefined) return active.id === recovery?.earlier?.replacedBy ? 'copyingInPlace' : 'copying';
  if (isImporting(vm)) return 'copyingInPlace';
  if (restore === undefined && pendingRootCopy(vm) !== undefined) return 'copyingInPlace';
  return reservedEarlierDisks(vm) === undefined ? 'none' : 'releasingOldDisks';
}
