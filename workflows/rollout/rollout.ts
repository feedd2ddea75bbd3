/**
 * The rollout workflow: runs the canary steps from one revision to another. core/rollout makes all decisions, and this
 * loop performs the resulting actions.
 */

import {
  CancellationScope,
  condition,
  continueAsNew,
  setCurrentDetails,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import { withKnownSequences } from '../../core/rollout/behind.ts';
import { renderRolloutDetails } from '../../core/rollout/details.ts';
import { applyTick } from '../../core/rollout/events.ts';
import { createRolloutState, restoreRolloutState } from '../../core/rollout/initial-state.ts';
import { nextAction, stepWait, type Wait } from '../../core/rollout/next-action.ts';
import { addNote, hasNotesToWrite } from '../../core/rollout/notes.ts';
import { ROLLOUT_VERSION, type RolloutState } from '../../core/rollout/state.ts';
import type { RolloutResult } from '../../core/rollout/types.ts';
import { describeUnshipped } from '../../core/rollout/view.ts';
import { pausedAttribute, phaseAttribute, stepAttribute, workloadAttribute } from '../search-attributes.ts';
import { StepTimer } from '../step-timer.ts';
import { failWithResult } from '../unsuccessful.ts';
import {
  cancelHookRun,
  checkBackgroundRun,
  closeRollout,
  createBackgroundRun,
  createHookRun,
  forwardCommand,
  readEvidence,
  sendAllow,
} from './actions.ts';
import type { RolloutContext } from './context.ts';
import { registerHandlers, turnCancelIntoAbort } from './handlers.ts';
import { writeNotes } from './notes.ts';
import type { RolloutArgs } from './start.ts';

/** Far below the server's limits, so that a full replay takes about a second. */
const EVENTS_PER_RUN = 2_000;
const MESSAGES_PER_RUN = 1_000;

/** Workflow `<kind>/<namespace>/<name>/rollout`. Its result contains the step log and can be read without a worker. */
export async function rollout(args: RolloutArgs): Promise<RolloutResult> {
  // A plain Error fails only the workflow task, which is retried until a newer worker picks it up.
  if (args.start.rulesVersion > ROLLOUT_VERSION)
    throw new Error(`this worker does not support workflow version ${args.start.rulesVersion}`);
  const { namespace: temporalNamespace, runStartTime, continuedFromExecutionRunId } = workflowInfo();
  const context: RolloutContext = {
    state: args.carried
      ? restoreRolloutState(args.carried)
      : withKnownSequences(
          createRolloutState({ ...args.start, temporalNamespace }, Date.now()),
          runStartTime.getTime(),
        ),
  };
  if (args.carried) addNote(context.state, `continues run ${continuedFromExecutionRunId}, which says what changed`);
  registerHandlers(context);
  turnCancelIntoAbort(context);
  return await CancellationScope.nonCancellable(() => runSteps(context, args));
}

async function runSteps(context: RolloutContext, args: RolloutArgs): Promise<RolloutResult> {
  const timers: Timers = { step: new StepTimer(), retry: new StepTimer() };
  const display = new RolloutDisplay();
  for (;;) {
    if (shouldContinueAsNew(context))
      await continueAsNew<typeof rollout>({ ...args, carried: { ...context.state, messages: 0 } });
    context.state = applyTick(context.state, Date.now());
    if (hasNotesToWrite(context.state)) {
      await writeNotes(context, args);
      continue;
    }
    display.show(context.state);
    timers.step.set(stepWait(context.state));
    const action = nextAction(context.state, Date.now());
    switch (action.act) {
      case 'allow':
        await sendAllow(context, args, action);
        break;
      case 'forward':
        await forwardCommand(context, args, action);
        break;
      case 'create-hook-run':
        createHookRun(context, args, action);
        break;
      case 'create-background-run':
        createBackgroundRun(context, args, action);
        break;
      case 'check-background-run':
        checkBackgroundRun(context, args, action);
        break;
      case 'read-evidence':
        readEvidence(context, args, action);
        break;
      case 'cancel-hook-run':
        cancelHookRun(context, args, action);
        break;
      case 'wait':
        await waitFor(context, timers, action.retry);
        break;
      case 'close':
        await closeRollout(args, action.result);
        if (action.result.outcome === 'Completed') return action.result;
        return failWithResult(describeUnshipped(context.state), action.result);
    }
  }
}

interface Timers {
  /** Runs for the duration of each step part, which draws a bar in the UI timeline. */
  step: StepTimer;
  retry: StepTimer;
}

/** Waits until the state changes or a timer fires. */
async function waitFor(context: RolloutContext, { step, retry }: Timers, until: Wait | undefined): Promise<void> {
  const before = context.state;
  retry.set(until);
  await condition(() => context.state !== before || step.isDue || retry.isDue);
  retry.cancel();
}

/** Continue-as-new would lose the result of a running activity. */
function shouldContinueAsNew({ state }: RolloutContext): boolean {
  if (state.callsInFlight > 0) return false;
  const { continueAsNewSuggested, historyLength } = workflowInfo();
  return continueAsNewSuggested || historyLength > EVENTS_PER_RUN || state.messages > MESSAGES_PER_RUN;
}

/** Updates the Temporal UI. Current details are free, but an upsert of search attributes adds a history event. */
class RolloutDisplay {
  #lastAttributes = '';

  show(state: RolloutState): void {
    setCurrentDetails(renderRolloutDetails(state));
    const { phase, stepIndex, pause } = state.view;
    const paused = pause !== undefined;
    const attributes = JSON.stringify([phase, stepIndex, paused]);
    if (attributes === this.#lastAttributes) return;
    this.#lastAttributes = attributes;
    upsertSearchAttributes([
      { key: workloadAttribute, value: state.workload },
      { key: phaseAttribute, value: phase },
      { key: stepAttribute, value: stepIndex },
      { key: pausedAttribute, value: paused },
    ]);
  }
}
