/** Ends a run as Failed, but with a result. core/util/run-result.ts reads it. */
import { ApplicationFailure, upsertMemo } from '@temporalio/workflow';
import { RESULT_MEMO, UNSUCCESSFUL } from '../core/util/run-result.ts';

export function failWithResult(message: string, result: object): never {
  upsertMemo({ [RESULT_MEMO]: true });
  // The category keeps the failure out of Temporal's error metrics.
  const failure = ApplicationFailure.create({ message, type: UNSUCCESSFUL, details: [result], category: 'BENIGN' });
  throw Object.assign(failure, { stack: '' });
}
