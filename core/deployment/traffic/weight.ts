/** Decides the canary Service's share of the requests. */
import type { BaseSnapshot } from '../base-snapshot.ts';
import { availableOf, sizeOf } from '../replica-sets.ts';
import type { TrafficRecord } from '../rollout-record.ts';
import { hasCanaryPods } from './observe.ts';
import type { Situation } from './phase.ts';
import { haveWeight } from './routes.ts';

type Grant = Pick<TrafficRecord, 'weight' | 'pods'>;

const hasLostMost = (available: number, wanted: number): boolean => 2 * available < wanted;

/**
 * Lowers the weight in proportion if most of its pods are gone, and the other side can take over. A smaller loss, such as
 * an eviction, sends no client back to the previous version.
 */
function fitToPods(weight: number, { stored, selected }: Situation): Grant {
  const { byCanary: front, byStable: back } = selected;
  if (front === undefined || weight === 0) return { weight: 0 };
  const [available, pods] = [availableOf(front), Math.min(stored?.pods ?? 0, sizeOf(front))];
  const hasRoom = back !== undefined && back !== front && !hasLostMost(availableOf(back), Math.max(1, sizeOf(back)));
  return hasRoom && hasLostMost(available, pods)
    ? { weight: Math.ceil((weight * available) / pods), pods: available }
    : { weight, pods: stored?.pods };
}

export function chooseWeight(situation: Situation, { isHeld }: BaseSnapshot): Grant {
  const { phase, stored, pairs, goal, isSettled } = situation;
  const current = stored?.weight ?? 0;
  if (phase === 'handingOver') return fitToPods(current, situation);
  if (phase !== 'serving' || goal.weight === 0) return { weight: 0 };
  const mayRaise = isSettled && haveWeight(pairs, current) && !isHeld;
  const isGranted = hasCanaryPods(situation) && (mayRaise || goal.weight <= current);
  return isGranted ? goal : fitToPods(Math.min(current, goal.weight), situation);
}
