/** Seeded runs of a fleet whose games reserve themselves, through starts, matches, a drain, a rollout and a scale-in. */
import { isClaimed, isFree, isReserved } from '../../../core/claims/claim.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { OUTDATED_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { STABLE_REVISION } from '../fixtures.ts';
import { Random } from '../random.ts';
import type { Habit } from './games.ts';
import { createFleet } from './runs.ts';

/** Several renewals, and more than `claimSeconds`. */
const PHASE_S = 40;

function startFleet(seed: number, habit: Habit) {
  const { simulation, checker, fleet } = createFleet(seed, true);
  const random = new Random(seed);
  const games = fleet.games!;
  const replicas = 1 + random.below(5);
  const claimSeconds = fleet.spec.preDeleteUpdateStrategy && 8;
  fleet.stopFaults();
  fleet.setSpec({ replicas, fleet: { maxPods: 40, claimSeconds } });
  games.habit = habit;
  const pods = () => [...simulation.api.pods.values()].filter(isActive);
  const countCreated = () => new Set(simulation.api.history.map(({ name }) => name)).size;
  const check = (what: string, actual: unknown, expected: unknown): void => {
    if (actual !== expected) checker.report(`${what}: ${actual}, and not ${expected}`);
  };
  /** Returns how many pods are created meanwhile. */
  const play = (): number => {
    const before = countCreated();
    for (let second = 0; second < PHASE_S; second += 1) simulation.stepWithoutFaults(random, true);
    return countCreated() - before;
  };
  const checkSettled = (when: string): void => {
    const { blockers, counts, inTransition } = fleet.lastPlan!;
    check(`blockers ${when}`, blockers.map(({ reason }) => reason).join(), '');
    check(`unavailable pods ${when}`, counts.unavailable, 0);
    check(`waiting ${when}`, inTransition, false);
  };
  check('pods at the start', play(), replicas);
  checkSettled('at the start');
  return { checker, fleet, games, random, replicas, pods, check, play, checkSettled };
}

/** Each server is reserved only until it has loaded. */
export function runWithReservedStarts(seed: number): string[] {
  const { checker, fleet, replicas, pods, check, play } = startFleet(seed, 'while starting');
  fleet.setSpec({ fleet: { maxPods: 40 } });
  fleet.players.claim(pods()[0]);
  check('pods for a claim', play(), 1);
  check('free pods', pods().filter(isFree).length, replicas);
  return checker.violations;
}

/** Each server stays reserved, because it is listed with an outside matchmaker, and ignores that it is outdated. */
export function runWithListedServers(seed: number): string[] {
  const { checker, fleet, games, random, replicas, pods, check, play, checkSettled } = startFleet(seed, 'always');
  fleet.setSpec({ fleet: { maxPods: 40 } });
  games.call(pods()[0]!, 'Allocate');
  check('pods for an Allocate', play(), 1);

  const { nodeName = '' } = pods().find(isReserved)!.spec;
  const leaving = pods().filter((pod) => isReserved(pod) && pod.spec.nodeName === nodeName);
  fleet.nodes.set(nodeName, 'cordoned');
  check('pods for a cordon', play(), leaving.length);
  checkSettled('after a cordon');

  const isOld = (pod: Pod): boolean => revisionOf(pod) === STABLE_REVISION;
  const canaries = replicas - Math.floor(replicas / 2);
  const isHalted = random.chance(0.5);
  if (isHalted) fleet.rollOut('r2', 0, true);
  check('pods for a halted rollout', play(), 0);
  fleet.rollOut('r2', '50%');
  check('pods for a canary', play(), canaries);
  check('the canary is reached', fleet.isReached, true);
  fleet.rollOut('r2', '0%');
  check('pods for the rest', play(), replicas - canaries);
  check('the rollout is reached', fleet.isReached, true);
  checkSettled('after a rollout');
  const told = pods().filter(({ metadata }) => metadata.labels?.[OUTDATED_LABEL] !== undefined);
  check('outdated pods', told.filter(isOld).length, replicas + 1 + leaving.length);

  fleet.setSpec({ replicas: 0 });
  const before = pods().length;
  play();
  check('pods after a scale-in', pods().length, before);
  games.habit = undefined;
  for (const pod of pods().filter(isClaimed)) games.call(pod, 'Ready');
  play();
  check('pods after their reservations', pods().length, 0);
  return checker.violations;
}
