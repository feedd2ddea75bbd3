/** Records the events of the steps for the status. Mutates the state. */

import type { StepEvent } from '../../crds/step-events.ts';
import { truncateToBytes } from '../util/status-message.ts';
import { isoSeconds, type RolloutState } from './state.ts';
import type { CommandInput, RolloutCommand } from './types.ts';

/** The limit of the CRD. */
const MAX_EVENTS = 64;
const MAX_TEXT_BYTES = 200;

export const isExit = ({ event }: StepEvent): boolean => event === 'skip' || event === 'promote';

/** Clients ask before they go on after such an event, so it stays for the whole attempt. */
export const passesFailure = (event: StepEvent): boolean => isExit(event) && event.afterFailure === true;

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
  const events = [...(draft.stepEvents ?? []), added];
  const oldest = events.findIndex((each) => !passesFailure(each));
  draft.stepEvents = events.length > MAX_EVENTS ? events.toSpliced(Math.max(oldest, 0), 1) : events;
}

/** A step that begins again has not been acted on, and neither have those after it. A skipped check may stay off, however. */
export function forgetStepEvents(draft: RolloutState, fromStep: number): void {
  draft.stepEvents &&= draft.stepEvents.filter(
    (each) => each.step < fromStep || (each.event === 'skip' && passesFailure(each)),
  );
}
