/** Builds the Kubernetes events for a wave. Event reasons match those of the BCS operators. */
import type { Move, MoveAction, UnresolvedWrite } from './plan/types.ts';
import type { EventNote } from './state.ts';

const MAX_NAMES_PER_EVENT = 5;

interface WaveResult {
  done: number;
  unresolved: UnresolvedWrite[];
  /** The message of the first rejected write. */
  refusal?: string;
}

interface EventRule {
  matches: (move: Move) => boolean;
  reason: string;
  /** Text before and after the pod names. */
  prefix: string;
  suffix?: string;
}

const isAct =
  (act: MoveAction) =>
  (move: Move): boolean =>
    move.act === act;
const isDelete = (move: Move, cause?: 'update' | 'failed'): boolean =>
  move.act === 'delete' && move.force !== true && move.cause === cause;
const isHot = (move: Move): boolean => 'isHot' in move && move.isHot === true;
const startsPostUpdateHook = (move: Move): boolean => move.act === 'mark' && move.mark.kind === 'updated';

const EVENT_RULES: readonly EventRule[] = [
  {
    matches: (move) => move.act === 'create' && move.claims !== undefined,
    reason: 'SuccessfulCreate',
    prefix: 'Created the missing claims of',
  },
  { matches: isAct('create'), reason: 'SuccessfulCreate', prefix: 'Created' },
  { matches: (move) => isDelete(move), reason: 'SuccessfulDelete', prefix: 'Deleted' },
  {
    matches: (move) => isDelete(move, 'update'),
    reason: 'SuccessfulUpdatePodReCreate',
    prefix: 'Deleted',
    suffix: ' for the update',
  },
  {
    matches: (move) => isDelete(move, 'failed'),
    reason: 'RecreatingFailedPod',
    prefix: 'Deleted',
    suffix: ', which will not run again',
  },
  // BCS spells this reason with a space.
  {
    matches: (move) => move.act === 'delete' && move.force === true,
    reason: 'SuccessfulForce Delete',
    prefix: 'Force-deleted',
  },
  { matches: isAct('adopt'), reason: 'SuccessfulAdopt', prefix: 'Adopted' },
  { matches: isAct('release'), reason: 'SuccessfulRelease', prefix: 'Released' },
  { matches: isAct('close-gate'), reason: 'UpdatingPodInPlace', prefix: 'Started the in-place update of' },
  { matches: isHot, reason: 'SuccessfulUpdatePodHotPatch', prefix: 'Hot-patched the images of' },
  {
    matches: isAct('patch-metadata'),
    reason: 'SuccessfulUpdatePodInPlace',
    prefix: 'Changed labels and annotations of',
  },
  { matches: isAct('resize'), reason: 'ResizingPod', prefix: 'Requested a resize of' },
  { matches: isAct('open-gate'), reason: 'SuccessfulUpdatePodInPlace', prefix: 'Opened the readiness gate of' },
  {
    matches: (move) => isAct('mark')(move) && !startsPostUpdateHook(move),
    reason: 'HookAsked',
    prefix: 'Started the lifecycle hook of',
  },
  { matches: startsPostUpdateHook, reason: 'SuccessfulCreatePostHookRun', prefix: 'Started the post-update hook of' },
];

/** Returns one event per type of move, listing the first few pods, and at most one warning for rejected writes. */
export function waveEvents(moves: Move[], results: WaveResult[]): EventNote[] {
  const warnings = results.flatMap((result) => rejectionEvent(moves, result)).slice(0, 1);
  if (!results.some(({ done }) => done > 0)) return warnings;
  const unresolvedKeys = new Set(results.flatMap(({ unresolved }) => unresolved.map(keyOf)));
  const settled = moves.filter((move) => !unresolvedKeys.has(keyOf(move)));
  return [...EVENT_RULES.flatMap((rule) => successEvent(rule, settled)), ...warnings];
}

const keyOf = ({ act, pod }: Pick<UnresolvedWrite, 'act' | 'pod'>): string => `${act}/${pod}`;

function successEvent({ matches, reason, prefix, suffix = '' }: EventRule, moves: Move[]): EventNote[] {
  const names = moves.filter(matches).map(({ pod }) => pod);
  if (names.length === 0) return [];
  const rest = names.length > MAX_NAMES_PER_EVENT ? ` and ${names.length - MAX_NAMES_PER_EVENT} more` : '';
  const pods = names.length === 1 ? 'pod' : `${names.length} pods:`;
  const listed = names.slice(0, MAX_NAMES_PER_EVENT).join(', ');
  return [{ type: 'Normal', reason, message: `${prefix} ${pods} ${listed}${rest}${suffix}` }];
}

function rejectionEvent(moves: Move[], { unresolved, refusal }: WaveResult): EventNote[] {
  if (refusal === undefined) return [];
  const item = unresolved.find(({ outcome }) => outcome === 'refused');
  const move = moves.find((each) => item !== undefined && keyOf(each) === keyOf(item));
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
    case 'unmark':
    case 'end-hook':
    case 'fence':
    case 'adopt':
    case 'release':
      return 'MoveRefused';
  }
}
