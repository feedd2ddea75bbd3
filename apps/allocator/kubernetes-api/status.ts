/** The failures of the aggregated API, as Kubernetes' Status objects. */
import { Code } from '@connectrpc/connect';
import { isApiError } from '../../../kubernetes/errors.ts';
import { toConnectError } from '../errors.ts';

export type Answer = [status: number, body: object];

export class StatusError extends Error {
  readonly answer: Answer;

  constructor(code: number, reason: string, message: string, details?: object) {
    super(message);
    this.answer = fail(code, reason, message, details);
  }
}

const FAILURES: Partial<Record<Code, [number, string]>> = {
  [Code.InvalidArgument]: [400, 'BadRequest'],
  [Code.PermissionDenied]: [403, 'Forbidden'],
  [Code.AlreadyExists]: [409, 'AlreadyExists'],
  [Code.Unavailable]: [503, 'ServiceUnavailable'],
  [Code.DeadlineExceeded]: [504, 'Timeout'],
};

export const fail = (code: number, reason: string, message: string, details?: object): Answer => [
  code,
  { apiVersion: 'v1', kind: 'Status', metadata: {}, status: 'Failure', message, reason, details, code },
];

export function toFailure(error: unknown): Answer {
  if (error instanceof StatusError) return error.answer;
  // Clients act on these: they read again, or list again.
  if (isApiError(error, 'conflict')) return fail(409, 'Conflict', error.message);
  if (isApiError(error, 'expired', 'gone')) return fail(410, 'Expired', error.message);
  if (isApiError(error, 'timeout')) return fail(504, 'Timeout', error.message, error.details);
  if (isApiError(error, 'badRequest')) return fail(400, 'BadRequest', error.message);
  const { code, rawMessage } = toConnectError(error);
  return fail(...(FAILURES[code] ?? [500, 'InternalError']), rawMessage);
}
