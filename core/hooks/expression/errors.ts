/** The only errors that the expression language throws. */

/**
 * `column` is the 1-based source position. Messages end up in workflow histories and events, so they may include types
 * and sizes but no part of a measured value.
 */
export class ExpressionError extends Error {
  override readonly name: string = 'ExpressionError';
  readonly column: number;

  constructor(message: string, column: number) {
    super(`${message} (column ${column})`);
    this.column = column;
  }
}

/** The source is malformed or exceeds a size limit. */
export class ExpressionSyntaxError extends ExpressionError {
  override readonly name = 'ExpressionSyntaxError';
}

/** A valid expression failed on its input: a type mismatch, missing data or an exhausted budget. */
export class EvaluationError extends ExpressionError {
  override readonly name = 'EvaluationError';
}
