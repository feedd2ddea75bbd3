/** Divides a fleet's new matches between its canary and its stable revision. See docs/adr/0059-allocator.md. */
import { FIRST_MATCH_ANNOTATION, SHARE_ANNOTATION } from '../../crds/api.ts';
import type { FleetStatus } from '../../crds/fleet.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { IntOrString, Pod } from '../../crds/kubernetes.ts';
import { isActive, revisionOf } from '../pods/predicates.ts';
import { fnv32 } from '../util/hash.ts';
import { isPercent } from '../util/int-or-percent.ts';
import { isClaimed, isFree } from './claim.ts';

export const NO_SHARE = '0%';

/** Whether both revisions get new matches. */
export const isSplit = (share: IntOrString | undefined): boolean => share !== undefined && share !== NO_SHARE;

/** The share that is in effect. A halted canary gets only the matches that the stable revision has no room for. */
export function findShare({ status }: { status?: { fleet?: FleetStatus } }): string | undefined {
  const { canaryShare, halted } = status?.fleet ?? {};
  return halted && canaryShare !== undefined ? NO_SHARE : canaryShare?.toString();
}

/** Only the canary's pods have the annotation, so a step writes no other pod. */
export const planShare = (pod: Pod, workload: GameDeployment): string | undefined =>
  revisionOf(pod) === workload.status?.updateRevision ? findShare(workload) : undefined;

export const shareOf = ({ metadata }: Pod): string | undefined => metadata.annotations?.[SHARE_ANNOTATION];

/** A small share of long matches could otherwise leave the canary idle for its whole pause. */
export const awaitsFirstMatch = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[FIRST_MATCH_ANNOTATION] === 'true';

/** A share that is a number of pods is relative to the fleet's pods that pass this test. */
export const countsForShare = (pod: Pod): boolean => isFree(pod) || (isClaimed(pod) && isActive(pod));

/**
 * Whether the claim with this ID belongs to the canary's share. A retry draws the same side on every replica, and an ID that is
 * reused gets a new draw for each canary. `countPods` applies `countsForShare` to the fleet's pods.
 */
export function drawsCanary(id: string, canary: Pod, countPods: () => number): boolean {
  const share = shareOf(canary) ?? NO_SHARE;
  // The revision comes last, because FNV needs further rounds to spread IDs that differ only at their end.
  const draw = fnv32(id + revisionOf(canary)) / 2 ** 32;
  return draw < Number.parseInt(share, 10) / (isPercent(share) ? 100 : countPods());
}
