/** Runs the planner in outage mode, where the last status stands in for the state of the workflows (docs/adr/0031). */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import { isClaimed } from '../../claims/claim.ts';
import { isGameStatefulSet, resolveReplicas } from '../../kinds.ts';
import { heldOrdinalsOf, withKeptReplicas } from '../../pods/held-ordinals.ts';
import { ordinalOf } from '../../pods/ordinals.ts';
import { isActive, revisionOf } from '../../pods/predicates.ts';
import { isAborted, isPausedByFailure } from '../../reasons.ts';
import { hasReleaseLabel } from '../../release-label.ts';
import { effectiveSplit, type PodSplit, partitionAt, splitOf } from '../../rollout/allowance.ts';
import { hashSteps, stepsOf, toSteps } from '../../rollout/steps-hash.ts';
import { findCondition } from '../../util/conditions.ts';
import { isPercent } from '../../util/int-or-percent.ts';
import { withSeatBuffer } from '../plan/game-deployment/seat-buffer.ts';
import { getSpecPartition, resolvePartition, sizesCanary } from '../plan/limits.ts';
import type { Move, Plan, PlanInput } from '../plan/types.ts';
import { allowsSurge } from '../plan/volume-wait.ts';
import { listReleased } from '../released-ordinals.ts';

type Input = PlanInput<GameWorkload>;

/** The partition and pause of the rollout, as far as the status and the spec still show them. */
interface RolloutLimits {
  split: PodSplit;
  /** The number of pods that may be at the update revision. */
  maxUpdated: number;
}

/** Ignores the template in the spec, which may have been edited since and has had no dry run. */
export function planDuringOutage(input: Input, plan: (input: Input) => Plan): Plan {
  const { status = {} } = input.workload;
  const stableRevision = status.canary?.revision ?? status.currentRevision ?? '';
  const { updateRevision = stableRevision } = status;
  const { split, maxUpdated } = recoverLimits(withSeatBuffer({ ...input, allowance: null }).workload);
  const result = plan({
    ...input,
    workload: withoutSurgeAndPause(input.workload),
    hasSurgeInSpec: allowsSurge(input.workload),
    stableRevision,
    updateRevision,
    allowance: { revision: maxUpdated > 0 ? updateRevision : stableRevision, ...split, paused: false },
  });
  const moves = limitUpdatedPods(result.moves, { ...input, stableRevision, updateRevision }, maxUpdated);
  return { ...result, moves: result.worlds.apply(moves, result.resolved.partition) };
}

function recoverLimits(workload: GameWorkload): RolloutLimits {
  const { spec, status = {} } = workload;
  const reasonOf = (type: string) => findCondition(status.conditions, type)?.reason ?? '';
  const pauses = status.pauseConditions ?? [];
  const hasFailed =
    isAborted(status) ||
    reasonOf('Progressing') === 'InvalidTemplate' ||
    pauses.some(({ reason }) => isPausedByFailure(reason));
  // A member's status has no gate until its rollout has reported.
  const { gate = 'Waiting' } = status.release ?? {};
  const isMember = hasReleaseLabel(workload);
  const isUnadmitted = isMember && gate === 'Waiting' && status.updateRevision !== status.currentRevision;
  if (hasFailed || isUnadmitted) return { split: { partition: 0 }, maxUpdated: 0 };
  // The status has the partition for the replica count of that time, so a scale-out needs the value as it was written.
  const written = findWrittenSplit(workload);
  const replicas = resolveReplicas(withKeptReplicas(workload).spec);
  const resolved = resolvePartition(written && partitionAt(written, replicas), replicas);
  const partition = Math.max(status.updateStrategy?.partition ?? 0, resolved);
  const isPaused = pauses.length > 0 || spec.updateStrategy?.paused === true || reasonOf('Paused') === 'PausedByUser';
  // As in the workflow, a paused canary grows with a scale-out only if its partition is a percentage. That of a
  // number of canary pods is 100%, and `partition` limits it.
  const mayGrow = written !== undefined && (!isPaused || isPercent(written.partition));
  const { ordinals, earlierOrdinals } = written ?? {};
  // A canary's size passes over held ordinals, unlike a partition.
  const isSized = heldOrdinalsOf(workload).length > 0 && stepsOf(spec).length > 0 && written && sizesCanary(written);
  const split = splitOf({
    partition,
    canaryPods: isSized ? replicas - partition : undefined,
    ordinals,
    earlierOrdinals,
  });
  return { split, maxUpdated: mayGrow ? Number.POSITIVE_INFINITY : (status.updatedReplicas ?? 0) };
}

/** Returns undefined if the steps have been edited since the status was written. */
function findWrittenSplit(workload: GameWorkload): PodSplit | undefined {
  const { spec, status: { currentStepHash, currentStepIndex = 0 } = {} } = workload;
  const steps = stepsOf(spec);
  if (currentStepHash !== (steps.length === 0 ? undefined : hashSteps(steps))) return undefined;
  return steps.length === 0
    ? { partition: getSpecPartition(workload) ?? 0 }
    : effectiveSplit(toSteps(spec), currentStepIndex);
}

/** A pause would make the planner replace a canary pod with a stable one. `maxUpdated` takes its place. */
function withoutSurgeAndPause(workload: GameWorkload): GameWorkload {
  const strategy = workload.spec.updateStrategy;
  const noSurge = isGameStatefulSet(workload)
    ? { rollingUpdate: { ...workload.spec.updateStrategy?.rollingUpdate, maxSurge: 0 } }
    : { maxSurge: 0 };
  const updateStrategy = { ...strategy, ...noSurge, paused: false };
  return { ...workload, spec: { ...workload.spec, updateStrategy } } as GameWorkload;
}

/** Gives the stable revision to the creates that would exceed `maxUpdated`, except those of held and released ordinals. */
function limitUpdatedPods(moves: Move[], input: Input, maxUpdated: number): Move[] {
  const { workload, pods, issued, stableRevision, updateRevision } = input;
  const held = [...heldOrdinalsOf(workload), ...listReleased(input).map(({ ordinal }) => ordinal)];
  const planned = new Set(moves.map(({ pod }) => pod));
  const revisions = [
    ...pods.filter((pod) => isActive(pod) && !isClaimed(pod)).map(revisionOf),
    ...issued.filter(({ pod }) => !planned.has(pod)).map(({ revision }) => revision),
  ];
  let room = maxUpdated - revisions.filter((revision) => revision === updateRevision).length;
  return moves.map((move) => {
    if (move.act !== 'create' || move.revision !== updateRevision) return move;
    room -= 1;
    const isHeld = held.includes(ordinalOf(workload.metadata.name, move.pod) ?? -1);
    return room >= 0 || isHeld ? move : { ...move, revision: stableRevision };
  });
}
