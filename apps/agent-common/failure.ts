/** Errors that are reported in an object's status. */

export interface Cause {
  /** In CamelCase. */
  reason: string;
  message?: string;
}

/** Reported beside the reason, for the controller to act on. */
interface Details {
  /** The room that a VM's image needs, if a larger claim would end the failure. */
  neededGiB?: number;
}

export class AgentError extends Error {
  readonly reason: string;
  readonly details: Details;

  constructor(reason: string, message: string, details: Details = {}) {
    super(message);
    this.reason = reason;
    this.details = details;
  }
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export const hasCode = (error: unknown, ...codes: string[]): boolean =>
  error instanceof Error && 'code' in error && codes.includes(String(error.code));

export const causeOf = (error: unknown, defaultReason: string): Cause & Details => ({
  reason: error instanceof AgentError ? error.reason : defaultReason,
  message: messageOf(error),
  ...(error instanceof AgentError && error.details),
});

const MAX_BACKOFF_MS = 300_000;

/** The delay after consecutive failures: 2 s after the first, doubling up to five minutes. */
export const backoffMs = (failures: number): number =>
  failures < 1 ? 0 : Math.min(MAX_BACKOFF_MS, 1000 * 2 ** failures);
