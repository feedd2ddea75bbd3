/**
 * An ordinal that leaves `heldOrdinals` at an old revision is released. The status keeps that revision until a rollout
 * has completed with the ordinal, so that an abort can return it there. It may never have run the stable revision.
 */
import { MAX_ORDINALS } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ReleasedOrdinal } from '../../crds/held-ordinals.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../kinds.ts';
import {
  heldOrdinalsOf,
  isHeldPod,
  listHolds,
  recordedHoldsOf,
  releasedOrdinalsOf,
  withKeptReplicas,
} from '../pods/held-ordinals.ts';
import { ordinalPodName } from '../pods/ordinals.ts';
import { isActive, isReady, revisionOf } from '../pods/predicates.ts';
import { listPlaces } from '../pods/world-record.ts';
import type { PlanInput } from './plan/types.ts';

const listKeptOrdinals = (workload: GameWorkload, pods: readonly Pod[]): number[] =>
  listPlaces(withKeptReplicas(workload, listHolds(workload, pods)));

/** What the status should record. */
export function listReleased(input: PlanInput<GameWorkload>): ReleasedOrdinal[] {
  const { workload, pods, revisions, allowance, stableRevision, updateRevision, isOutage } = input;
  const held = heldOrdinalsOf(workload);
  const fresh = recordedHoldsOf(workload).flatMap(({ ordinal, revision }) =>
    revision === undefined || revision === updateRevision ? [] : { ordinal, revision },
  );
  const all = [...releasedOrdinalsOf(workload.status), ...fresh].filter(
    ({ ordinal, revision }) =>
      !held.includes(ordinal) && revision !== stableRevision && revisions.some(({ name }) => name === revision),
  );
  if (all.length === 0) return [];
  const replicas = new Set(listKeptOrdinals(workload, pods));
  const atStable = new Map(
    pods.flatMap((pod) => (revisionOf(pod) === stableRevision ? [[pod.metadata.name, pod]] : [])),
  );
  const hasCompleted = allowance !== null && allowance.released === undefined;
  const hasCaughtUp = (ordinal: number): boolean => {
    const pod = atStable.get(ordinalPodName(workload.metadata.name, ordinal));
    return pod !== undefined && !isOutage && (hasCompleted || (updateRevision !== stableRevision && isReady(pod)));
  };
  return all
    .filter(({ ordinal }) => replicas.has(ordinal) && !hasCaughtUp(ordinal))
    .sort((a, b) => a.ordinal - b.ordinal)
    .slice(0, MAX_ORDINALS);
}

/** Counts the outdated pods that a scale-in removes, as after the end of their hold. They need no rollout. */
export function countScaledIn({ workload, pods, stableRevision, updateRevision }: PlanInput<GameWorkload>): number {
  if (!isGameStatefulSet(workload) || updateRevision !== stableRevision) return 0;
  const outdated = pods.filter(
    (pod) => revisionOf(pod) !== stableRevision && isActive(pod) && !isHeldPod(workload, pod),
  );
  if (outdated.length === 0) return 0;
  const kept = new Set(listKeptOrdinals(workload, pods).map((each) => ordinalPodName(workload.metadata.name, each)));
  return outdated.filter(({ metadata }) => !kept.has(metadata.name)).length;
}
