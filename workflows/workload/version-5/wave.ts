/**
 * How runs of workflow version 5 apply the moves of one plan: in parallel activities of at most 200 moves. A stricter
 * allowance (a pause, an abort) cancels the wave: no further writes are sent, and those in flight are awaited.
 */

import { ActivityCancellationType, ActivityFailure, CancellationScope, proxyActivities } from '@temporalio/workflow';
import type { MoveRequest, MoveResult, PodActivities } from '../../../activities/pods/types.ts';
import type { WorkloadObservation } from '../../../activities/workload/types.ts';
import { isDisruptiveMove } from '../../../core/workload/plan/disruption.ts';
import { MOVES_PER_ACTIVITY } from '../../../core/workload/plan/payload-size.ts';
import type { Move, MoveAction } from '../../../core/workload/plan/types.ts';
import { toUnresolvedWrite } from '../../../core/workload/plan/unresolved-writes.ts';
import { isAllowanceStricter, type PlanBasis } from '../../../core/workload/rollout-notifications.ts';
import { recordIssuedNames, recordWave, unknownOutcome } from '../../../core/workload/state-updates.ts';
import { waveEvents } from '../../../core/workload/wave-events.ts';
import { MOVE_QUEUE } from '../../queues.ts';
import type { WorkloadContext } from '../context.ts';
import { buildPlanContext } from '../requests.ts';

/** Cancellation waits for the activity, because the next plan needs the outcome of every write. */
const moves = proxyActivities<PodActivities>({
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '60 seconds',
  heartbeatTimeout: '10 seconds',
  cancellationType: ActivityCancellationType.WAIT_CANCELLATION_COMPLETED,
  retry: { initialInterval: '1 second', maximumInterval: '10 seconds' },
});

type MoveActivity = 'createPods' | 'deletePods' | 'updatePodsInPlace' | 'markPods' | 'adoptPods';

const ACTIVITY_OF: Record<MoveAction, MoveActivity> = {
  create: 'createPods',
  delete: 'deletePods',
  'close-gate': 'updatePodsInPlace',
  'patch-images': 'updatePodsInPlace',
  'patch-metadata': 'updatePodsInPlace',
  resize: 'updatePodsInPlace',
  'leave-services': 'updatePodsInPlace',
  'open-gate': 'updatePodsInPlace',
  mark: 'markPods',
  unmark: 'markPods',
  fence: 'markPods',
  'end-hook': 'markPods',
  adopt: 'adoptPods',
  release: 'adoptPods',
};

const SUMMARY_VERBS: Record<MoveActivity, string> = {
  createPods: 'create',
  deletePods: 'delete',
  updatePodsInPlace: 'update in place',
  markPods: 'mark or unmark',
  adoptPods: 'adopt or release',
};

interface Batch {
  activity: MoveActivity;
  items: Move[];
}

function batchesOf(items: Move[]): Batch[] {
  const byActivity = new Map<MoveActivity, Move[]>();
  for (const move of items) {
    const activity = ACTIVITY_OF[move.act];
    byActivity.set(activity, [...(byActivity.get(activity) ?? []), move]);
  }
  return [...byActivity].flatMap(([activity, group]) => {
    const batches: Batch[] = [];
    for (let at = 0; at < group.length; at += MOVES_PER_ACTIVITY) {
      batches.push({ activity, items: group.slice(at, at + MOVES_PER_ACTIVITY) });
    }
    return batches;
  });
}

/** For the Timeline: `update in place 3 pods, partition 2`. */
const summaryOf = ({ activity, items }: Batch, { partition }: WorkloadObservation): string =>
  `${SUMMARY_VERBS[activity]} ${items.length} pods${partition > 0 ? `, partition ${partition}` : ''}`;

export interface WaveInput {
  context: WorkloadContext;
  basis: PlanBasis;
  observation: WorkloadObservation;
}

export async function applyWave({ context, basis, observation }: WaveInput): Promise<void> {
  const { key, state } = context;
  recordIssuedNames(state, observation.moves);
  const request: Omit<MoveRequest, 'items'> = {
    key,
    uid: state.uid,
    context: buildPlanContext(state),
    fence: state.fence,
    updateRevision: state.updateRevision,
    stableRevision: state.stableRevision,
    asOfMs: observation.asOfMs,
  };
  const scope = new CancellationScope();
  context.interrupt = () => {
    if (isAllowanceStricter(state, basis)) scope.cancel();
  };
  const batches = batchesOf(observation.moves);
  const send = (batch: Batch) =>
    sendBatch(batch, { ...request, items: batch.items, ...siblingsOf(batch, batches) }, observation, scope);
  const results = await scope.run(() => Promise.all(batches.map(send)));
  context.interrupt = undefined;
  recordWave(state, observation, results);
  state.events.push(...waveEvents(observation.moves, results));
}

/** The disruptive moves of the other batches, which a batch must count if it plans again. */
function siblingsOf(batch: Batch, batches: Batch[]): Pick<MoveRequest, 'siblings'> {
  const others = batches.filter((each) => each !== batch).flatMap(({ items }) => items.filter(isDisruptiveMove));
  return others.length === 0 ? {} : { siblings: others.map((item) => toUnresolvedWrite(item, 'unknown')) };
}

async function sendBatch(
  batch: Batch,
  request: MoveRequest,
  observation: WorkloadObservation,
  scope: CancellationScope,
): Promise<MoveResult> {
  try {
    return await moves[batch.activity].executeWithOptions({ summary: summaryOf(batch, observation) }, [request]);
  } catch (error) {
    if (!(error instanceof ActivityFailure && scope.consideredCancelled)) throw error;
    // The activity was canceled without a result. An earlier attempt may have sent any of its writes.
    return unknownOutcome(batch.items);
  }
}
