/** The product's rollout from the moment when a background hook with `onFailure: abort` has failed. */
import type { Allowance, Safeguards } from '../../../core/rollout/types.ts';
import type { PlanInput } from '../../../core/workload/plan/types.ts';
import { Worlds } from '../../../core/workload/plan/worlds.ts';
import { RolloutScenario } from '../../support/fixtures/rollout.ts';

const SAFEGUARDS = { backgroundHook: { templateName: 'errors', onFailure: 'abort' } } as Safeguards;

export class AutomaticAbort {
  readonly #rollout: RolloutScenario;

  /** `input` is the last that was planned. */
  constructor(input: PlanInput) {
    const rollout = new RolloutScenario([{ partition: input.allowance!.partition, pause: {} }], {
      fromRevision: input.stableRevision,
      toRevision: input.updateRevision,
      safeguards: new Worlds(input).withSafeguard(SAFEGUARDS),
    });
    rollout.reach(1).finishHook('Failed', 'too many errors', rollout.state.background?.hookRun);
    if (rollout.state.view.abortedBecause === undefined) throw new Error('the failed hook has not ended the rollout');
    this.#rollout = rollout;
  }

  get allowance(): Allowance {
    return this.#rollout.allowance!;
  }

  /** The workload's workflow signals each change of the safeguards. */
  follow(input: PlanInput): void {
    this.#rollout.revise({ safeguards: new Worlds(input).withSafeguard(SAFEGUARDS) });
  }
}
