/** Runs of workflow version 5 only observe while they wait, and apply one wave in each pass of the loop. */
import type { WorkloadObservation } from '../../../activities/workload/types.ts';
import { isStillAllowed, type PlanBasis } from '../../../core/workload/rollout-notifications.ts';
import type { WorkloadContext } from '../context.ts';
import { waitForChanges } from '../observer.ts';
import { type StatusReporter, sendRemotely } from '../status-reporter.ts';
import type { Report, WaveRunner, WriteStatus } from '../wave-runner.ts';
import { applyWave } from './wave.ts';

export function createVersion5WaveRunner(context: WorkloadContext, status: StatusReporter): WaveRunner {
  /** Drops the moves if the allowance has changed since they were planned. */
  async function apply(basis: PlanBasis, plan: WorkloadObservation): Promise<void> {
    if (isStillAllowed(context.state, basis)) await applyWave({ context, basis, observation: plan });
  }

  /** Reports in parallel, so that a long wave does not delay an urgent status. Any other status follows the wave. */
  async function applyAndReport(basis: PlanBasis, plan: WorkloadObservation, report: Report): Promise<void> {
    if (plan.moves.length === 0) return await report((options) => status.report(plan, options));
    let isStatusPending = false;
    const writeDuringWave: WriteStatus = async (options) => {
      // A local activity would delay the commands that start the wave.
      if (options.isUrgent) await status.report(plan, options, sendRemotely);
      else isStatusPending = true;
    };
    await Promise.all([apply(basis, plan), report(writeDuringWave)]);
    if (isStatusPending) await status.report(plan, { isMoving: true, isUrgent: false });
  }

  return {
    wait: (request) => waitForChanges(context, request),
    applyAndReport,
    hasPendingMoves: () => false,
    onResync: () => undefined,
    rolloutOptions: {},
  };
}
