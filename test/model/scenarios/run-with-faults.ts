/**
 * Runs a scenario in the randomized simulation (test/model/simulation.ts), with lagging caches, late and duplicate
 * writes, worker crashes and pod disruptions. The final state must match that of the run without faults.
 */
import { InvariantChecker } from '../invariants.ts';
import { Random } from '../random.ts';
import { Simulation } from '../simulation.ts';
import { StatefulSetChecker } from '../stateful-set-invariants.ts';
import { describeFinalState } from './final-state.ts';
import { findBypassedHooks } from './hook-invariant.ts';
import { steadyState } from './script.ts';
import type { Scenario, ScriptStep } from './types.ts';
import { ScenarioWorkload } from './workload.ts';

/** Each wait injects faults for this many steps, then continues without them. */
const STEPS_WITH_FAULTS = 15;
const STEPS_WITHOUT_FAULTS = 900;
const SETTLING_STEPS = 6;

export class FaultRunner {
  readonly #simulation: Simulation;
  readonly #workload: ScenarioWorkload;
  readonly #kubelets: Random;

  constructor(scenario: Scenario, seed: number) {
    let workload: ScenarioWorkload | undefined;
    this.#simulation = new Simulation(seed, {
      createChecker: (api, issued) =>
        scenario.kind === 'GameStatefulSet' ? new StatefulSetChecker(api, issued) : new InvariantChecker(api),
      createWorkload: (env) => {
        workload = new ScenarioWorkload(env, scenario);
        return workload;
      },
    });
    this.#workload = workload!;
    this.#kubelets = new Random(seed);
  }

  /** Returns invariant violations, wait timeouts and, if `expected` is given, any mismatch with that final state. */
  run(expected?: readonly string[]): string[] {
    for (const scriptStep of this.#workload.scenario.script) {
      const timeout = this.#runStep(scriptStep);
      if (timeout !== undefined) return [...this.#simulation.checker.violations, timeout];
    }
    // Delayed writes may still commit.
    for (let step = 0; step < SETTLING_STEPS; step += 1) this.#stepWithoutFaults(step);
    const timeout = this.#runStep(steadyState);
    if (timeout !== undefined) return [...this.#simulation.checker.violations, timeout];
    const errors = [...this.#simulation.checker.violations, ...findBypassedHooks(this.#workload)];
    const finalState = describeFinalState(this.#workload);
    const isExpected = expected === undefined || finalState.join() === expected.join();
    return [...errors, ...(isExpected ? [] : [`unexpected final state: ${finalState.join('; ')}`])];
  }

  #stepWithoutFaults(step: number): void {
    this.#simulation.stepWithoutFaults(this.#kubelets, step % 2 === 0);
    this.#workload.advanceRollout();
  }

  #runStep(scriptStep: ScriptStep): string | undefined {
    if ('by' in scriptStep) {
      scriptStep.act(this.#workload);
      return undefined;
    }
    const endsAt = 'seconds' in scriptStep ? this.#workload.seconds + scriptStep.seconds : 0;
    const isOver = () => ('until' in scriptStep ? scriptStep.until(this.#workload) : this.#workload.seconds >= endsAt);
    for (let step = 0; step < STEPS_WITH_FAULTS && !isOver(); step += 1) this.#simulation.stepWithFaults();
    for (let step = 0; step < STEPS_WITHOUT_FAULTS && !isOver(); step += 1) this.#stepWithoutFaults(step);
    return isOver()
      ? undefined
      : `timed out waiting for: ${scriptStep.text}: ${describeFinalState(this.#workload).join('; ')}`;
  }
}
