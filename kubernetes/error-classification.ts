/** Converts HTTP responses, Status objects and undici errors to ApiError. */
import { describeConnectionError, errorCode, isServerCertRejected } from './connection-errors.ts';
import type { DeadlineReason } from './deadline.ts';
import { ApiError, type ApiErrorDetails, type ApiErrorReason } from './errors.ts';

const MAX_MESSAGE_LENGTH = 512;
const MAX_CAUSES = 8;

/** The fields of `metav1.Status` that the client uses. */
export interface KubernetesStatus {
  kind: 'Status';
  message?: string;
  reason?: string;
  code?: number;
  details?: {
    kind?: string;
    name?: string;
    uid?: string;
    retryAfterSeconds?: number;
    causes?: { field?: string; message?: string; reason?: string }[];
  };
}

/** Converts a non-2xx response. `retryAfter` is the raw header. API servers send seconds, never dates. */
export function errorFromResponse(status: number, body: string, retryAfter?: string): ApiError {
  return errorFromStatus(parseStatus(body), status, retryAfter);
}

/** Converts the Status from a watch ERROR event or an error response. */
export function errorFromStatus(status: KubernetesStatus | undefined, code: number, retryAfter?: string): ApiError {
  const reason = reasonOf(code, status?.reason);
  const details = status === undefined ? undefined : detailsOf(status);
  const waitMs = retryAfterMs(retryAfter, status);
  // Such a response says nothing about the request, unlike a webhook's denial, which may also have status 429.
  const isThrottled = code === 429 && waitMs !== undefined;
  return new ApiError(messageOf(code, reason, status, details), {
    reason,
    status: code,
    sent: !isThrottled,
    retryAfterMs: waitMs,
    details,
  });
}

/** Converts a failure with no response. `ended` is set on timeout or cancellation. ApiErrors pass through. */
export function errorFromTransport(cause: unknown, operation: string, ended: DeadlineReason | undefined): ApiError {
  if (cause instanceof ApiError) return cause;
  const code = errorCode(cause);
  const sent = code === undefined || !(NEVER_SENT.has(code) || isServerCertRejected(code));
  if (ended === 'aborted') return new ApiError(`${operation} was cancelled`, { reason: 'aborted', sent, cause });
  if (ended === 'expired' || (code !== undefined && TIMED_OUT.has(code))) {
    return new ApiError(`${operation} timed out`, { reason: 'timeout', sent, cause });
  }
  return new ApiError(`${operation} failed: ${describeConnectionError(cause)}`, { reason: 'network', sent, cause });
}

/** The kubeconfig, token or certificates could not be read, so no request was sent. */
export function errorFromSetup(cause: unknown): ApiError {
  const detail = cause instanceof Error ? cause.message : String(cause);
  return new ApiError(truncate(`no access to the cluster: ${detail}`), { reason: 'other', sent: false, cause });
}

/** The response could not be decoded, such as a proxy's HTML page or a corrupt stream. */
export function errorFromInvalidBody(cause: unknown, operation: string): ApiError {
  return new ApiError(`${operation} returned a response that is not Kubernetes API JSON`, {
    reason: 'other',
    sent: true,
    cause,
  });
}

/** The request was aborted before it was sent, so its outcome is known. */
export function errorBeforeSending(message: string): ApiError {
  return new ApiError(message, { reason: 'aborted', sent: false });
}

const NEVER_SENT: ReadonlySet<string> = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'UND_ERR_CONNECT_TIMEOUT',
]);

const TIMED_OUT: ReadonlySet<string> = new Set([
  'UND_ERR_CONNECT_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_BODY_TIMEOUT',
]);

const BY_STATUS_REASON: Readonly<Record<string, ApiErrorReason>> = {
  NotFound: 'notFound',
  AlreadyExists: 'alreadyExists',
  Conflict: 'conflict',
  Gone: 'gone',
  Expired: 'expired',
  Forbidden: 'forbidden',
  Unauthorized: 'unauthorized',
  Invalid: 'invalid',
  TooManyRequests: 'tooManyRequests',
  ServiceUnavailable: 'unavailable',
  InternalError: 'unavailable',
  Timeout: 'timeout',
  ServerTimeout: 'timeout',
  BadRequest: 'badRequest',
};

const BY_CODE: Readonly<Record<number, ApiErrorReason>> = {
  400: 'badRequest',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'notFound',
  408: 'timeout',
  409: 'conflict',
  410: 'gone',
  422: 'invalid',
  429: 'tooManyRequests',
  504: 'timeout',
};

function reasonOf(code: number, statusReason: string | undefined): ApiErrorReason {
  const named = statusReason === undefined ? undefined : BY_STATUS_REASON[statusReason];
  return named ?? BY_CODE[code] ?? (code >= 500 ? 'unavailable' : 'other');
}

function parseStatus(body: string): KubernetesStatus | undefined {
  try {
    const value: unknown = JSON.parse(body);
    const isStatus = typeof value === 'object' && value !== null && 'kind' in value && value.kind === 'Status';
    return isStatus ? (value as KubernetesStatus) : undefined;
  } catch {
    return undefined;
  }
}

function detailsOf(status: KubernetesStatus): ApiErrorDetails | undefined {
  const { details } = status;
  if (details === undefined) return undefined;
  const causes = details.causes?.slice(0, MAX_CAUSES).map((cause) => ({
    field: cause.field,
    message: withoutValue(cause.message ?? cause.reason ?? 'refused'),
  }));
  return { kind: details.kind, name: details.name, uid: details.uid, ...(causes === undefined ? {} : { causes }) };
}

function messageOf(
  code: number,
  reason: ApiErrorReason,
  status: KubernetesStatus | undefined,
  details: ApiErrorDetails | undefined,
): string {
  // The message of a 422 quotes field values, so rebuild it from the sanitized causes.
  if (reason === 'invalid') {
    const causes = details?.causes?.map((cause) => (cause.field ? `${cause.field}: ${cause.message}` : cause.message));
    const object = [details?.kind, details?.name].filter(Boolean).join(' ') || 'object';
    return truncate(`${object} is invalid${causes?.length ? `: ${causes.join('; ')}` : ''}`);
  }
  return truncate(status?.message ?? `the server returned ${code}`);
}

/** `Invalid value: "secret": must be x` → `Invalid value: must be x`. Keeps only the first line of a pod diff. */
function withoutValue(message: string): string {
  const line = message.split('\n', 1)[0] ?? '';
  const quoting = /^(Invalid value|Unsupported value|Duplicate value|Too long|Not found): /.exec(line);
  if (quoting === null) return truncate(line);
  const rest = line.slice(quoting[0].length);
  const quoted = /^"(?:[^"\\]|\\.)*"/.exec(rest);
  const after = quoted === null ? rest.slice(rest.lastIndexOf(': ') + 1) : rest.slice(quoted[0].length);
  const detail = after.replace(/^:?\s*/, '');
  const hasDetail = detail !== '' && (quoted !== null || rest.includes(': '));
  return truncate(hasDetail ? `${quoting[1]}: ${detail}` : `${quoting[1]}`);
}

function truncate(text: string): string {
  return text.length <= MAX_MESSAGE_LENGTH ? text : `${text.slice(0, MAX_MESSAGE_LENGTH - 1)}…`;
}

function retryAfterMs(header: string | undefined, status: KubernetesStatus | undefined): number | undefined {
  const seconds = header === undefined ? status?.details?.retryAfterSeconds : Number(header);
  return seconds !== undefined && Number.isFinite(seconds) && seconds >= 0 ? seconds * 1000 : undefined;
}
