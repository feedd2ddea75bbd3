/** Fails an attempt on purpose, so that Temporal retries it once another part of the controller has caught up. */
export class NotYetError extends Error {}
