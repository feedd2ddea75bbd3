import { setTimeout as delay } from 'node:timers/promises';
import { isUnsafeWhenStale } from '../../core/workload/plan/disruption.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { type Attempt, withHeartbeat } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { isLiveWorkload, readWorkload } from '../workload/sources.ts';
import { createPodWatchWaiter, joinFences } from '../workload/store-fence.ts';
import { buildMoveQueue, type MoveQueue, possiblySent } from './move-queue.ts';
import { MoveResultCollector } from './move-results.ts';
import { type MoveContext, tryPerform } from './perform-move.ts';
import type { MoveRequest, MoveResult } from './types.ts';
import { recordWorlds } from './world-record.ts';
import { WriteFence } from './write-fence.ts';
import type { WriteTools } from './writes.ts';

/** Running or queued moves per attempt. Lower than the process-wide limit, to leave slots for other attempts. */
const CONCURRENCY = 12;
const REPLAN_PAUSE_MS = 100;

/**
 * Runs one attempt. A failed move never makes it throw. A canceled attempt returns the outcomes of the moves it
 * started.
 * @throws ApiError if the plan is stale and replanning fails.
 */
export async function runMoves(ports: Ports, request: MoveRequest, attempt: Attempt): Promise<MoveResult> {
  let plannedAtMs = request.asOfMs;
  const fence = new WriteFence({
    attempt,
    monotonicMs: ports.monotonicMs,
    isPodWatchHealthy: () => ports.stores.pods.in(request.key.namespace).isWatching(),
    planAgeMs: () => Math.abs(ports.nowMs() - plannedAtMs),
  });
  try {
    const onPlanned = (asOfMs: number) => {
      plannedAtMs = asOfMs;
    };
    return await withHeartbeat(attempt, () => runAttempt(ports, request, { attempt, fence, onPlanned }));
  } finally {
    fence.close();
  }
}

/** The part of the context that all rounds of an attempt share. */
type AttemptContext = Omit<MoveContext, 'observed'>;

interface AttemptControl {
  attempt: Attempt;
  fence: WriteFence;
  /** Passes the observation time of the current plan to the fence. */
  onPlanned: (asOfMs: number) => void;
}

async function runAttempt(ports: Ports, request: MoveRequest, control: AttemptControl): Promise<MoveResult> {
  const { fence } = control;
  const results = new MoveResultCollector(possiblySent(request));
  const tools: WriteTools = { client: ports.client, fence, nowMs: ports.nowMs };
  let alive: Promise<boolean> | undefined;
  const shared: AttemptContext = {
    ports,
    tools,
    namespace: request.key.namespace,
    results,
    isPlanStale: () => fence.isPlanStale(),
    waitForPodWatch: createPodWatchWaiter(ports, request.key.namespace, () => !fence.isOpen(false)),
    canAdopt: () => (alive ??= confirmWorkloadLive(ports, request)),
    copyIds: new Map(),
  };
  await runRounds(shared, request, control);
  const result = results.result();
  const { done, moved, unresolved, refusal } = result;
  ports.log.info({ workload: request.key, done, moved, unresolved: unresolved.length, refusal }, 'moves finished');
  return result;
}

/** Runs moves in rounds. When the plan becomes too old for disruptive writes, the next round replans the rest. */
async function runRounds(shared: AttemptContext, request: MoveRequest, control: AttemptControl): Promise<void> {
  const { ports, results } = shared;
  const shouldStop = () => !control.fence.isOpen(false);
  let round = request;
  for (let isLaterRound = false; round.items.length > 0; isLaterRound = true) {
    const started = await ports.limiter.admitBatch(request.key.namespace, shouldStop, () =>
      beginRound(shared, round, control, isLaterRound),
    );
    if (started === undefined) break;
    round = nextRound(request, started.queue, await started.deferred, results.result());
    if (shouldStop()) break;
    // A plan from a lagging store is stale at once. Planning again without a pause would keep the watch from being read.
    if (isLaterRound && round.items.length > 0 && round.items.length === started.queue.items.length)
      await delay(REPLAN_PAUSE_MS);
  }
  for (const item of round.items) results.add(item, { result: 'moved' });
}

