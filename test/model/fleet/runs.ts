/** The kinds of seeded runs of a fleet. */
import { isClaimed, isFree } from '../../../core/claims/claim.ts';
import { listClaimIds } from '../../../core/claims/matches.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { INJECTIONS, inject } from '../injector.ts';
import { Random } from '../random.ts';
import { Simulation } from '../simulation.ts';
import { ModelFleet } from './desired-state.ts';
import { FleetChecker } from './invariants.ts';

const STEPS_WITH_FAULTS = 80;

/** In two of three seeds, a webhook adds a proxy to each pod. */
export function createFleet(seed: number, hasSdk = false) {
  let checker!: FleetChecker;
  let fleet!: ModelFleet;
  const simulation = new Simulation(seed, {
    createChecker: (api) => (checker = new FleetChecker(api)),
    createWorkload: (env) => (fleet = new ModelFleet(env, checker, hasSdk ? new Random(-seed) : undefined)),
  });
  simulation.api.mutatePod = (pod) => inject(pod, INJECTIONS[seed % INJECTIONS.length]!);
  return { simulation, checker, fleet };
}

/** Runs with faults, and then until the fleet has converged. In every fifth seed, the games use the Agones SDK. */
export function runWithFaults(seed: number): { violations: string[]; seen: ReadonlySet<string> } {
  const { simulation, checker } = createFleet(seed, seed % 5 === 0);
  return { violations: simulation.run(STEPS_WITH_FAULTS), seen: checker.seen };
}

const WARM_UP_S = 30;
/** The total time depends on the budget. One pod's update, with both hooks and a grace period, takes about 20 s. */
const PROGRESS_DEADLINE_S = 60;
/** Claims keep this many pods missing: more than `maxUnavailable`, but less than half of the buffer. */
const MISSING = 5;
const MATCH_S = 20;

/** Rolls out a fleet whose claims never stop. Claimants that avoid old pods never take one. */
export function runBusyRollout(seed: number, avoidsOldPods: boolean): string[] {
  const { simulation, checker, fleet } = createFleet(seed);
  const random = new Random(seed);
  const active = () => [...simulation.api.pods.values()].filter(isActive);
  const isOld = (pod: Pod) => revisionOf(pod) !== fleet.target;
  fleet.stopFaults();
  const replicas = 14 + random.below(6);
  fleet.setSpec({ replicas, fleet: { maxPods: 60 } });
  let progress = { second: WARM_UP_S, oldPods: Number.POSITIVE_INFINITY };
  for (let second = 0; second < progress.second + PROGRESS_DEADLINE_S; second += 1) {
    if (second === WARM_UP_S) fleet.allowFinalRevision();
    simulation.stepWithoutFaults(random, true);
    const unclaimedOld = active().filter((pod) => isOld(pod) && !isClaimed(pod));
    if (second >= WARM_UP_S && fleet.isReached)
      return [
        ...checker.violations,
        ...unclaimedOld.filter(isFree).map(({ metadata }) => `${metadata.name} is still offered`),
      ];
    if (second >= WARM_UP_S && unclaimedOld.length < progress.oldPods)
      progress = { second, oldPods: unclaimedOld.length };
    const free = active().filter(isFree);
    const preferred = avoidsOldPods && second >= WARM_UP_S ? free.filter((pod) => !isOld(pod)) : free;
    if (free.length > replicas - MISSING) fleet.players.claim(random.pick(preferred));
    for (const pod of active().filter(isClaimed))
      if (simulation.api.nowMs - checker.claimedAtMs(pod) === MATCH_S * 1000) fleet.players.endMatch(pod);
  }
  const pods = active().map(
    (pod) => `${revisionOf(pod)} ${isClaimed(pod) ? 'claimed' : isFree(pod) ? 'free' : 'other'}`,
  );
  return [...checker.violations, `the rollout has stalled: ${JSON.stringify({ ...fleet.desiredState, pods })}`];
}

/** Each of a few updates in turn, and then the matches that have begun before the last one. */
const SHARED_ROLLOUT_LIMIT_S = 240;

/** Rolls out a fleet whose matches overlap, so that no pod would ever empty while it is open. */
export function runSharedRollout(seed: number): string[] {
  const { simulation, checker, fleet } = createFleet(seed);
  const { api } = simulation;
  const random = new Random(seed);
  const active = () => [...api.pods.values()].filter(isActive);
  fleet.stopFaults();
  fleet.setSpec({ replicas: 2 + random.below(4), fleet: { maxPods: 30, claimsPerPod: 8 } });
  for (let second = 0; second < WARM_UP_S + SHARED_ROLLOUT_LIMIT_S; second += 1) {
    if (second === WARM_UP_S) fleet.allowFinalRevision();
    simulation.stepWithoutFaults(random, true);
    if (second >= WARM_UP_S && active().every((pod) => revisionOf(pod) === fleet.target)) return checker.violations;
    if (active().filter(isClaimed).length < MISSING) fleet.players.claim(random.pick(active().filter(isFree)));
    for (const pod of active().filter(isClaimed)) {
      const over = listClaimIds(pod).find((id) => api.nowMs - checker.claimTimeOf(id) >= MATCH_S * 1000);
      if (over !== undefined) fleet.players.unclaim(pod, over);
      else if (random.chance(0.5)) fleet.players.claim(pod);
    }
  }
  return [
    ...checker.violations,
    `old pods are left: ${JSON.stringify(active().map(({ metadata }) => metadata.labels))}`,
  ];
}
