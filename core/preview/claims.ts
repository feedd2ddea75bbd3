/** What claims and host ports add to a preview. No claim begins, ends or expires in it. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { claimExpiresAtMs, fleetOf, isClaimed, isReserved } from '../claims/claim.ts';
import { planOffer } from '../claims/offer.ts';
import { resolveReplicas } from '../kinds.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { fieldsOf } from '../util/plain-json.ts';
import { findPodsOutsideBuffer } from '../workload/plan/game-deployment/outside-buffer.ts';
import { withSeatBuffer } from '../workload/plan/game-deployment/seat-buffer.ts';
import type { Plan, PlanInput } from '../workload/plan/types.ts';

type Input = PlanInput<GameWorkload>;

export const unclaimedOf = (pods: readonly Pod[]): Pod[] => pods.filter((pod) => !isClaimed(pod));

/** The number of unclaimed pods that the workload keeps. */
export function countWantedPods(input: Input): number {
  const { workload, pods } = withSeatBuffer(input);
  const room = (fleetOf(workload)?.maxPods ?? Number.POSITIVE_INFINITY) - pods.filter(isClaimed).length;
  return Math.max(0, Math.min(resolveReplicas(workload.spec) - countReservedPlaces(input), room));
}

export const countReservedPlaces = (input: Input): number =>
  fleetOf(input.workload) && input.pods.some(isReserved)
    ? (findPodsOutsideBuffer(withSeatBuffer(input as PlanInput))?.reservations.holders.size ?? 0)
    : 0;

/** Every hook passes in a preview, but that of an expired claim passes only once its match is over. */
export function withoutExpiry(workload: GameWorkload): GameWorkload {
  const fleet = fleetOf(workload);
  if (fleet === undefined) return workload;
  return { ...workload, spec: { ...workload.spec, fleet: { ...fleet, claimSeconds: undefined } } } as GameWorkload;
}

/** Returns the pod with the labels that the leader would give it. The planner's budget counts only offered pods. */
export function withOffer(pod: Pod, { workload, nodes }: Input, nowMs: number): Pod {
  const { nodeName: name = '' } = pod.spec;
  const conditions = [{ type: 'Ready', status: nodes[name]?.ready ? 'True' : 'False' }];
  const node = { metadata: { name }, spec: { taints: nodes[name]?.leavingTaints }, status: { conditions } } as Node;
  // In a preview, every Service gets its address.
  const reachable = { ...workload, spec: { ...workload.spec, serviceTemplate: undefined } } as GameWorkload;
  const patch = fieldsOf(fieldsOf(planOffer({ pod, workload: reachable, node, nowMs })).metadata);
  const labels = Object.entries({ ...pod.metadata.labels, ...fieldsOf(patch.labels) }).filter(
    ([, value]) => value !== null,
  );
  return { ...pod, metadata: { ...pod.metadata, labels: Object.fromEntries(labels) as Record<string, string> } };
}

/** `plan` is the last one of the simulation. */
export function warnAboutClaims(live: GameWorkload | undefined, input: Input, plan: Plan): string[] {
  const { workload, pods, nowMs } = input;
  const [before, after] = [live && fleetOf(live), fleetOf(workload)];
  const warnings = plan.blockers
    .filter(({ reason }) => reason === 'FleetFull' || reason === 'NoSeats')
    .map(({ message }) => message);
  if (before !== undefined && after === undefined)
    warnings.push('Without spec.fleet, no more pods can be claimed. Claimed pods stay until their claims end.');
  const expires = (pod: Pod): boolean => claimExpiresAtMs(pod, after) <= nowMs && claimExpiresAtMs(pod, before) > nowMs;
  const expired = pods.filter(isClaimed).filter(expires).length;
  if (expired > 0)
    warnings.push(
      `spec.fleet.claimSeconds expires ${expired} of the claims. Each such pod is deleted once its hook passes.`,
    );
  return warnings;
}

/** `kept` is the number of existing pods that outlast the apply. */
export function warnAboutHostPorts(live: GameWorkload | undefined, { spec }: GameWorkload, kept: number): string[] {
  if (kept === 0 || !hasNewHostPorts(live, { spec })) return [];
  return [`A change of spec.hostPorts affects only new pods, so it does not reach ${kept} of the existing ones.`];
}

export const hasNewHostPorts = (live: GameWorkload | undefined, { spec }: Pick<GameWorkload, 'spec'>): boolean =>
  canonicalJson(live?.spec.hostPorts ?? []) !== canonicalJson(spec.hostPorts ?? []);
