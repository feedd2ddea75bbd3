/** The rollout's side effects: signals to the workload, creating and terminating HookRuns, and writing the summary. */

import {
  getExternalWorkflowHandle,
  log,
  proxyActivities,
  proxyLocalActivities,
  workflowInfo,
} from '@temporalio/workflow';
import type { RolloutActivities, RolloutHookRequest, StoreAllowanceRequest } from '../../activities/rollout/types.ts';
import { applyBackgroundCall, applyBackgroundCheck, applyBackgroundRun } from '../../core/rollout/background-events.ts';
import { memoryOf } from '../../core/rollout/behind.ts';
import {
  applyCallEnded,
  applyCancelRequested,
  applyDelivered,
  applyForwarded,
  applyHookRequested,
  applyHookRun,
  applySent,
  applyUndelivered,
} from '../../core/rollout/events.ts';
import { applyEvidence, applyEvidenceRequested } from '../../core/rollout/evidence-events.ts';
import type { RolloutAction } from '../../core/rollout/next-action.ts';
import { ROLLOUT_TARGETS } from '../../core/rollout/target.ts';
import type { CommandInput, RolloutResult } from '../../core/rollout/types.ts';
import { workloadId } from '../ids.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { allow, commandSignal } from '../messages.ts';
import { MOVE_QUEUE } from '../queues.ts';
import { sendSignal } from '../signal-workflow.ts';
import type { RolloutContext } from './context.ts';
import type { RolloutArgs } from './start.ts';

/** Retried without limit, because the rollout cannot continue without these writes. */
const OPTIONS = {
  taskQueue: MOVE_QUEUE,
  startToCloseTimeout: '30s',
  retry: { initialInterval: '1s', maximumInterval: '30s' },
} as const;

const activities = proxyActivities<RolloutActivities>(OPTIONS);
const localActivities =
  proxyLocalActivities<Pick<RolloutActivities, 'closeRollout' | 'storeAllowance'>>(LOCAL_ACTIVITY_OPTIONS);

/**
 * An update is durable only once its workflow task completes. A local activity would signal the workload before that,
 * so the allowance that follows an update goes through the server.
 */
function maySignalLocally(context: RolloutContext): boolean {
  const followsUpdate = context.hasUnsentUpdate === true;
  context.hasUnsentUpdate = false;
  return !followsUpdate;
}

type ActionOf<A extends RolloutAction['act']> = Extract<RolloutAction, { act: A }>;

/** Sends the allowance. A failure schedules a retry. */
export async function sendAllow(
  context: RolloutContext,
  { key, uid, start }: RolloutArgs,
  action: ActionOf<'allow'>,
): Promise<void> {
  const { sequence, allowance, view } = action;
  context.state = applySent(context.state, sequence);
  try {
    const message = { uid, number: context.state.number, sequence, allowance, view };
    const isLocal = maySignalLocally(context);
    if (ROLLOUT_TARGETS[key.kind].delivery === 'status')
      await storeAllowance({ ...message, key, toRevision: start.toRevision, memory: memoryOf(context.state) }, isLocal);
    else await sendSignal(workloadId(key), allow, message, { isLocal, activity: 'sendAllowance' });
    context.state = applyDelivered(context.state);
  } catch (error) {
    log.warn('could not signal the workload', { sequence, error: rootCauseMessage(error) });
    context.state = applyUndelivered(context.state, Date.now());
  }
}

function storeAllowance(request: StoreAllowanceRequest, isLocal: boolean): Promise<void> {
  const remote = (): Promise<void> => activities.storeAllowance(request);
  return isLocal ? runLocalFirst(() => localActivities.storeAllowance(request), remote) : remote();
}

/** Not retried: if the workload workflow is not running, its hook state is gone too. */
export async function forwardCommand(
  context: RolloutContext,
  { key }: RolloutArgs,
  action: ActionOf<'forward'>,
): Promise<void> {
  context.state = applyForwarded(context.state);
  try {
    await getExternalWorkflowHandle(workloadId(key)).signal(commandSignal(action.verb), toForwarded(action.message));
  } catch (error) {
    log.warn(`could not forward ${action.verb} to the workload`, { error: rootCauseMessage(error) });
  }
}

const hookRequest = (
  { state }: RolloutContext,
  { key, uid, start }: RolloutArgs,
  attempt: number,
): RolloutHookRequest => ({
  key,
  uid,
  revision: start.toRevision,
  stableRevision: start.fromRevision,
  number: start.number,
  attempt,
  memory: memoryOf(state),
});

