/**
 * The client's error type and predicates, like apimachinery's `errors` package. Errors must not carry headers, bodies
 * or field values, because those can contain secrets.
 */

export type ApiErrorReason =
  | 'notFound'
  | 'conflict'
  | 'alreadyExists'
  /** 410: the requested history was compacted. The caller must relist. */
  | 'gone'
  /** 410 with reason Expired: the continue token or resourceVersion is too old. */
  | 'expired'
  | 'forbidden'
  | 'unauthorized'
  | 'invalid'
  | 'tooManyRequests'
  | 'unavailable'
  /** A server (504, 408) or client timeout. */
  | 'timeout'
  | 'network'
  /** The caller's signal was aborted, or `notAfter` passed. */
  | 'aborted'
  | 'badRequest'
  /** The response exceeds the client's `responseLimits`. */
  | 'tooLarge'
  | 'other';

export interface ApiErrorDetails {
  /** Field paths and messages, without field values. */
  causes?: { field?: string; message: string }[];
  kind?: string;
  name?: string;
  uid?: string;
}

interface ApiErrorFields {
  reason: ApiErrorReason;
  /** HTTP status code. Absent if there was no response. */
  status?: number;
  /** False only when it is certain that the server never saw the request, or was too busy to process it. */
  sent: boolean;
  retryAfterMs?: number;
  details?: ApiErrorDetails;
  cause?: unknown;
}

/** Thrown by all client methods. The message is short and safe to show to users. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly reason: ApiErrorReason;
  readonly status: number | undefined;
  readonly sent: boolean;
  readonly retryAfterMs: number | undefined;
  readonly details: ApiErrorDetails | undefined;

  constructor(message: string, fields: ApiErrorFields) {
    super(message, fields.cause === undefined ? undefined : { cause: fields.cause });
    this.reason = fields.reason;
    this.status = fields.status;
    this.sent = fields.sent;
    this.retryAfterMs = fields.retryAfterMs;
    this.details = fields.details;
  }
}

/** Returns true for an ApiError. If `reasons` are given, it must match one of them. */
export function isApiError(error: unknown, ...reasons: ApiErrorReason[]): error is ApiError {
  return error instanceof ApiError && (reasons.length === 0 || reasons.includes(error.reason));
}

/** The request may have arrived but got no response. A write may have been applied, or may still be. */
export function isTransportError(error: unknown): boolean {
  return error instanceof ApiError && error.status === undefined && error.sent;
}

/**
 * Returns true if a failed write may have been applied. This covers transport errors and any error that is not an
 * ApiError. It also covers 5xx and 408, because etcd can commit a write after the API server stops waiting.
 */
export function isOutcomeUnknown(error: unknown): boolean {
  if (!(error instanceof ApiError)) return true;
  return isTransportError(error) || (error.status !== undefined && (error.status >= 500 || error.status === 408));
}

/** The API server is unreachable or overloaded, so the same request may succeed later. */
export const isApiServerOutage = (error: unknown): boolean =>
  isApiError(error, 'network', 'timeout', 'unavailable', 'tooManyRequests');
