/** Reports unexpected errors by name only, because their messages may contain measured values or Secret data. */

export const describeInternalError = (error: unknown): string => `internal error: ${getErrorName(error)}`;

/** Returns the error name (`fault`) and stack frames (`at`) as log fields. */
export function internalErrorLogFields(error: unknown): { fault: string; at: string[] } {
  const frames = getStackLines(error).filter((line) => STACK_FRAME.test(line));
  return { fault: getErrorName(error), at: frames.slice(0, MAX_FRAMES).map((line) => line.trim()) };
}

/** Returns the stack lines after the message, or none if the message cannot be located. */
function getStackLines(error: unknown): string[] {
  if (!(error instanceof Error) || error.stack === undefined) return [];
  const messageAt = error.stack.indexOf(error.message);
  return messageAt < 0 ? [] : error.stack.slice(messageAt + error.message.length).split('\n');
}

const MAX_FRAMES = 12;
const STACK_FRAME = /^ +at [^ ]/;
/** Any other name could carry data. */
const SAFE_NAME = /^[A-Za-z]{1,60}$/;

const getErrorName = (error: unknown): string =>
  error instanceof Error && SAFE_NAME.test(error.name) ? error.name : 'Error';