/** Returns undefined if the attempt has ended. `deferred` is the pending result of `runQueue`. */
async function beginRound(
  shared: AttemptContext,
  round: MoveRequest,
  { attempt, fence, onPlanned }: AttemptControl,
  isLaterRound: boolean,
) {
  const { ports, results } = shared;
  if (!fence.isOpen(false)) return undefined;
  const queue = await buildQueueUnlessCanceled(ports, round, attempt, isLaterRound);
  if (queue === undefined) return undefined;
  onPlanned(queue.asOfMs);
  results.drop(queue.dropped);
  for (const item of queue.inFlight) results.add(item, { result: 'unknown' });
  const unrecorded = new Set(await recordWorlds(ports, round, queue.items, results));
  for (const item of unrecorded) results.add(item, { result: 'moved', isUnsent: true });
  const items = queue.items.filter((item) => !unrecorded.has(item));
  return { queue, deferred: runQueue({ ...queue, items }, shared) };
}

/** Returns undefined on cancellation. Throwing would discard the results so far and make every outcome unknown. */
async function buildQueueUnlessCanceled(ports: Ports, round: MoveRequest, attempt: Attempt, isLaterRound: boolean) {
  try {
    return await buildMoveQueue(ports, round, attempt, isLaterRound);
  } catch (error) {
    if (!attempt.signal.aborted) throw error;
    return undefined;
  }
}

/** Carries this attempt's unresolved writes into its next plan, so that they count against the disruption budget. */
function nextRound(request: MoveRequest, { observed }: MoveQueue, items: Move[], sent: MoveResult): MoveRequest {
  const unresolved = [...request.context.unresolved, ...sent.unresolved];
  const fence = joinFences(observed?.fence ?? request.fence, sent);
  return { ...request, items, fence, context: { ...request.context, unresolved } };
}

/** Returns the moves that were deferred because the plan is too old for them. */
async function runQueue({ items, observed }: MoveQueue, shared: AttemptContext): Promise<Move[]> {
  if (observed === undefined) return [];
  const context: MoveContext = { ...shared, observed };
  const deferred: Move[] = [];
  const runOrDefer = async (planned: Move) => {
    if (isUnsafeWhenStale(planned) && context.isPlanStale()) return void deferred.push(planned);
    const { item, outcome } = await tryPerform(planned, context);
    // The writes that prepare a create may have outlasted the plan.
    if (item.act === 'create' && outcome.result === 'moved' && context.isPlanStale())
      return void deferred.push(planned);
    context.results.add(item, outcome);
    context.ports.metrics.moveEnded(item.act, outcome.result);
  };
  // All workers share one iterator. Moves that need fresh state go last, because they may have to wait for the watch.
  const queue = [...items.filter((item) => !isUnsafeWhenStale(item)), ...items.filter(isUnsafeWhenStale)].values();
  const worker = async () => {
    for (const planned of queue) {
      if (isUnsafeWhenStale(planned)) await context.waitForPodWatch();
      // A move that will not be sent, because the attempt ended or the plan is stale, needs no limiter slot.
      const shouldStop = () =>
        !context.tools.fence.isOpen(false) || (isUnsafeWhenStale(planned) && context.isPlanStale());
      if (shouldStop()) await runOrDefer(planned);
      else await context.ports.limiter.runMove(context.namespace, shouldStop, () => runOrDefer(planned));
    }
  };
  await Promise.all(Array.from({ length: Math.min(CONCURRENCY, items.length) }, worker));
  return deferred;
}

/** Checked before adoption, so that a deleted workload cannot take pods from its successor. */
async function confirmWorkloadLive(ports: Ports, { key, uid }: MoveRequest): Promise<boolean> {
  return isLiveWorkload(await readWorkload(ports, key), uid);
}
