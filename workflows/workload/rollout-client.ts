/** Starts, signals and ends a workload's rollout workflow. */

import { getExternalWorkflowHandle, proxyActivities, proxyLocalActivities } from '@temporalio/workflow';
import type { RolloutActivities, StartRolloutRequest } from '../../activities/rollout/types.ts';
import type { WorkloadObservation } from '../../activities/workload/types.ts';
import { rolloutLeavesApproval } from '../../core/rollout/approval.ts';
import { resumePointOf } from '../../core/rollout/initial-state.ts';
import { isUndoing } from '../../core/rollout/release-gate.ts';
import { takePodChanges } from '../../core/workload/pod-changes.ts';
import { recordProgress } from '../../core/workload/progress.ts';
import type { RolloutChoice } from '../../core/workload/rollout-choice.ts';
import {
  collectRolloutSignals,
  collectSpecChange,
  type PlanBasis,
  recordFirstReached,
  recordSpecSent,
  TRANSIENT_BLOCKER_MS,
} from '../../core/workload/rollout-notifications.ts';
import { addWorkloadNotice, type RolloutLink, type WorkloadState } from '../../core/workload/state.ts';
import { recordAllowance } from '../../core/workload/state-updates.ts';
import { rolloutId } from '../ids.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { blocked, podsReady, progressed, revise, supersede } from '../messages.ts';
import { WORKFLOW_QUEUE } from '../queues.ts';
import { sendSignal } from '../signal-workflow.ts';
import type { WorkloadContext } from './context.ts';

/** The timeout is long because the activity waits for the previous run to close. */
const { startRollout } = proxyActivities<RolloutActivities>({
  taskQueue: WORKFLOW_QUEUE,
  startToCloseTimeout: '5 minutes',
  heartbeatTimeout: '10 seconds',
});
const localActivities = proxyLocalActivities<Pick<RolloutActivities, 'startRollout'>>(LOCAL_ACTIVITY_OPTIONS);

/** A failed signal triggers a resync, which restarts the rollout workflow if it is not running. */
async function signalRollout(
  { key, state, pending }: WorkloadContext,
  send: (id: string) => Promise<void>,
): Promise<void> {
  try {
    await send(rolloutId(key));
  } catch (error) {
    addWorkloadNotice(
      state,
      `could not signal rollout ${rolloutId(key)}: ${error instanceof Error ? error.message : 'unknown'}`,
    );
    pending.requestResync();
    resetSentSignals(state);
  }
}

/** Starts the chosen rollout, or attaches to it if it is already running. Returns true if it has its first allowance. */
export async function beginRollout(
  { key, state }: WorkloadContext,
  choice: RolloutChoice,
  observation: WorkloadObservation,
): Promise<boolean> {
  const { recovered } = observation;
  // A return has no step to recover, but that of a member has a gate, and that of released ordinals may be aborted.
  const isStateless = choice.rolledBack && !choice.hasReleased && !recovered?.release;
  const resumeAt = recovered === undefined || isStateless ? {} : { resumeAt: recovered };
  // The previous rollout may have completed since the observation.
  const skipReason = observation.stableRevision === choice.fromRevision ? observation.skipReason : undefined;
  const followsUnapproved = rolloutLeavesApproval(state.rollout?.view, state.rollout) ?? recovered?.followsUnapproved;
  const request: StartRolloutRequest = {
    key,
    uid: state.uid,
    number: (state.rollout?.number ?? 0) + 1,
    ...choice,
    spec: observation.spec,
    ...(skipReason === undefined ? {} : { skipReason }),
    ...(observation.spec.safeguards?.release && isUndoing(state.rollout?.view) && { followsAbort: true }),
    // After a rollout has closed, pods only catch up with a revision that was admitted.
    ...(state.rollout?.isOpen !== false && findPodsToReturn(choice, observation)),
    ...(followsUnapproved && { followsUnapproved }),
    ...resumeAt,
    ...takePodChanges(state),
    ...(recovered && { isRecovery: true }),
    takesFirstAllowance: true,
  };
  const summary = `start the rollout from ${choice.fromRevision} to ${choice.toRevision}`;
  state.stableRevision = choice.fromRevision;
  // Link first: the rollout's first allowance can arrive before the activity returns.
  state.rollout = linkTo({ ...request, recovered: request.resumeAt }, request.number);
  delete state.sent.kept;
  const { number, isNew, first } = await startOrReplace(state, request, summary);
  const isLinked = state.rollout.number === number;
  if (!isLinked) state.rollout = linkTo({ ...request, recovered: request.resumeAt }, number);
  resetSentSignals(state);
  // If the number differs, the first allowance was ignored. The `revise` signal makes the rollout send it again.
  if (isLinked && isNew === true) recordSpecSent(state, observation.spec);
  return first !== undefined && recordAllowance(state, { uid: state.uid, number, ...first }, Date.now());
}

