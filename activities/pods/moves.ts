/**
 * Implements the move activities. Each runs up to 200 planned moves concurrently and records an outcome for every move
 * (docs/architecture.md#write-protocol). This module may drop a planned move, but never chooses one.
 */
import { newPod } from '../../core/pods/new-pod.ts';
import { withIndex } from '../../core/pods/pod-index.ts';
import { isUnsafeWhenStale } from '../../core/workload/plan/disruption.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { pods as podType } from '../../kubernetes/resource-types.ts';
import { type Attempt, withHeartbeat } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import type { ObservedState } from '../workload/plan-input.ts';
import { readWorkload } from '../workload/sources.ts';
import { createPodWatchWaiter, joinFences } from '../workload/store-fence.ts';
import { confirmNodeUnreachable } from './lost-nodes.ts';
import { deleteConsumedHookRuns, findPodHookRun, markPod, terminateHookRun } from './marks.ts';
import { buildMoveQueue, type MoveQueue, possiblySent } from './move-queue.ts';
import { MoveResultCollector } from './move-results.ts';
import { resolveNameConflict } from './name-conflicts.ts';
import { NewPodGates } from './new-pod-gates.ts';
import { buildMovePatch, type PatchContext, type PatchMove, RevisionMissing } from './patches.ts';
import type { MoveRequest, MoveResult } from './types.ts';
import { createClaims } from './volume-claims.ts';
import { WriteFence } from './write-fence.ts';
import type { WriteOutcome } from './write-outcome.ts';
import { createPod, deletePod, type PodPatch, patchPod, type WriteTools } from './writes.ts';

/** Running or queued moves per attempt. Lower than the process-wide limit, to leave slots for other attempts. */
const CONCURRENCY = 12;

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
    isPodWatchFresh: () => ports.stores.pods.isFresh(),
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

