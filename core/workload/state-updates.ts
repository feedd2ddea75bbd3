/** Updates the workload state from allowances, observations and wave results. */

import { sequenceOf } from '../rollout/behind.ts';
import type { Counts } from '../rollout/messages.ts';
import type { Allowance, RolloutView } from '../rollout/types.ts';
import { backoffMs } from '../util/backoff.ts';
import { pruneHookCommands } from './hook-commands.ts';
import { recordSequence } from './memory.ts';
import { isPodGoneSinceRejection, isRejectedCreate } from './plan/create-limits.ts';
import type { StartFailures } from './plan/failed-starts/types.ts';
import type { BackOff, Blocker, IssuedPod, Move, UnresolvedWrite } from './plan/types.ts';
import { toIssuedPod, toUnresolvedWrite } from './plan/unresolved-writes.ts';
import type { RolloutLink, WorkloadState, WriteState } from './state.ts';

const INITIAL_BACKOFF_MS = 10_000;
const MAX_BACKOFF_MS = 600_000;
/** The quota controller frees a deleted pod's share asynchronously, so the first retry can come too early. */
const QUOTA_LAG_MS = 1_000;
const INITIAL_NO_PROGRESS_DELAY_MS = 500;
const MAX_NO_PROGRESS_DELAY_MS = 30_000;

interface AllowMessage {
  uid: string;
  number: number;
  sequence: number;
  allowance: Allowance;
  view: RolloutView;
}

/**
 * Returns false if the signal is stale or from another rollout. When a rollout completes, its revision becomes the
 * stable one.
 */
export function recordAllowance(state: WorkloadState, message: AllowMessage, nowMs: number): boolean {
  const { rollout } = state;
  if (message.uid !== state.uid || rollout === null || !isFrom(rollout, message)) return false;
  if (message.sequence <= rollout.sequence) return false;
  const { number, sequence, allowance, view } = message;
  Object.assign(rollout, { number, sequence, allowance, view });
  recordSequence(state, 'rollout', sequenceOf(message));
  recordTarget(state, allowance.revision, nowMs, view.movesSinceMs);
  if (view.phase === 'Completed') {
    state.stableRevision = rollout.toRevision;
    rollout.isOpen = false;
  } else if (!rollout.isOpen) {
    // The rollout received another message before it closed, and continues.
    state.stableRevision = rollout.fromRevision;
    rollout.isOpen = true;
  }
  return true;
}

/**
 * Records the target revision and when pods started to move to it. Hook failures before that time are ignored. The
 * rollout's `sinceMs` survives a loss of this state. If neither is available the time is 0, so that losing the state
 * does not clear a failure.
 */
export function recordTarget(state: WorkloadState, revision: string, nowMs: number, sinceMs?: number): void {
  const { target } = state.hookCommands;
  const fallbackMs = target?.revision === revision ? target.sinceMs : nowMs;
  const next = { revision, sinceMs: sinceMs ?? (target === undefined ? 0 : fallbackMs) };
  if (target?.revision !== revision || target.sinceMs !== next.sinceMs)
    state.hookCommands = { ...state.hookCommands, target: next };
}

/** Number 0 means unknown, and matches the first rollout between the same revisions. */
function isFrom({ number, fromRevision, toRevision }: RolloutLink, message: AllowMessage): boolean {
  if (number !== 0) return message.number === number;
  return message.allowance.revision === toRevision || message.allowance.revision === fromRevision;
}

/** A name counts as a pod from the time its create is sent, so that a stale cache cannot cause a second create. */
export function recordIssuedNames(state: WriteState, moves: Move[]): void {
  const known = new Map(state.issued.map(({ pod }, index) => [pod, index]));
  for (const move of moves) {
    if (move.act !== 'create') continue;
    const index = known.get(move.pod);
    if (index === undefined) state.issued.push(toIssuedPod(move));
    // A rejected create may be tried again with another revision.
    else state.issued[index] = { ...state.issued[index]!, revision: move.revision };
  }
}

const maxVersion = (a: string | undefined, b: string): string => (a === undefined || BigInt(a) < BigInt(b) ? b : a);

/** Raises the minimum resourceVersions that later observations must have seen. */
export function raiseFence(state: WriteState, written: Record<string, string>): void {
  for (const [resource, version] of Object.entries(written)) {
    state.fence.written[resource] = maxVersion(state.fence.written[resource], version);
  }
}

