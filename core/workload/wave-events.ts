/** Summarizes waves for the audit trail and as Kubernetes events. Event reasons match those of the BCS operators. */

import type { EventNote } from '../util/events.ts';
import { truncateList } from '../util/truncate.ts';
import type { Move, MoveAction, UnresolvedWrite } from './plan/types.ts';
import { writeKey } from './plan/unresolved-writes.ts';

const MAX_NAMES_PER_EVENT = 5;

/** Pod names by what was done to them: the name of an event rule, or else the action of the move. */
export type MovedPods = Record<string, string[]>;

interface WaveResult {
  done: number;
  skipped?: string[];
  unresolved: UnresolvedWrite[];
  /** The message of the first rejected write. */
  refusal?: string;
}

interface EventRule {
  /** The key in `MovedPods`. */
  name: string;
  matches: (move: Move) => boolean;
  reason: string;
  isWarning?: true;
  /** The reason of each move follows the name of its pod. */
  hasDetails?: true;
  /** Text before and after the pod names. */
  prefix: string;
  suffix?: string;
}

const isAct =
  (act: MoveAction) =>
  (move: Move): boolean =>
    move.act === act;
const isDelete = (move: Move, cause?: Extract<Move, { act: 'delete' }>['cause']): boolean =>
  move.act === 'delete' && move.force !== true && move.cause === cause;
const isReload = (move: Move): boolean => 'isReload' in move;
const isHot = (move: Move): boolean => 'isHot' in move && move.isHot === true && !isReload(move);
const leavesGateOpen = (move: Move): boolean => 'leavesGateOpen' in move;
const startsPostUpdateHook = (move: Move): boolean => move.act === 'mark' && move.mark.kind === 'updated';

const EVENT_RULES: readonly EventRule[] = [
  {
    name: 'create-claims',
    matches: (move) => move.act === 'create' && move.claims !== undefined,
    reason: 'SuccessfulCreate',
    prefix: 'Created the missing claims of',
  },
  { name: 'create', matches: isAct('create'), reason: 'SuccessfulCreate', prefix: 'Created' },
  { name: 'delete', matches: (move) => isDelete(move), reason: 'SuccessfulDelete', prefix: 'Deleted' },
  {
    name: 'delete-for-update',
    matches: (move) => isDelete(move, 'update'),
    reason: 'SuccessfulUpdatePodReCreate',
    prefix: 'Deleted',
    suffix: ' for the update',
  },
  {
    name: 'delete-failed',
    matches: (move) => isDelete(move, 'failed'),
    reason: 'RecreatingFailedPod',
    prefix: 'Deleted',
    suffix: ', which will not run again',
  },
  {
    name: 'delete-stuck',
    matches: (move) => isDelete(move, 'stuck'),
    reason: 'RecreatingFailedPod',
    prefix: 'Deleted',
    suffix: ', which did not start',
  },
  {
    name: 'delete-failed-match',
    matches: (move) => isDelete(move, 'failed-match'),
    reason: 'MatchFailed',
    isWarning: true,
    hasDetails: true,
    prefix: 'Deleted',
    suffix: ', which failed while claimed',
  },
  // BCS spells this reason with a space.
  {
    name: 'force-delete',
    matches: (move) => move.act === 'delete' && move.force === true,
    reason: 'SuccessfulForce Delete',
    prefix: 'Force-deleted',
  },
  { name: 'adopt', matches: isAct('adopt'), reason: 'SuccessfulAdopt', prefix: 'Adopted' },
  { name: 'release', matches: isAct('release'), reason: 'SuccessfulRelease', prefix: 'Released' },
  {
    name: 'start-in-place-update',
    matches: (move) => (move.act === 'close-gate' && !move.isLate) || leavesGateOpen(move),
    reason: 'UpdatingPodInPlace',
    prefix: 'Started the in-place update of',
  },
  {
    name: 'close-gate-late',
    matches: (move) => 'isLate' in move,
    reason: 'UpdatingPodInPlace',
    hasDetails: true,
    prefix: 'Closed the readiness gate of',
  },
  {
    name: 'patch-with-open-gate',
    matches: leavesGateOpen,
    reason: 'SuccessfulUpdatePodInPlace',
    prefix: 'Patched',
    suffix: ', with the readiness gate left open',
  },
  {
    name: 'reload',
    matches: isReload,
    reason: 'UpdatingPodInPlace',
    prefix: 'Started to change the configuration files of',
  },
  { name: 'hot-patch', matches: isHot, reason: 'SuccessfulUpdatePodHotPatch', prefix: 'Hot-patched the images of' },
  {
    name: 'patch-metadata',
    matches: isAct('patch-metadata'),
    reason: 'SuccessfulUpdatePodInPlace',
    prefix: 'Changed labels and annotations of',
  },
  { name: 'resize', matches: isAct('resize'), reason: 'ResizingPod', prefix: 'Requested a resize of' },
  {
    name: 'open-readiness-gate',
    matches: isAct('open-gate'),
    reason: 'SuccessfulUpdatePodInPlace',
    prefix: 'Opened the readiness gate of',
  },
  {
    name: 'leave-services',
    matches: isAct('leave-services'),
    reason: 'LeftServices',
    prefix: 'Closed the readiness gate of',
    suffix: ', so that new players go elsewhere',
  },
  {
    name: 'start-hook',
    matches: (move) => isAct('mark')(move) && !startsPostUpdateHook(move),
    reason: 'HookAsked',
    prefix: 'Started the lifecycle hook of',
  },
  {
    name: 'start-post-update-hook',
    matches: startsPostUpdateHook,
    reason: 'SuccessfulCreatePostHookRun',
    prefix: 'Started the post-update hook of',
  },
];

