/** Errors that are reported in an object's status. */

export interface Cause {
  /** In CamelCase. */
  reason: string;
  message?: string;
}

export class AgentError extends Error {
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export const hasCode = (error: unknown, ...codes: string[]): boolean =>
  error instanceof Error && 'code' in error && codes.includes(String(error.code));

export const causeOf = (error: unknown, defaultReason: string): Cause => ({
  reason: error instanceof AgentError ? error.reason : defaultReason,
  message: messageOf(error),
});

const MAX_BACKOFF_MS = 300_000;

/** The delay after consecutive failures: 2 s after the first, doubling up to five minutes. */
export const backoffMs = (failures: number): number =>
  failures < 1 ? 0 : Math.min(MAX_BACKOFF_MS, 1000 * 2 ** failures);
