/** Tells the failures of calls to Temporal apart. */
import { isGrpcServiceError, ServiceError } from '@temporalio/client';
import { NamespaceNotFoundError, WorkflowNotFoundError } from '@temporalio/common';
import { UserFacingError } from '../../core/errors.ts';

export const GRPC = {
  unknown: 2,
  deadlineExceeded: 4,
  notFound: 5,
  resourceExhausted: 8,
  internal: 13,
  unavailable: 14,
} as const;

/** Temporal answers, but cannot read from or write to its database. */
export class DatabaseError extends UserFacingError {
  constructor(message: string, cause: unknown) {
    super(message, { cause, isTransient: true });
  }
}

/** Another Kubernetes cluster has claimed the Temporal namespace. */
export class OtherClusterError extends UserFacingError {}

/**
 * For a call that follows a successful read of the namespace. Temporal also reports a namespace as missing if its database
 * fails during the lookup, which must not end a controller that is starting.
 */
export const explainMissingNamespace = (error: unknown): unknown =>
  error instanceof NamespaceNotFoundError
    ? new DatabaseError(
        'Temporal is running, but its database is unavailable, or the namespace is only seconds old',
        error,
      )
    : error;

/** The workflow client wraps a gRPC error in one that says only which call has failed. */
export function grpcErrorOf(error: unknown): (Error & { code: number }) | undefined {
  const inner = error instanceof ServiceError ? error.cause : error;
  return isGrpcServiceError(inner) ? inner : undefined;
}

/** Returns null if the workflow does not exist, or has closed and the call needs it open. */
export async function ignoreNotFound<T>(call: Promise<T>): Promise<T | null> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return null;
    throw error;
  }
}
