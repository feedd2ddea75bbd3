/** The errors that callers get. docs/reference/allocator.md lists their codes. */
import { Code, ConnectError } from '@connectrpc/connect';
import { ClaimError } from '../client/claims/claimant.ts';
import { isRefusal, OutcomeUnknownError } from '../client/claims/send.ts';
import { formatErrorLine } from '../core/errors.ts';
import { isLabelKey, isLabelValue } from '../core/util/label-syntax.ts';
import { isApiError } from '../kubernetes/errors.ts';

/** gRPC sends the message in a header, so it must stay short. */
export const quote = (text: string): string => JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text);

export const invalid = (field: string, problem: string): ConnectError =>
  new ConnectError(`${field}: ${problem}`, Code.InvalidArgument);

export const unsupported = (field: string, hint: string): ConnectError =>
  new ConnectError(`${field} is not supported: ${hint}`, Code.Unimplemented);

export function requireLabel(key: string, value: string, field: string): void {
  if (!isLabelKey(key)) throw invalid(field, `${quote(key)} is not a valid label key`);
  if (!isLabelValue(value)) throw invalid(field, `${quote(value)} is not a valid value of the label ${key}`);
}

export function requireLabels(labels: Record<string, string>, field: string): void {
  for (const [key, value] of Object.entries(labels)) requireLabel(key, value, field);
}

export function requireNoCounters(counters: object, field: string): void {
  if (Object.keys(counters).length > 0) throw unsupported(field, 'count matches with spec.fleet.claimsPerPod instead');
}

export function requireList(name: string, listName: string, field: string): void {
  if (name !== listName)
    throw unsupported(`${field}: the list ${quote(name)}`, `the only list is ${quote(listName)}, as --list-name says`);
}

const CLAIM_CODES: Record<ClaimError['reason'], Code> = {
  noRoom: Code.ResourceExhausted,
  contended: Code.Aborted,
  otherData: Code.AlreadyExists,
};

export function toConnectError(error: unknown): ConnectError {
  if (error instanceof ConnectError) return error;
  const build = (code: Code, message: string): ConnectError =>
    new ConnectError(message, code, undefined, undefined, error);
  const problem = formatErrorLine(error);
  if (error instanceof ClaimError) return build(CLAIM_CODES[error.reason], problem);
  if (error instanceof OutcomeUnknownError)
    return build(Code.Unavailable, `${problem}. Repeat the request with the same ID`);
  // The Leases' namespace is the only object whose absence is an error.
  if (isRefusal(error) || isApiError(error, 'notFound'))
    return build(Code.FailedPrecondition, `The API server has refused the allocator: ${problem}. Run holdfast doctor`);
  if (isApiError(error)) return build(Code.Unavailable, `The API server is unavailable: ${problem}`);
  return build(Code.Internal, problem);
}
