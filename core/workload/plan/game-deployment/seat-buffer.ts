/** Turns `spec.fleet.freeSeats` into the `replicas` that a plan uses. The stored spec belongs to its author or an HPA. */
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { fleetOf, isClaimed } from '../../../claims/claim.ts';
import { countSeatServers } from '../../../claims/seats.ts';
import { resolveReplicas } from '../../../kinds.ts';
import { isActive, revisionOf } from '../../../pods/predicates.ts';
import { getActivePartition, resolveMaxSurge, resolvePartition } from '../limits.ts';
import type { PlanInput } from '../types.ts';
import { findPodsOutsideBuffer, isOutsideBuffer } from './outside-buffer.ts';

/** In the last step of a rollout, the old servers' seats are replaced before the leader labels them as outdated. */
function listLasting(input: PlanInput): readonly Pod[] {
  const { allowance, pods } = input;
  const isLastStep =
    allowance?.paused === false &&
    allowance.canaryPods === undefined &&
    resolvePartition(getActivePartition(input), 100) === 0;
  return isLastStep ? pods.filter((pod) => !isClaimed(pod) || revisionOf(pod) === allowance.revision) : pods;
}

/** The size that the buffer has now, without the surge of a rollout. */
function measureBuffer(input: PlanInput, wanted: number): number {
  const outside = findPodsOutsideBuffer(input)!;
  const buffer = input.pods.filter((pod) => isActive(pod) && !isOutsideBuffer(pod, outside));
  if (new Set(buffer.map(revisionOf)).size <= 1) return buffer.length;
  const { spec, status } = input.workload;
  const withoutSurge = buffer.length - resolveMaxSurge(spec.updateStrategy?.maxSurge, wanted);
  // A paused rollout has no surge.
  return Math.max(withoutSurge, Math.min(buffer.length, status?.fleet?.replicas ?? 0));
}

/** Keeps one spare pod that exists already, or a player who comes and goes would start and stop a server each time. */
export function withSeatBuffer<W extends GameWorkload>(observed: PlanInput<W>): PlanInput<W> {
  const { workload } = observed;
  if (fleetOf(workload)?.freeSeats === undefined) return observed;
  const input = observed as PlanInput<GameWorkload> as PlanInput;
  const wanted = countSeatServers(input.workload, listLasting(input));
  const least = resolveReplicas(workload.spec);
  if (wanted < least) return observed;
  const replicas = wanted + Number(measureBuffer(input, wanted) > wanted);
  return { ...observed, workload: { ...workload, spec: { ...workload.spec, replicas } } };
}
