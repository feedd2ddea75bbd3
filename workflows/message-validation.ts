/**
 * Validates incoming messages. Any Temporal client can send any payload, and a bad one must not fail the workflow task.
 */

import type {
  Allow,
  Blocked,
  Crashed,
  DeadlineExceeded,
  Finished,
  Interrupted,
  Progressed,
  Reached,
  Revise,
  Supersede,
  Wake,
} from '../core/rollout/messages.ts';
import type { CommandInput } from '../core/rollout/types.ts';

const MAX_TEXT_LENGTH = 200;
const MAX_NAME_LENGTH = 253;

type Fields = Record<string, unknown>;

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const has = (value: unknown, type: 'string' | 'number' | 'boolean', ...names: string[]): boolean =>
  isFields(value) && names.every((name) => typeof value[name] === type);

export const isWake = (value: unknown): value is Wake => has(value, 'string', 'uid', 'reason');

export const isAllow = (value: unknown): value is Allow =>
  has(value, 'number', 'number', 'sequence') &&
  has(value, 'string', 'uid') &&
  isFields(value) &&
  isFields(value.allowance) &&
  isFields(value.view);

export const isReached = (value: unknown): value is Reached =>
  has(value, 'number', 'number', 'sequence', 'partition') &&
  isFields(value) &&
  ['undefined', 'number', 'string'].includes(typeof value.heldBy);

export const isProgressed = (value: unknown): value is Progressed => has(value, 'number', 'number', 'goodForMs');

export const isDeadlineExceeded = (value: unknown): value is DeadlineExceeded =>
  has(value, 'number', 'number', 'sequence');

export const isCrashed = (value: unknown): value is Crashed =>
  has(value, 'string', 'revision', 'message') && has(value, 'number', 'endedAtMs');

export const isInterrupted = (value: unknown): value is Interrupted => has(value, 'number', 'number', 'step');

export const isBlocked = (value: unknown): value is Blocked =>
  has(value, 'number', 'number', 'sequence') && has(value, 'string', 'reason', 'message');

export const isSupersede = (value: unknown): value is Supersede =>
  has(value, 'number', 'number') && has(value, 'string', 'revision') && has(value, 'boolean', 'rolledBack');

export const isFinished = (value: unknown): value is Finished => has(value, 'string', 'hookRun', 'phase');

export const isRevise = (value: unknown): value is Revise =>
  has(value, 'boolean', 'pausedByUser') &&
  isFields(value) &&
  (value.steps === undefined || areSteps(value)) &&
  (value.liftedPause === undefined || has(value.liftedPause, 'number', 'step', 'startedAtMs')) &&
  (value.safeguards === undefined || areSafeguards(value.safeguards)) &&
  isDeadline(value.progressDeadlineSeconds);

const areSafeguards = (value: unknown): boolean =>
  isFields(value) &&
  (value.release === undefined || has(value, 'string', 'release')) &&
  (value.backgroundHook === undefined || has(value.backgroundHook, 'string', 'templateName', 'hash'));

const areSteps = ({ steps, stepsHash }: Fields) =>
  Array.isArray(steps) && steps.every(isFields) && typeof stepsHash === 'string';

/** A timer needs a positive integer. */
const isDeadline = (value: unknown) =>
  value === undefined || value === null || (Number.isSafeInteger(value) && Number(value) > 0);

/** Returns the input with long texts truncated, or an error. Errors become notices (workload/carried-state.ts). */
export function parseCommandInput(value: unknown): CommandInput | string {
  if (value === undefined || value === null) return {};
  if (!isFields(value)) return 'The message must be an object such as {"step":1,"by":"ana","reason":"looks good"}';
  const { by, commandUid, reason, step, pod, revision, version, stage, waitingFor } = value;
  if (step !== undefined && !Number.isInteger(step))
    return `The step must be a whole number, not ${JSON.stringify(step)}`;
  if (pod !== undefined && typeof pod !== 'string') return `The pod must be a name, not ${JSON.stringify(pod)}`;
  const input = {
    ...textField('by', by),
    ...textField('commandUid', commandUid),
    ...textField('reason', reason),
    ...textField('revision', revision, MAX_NAME_LENGTH),
    ...textField('version', version),
    ...textField('stage', stage),
    ...textField('waitingFor', waitingFor),
    ...(value.withdraw === true ? { withdraw: true as const } : {}),
    ...(pod === undefined ? {} : { pod: pod.slice(0, MAX_NAME_LENGTH) }),
  };
  return step === undefined ? input : { ...input, step: Number(step) };
}

const textField = (
  name: 'by' | 'commandUid' | 'reason' | 'revision' | 'version' | 'stage' | 'waitingFor',
  value: unknown,
  maxLength = MAX_TEXT_LENGTH,
): Pick<CommandInput, typeof name> =>
  value === undefined || value === null ? {} : { [name]: String(value).slice(0, maxLength) };