/** Does not wait for the activity, so that the rollout handles commands while the API server is unavailable. */
export function createHookRun(context: RolloutContext, args: RolloutArgs, action: ActionOf<'create-hook-run'>): void {
  const { stepIndex, attempt, stepsHash, template, isBeforeCanary } = action;
  context.state = applyHookRequested(context.state);
  const summary = `step ${stepIndex}: hook ${template}, attempt ${attempt}`;
  void activities.createStepHookRun
    .executeWithOptions({ ...OPTIONS, summary }, [
      { ...hookRequest(context, args, attempt), stepIndex, stepsHash, isBeforeCanary },
    ])
    .catch((error: unknown) => ({ blocked: 'HookRunNotCreated', message: rootCauseMessage(error) }))
    .then((result) => {
      context.state = applyHookRun(context.state, { stepIndex, attempt }, result, Date.now());
    });
}

/** Like `createHookRun`, does not wait for the activity. */
export function createBackgroundRun(
  context: RolloutContext,
  args: RolloutArgs,
  { attempt, hook }: ActionOf<'create-background-run'>,
): void {
  context.state = applyBackgroundCall(context.state, 'create');
  const summary = `background hook ${hook.templateName}, attempt ${attempt}`;
  void activities.createBackgroundHookRun
    .executeWithOptions({ ...OPTIONS, summary }, [{ ...hookRequest(context, args, attempt), hookHash: hook.hash }])
    .catch((error: unknown) => ({ blocked: 'HookRunNotCreated', message: rootCauseMessage(error) }))
    .then((result) => {
      context.state = applyBackgroundRun(context.state, attempt, result, Date.now());
    });
}

/** Like `createHookRun`, does not wait for the activity. */
export function checkBackgroundRun(
  context: RolloutContext,
  { key }: RolloutArgs,
  action: ActionOf<'check-background-run'>,
): void {
  const { hookRun } = action;
  context.state = applyBackgroundCall(context.state, 'check');
  void activities.readHookResult
    .executeWithOptions({ ...OPTIONS, summary: `read HookRun ${hookRun}` }, [{ namespace: key.namespace, hookRun }])
    .catch((error: unknown) => ({ phase: 'Error', message: `it could not be read: ${rootCauseMessage(error)}` }))
    .then((status) => {
      context.state = applyBackgroundCheck(context.state, action, status, Date.now());
    });
}

/** Like `createHookRun`, does not wait for the activity. */
export function readEvidence(
  context: RolloutContext,
  { key, uid, start }: RolloutArgs,
  { request }: ActionOf<'read-evidence'>,
): void {
  context.state = applyEvidenceRequested(context.state);
  void activities.readEvidence
    .executeWithOptions({ ...OPTIONS, summary: 'check the canary' }, [
      { ...request, key, uid, revision: start.toRevision },
    ])
    .catch((error: unknown) => ({ missing: `the canary could not be read: ${rootCauseMessage(error)}` }))
    .then((evidence) => {
      context.state = applyEvidence(context.state, request, evidence, Date.now());
    });
}

/** Like `createHookRun`, does not wait for the activity. */
export function cancelHookRun(
  context: RolloutContext,
  { key }: RolloutArgs,
  { hookRun }: ActionOf<'cancel-hook-run'>,
): void {
  context.state = applyCancelRequested(context.state, hookRun);
  void activities.cancelStepHookRun
    .executeWithOptions({ ...OPTIONS, summary: `terminate HookRun ${hookRun}` }, [
      { namespace: key.namespace, hookRun },
    ])
    .then(() => undefined)
    .catch((error: unknown) => `HookRun ${hookRun} could not be terminated: ${rootCauseMessage(error)}`)
    .then((message) => {
      context.state = applyCallEnded(context.state, Date.now(), message);
    });
}

/** A failure is only logged, because the workflow result has the same data. */
export async function closeRollout({ key, uid }: RolloutArgs, result: RolloutResult): Promise<void> {
  if (!ROLLOUT_TARGETS[key.kind].storesSummary) return;
  const request = { key, uid, result, runId: workflowInfo().runId };
  const summary = `close: ${result.outcome}`;
  const remote = () => activities.closeRollout.executeWithOptions({ ...OPTIONS, summary }, [request]);
  const local = () =>
    localActivities.closeRollout.executeWithOptions({ ...LOCAL_ACTIVITY_OPTIONS, summary }, [request]);
  try {
    await runLocalFirst(local, remote);
  } catch (error) {
    log.warn('could not write the rollout summary', { error: rootCauseMessage(error) });
  }
}

/** A workload has no steps. */
const toForwarded = ({ step: _, ...message }: CommandInput): CommandInput => ({ ...message, isForwarded: true });

/** Temporal wraps the error that an activity threw. */
function rootCauseMessage(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? rootCauseMessage(error.cause) : error.message;
}
