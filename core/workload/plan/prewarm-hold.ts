/** What a prewarm means for the planner and the status: whether updates wait, and why. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PrewarmStatus } from '../../../crds/workload-status.ts';
import { describePullFailure, describePulls, isPausedByFailure, summarizePulls } from '../../prewarm/progress.ts';
import { FAILURE_ANNOTATION } from '../../prewarm/settings.ts';
import type { PullSummary } from '../../prewarm/types.ts';
import { resolveWorkloadPrewarm, type WorkloadPrewarm } from '../../prewarm/workload-job.ts';
import { boundCommand, temporalNamespaceFlags } from '../../rollout/command-text.ts';
import type { Blocker, PlanInput } from './types.ts';

export interface PrewarmHold {
  /** No update starts, and new pods get the stable revision. */
  isHolding: boolean;
  blockers: Blocker[];
  deadlinesMs: number[];
  status?: PrewarmStatus;
}

const NO_HOLD: PrewarmHold = { isHolding: false, blockers: [], deadlinesMs: [] };
/** A replica whose cache lags can miss the last progress, and no further event would follow. */
const RECHECK_MS = 15_000;

/** Updates wait unless the record shows that every node has the images, so a missing or stale record is safe. */
export function assessPrewarm(input: PlanInput<GameWorkload>): PrewarmHold {
  const { workload, pods, controllerRevisions = [], stableRevision: stable } = input;
  const target = input.allowance?.revision ?? stable;
  const isNodeReady = (node: string): boolean => input.nodes[node]?.ready === true;
  const prewarm = resolveWorkloadPrewarm({ workload, pods, controllerRevisions, target, stable, isNodeReady });
  if (prewarm === undefined) return NO_HOLD;
  const summary = summarizePulls(prewarm.job, prewarm.progress);
  if (summary.desired === 0) return NO_HOLD;
  const blockers = buildBlockers(input, prewarm, summary);
  const isHolding = blockers.some(({ isNotice }) => !isNotice);
  // The template has changed again, so nothing pulls for this target any more.
  if (target !== input.updateRevision) return { ...NO_HOLD, isHolding };
  const isFailed = blockers.some(({ reason }) => reason === 'PrewarmFailed');
  const status: PrewarmStatus = { ...summary, ...(isFailed && { phase: 'Failed' }) };
  return { isHolding, blockers, status, deadlinesMs: status.phase === 'Pulling' ? [input.nowMs + RECHECK_MS] : [] };
}

function buildBlockers(
  { workload, updateRevision: revision, temporalNamespace }: PlanInput<GameWorkload>,
  { job, progress, problem }: WorkloadPrewarm,
  summary: PullSummary,
): Blocker[] {
  if (problem !== undefined) return [{ reason: 'PrewarmFailed', message: problem }];
  if (isPausedByFailure(job, progress)) {
    const retry = boundCommand('retry', workload, { revision }, ...temporalNamespaceFlags(temporalNamespace));
    const message = `${describePullFailure(progress)}; ${describePulls(summary)}; change the template, or fix the cause and run \`${retry}\``;
    return [{ reason: 'PrewarmFailed', message }];
  }
  if (summary.phase === 'Succeeded') return [];
  if (summary.phase === 'Pulling')
    return [{ reason: 'Prewarming', message: `Prewarming ${job.owner.name}: ${describePulls(summary)}` }];
  const message = `${describePullFailure(progress)}; pods are updated anyway because ${FAILURE_ANNOTATION} is continue`;
  return [{ reason: 'PrewarmFailed', message, isNotice: true }];
}