interface ObservedWrites {
  fence: { written: Record<string, string>; gone: string[]; isReset?: true };
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
  idleWords?: string[];
  createdInFull?: true;
  counts: { ready: number };
  asOfMs?: number;
}

/**
 * The next observation may run in another process. Raising the fence keeps it from using an older cache, in which a
 * resolved write would not appear and the disruption budget would be used twice.
 */
export function recordObservedWrites(state: WriteState, observation: ObservedWrites): void {
  const { fence, unresolved, issued } = observation;
  if (fence.isReset === true) state.fence.written = {};
  raiseFence(state, fence.written);
  state.fence.gone = fence.gone;
  Object.assign(state, { unresolved, issued });
  if (observation.createdInFull === true) state.createdInFull = true;
  if (observation.counts.ready > 0) delete state.hasNeverServed;
}

export function recordObservation(state: WorkloadState, observation: ObservedWrites): void {
  recordObservedWrites(state, observation);
  pruneHookCommands(state, observation);
}

/** Queues the event from the observation, because the notice may be gone by the time the status is written. */
export function recordRestartWarning(state: WorkloadState, blockers: Blocker[]): void {
  const notice = blockers.find(({ reason }) => reason === 'HotPatchRestarted');
  if (notice === undefined || state.sent.restartWarning === state.updateRevision) return;
  state.sent.restartWarning = state.updateRevision;
  state.events.push({ type: 'Warning', reason: notice.reason, message: notice.message });
}

interface Outcome {
  unresolved: UnresolvedWrite[];
  written: Record<string, string>;
  gone: string[];
  /** Some writes are unaccounted for, so the next observation needs a consistent read. */
  quorum: boolean;
  refusal?: string;
}

const keyOf = ({ act, pod, uid = '' }: UnresolvedWrite): string => `${act}/${pod}/${uid}`;

/** Keeps the backoff of a write that was rejected before. */
function withBackOff(item: UnresolvedWrite, before: ReadonlyMap<string, UnresolvedWrite>): UnresolvedWrite {
  const { backOff } = before.get(keyOf(item)) ?? {};
  return backOff === undefined ? item : { ...item, backOff };
}

/** The wave's results replace the unresolved writes that it retried. Others stay. */
export function recordWaveResults(state: WriteState, moves: Move[], outcomes: Outcome[]): void {
  const tried = new Set(moves.map((move) => keyOf({ ...move, outcome: 'unknown' })));
  const untouched = state.unresolved.filter((item) => !tried.has(keyOf(item)));
  const before = new Map(state.unresolved.map((item) => [keyOf(item), item]));
  const remaining = outcomes.flatMap(({ unresolved }) => unresolved).map((item) => withBackOff(item, before));
  state.unresolved = [...untouched, ...remaining];
  state.fence.gone = [...new Set([...state.fence.gone, ...outcomes.flatMap(({ gone }) => gone)])];
  for (const { written } of outcomes) raiseFence(state, written);
  if (outcomes.some(({ quorum }) => quorum)) state.needsConsistentRead = true;
}

interface BatchResult {
  done: number;
  unresolved: UnresolvedWrite[];
}

/**
 * Increases the backoff for rejected creates, counting only what this wave attempted.
 * GameDeployment pods are interchangeable and share one backoff. Each GameStatefulSet ordinal has its own.
 */
export function increaseBackoffs(state: WriteState, results: BatchResult[], nowMs: number): void {
  const rejected = new Set(results.flatMap(({ unresolved }) => unresolved.filter(isRejectedCreate)).map(keyOf));
  if (rejected.size > 0) state.backOff = { ...state.backOff, ...nextBackoff(state.backOff, nowMs) };
  state.unresolved = state.unresolved.map((item) =>
    rejected.has(keyOf(item)) ? { ...item, backOff: nextBackoff(item.backOff, nowMs) } : item,
  );
  state.noProgressCount = results.some(({ done }) => done > 0) ? 0 : state.noProgressCount + 1;
}

interface ObservedWave {
  moves: Move[];
  podCount?: number;
  asOfMs: number;
}

/**
 * Restarts the create backoff if the wave created a pod or followed the disappearance of one, and records the pod count
 * that the next plan compares with. Call it after `increaseBackoffs`.
 */
