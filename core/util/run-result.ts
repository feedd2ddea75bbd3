/**
 * A rollout that did not ship and a hook that did not pass end as Failed, so that Temporal's list does not show them as
 * successes. Unlike a run that was lost, they have a result.
 */
import { fieldsOf, itemsOf } from './plain-json.ts';

/** The type of the ApplicationFailure whose first detail is the result. */
export const UNSUCCESSFUL = 'Unsuccessful';

/** Such a run sets this memo, because a list of runs does not have their failures. */
export const RESULT_MEMO = 'hasResult';

export const failedWithResult = (memo: Record<string, unknown> | undefined): boolean => memo?.[RESULT_MEMO] === true;

/** Takes the description of a run. */
export const hasResult = ({ status, memo }: { status: { name: string }; memo?: Record<string, unknown> }): boolean =>
  status.name === 'COMPLETED' || failedWithResult(memo);

/** Waits for the result of a run that may be unsuccessful. @throws what `result()` throws if the run was lost. */
export const readResult = <Result>(handle: { result(): Promise<Result> }): Promise<Result> =>
  handle.result().catch((error: unknown) => {
    const { type, details } = fieldsOf(error instanceof Error ? error.cause : undefined);
    if (type !== UNSUCCESSFUL) throw error;
    return itemsOf(details)[0] as Result;
  });
