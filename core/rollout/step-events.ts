/** Records the events of the steps for the status. Mutates the state. */

import type { StepEvent } from '../../crds/step-events.ts';
import { truncateToBytes } from '../util/status-message.ts';
import { isoSeconds, type RolloutState } from './state.ts';
import type { CommandInput, RolloutCommand } from './types.ts';

/** The limit of the CRD. */
const MAX_EVENTS = 64;
const MAX_TEXT_BYTES = 200;

/** `before` is the state that the event has found. */
export function addStepEvent(
  draft: RolloutState,
  before: RolloutState,
  event: RolloutCommand | 'ended',
  nowMs: number,
  { by, commandUid }: CommandInput = {},
): void {
  if (draft.steps.length === 0) return;
  const hasFailed = before.hook?.status === 'failed' || (before.background?.failure ?? before.crash) !== undefined;
  const added: StepEvent = {
    ...{ step: before.stepIndex, event, time: isoSeconds(nowMs) },
    // A signal can carry anything, and the API server would refuse the whole status for it.
    ...(typeof by === 'string' && { by: truncateToBytes(by, MAX_TEXT_BYTES) }),
    ...(typeof commandUid === 'string' && { commandUid: truncateToBytes(commandUid, MAX_TEXT_BYTES) }),
    ...(hasFailed && event !== 'ended' && { afterFailure: true }),
  };
  draft.stepEvents = [...(draft.stepEvents ?? []), added].slice(-MAX_EVENTS);
}

/** A step that begins again has not been acted on, and neither have those after it. */
export function forgetStepEvents(draft: RolloutState, fromStep: number): void {
  draft.stepEvents &&= draft.stepEvents.filter(({ step }) => step < fromStep);
}
