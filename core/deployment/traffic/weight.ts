/** Decides the canary Service's share of the requests. */
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, sizeOf } from '../replica-sets.ts';
import type { TrafficRecord } from '../rollout-record.ts';
import { hasCanaryPods } from './observe.ts';
import type { Situation } from './phase.ts';
import { haveWeight } from './routes.ts';

type Share = Pick<TrafficRecord, 'weight' | 'grant'>;

const hasLostMost = (available: number, wanted: number): boolean => 2 * available < wanted;

/**
 * Lowers the granted weight in proportion while most of its pods are gone, and the other side can take over. A smaller
 * loss, such as an eviction, sends no client back to the previous version.
 */
function fitToPods(grant: NonNullable<Share['grant']>, { selected }: Situation): Share {
  const { byCanary: front, byStable: back } = selected;
  if (front === undefined || grant.weight === 0) return { weight: 0 };
  const [available, pods] = [availableOf(front), Math.min(grant.pods, sizeOf(front))];
  const hasRoom = back !== undefined && back !== front && !hasLostMost(availableOf(back), Math.max(1, sizeOf(back)));
  const share = hasRoom && hasLostMost(available, pods) ? available / pods : 1;
  return { weight: Math.ceil(grant.weight * share), grant };
}

export function chooseWeight(situation: Situation, { isBlocked }: BaseSnapshot): Share {
  const { phase, stored, pairs, goal, isSettled } = situation;
  const current = stored?.weight ?? 0;
  const { grant = { weight: current, pods: 0 } } = stored ?? {};
  if (phase === 'handingOver') return fitToPods(grant, situation);
  if (phase !== 'serving') return { weight: 0 };
  const mayRaise = isSettled && haveWeight(pairs, current) && !isBlocked;
  const isGranted = hasCanaryPods(situation) && (mayRaise || goal.weight <= grant.weight);
  return fitToPods(isGranted ? goal : { ...grant, weight: Math.min(grant.weight, goal.weight) }, situation);
}
