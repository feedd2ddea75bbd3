/**
 * Checks that the planner converges. After a run with faults, the faults stop and a random allowance is set. The
 * planner must then stop producing moves. This catches plans that undo each other forever.
 */
import { isActive, isReady, revisionOf } from '../../core/pods/predicates.ts';
import { EPOCH_MS } from './api-server.ts';
import type { ModelWorkload } from './desired-state.ts';
import { BROKEN_REVISION } from './fixtures.ts';
import type { ModelKind } from './kinds.ts';
import { Random } from './random.ts';
import { collectFailures } from './run-seeds.ts';
import { Simulation } from './simulation.ts';

const STEPS_WITH_FAULTS = 14;
const TIMEOUT_S = 300;
/** Longer than any planner timer, so a simulation that is idle for this long stays idle. */
const IDLE_S = 45;

class ConvergenceRun {
  readonly #simulation: Simulation;
  readonly #workload: ModelWorkload;
  readonly #kubelets: Random;

  constructor(seed: number, kind: ModelKind) {
    let workload: ModelWorkload | undefined;
    this.#simulation = new Simulation(seed, {
      createChecker: kind.createChecker,
      createWorkload: (env) => {
        workload = kind.createWorkload(env);
        return workload;
      },
    });
    this.#workload = workload!;
    this.#kubelets = new Random(seed);
  }

  run(): string[] {
    for (let step = 0; step < STEPS_WITH_FAULTS; step += 1) this.#simulation.stepWithFaults();
    this.#workload.stopFaults();
    this.#workload.advanceRollout();
    const isIdle = this.#settle();
    const errors = isIdle ? this.#checkFinalState() : [`still writing after ${TIMEOUT_S} s: ${this.#describe()}`];
    return [...this.#simulation.checker.violations, ...errors];
  }

  /** Returns false if pods are still being written at the timeout. */
  #settle(): boolean {
    const { api } = this.#simulation;
    let idleSince = 0;
    let version = api.version;
    for (let second = 0; second < TIMEOUT_S; second += 1) {
      this.#simulation.stepWithoutFaults(this.#kubelets, true);
      if (api.version !== version) idleSince = second;
      version = api.version;
      if (second - idleSince >= IDLE_S) return true;
    }
    return false;
  }

  /** Reports moves that are never applied, and a desired state that is achievable but was not reached. */
  #checkFinalState(): string[] {
    const { moves, reached, blockers } = this.#planFromLiveState();
    if (moves.length > 0) return [`planned moves are never applied: ${this.#describe()}`];
    const isAchievable = this.#workload.canUpdatePods && this.#workload.target !== BROKEN_REVISION;
    if (!isAchievable || blockers.some(({ reason }) => reason === 'FailedScale')) return [];
    const unready = this.#active().filter((pod) => !isReady(pod));
    const isDone = reached && unready.length === 0 && this.#workload.hasValidIndexes(this.#active());
    return isDone ? [] : [`stopped before reaching the desired state: ${this.#describe()}`];
  }

  #planFromLiveState() {
    return this.#workload.plan({ pods: [...this.#simulation.api.pods.values()], unresolved: [], issued: [] });
  }

  #active = () => [...this.#simulation.api.pods.values()].filter(isActive);

  #describe(): string {
    const { moves, blockers, resolved, reached } = this.#planFromLiveState();
    const pods = this.#active().map(
      (pod) => `${pod.metadata.name} ${revisionOf(pod)}${isReady(pod) ? '' : ' not ready'}`,
    );
    const desired = { ...this.#workload.desiredState, ...resolved, reached };
    const t = (this.#simulation.api.nowMs - EPOCH_MS) / 1000;
    return JSON.stringify({ t, asked: desired, pods, moves, blockers, issued: this.#simulation.state.issued });
  }
}

/** Returns a message for each of the first few seeds that do not converge to the desired state. */
export const findConvergenceFailures = (seeds: readonly number[], kind: ModelKind): string[] =>
  collectFailures(seeds, (seed) => new ConvergenceRun(seed, kind).run());