interface MoveContext {
  ports: Ports;
  tools: WriteTools;
  namespace: string;
  observed: ObservedState;
  results: MoveResultCollector;
  /** Opens the readiness gates of created pods. The attempt waits for them at its end, so they do not delay moves. */
  gates: NewPodGates;
  isPlanStale: () => boolean;
  /** Waits a bounded time for the pod watch to become fresh. */
  waitForPodWatch: () => Promise<void>;
  /** Whether the workload exists and is not terminating. Makes at most one consistent read per attempt. */
  canAdopt: () => Promise<boolean>;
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
  const { attempt, fence } = control;
  const results = new MoveResultCollector(attempt.number > 1, possiblySent(request, attempt));
  const tools: WriteTools = { client: ports.client, fence, nowMs: ports.nowMs };
  const onOpened = (pod: Pod) => results.recordVersion('pods', pod);
  const gates = new NewPodGates({ ports, tools, signal: attempt.signal, owner: request.uid, onOpened });
  let alive: Promise<boolean> | undefined;
  const canAdopt = () => (alive ??= isWorkloadLive(ports, request));
  const { namespace } = request.key;
  try {
    const waitForPodWatch = createPodWatchWaiter(ports, () => !fence.isOpen(false));
    const shared: AttemptContext = {
      ports,
      tools,
      namespace,
      results,
      gates,
      isPlanStale: () => fence.isPlanStale(),
      waitForPodWatch,
      canAdopt,
    };
    await runRounds(shared, request, control);
    await gates.settled();
  } finally {
    await gates.close();
  }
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
    const started = await ports.limiter.admitBatch(shouldStop, () => beginRound(shared, round, control, isLaterRound));
    if (started === undefined) break;
    round = nextRound(request, started.queue, await started.deferred, results.result());
    if (shouldStop()) break;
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
  return { queue, deferred: runQueue(queue, shared) };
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
    if (isUnsafeWhenStale(planned) && context.isPlanStale()) deferred.push(planned);
    else await runAndRecord(planned, context);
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

async function runAndRecord(planned: Move, context: MoveContext): Promise<void> {
  const { item, outcome } = await tryPerform(planned, context);
  context.results.add(item, outcome);
  context.ports.metrics.moveEnded(item.act, outcome.result);
}

/** If a `close-gate` move went on to its image patch, `item` is that patch and not the original move. */
interface MoveOutcome {
  item: Move;
  outcome: WriteOutcome;
}

/** An unexpected error gives an unknown outcome, so the move counts against the budget until it is resolved. */
async function tryPerform(item: Move, context: MoveContext): Promise<MoveOutcome> {
  try {
    return await perform(item, context);
  } catch (error) {
    if (error instanceof RevisionMissing) return { item, outcome: { result: 'refused', message: error.message } };
    context.ports.log.warn({ err: error, act: item.act, pod: item.pod }, 'move failed unexpectedly');
    return { item, outcome: { result: 'unknown' } };
  }
}

async function perform(item: Move, context: MoveContext): Promise<MoveOutcome> {
  if (item.act === 'create') return { item, outcome: await performCreate(item, context) };
  if (item.act === 'delete') return { item, outcome: await performDelete(item, context) };
  if (!context.tools.fence.isOpen(false)) return { item, outcome: { result: 'moved' } };
  if (item.act === 'end-hook') {
    const hookRun = findPodHookRun(item.hookRun, item.uid, context.observed.input.hookRuns);
    if (hookRun === undefined) return { item, outcome: { result: 'moved' } };
    return { item, outcome: await terminateHookRun(context.tools, hookRun, context.results) };
  }
  if (item.act === 'adopt' && !(await context.canAdopt())) return { item, outcome: { result: 'moved' } };
  const patch = buildMovePatch(item, patchContext(context));
  const target = await getPodForPatch(item, patch, context);
  if ('result' in target) return { item, outcome: target };
  if (item.act === 'close-gate') return closeGate(item, { ...context, patch, pod: target.pod });
  return { item, outcome: await performPatch(item, { ...context, patch, pod: target.pod }) };
}

/** Checked before adoption, so that a deleted workload cannot take pods from its successor. */
async function isWorkloadLive(ports: Ports, { key, uid }: MoveRequest): Promise<boolean> {
  const workload = await readWorkload(ports, key);
  return workload?.metadata.uid === uid && workload.metadata.deletionTimestamp === undefined;
}

async function performCreate(item: Extract<Move, { act: 'create' }>, context: MoveContext): Promise<WriteOutcome> {
  const { workload, input } = context.observed;
  const revision = input.revisions.find(({ name }) => name === item.revision);
  if (revision === undefined) throw new RevisionMissing(`Revision ${item.revision} is not recorded.`);
  const claimFailure =
    item.claims === undefined ? undefined : await createClaims(item.claims, item.pod, { ...context, workload });
  const outcome =
    claimFailure ?? (await createPod(context.tools, withIndex(newPod(workload, revision, item.pod), item)));
  if (outcome.result === 'done' && outcome.pod !== undefined) context.gates.add(outcome.pod);
  return outcome.result === 'taken' ? resolveNameConflict(workload, outcome.pod) : outcome;
}

/**
 * Checks the node with a consistent read right before a force delete, because the store may have missed its recovery.
 */
async function performDelete(item: Extract<Move, { act: 'delete' }>, context: MoveContext): Promise<WriteOutcome> {
  const { tools, namespace, ports } = context;
  if (item.force === true) {
    const pod = ports.stores.pods.getByUid(item.uid);
    if (pod === undefined || !(await confirmNodeUnreachable(ports.client, pod))) return { result: 'moved' };
  }
  const before = ports.stores.pods.getByUid(item.uid);
  const outcome = await deletePod(tools, { ...item, namespace });
  if (outcome.result === 'done') await deleteConsumedHookRuns(context, before);
  return outcome;
}

interface PodPatchContext extends MoveContext {
  patch: PodPatch;
  /** The version of the pod that the patch applies to. */
  pod: Pod;
}

async function performPatch(item: PatchMove, context: PodPatchContext): Promise<WriteOutcome> {
  const { tools, pod, patch } = context;
  const outcome = item.act === 'mark' ? await markPod({ ...context, item }) : await patchPod(tools, pod, patch);
  if (outcome.result === 'done') await deleteConsumedHookRuns(context, pod, outcome.pod);
  return outcome;
}

/** Sends the readiness-gate-off patch. With `thenPatch`, the image patch follows on the resulting resourceVersion. */
async function closeGate(item: Extract<Move, { act: 'close-gate' }>, context: PodPatchContext): Promise<MoveOutcome> {
  const { tools, pod, patch, results } = context;
  const closed = await patchPod(tools, pod, patch);
  if (!item.thenPatch || closed.result !== 'done' || closed.pod === undefined) return { item, outcome: closed };
  results.recordVersion('pods', closed.pod);
  const { uid, revision, reason } = item;
  const resourceVersion = closed.pod.metadata.resourceVersion ?? '';
  const next: Move = { act: 'patch-images', pod: item.pod, uid, resourceVersion, reason, revision, spends: false };
  return {
    item: next,
    outcome: await performPatch(next, {
      ...context,
      pod: closed.pod,
      patch: buildMovePatch(next, patchContext(context)),
    }),
  };
}

const patchContext = ({ observed, tools, ports }: MoveContext): PatchContext => ({
  workload: observed.workload,
  revisions: observed.input.revisions,
  policy: observed.workload.spec.updateStrategy?.inPlaceUpdateStrategy?.policy,
  nowMs: tools.nowMs,
  newSeed: ports.newSeed,
});

/**
 * Gets the pod at the planned resourceVersion from the store, or else from the API server. Accepts a newer version only
 * if the move is non-disruptive and still needed.
 */
async function getPodForPatch(
  item: PatchMove,
  patch: PodPatch,
  context: MoveContext,
): Promise<WriteOutcome | { pod: Pod }> {
  const stored = context.ports.stores.pods.getByUid(item.uid);
  if (stored?.metadata.resourceVersion === item.resourceVersion) return { pod: stored };
  const pod = await readPod(item, context);
  if (pod === 'unreadable') return { result: 'moved' };
  if (pod === undefined || pod.metadata.uid !== item.uid) return { result: 'gone' };
  if (pod.metadata.resourceVersion === item.resourceVersion) return { pod };
  // A pod that is already marked may still lack its HookRun.
  if (patch.isDone(pod)) return item.act === 'mark' ? { pod } : { result: 'done', pod };
  return !patch.isDisruptive && patch.isStillWanted(pod) ? { pod } : { result: 'moved', pod };
}

async function readPod(item: PatchMove, { ports, namespace }: MoveContext): Promise<Pod | undefined | 'unreadable'> {
  try {
    return await ports.client.get(podType, { namespace, name: item.pod });
  } catch (error) {
    return isApiError(error, 'notFound') ? undefined : 'unreadable';
  }
}
