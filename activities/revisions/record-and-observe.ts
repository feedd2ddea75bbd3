/**
 * Entry point of the `recordRevision` activity. Adds a follow-up observation and the reporting of rejections to
 * record.ts.
 */
import { formatStatusMessage } from '../../core/util/status-message.ts';
import {
  buildRevisionRejectedStatus,
  hasStalledCondition,
  REVISION_REFUSED,
} from '../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { type ApiError, isApiError } from '../../kubernetes/errors.ts';
import type { Attempt } from '../attempt.ts';
import type { RecorderPorts } from '../ports.ts';
import { observeOnce } from '../workload/observe.ts';
import { reportStalled } from '../workload/report-stalled.ts';
import { joinFences } from '../workload/store-fence.ts';
import { reportFailure } from '../workload/unexpected-errors.ts';
import { NOTHING_RECORDED, recordWorkloadRevision } from './record.ts';
import { readRevisionSources } from './sources.ts';
import type { RecordRevisionRequest, RecordRevisionResult } from './types.ts';

/** The retries of the first 15 s. */
const QUIET_ATTEMPTS = 4;

/**
 * An observation always follows a new revision. Making it here saves six history events.
 * @throws like `recordWorkloadRevision`. A rejection is first written to the status, because the workflow is blocked on
 * this activity.
 */
export async function recordAndObserve(
  ports: RecorderPorts,
  request: RecordRevisionRequest,
  attempt: Attempt,
): Promise<RecordRevisionResult> {
  const recorded = await recordOrReportRejection(ports, request, attempt);
  const { updateRevision, invalid, written } = recorded;
  if (request.look === undefined || updateRevision === '') return recorded;
  const { context, fence } = request.look;
  const validation =
    invalid === undefined ? { invalid: undefined } : { invalid: { revision: updateRevision, message: invalid } };
  const observeRequest = {
    ...request.look,
    fence: joinFences(fence, { written, gone: [] }),
    context: { ...context, ...validation },
  };
  return { ...recorded, seen: await observeOnce(ports, observeRequest, attempt.signal) };
}

async function recordOrReportRejection(
  ports: RecorderPorts,
  request: RecordRevisionRequest,
  attempt: Attempt,
): Promise<RecordRevisionResult> {
  const sources = await readRevisionSources(ports, request, attempt);
  if (sources === undefined) return NOTHING_RECORDED;
  try {
    return await recordWorkloadRevision(ports, sources, request, attempt);
  } catch (error) {
    if (isApiError(error, 'forbidden', 'invalid', 'badRequest'))
      await reportRejection(ports, sources.workload, error, attempt);
    // An admission webhook that is down fails the dry run in this way, for as long as it is down.
    else if (isApiError(error) && error.status === 500 && attempt.number > QUIET_ATTEMPTS)
      await reportFailure(ports, request.key, error, attempt.signal);
    throw error;
  }
}

/**
 * Reports a rejection that needs user action, such as a quota, a policy or a missing RBAC permission. Writes at the
 * resourceVersion whose template was rejected, because a newer spec might be accepted.
 */
async function reportRejection(
  ports: RecorderPorts,
  workload: GameWorkload,
  { message: cause }: ApiError,
  { signal }: Attempt,
): Promise<void> {
  const message = formatStatusMessage(
    `The API server rejected the ControllerRevision for this template: ${cause.replace(/\.$/, '')}. No pods change until it is accepted; Holdfast keeps retrying`,
  );
  try {
    const finding = { reason: REVISION_REFUSED, message } as const;
    if (hasStalledCondition(workload.status?.conditions, { ...finding, generation: workload.metadata.generation }))
      return;
    await reportStalled(ports, workload, finding, {
      action: 'RecordRevision',
      statusOf: buildRevisionRejectedStatus,
      signal,
    });
  } catch (error) {
    // The status write conflicted or was rejected too. The next attempt retries it.
    const { kind, metadata } = workload;
    const key = { kind, namespace: metadata.namespace, name: metadata.name };
    ports.log.warn({ err: error, workload: key }, 'failed to report a rejected revision');
  }
}