export function restartCreateBackoff(state: WriteState, wave: ObservedWave, results: BatchResult[]): void {
  const { moves, podCount, asOfMs } = wave;
  const creates = moves.filter(({ act }) => act === 'create');
  if (creates.length === 0 || podCount === undefined) return;
  const failed = results.flatMap(({ unresolved }) => unresolved.filter(({ act }) => act === 'create'));
  const done = results.reduce((sum, result) => sum + result.done, 0);
  const created = Math.min(done, creates.length - failed.length);
  const rejected = new Set(failed.filter(isRejectedCreate).map(keyOf));
  const { count, untilMs } = state.backOff;
  let backOff: BackOff = { count, untilMs };
  if (created > 0 || isPodGoneSinceRejection(state.backOff, podCount)) {
    const restarted = created > 0 ? nextBackoff(undefined, asOfMs) : { count: 0, untilMs: asOfMs + QUOTA_LAG_MS };
    backOff = rejected.size > 0 ? restarted : { count: 0, untilMs: 0 };
    state.unresolved = state.unresolved.map((item) => (rejected.has(keyOf(item)) ? { ...item, backOff } : item));
  }
  state.backOff = state.unresolved.some(isStillRejected) ? { ...backOff, podCount: podCount + created } : backOff;
}

/** Records everything that follows from the results of a wave. */
export function recordWave(
  state: WriteState,
  wave: ObservedWave & { startFailures?: StartFailures },
  results: (Outcome & BatchResult)[],
): void {
  const { noProgressCount } = state;
  recordWaveResults(state, wave.moves, results);
  if (results.some(({ done }) => done > 0)) state.startFailures = wave.startFailures;
  increaseBackoffs(state, results, wave.asOfMs);
  restartCreateBackoff(state, wave, results);
  // Pods whose writes are refused take turns at being fenced, which would end the backoff in every other wave.
  const isRefused = results.some(({ unresolved }) => unresolved.some(({ outcome }) => outcome === 'refused'));
  const fences = wave.moves.filter(({ act }) => act === 'fence').length;
  if (isRefused && results.reduce((sum, { done }) => sum + done, 0) <= fences)
    state.noProgressCount = noProgressCount + 1;
}

/** The result to assume for moves that may or may not have been sent. */
export const unknownOutcome = (moves: Move[]): Outcome & BatchResult & { moved: number } => ({
  done: 0,
  moved: 0,
  written: {},
  gone: [],
  quorum: true,
  unresolved: moves.map((move) => toUnresolvedWrite(move, 'unknown')),
});

/** Returns the state to continue from if the process dies while it sends `moves`. */
export function withMovesInFlight(state: WriteState, moves: Move[]): WriteState {
  const copy = { ...state, issued: [...state.issued], fence: { ...state.fence } };
  recordIssuedNames(copy, moves);
  recordWaveResults(copy, moves, [unknownOutcome(moves)]);
  return copy;
}

function nextBackoff(before: BackOff | undefined, nowMs: number): BackOff {
  const { count } = before ?? { count: 0 };
  return { count: count + 1, untilMs: nowMs + backoffMs(count, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS) };
}

/**
 * The delay before the next observation. One wave without effect is usually a conflict and gets none. After that the
 * delay doubles, so that a rejection or a stale cache cannot cause a hot loop.
 */
export const noProgressDelayMs = ({ noProgressCount }: Pick<WorkloadState, 'noProgressCount'>): number =>
  noProgressCount < 2 ? 0 : backoffMs(noProgressCount - 2, INITIAL_NO_PROGRESS_DELAY_MS, MAX_NO_PROGRESS_DELAY_MS);

/** A create that was rejected once and has not succeeded since. */
const isStillRejected = (item: UnresolvedWrite): boolean =>
  isRejectedCreate(item) || (item.act === 'create' && item.backOff !== undefined);

interface ObservedPods {
  counts: Counts;
  moves: Move[];
  startFailures?: StartFailures;
}

/**
 * Resets the create backoff once all replicas are available. During a surge-only update they always are, so it is kept
 * while its cause persists. The failures of a plan with moves count only once `recordWave` has seen them applied.
 * Its `saves` count at once, because a delete can take effect without an answer.
 */
export function resetBackoffs(state: WriteState, { counts, moves, startFailures }: ObservedPods): void {
  const saves = startFailures?.saves;
  if (moves.length === 0) state.startFailures = startFailures;
  else if (saves ?? state.startFailures?.saves)
    state.startFailures = { streaks: [], nodes: [], ports: [], ...state.startFailures, saves };
  if (counts.unavailable > 0) return;
  if (state.backOff.count > 0 && !state.unresolved.some(isStillRejected)) state.backOff = { count: 0, untilMs: 0 };
}
