/** Gives a failed claim its code. docs/reference/allocator.md lists them. */
import { Code, ConnectError } from '@connectrpc/connect';
import { BusyError, OversizeError } from '../../core/claims/pick.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { ClaimError } from '../client/claims/claimant.ts';
import { isRefusal, OutcomeUnknownError } from '../client/claims/send.ts';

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
  if (error instanceof OversizeError) return build(Code.InvalidArgument, problem);
  if (error instanceof BusyError) return build(Code.ResourceExhausted, problem);
  if (error instanceof OutcomeUnknownError)
    return build(Code.Unavailable, `${problem}. Repeat the request with the same ID`);
  // The Leases' namespace is the only object whose absence is an error.
  if (isRefusal(error) || isApiError(error, 'notFound'))
    return build(Code.FailedPrecondition, `The API server has refused the allocator: ${problem}. Run holdfast doctor`);
  if (isApiError(error)) return build(Code.Unavailable, `The API server is unavailable: ${problem}`);
  return build(Code.Internal, problem);
}
