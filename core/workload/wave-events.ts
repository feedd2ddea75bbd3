/** Builds the Kubernetes events for a wave. Event reasons match those of the BCS operators. */
import type { Act, Move, Unresolved } from './plan/types.ts';
import type { EventNote } from './state.ts';

const MAX_NAMES_PER_EVENT = 5;

interface WaveResult {
  done: number;
  unresolved: Unresolved[];
  /** The message of the first rejected write. */
  refusal?: string;
}

interface EventRule {
  is: (move: Move) => boolean;
  reason: string;
  /** Text before and after the pod names. */
  verb: string;
  after?: string;
}

const isAct =
  (act: Act) =>
  (move: Move): boolean =>
    move.act === act;
const isDelete = (move: Move, cause?: 'update' | 'failed'): boolean =>
  move.act === 'delete' && move.force !== true && move.cause === cause;
const isHot = (move: Move): boolean => 'isHot' in move && move.isHot === true;
const startsPostUpdateHook = (move: Move): boolean => move.act === 'mark' && move.mark.kind === 'updated';

const EVENT_RULES: readonly EventRule[] = [
  {
    is: (move) => move.act === 'create' && move.claims !== undefined,
    reason: 'SuccessfulCreate',
    verb: 'Created the missing claims of',
  },
  { is: isAct('create'), reason: 'SuccessfulCreate', verb: 'Created' },
  { is: (move) => isDelete(move), reason: 'SuccessfulDelete', verb: 'Deleted' },
  {
    is: (move) => isDelete(move, 'update'),
    reason: 'SuccessfulUpdatePodReCreate',
    verb: 'Deleted',
    after: ' for the update',
  },
  {
    is: (move) => isDelete(move, 'failed'),
    reason: 'RecreatingFailedPod',
    verb: 'Deleted',
    after: ', which will not run again',
  },
  // BCS spells this reason with a space.
  {
    is: (move) => move.act === 'delete' && move.force === true,
    reason: 'SuccessfulForce Delete',
    verb: 'Force-deleted',
  },
  { is: isAct('adopt'), reason: 'SuccessfulAdopt', verb: 'Adopted' },
  { is: isAct('release'), reason: 'SuccessfulRelease', verb: 'Released' },
  { is: isAct('close-gate'), reason: 'UpdatingPodInPlace', verb: 'Started the in-place update of' },
  { is: isHot, reason: 'SuccessfulUpdatePodHotPatch', verb: 'Hot-patched the images of' },
  { is: isAct('patch-metadata'), reason: 'SuccessfulUpdatePodInPlace', verb: 'Changed labels and annotations of' },
  { is: isAct('open-gate'), reason: 'SuccessfulUpdatePodInPlace', verb: 'Opened the readiness gate of' },
  {
    is: (move) => isAct('mark')(move) && !startsPostUpdateHook(move),
    reason: 'HookAsked',
    verb: 'Started the lifecycle hook of',
  },
  { is: startsPostUpdateHook, reason: 'SuccessfulCreatePostHookRun', verb: 'Started the post-update hook of' },
];

/** Returns one event per type of move, listing the first few pods, and at most one warning for rejected writes. */
export function waveEvents(moves: Move[], results: WaveResult[]): EventNote[] {
  const warnings = results.flatMap((result) => rejectionEvent(moves, result)).slice(0, 1);
  if (!results.some(({ done }) => done > 0)) return warnings;
  const unresolvedKeys = new Set(results.flatMap(({ unresolved }) => unresolved.map(keyOf)));
  const settled = moves.filter((move) => !unresolvedKeys.has(keyOf(move)));
  return [...EVENT_RULES.flatMap((rule) => successEvent(rule, settled)), ...warnings];
}

const keyOf = ({ act, pod }: Pick<Unresolved, 'act' | 'pod'>): string => `${act}/${pod}`;

function successEvent({ is, reason, verb, after = '' }: EventRule, moves: Move[]): EventNote[] {
  const names = moves.filter(is).map(({ pod }) => pod);
  if (names.length === 0) return [];
  const rest = names.length > MAX_NAMES_PER_EVENT ? ` and ${names.length - MAX_NAMES_PER_EVENT} more` : '';
  const pods = names.length === 1 ? 'pod' : `${names.length} pods:`;
  const listed = names.slice(0, MAX_NAMES_PER_EVENT).join(', ');
  return [{ type: 'Normal', reason, message: `${verb} ${pods} ${listed}${rest}${after}` }];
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
