import { UserFacingError } from '../core/errors.ts';

export type OperationErrorReason =
  | 'AlreadyRollingBack'
  | 'NoCompletedRevision'
  | 'NoVmWorkflow'
  | 'VmInOtherCluster'
  | 'MembersInOtherCluster'
  | 'ManagedByGitOps'
  | 'RestoreConflict'
  | 'VmExists'
  | 'RollbackRefused';

/** A failure whose remedy depends on the user interface. The message states the problem, and the caller adds the remedy. */
export class OperationError extends UserFacingError {
  readonly reason: OperationErrorReason;

  constructor(reason: OperationErrorReason, message: string, options: { cause?: unknown } = {}) {
    super(message, options);
    this.reason = reason;
  }
}
