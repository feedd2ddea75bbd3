/** Why something is as it is, in the form that conditions and events have. Code decides by `reason`, and `message` is for people. */
export interface Cause<R extends string = string> {
  reason: R;
  message: string;
}
