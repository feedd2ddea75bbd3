/** What a prewarm means for the planner and the status: which pods wait for their images, and why. */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PrewarmStatus } from '../../../crds/workload-status.ts';
import {
  describePullFailure,
  describePulls,
  describeRefusal,
  isPausedByFailure,
  summarizePulls,
} from '../../prewarm/progress.ts';
import { repeatsAtMs } from '../../prewarm/repeats.ts';
import { FAILURE_ANNOTATION, ignoresFailures } from '../../prewarm/settings.ts';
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
  pulls?: WorkloadPrewarm;
}

const NO_HOLD: PrewarmHold = { isHolding: false, blockers: [], deadlinesMs: [] };
/** A replica whose cache lags can miss the last progress, and no further event would follow. */
export const RECHECK_MS = 15_000;

/** Pods wait unless the record or their node shows that it has the images, so a missing or stale record is safe. */
export function assessPrewarm(input: PlanInput<GameWorkload>): PrewarmHold {
  const { controllerRevisions = [], stableRevision: stable, updateRevision: update, nowMs } = input;
  const target = input.allowance?.revision ?? stable;
  const nodeOf = (name: string) => input.nodes[name];
  const pulls = resolveWorkloadPrewarm({ ...input, controllerRevisions, target, stable, update, nodeOf });
  if (pulls === undefined) return NO_HOLD;
  const summary = summarizePulls(pulls.job, pulls.progress);
  if (summary.desired === 0) return { ...NO_HOLD, pulls };
  const blockers = buildBlockers(input, pulls, summary);
  const isHolding = target !== stable && blockers.some(({ isNotice }) => !isNotice);
  // The template has changed again, so nothing pulls for this target any more.
  if (target !== update && target !== stable) return { ...NO_HOLD, isHolding };
  const isFailed = blockers.some(({ reason, isNotice }) => reason === 'PrewarmFailed' && !isNotice);
  const status: PrewarmStatus = { ...summary, ...(isFailed && { phase: 'Failed' }) };
  // A failure can end when it is due, without any event.
  const dueMs = pulls.progress.failed.filter(({ time }) => time).map(repeatsAtMs);
  const deadlinesMs = status.phase === 'Pulling' ? [nowMs + RECHECK_MS] : dueMs.filter((ms) => ms > nowMs);
  return { isHolding, blockers, status, pulls, deadlinesMs };
}

function buildBlockers(
  { workload, updateRevision: revision, temporalNamespace }: PlanInput<GameWorkload>,
  { job, progress, problem, isEveryNodeFirst }: WorkloadPrewarm,
  summary: PullSummary,
): Blocker[] {
  const notice = (message: string): Blocker[] => [{ reason: 'PrewarmFailed', message, isNotice: true }];
  if (problem !== undefined) return [{ reason: 'PrewarmFailed', message: problem }];
  if (!isEveryNodeFirst && summary.failed > 0 && !ignoresFailures(workload)) {
    const message = `${describePullFailure(progress)}; ${describePulls(summary)}; the pull is repeated every two minutes`;
    // In a return, a blocker would suggest `retry`, which starts the aborted rollout again.
    return isPausedByFailure(job, progress) ? [{ reason: 'PrewarmFailed', message, runsClock: true }] : notice(message);
  }
  if (isPausedByFailure(job, progress)) {
    const retry = boundCommand('retry', workload, { revision }, ...temporalNamespaceFlags(temporalNamespace));
    const message = `${describePullFailure(progress)}; ${describePulls(summary)}; change the template, or fix the cause and run \`${retry}\``;
    return [{ reason: 'PrewarmFailed', message }];
  }
  if (summary.phase === 'Pulling' && isEveryNodeFirst)
    return [{ reason: 'Prewarming', message: `Prewarming ${job.owner.name}: ${describePulls(summary)}` }];
  if (summary.failed > 0)
    return notice(
      `${describePullFailure(progress)}; pods are updated anyway because ${FAILURE_ANNOTATION} is continue`,
    );
  return progress.refused ? notice(describeRefusal(progress.refused)) : [];
}
