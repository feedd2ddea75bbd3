/**
 * Runs a scenario in the randomized simulation (test/model/simulation.ts), with lagging caches, late and duplicate
 * writes, worker crashes and pod disruptions. The final state must match that of the run without faults.
 */
import { Judge } from '../invariants.ts';
import { Random } from '../random.ts';
import { Walk } from '../simulation.ts';
import { SetJudge } from '../stateful-set-invariants.ts';
import { endingOf } from './final-state.ts';
import { passedOver } from './hook-invariant.ts';
import { calm } from './script.ts';
import type { Act, Story } from './types.ts';
import { Actor } from './workload.ts';

/** Each wait injects faults for this many steps, then continues without them. */
const STEPS_WITH_FAULTS = 15;
const STEPS_WITHOUT_FAULTS = 900;
const SETTLING_STEPS = 6;

export class StormPlay {
  readonly #simulation: Walk;
  readonly #workload: Actor;
  readonly #kubelets: Random;

  constructor(scenario: Story, seed: number) {
    let workload: Actor | undefined;
    this.#simulation = new Walk(seed, {
      judge: (api, issued) => (scenario.kind === 'GameStatefulSet' ? new SetJudge(api, issued) : new Judge(api)),
      demand: (env) => {
        workload = new Actor(env, scenario);
        return workload;
      },
    });
    this.#workload = workload!;
    this.#kubelets = new Random(seed);
  }

  /** Returns invariant violations, wait timeouts and, if `expected` is given, any mismatch with that final state. */
  run(expected?: readonly string[]): string[] {
    for (const scriptStep of this.#workload.story.play) {
      const timeout = this.#runStep(scriptStep);
      if (timeout !== undefined) return [...this.#simulation.judge.violations, timeout];
    }
    // Delayed writes may still commit.
    for (let step = 0; step < SETTLING_STEPS; step += 1) this.#stepWithoutFaults(step);
    const timeout = this.#runStep(calm);
    if (timeout !== undefined) return [...this.#simulation.judge.violations, timeout];
    const errors = [...this.#simulation.judge.violations, ...passedOver(this.#workload)];
    const finalState = endingOf(this.#workload);
    const isExpected = expected === undefined || finalState.join() === expected.join();
    return [...errors, ...(isExpected ? [] : [`unexpected final state: ${finalState.join('; ')}`])];
  }

  #stepWithoutFaults(step: number): void {
    this.#simulation.quietStep(this.#kubelets, step % 2 === 0);
    this.#workload.speak();
  }

  #runStep(scriptStep: Act): string | undefined {
    if ('by' in scriptStep) {
      scriptStep.act(this.#workload);
      return undefined;
    }
    const endsAt = 'seconds' in scriptStep ? this.#workload.seconds + scriptStep.seconds : 0;
    const isOver = () => ('until' in scriptStep ? scriptStep.until(this.#workload) : this.#workload.seconds >= endsAt);
    for (let step = 0; step < STEPS_WITH_FAULTS && !isOver(); step += 1) this.#simulation.stormyStep();
    for (let step = 0; step < STEPS_WITHOUT_FAULTS && !isOver(); step += 1) this.#stepWithoutFaults(step);
    return isOver() ? undefined : `timed out waiting for: ${scriptStep.text}: ${endingOf(this.#workload).join('; ')}`;
  }
}
