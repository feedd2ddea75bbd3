/** An expected failure whose message explains what to do. The CLI prints only the message and exits with `exitCode`. */
export class CannotStart extends Error {
  readonly exitCode: number;
  /** True if the cause may go away without intervention. The controller retries such errors at startup. */
  readonly isPassing: boolean;

  constructor(message: string, options: { cause?: unknown; exitCode?: number; isPassing?: boolean } = {}) {
    super(message, { cause: options.cause });
    this.name = 'UserFacingError';
    this.exitCode = options.exitCode ?? 1;
    this.isPassing = options.isPassing ?? false;
  }
}

/** Formats an error as one line of at most 500 characters, without the stack. */
export function sayError(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return message.replace(/\s+/g, ' ').trim().slice(0, 500);
}