export function findAppliedMoves(moves: Move[], results: WaveResult[]): Move[] {
  if (!results.some(({ done }) => done > 0)) return [];
  const failed = new Set(results.flatMap(({ unresolved, skipped = [] }) => [...unresolved.map(writeKey), ...skipped]));
  return moves.filter((each) => !failed.has(writeKey(each)));
}

/** Adds the moves that took effect to `moved`. */
export function addMovedPods(moved: MovedPods, moves: Move[], results: WaveResult[]): void {
  for (const move of findAppliedMoves(moves, results)) {
    const rules: Pick<EventRule, 'name' | 'hasDetails'>[] = EVENT_RULES.filter(({ matches }) => matches(move));
    for (const { name, hasDetails } of rules.length === 0 ? [{ name: move.act }] : rules) {
      moved[name] ??= [];
      moved[name].push(hasDetails ? `${move.pod} (${move.reason})` : move.pod);
    }
  }
}

/** Returns one event per type of move, listing the first few pods. */
export const successEvents = (moved: MovedPods): EventNote[] =>
  EVENT_RULES.flatMap((rule) => successEvent(rule, moved[rule.name] ?? []));

/** Returns at most one warning. */
export const rejectionEvents = (moves: Move[], results: WaveResult[]): EventNote[] =>
  results.flatMap((result) => rejectionEvent(moves, result)).slice(0, 1);

/** The events of a single wave. */
export function waveEvents(moves: Move[], results: WaveResult[]): EventNote[] {
  const moved: MovedPods = {};
  addMovedPods(moved, moves, results);
  return [...successEvents(moved), ...rejectionEvents(moves, results)];
}

function successEvent({ reason, isWarning, prefix, suffix = '' }: EventRule, names: string[]): EventNote[] {
  if (names.length === 0) return [];
  const pods = names.length === 1 ? 'pod' : `${names.length} pods:`;
  const listed = truncateList(names, MAX_NAMES_PER_EVENT);
  return [{ type: isWarning ? 'Warning' : 'Normal', reason, message: `${prefix} ${pods} ${listed}${suffix}` }];
}

function rejectionEvent(moves: Move[], { unresolved, refusal }: WaveResult): EventNote[] {
  if (refusal === undefined) return [];
  const item = unresolved.find(({ outcome }) => outcome === 'refused');
  const move = moves.find((each) => item !== undefined && writeKey(each) === writeKey(item));
  return [{ type: 'Warning', reason: move === undefined ? 'MoveRefused' : failureReason(move), message: refusal }];
}

function failureReason(move: Move): string {
  switch (move.act) {
    case 'create':
      return 'FailedCreate';
    case 'delete':
      return move.cause === 'update' ? 'FailedUpdatePodReCreate' : 'FailedDelete';
    case 'patch-images':
      return isHot(move) ? 'FailedUpdatePodHotPatch' : 'FailedUpdatePodInPlace';
    case 'close-gate':
    case 'patch-metadata':
    case 'resize':
    case 'open-gate':
      return 'FailedUpdatePodInPlace';
    case 'mark':
      return startsPostUpdateHook(move) ? 'FailedCreatePostHookRun' : 'MoveRefused';
    case 'leave-services':
    case 'unmark':
    case 'end-hook':
    case 'fence':
    case 'adopt':
    case 'release':
      return 'MoveRefused';
  }
}
