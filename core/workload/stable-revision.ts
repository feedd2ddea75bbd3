import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isClaimed } from '../claims/claim.ts';
import { countDesired } from '../kinds.ts';
import { isHeldPod } from '../pods/held-ordinals.ts';
import { isPatchPending } from '../pods/in-place/state.ts';
import type { Revision } from '../pods/new-pod.ts';
import { isActive, isReady, revisionOf } from '../pods/predicates.ts';
import { isAborted } from '../reasons.ts';
import { hasReleaseLabel } from '../release-label.ts';
import { oldestLiveRevision } from '../revisions/revisions.ts';
import { becomesStable, findPass } from '../rollout/passed.ts';
import { targetsFormerStable } from '../rollout/skip-steps.ts';
import { stepsOf } from '../rollout/steps-hash.ts';
import { hasStepsOrPartition } from './plan/limits.ts';
import type { PlanInput } from './plan/types.ts';
import type { PassedRevision } from './rollout-choice.ts';

/** Matches and holds can outlast several rollouts. */
const followsRollouts = (workload: GameWorkload, pod: Pod): boolean => !isClaimed(pod) && !isHeldPod(workload, pod);

/** Whether the status has an abort or a pause for this template. That holds even if no pod is left. */
export const isRolloutStopped = (status: GameWorkload['status'], updateRevision: string): boolean =>
  status?.updateRevision === updateRevision &&
  status.currentRevision !== updateRevision &&
  (isAborted(status) || (status.pauseConditions ?? []).length > 0);

/** Like `findPassedRevision`, from the status, where no workflow's state is at hand. It does not say which hook or pause has stopped the rollout. */
function recoverPassedRevision({ spec, status = {} }: GameWorkload): PassedRevision | undefined {
  const { updateRevision: revision, currentStepIndex: stepIndex = 0, canary, release, pauseConditions = [] } = status;
  // The status has no `skipReason`. A return that is past its steps stands in for it.
  const isReturn =
    targetsFormerStable(status) && stepIndex >= stepsOf(spec).length && !status.updateStrategy?.partition;
  const pass = findPass({
    skipReason: isReturn ? 'rollback' : undefined,
    phase: isAborted(status) || (pauseConditions.length > 0 && !isReturn) ? 'Aborted' : 'Progressing',
    stepIndex,
    stepCount: stepsOf(spec).length,
    release: release && { name: release.name, gate: release.gate },
    backgroundHook: canary?.backgroundHookRun === undefined ? undefined : { attempt: 1, status: 'running' },
  });
  return revision !== undefined && pass !== undefined ? { revision, pass } : undefined;
}

/**
 * The stable revision for `updateRevision`. A return to `stable` keeps it, unless a rollback was leaving it.
 */
export function advanceStable(
  stable: string,
  passed: PassedRevision | undefined,
  {
    workload,
    pods,
    updateRevision,
    nowMs,
  }: Pick<PlanInput<GameWorkload>, 'workload' | 'pods' | 'updateRevision' | 'nowMs'>,
): string {
  if (passed === undefined || passed.revision === updateRevision) return stable;
  if (stable === updateRevision && passed.pass !== 'rollback') return stable;
  const replicas = pods.filter((pod) => isActive(pod) && followsRollouts(workload, pod));
  const hasAll = replicas.length > 0 && replicas.every((pod) => revisionOf(pod) === passed.revision);
  const hasAvailable = replicas.some((pod) => isReady(pod) && !isPatchPending(pod, nowMs));
  return becomesStable(passed.pass, { hasAll, hasAvailable }) ? passed.revision : stable;
}

/**
 * Recovers the stable revision from `canary.revision`, then `currentRevision`, then the oldest revision of an active
 * pod. A deleted revision counts if pods still use it. Those pods presumably differ from the spec, so they must go
 * through the rollout steps.
 */
export function recoverStable(
  workload: GameWorkload,
  pods: Pod[],
  revisions: Revision[],
  updateRevision: string,
  nowMs: number,
): string {
  const { metadata, status } = workload;
  const active = pods.filter(isActive);
  // The other pods count only if there is none of these.
  const following = active.filter((pod) => followsRollouts(workload, pod));
  const podRevisions = new Set((following.length === 0 ? active : following).map(revisionOf));
  const isRecorded = (name: string) => revisions.some((revision) => revision.name === name);
  const isKnown = (name: string | undefined) => name !== undefined && (isRecorded(name) || podRevisions.has(name));
  const recorded = [status?.canary?.revision, status?.currentRevision].find(isKnown);
  const hasPods = countDesired(workload) !== 0 && podRevisions.size > 0;
  // The next pod must not get the template before its canary, or before the stage of its Release.
  const isGated = hasStepsOrPartition(workload) || hasReleaseLabel({ metadata });
  const isKept = hasPods || isGated || isRolloutStopped(status, updateRevision);
  if (recorded !== undefined && isKept)
    return advanceStable(recorded, recoverPassedRevision(workload), { workload, pods, updateRevision, nowMs });
  if (!hasPods) return updateRevision;
  const oldest = oldestLiveRevision(revisions, podRevisions)?.name ?? updateRevision;
  const missing = [...podRevisions].filter((name) => name !== '' && !isRecorded(name)).sort();
  return oldest === updateRevision ? (missing[0] ?? oldest) : oldest;
}