/** Includes pods whose creation has not been observed yet. */
function findPodsToReturn(
  { rolledBack, toRevision }: RolloutChoice,
  { spec, counts, issued }: WorkloadObservation,
): Pick<StartRolloutRequest, 'hasPodsToReturn'> {
  if (!rolledBack || spec.safeguards?.release === undefined) return {};
  const revisions = [...Object.keys(counts.perRevision), ...issued.map(({ revision }) => revision)];
  return revisions.some((revision) => revision !== toRevision) ? { hasPodsToReturn: true } : {};
}

/**
 * A run may have completed without this workflow receiving its last allowance, for example after a reset. The next
 * rollout number then replaces it.
 */
async function startOrReplace(state: WorkloadState, request: StartRolloutRequest, summary: string) {
  const started = await start(request, summary);
  if (!started.isOver || state.rollout?.isOpen !== true) return started;
  return await start({ ...request, number: started.number + 1 }, summary);
}

/** The local activity is enough unless a previous run has to close first. */
async function start(request: StartRolloutRequest, summary: string) {
  const remote = () => startRollout.executeWithOptions({ summary }, [request]);
  return await runLocalFirst(() => localActivities.startRollout.executeWithOptions({ summary }, [request]), remote);
}

/** Makes the next reconcile send all signals again. The rollout responds to `revise` with its allowance. */
function resetSentSignals(state: WorkloadState): void {
  state.sent = { ...state.sent, reached: '', blocked: '', spec: '' };
  delete state.sent.lifted;
}

const linkTo = (
  {
    fromRevision,
    toRevision,
    rolledBack,
    hasReleased,
    recovered,
    followsUnapproved,
  }: RolloutChoice & Pick<RolloutLink, 'recovered' | 'followsUnapproved'>,
  number: number,
): RolloutLink => ({
  number,
  fromRevision,
  toRevision,
  rolledBack,
  ...(hasReleased && { hasReleased }),
  isOpen: true,
  sequence: 0,
  allowance: null,
  view: null,
  recovered,
  ...(followsUnapproved && { followsUnapproved }),
});

/** Restarts a terminated rollout workflow, paused at its last known step. */
export async function ensureRolloutRunning(
  { key, state }: WorkloadContext,
  observation: WorkloadObservation,
): Promise<void> {
  const link = state.rollout;
  if (link === null || !link.isOpen) return;
  const { number, fromRevision, toRevision, rolledBack, view, followsUnapproved } = link;
  const { spec } = observation;
  const resumeAt = (view === null && link.recovered) || resumePointOf(view);
  const summary = 'check that the rollout is running';
  const request = {
    key,
    uid: state.uid,
    number,
    fromRevision,
    toRevision,
    rolledBack,
    followsUnapproved,
    spec,
    resumeAt,
  };
  const started = await startOrReplace(state, { ...request, ...findPodsToReturn(link, observation) }, summary);
  if (state.rollout !== link || (!started.restarted && started.number === number)) return;
  state.rollout = linkTo({ ...link, recovered: resumeAt }, started.number);
  resetSentSignals(state);
}

/** Sends `revise` if the spec's rollout fields have changed. */
export async function signalSpecChange(context: WorkloadContext, { spec }: WorkloadObservation): Promise<void> {
  const message = collectSpecChange(context.state, spec);
  if (message !== undefined)
    await signalRollout(context, (id) => getExternalWorkflowHandle(id).signal(revise, message));
}

/** Sends `reached`, `progressed` and `blocked` as needed. Returns true if a new allowance will follow immediately. */
export async function signalProgress(
  context: WorkloadContext,
  basis: PlanBasis,
  observation: WorkloadObservation,
): Promise<boolean> {
  const { state } = context;
  const signals = collectRolloutSignals(state, basis, observation, TRANSIENT_BLOCKER_MS);
  const echo = { number: basis.number, sequence: basis.sequence, observedGeneration: observation.generation };
  const { reached: reachedFields, blocked: blocker } = signals;
  if (reachedFields !== undefined)
    await signalRollout(context, (id) =>
      sendSignal(id, podsReady, { ...echo, ...reachedFields, ...takePodChanges(state) }, { isLocal: true }),
    );
  else await signalProgressed(context, basis, observation);
  if (blocker !== undefined)
    await signalRollout(context, (id) =>
      getExternalWorkflowHandle(id).signal(blocked, { ...echo, ...blocker, ...takePodChanges(state) }),
    );
  return (
    reachedFields !== undefined && recordFirstReached(state, basis, reachedFields.heldBy ?? reachedFields.partition)
  );
}

async function signalProgressed(
  context: WorkloadContext,
  basis: PlanBasis,
  observation: WorkloadObservation,
): Promise<void> {
  const progress = recordProgress(context.state, basis, observation);
  if (progress === undefined) return;
  const message = { number: basis.number, ...progress };
  await signalRollout(context, (id) => getExternalWorkflowHandle(id).signal(progressed, message));
}

/** Ends the rollout of a workload that was deleted or recreated. */
export async function endRollout(context: WorkloadContext): Promise<void> {
  const link = context.state.rollout;
  if (link === null || !link.isOpen) return;
  const message = { number: link.number + 1, revision: '', rolledBack: false, ...takePodChanges(context.state) };
  await signalRollout(context, (id) => getExternalWorkflowHandle(id).signal(supersede, message));
}
