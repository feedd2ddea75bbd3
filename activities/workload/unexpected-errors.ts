/**
 * Shows an unexpected error of an activity in its workload's status. The workflow waits for such an activity and cannot
 * write a status, and the workload's team may not be allowed to read the controller's log.
 */
import { describeFailure, hasStalledCondition } from '../../core/workload/status/stalled.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { NotYetError } from '../not-yet-error.ts';
import type { RecorderPorts } from '../ports.ts';
import { workloadStoreOf } from './kinds.ts';
import { reportStalled } from './report-stalled.ts';
import type { WorkloadKey } from './types.ts';

type FailurePorts = Pick<RecorderPorts, 'client' | 'recorder' | 'nowMs' | 'stores' | 'log'>;

/** The API server's errors and timeouts pass by themselves, or have reasons of their own. */
const isExpected = (error: unknown): boolean =>
  isApiError(error) || error instanceof NotYetError || error instanceof DOMException;

/** Runs `work`, and rethrows its error after reporting it. */
export async function reportingUnexpected<T>(
  ports: FailurePorts,
  key: WorkloadKey,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!signal.aborted && !isExpected(error)) await reportFailure(ports, key, error, signal);
    throw error;
  }
}

/** The workflow's next status removes the condition. Never throws. */
export async function reportFailure(
  ports: FailurePorts,
  key: WorkloadKey,
  error: unknown,
  signal: AbortSignal,
): Promise<void> {
  const workload = workloadStoreOf(ports.stores, key.kind).get(key);
  if (workload === undefined) return;
  const finding = describeFailure(error);
  const { generation } = workload.metadata;
  // Not by its message, which may differ in each attempt.
  if (hasStalledCondition(workload.status?.conditions, { reason: finding.reason, generation })) return;
  ports.log.warn({ err: error, workload: key }, 'failed to reconcile a workload');
  try {
    await reportStalled(ports, workload, finding, { action: 'Reconcile', signal });
  } catch (err) {
    // The next attempt tries again.
    ports.log.warn({ err, workload: key }, 'failed to report an error in the status');
  }
}
