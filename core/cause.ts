/** Why something is as it is, in the form that conditions and events have. Code decides by `reason`, and `message` is for people. */
export interface Cause<R extends string = string> {
  reason: R;
  message: string;
}

/** For the message in the status of a VM or a backup. */
export const MAX_MESSAGE_LENGTH = 2048;
