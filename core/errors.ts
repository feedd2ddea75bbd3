/** An expected failure whose message explains what to do. The CLI prints only the message and exits with `exitCode`. */
export class UserFacingError extends Error {
  readonly exitCode: number;
  /** True if the cause may go away without intervention. The controller retries such errors at startup. */
  readonly isTransient: boolean;

  constructor(message: string, options: { cause?: unknown; exitCode?: number; isTransient?: boolean } = {}) {
    super(message, { cause: options.cause });
    this.name = 'UserFacingError';
    this.exitCode = options.exitCode ?? 1;
    this.isTransient = options.isTransient ?? false;
  }
}

/** Formats an error as one line of at most 500 characters, without the stack. */
export function formatErrorLine(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return message.replace(/\s+/g, ' ').trim().slice(0, 500);
}
