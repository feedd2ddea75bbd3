/** Seeded runs in which nodes fail, leave and disappear under a fleet that is being claimed. */
import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { Random } from '../random.ts';
import type { NodeFault } from './nodes.ts';
import { createFleet } from './runs.ts';

const MATCH_S = 20;
const ROUNDS = 6;
/** A start counts as a success only after a few seconds, and then resets the backoff. */
const SETTLE_S = 10;

function startFleet(seed: number) {
  const { simulation, checker, fleet } = createFleet(seed);
  const random = new Random(seed);
  const replicas = 1 + random.below(8);
  // A small range is used more than once, so the taken numbers are always the least used ones.
  const ports = { name: 'players', from: 7000, to: random.pick([7023, 7063])! };
  fleet.stopFaults();
  fleet.setSpec({ replicas, fleet: { maxPods: replicas + 10 }, hostPorts: [ports] });
  checker.allowsSharedPorts = true;
  const pods = () => [...simulation.api.pods.values()].filter(isActive);
  const free = () => pods().filter((pod) => isFree(pod) && !fleet.nodes.isLost(pod.spec.nodeName));
  const step = (claimChance = 0): void => {
    simulation.stepWithoutFaults(random, true);
    if (random.chance(claimChance)) fleet.players.claim(random.pick(free()));
    for (const pod of pods().filter(isClaimed))
      if (simulation.api.nowMs - checker.claimedAtMs(pod) >= MATCH_S * 1000) fleet.players.endMatch(pod);
  };
  /** The seconds until the buffer is full on nodes that stay. Infinite beyond the limit. */
  const timeRefill = (limitS: number): number => {
    for (let second = 0; second <= limitS; second += 1, step())
      if (free().filter(({ spec }) => !fleet.nodes.isLeaving(spec.nodeName)).length >= replicas) return second;
    return Number.POSITIVE_INFINITY;
  };
  timeRefill(60);
  return { simulation, checker, fleet, random, replicas, ports, free, step, timeRefill };
}

/** Returns the longest time that a refill took while a server could start somewhere. */
export function runWithBadNodes(seed: number, limitS: number): { violations: string[]; longestS: number } {
  const { checker, fleet, random, ports, step, timeRefill } = startFleet(seed);
  let longestS = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    for (let second = random.below(60); second >= 0; second -= 1) {
      if (second === 0 || random.chance(0.05)) fleet.nodes.disturb(random, ports);
      step(0.3);
    }
    if (fleet.nodes.hasHealthyNode) longestS = Math.max(longestS, timeRefill(limitS));
  }
  return { violations: checker.violations, longestS };
}

/** Gives every node the fault, and claims the whole buffer if `isClaimedFirst`. After ten minutes one node is healthy again. */
export function runWithoutGoodNodes(seed: number, fault: NodeFault, isClaimedFirst: boolean) {
  const { simulation, checker, fleet, replicas, free, step, timeRefill } = startFleet(seed);
  const countPods = () => new Set(simulation.api.history.map(({ name }) => name)).size;
  for (let second = 0; second < SETTLE_S; second += 1) step();
  const before = countPods();
  fleet.nodes.setAll(fault);
  if (isClaimedFirst) for (const pod of free()) fleet.players.claim(pod);
  let fewestFree = free().length;
  for (let second = 0; second < 600; second += 1) {
    step();
    fewestFree = Math.min(fewestFree, free().length);
  }
  const created = countPods() - before;
  fleet.nodes.set('n1', undefined);
  return { violations: checker.violations, replicas, fewestFree, created, refillS: timeRefill(600) };
}
