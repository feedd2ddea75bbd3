/**
 * Connects the workload state and the rollout state machine without Temporal. Signals from the rollout are queued until
 * `deliver` is called.
 */

import { toSafeguards, withReleased } from '../../../core/rollout/safeguards.ts';
import { hashSteps, stepsOf, toSteps } from '../../../core/rollout/steps-hash.ts';
import type { CommandInput, RolloutCommand, Safeguards } from '../../../core/rollout/types.ts';
import { type HookCommand, recordHookCommand } from '../../../core/workload/hook-commands.ts';
import type { Plan } from '../../../core/workload/plan/types.ts';
import {
  canSkipRollout,
  chooseRollout,
  markRevisionStable,
  type RolloutChoice,
} from '../../../core/workload/rollout-choice.ts';
import {
  collectRolloutSignals,
  collectSpecChange,
  currentBasis,
} from '../../../core/workload/rollout-notifications.ts';
import { newWorkloadState, type WorkloadState } from '../../../core/workload/state.ts';
import { recordAllowance, resetBackoffs } from '../../../core/workload/state-updates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { IntOrString } from '../../../crds/kubernetes.ts';
import { RolloutScenario } from '../../support/fixtures/rollout.ts';

const UID = 'lobby';

/** The parts of an observation that are not in the plan. */
export interface ScenarioObservation {
  spec: GameWorkload['spec'];
  updateRevision: string;
  isFirstCreation: boolean;
  partition: IntOrString | undefined;
  nowMs: number;
}

export class FakeWorkflows {
  readonly state: WorkloadState;
  rollout: RolloutScenario | undefined;
  #delivered = 0;
  #forwarded = 0;
  #safeguards: Safeguards | undefined;

  constructor(stableRevision: string) {
    this.state = { ...newWorkloadState(), uid: UID, stableRevision, updateRevision: stableRevision };
  }

  /** Whether every signal from the rollout has been delivered. */
  get isDelivered(): boolean {
    const { sent, forwarded } = this.rollout ?? { sent: [], forwarded: [] };
    return this.#delivered === sent.length && this.#forwarded === forwarded.length;
  }

  /** Mirrors how workflows/workload handles one observation. */
  handleObservation(plan: Plan, observation: ScenarioObservation): void {
    const { state } = this;
    const requested = currentBasis(state);
    state.updateRevision = observation.updateRevision;
    this.#safeguards = withReleased(toSafeguards(observation.spec.updateStrategy?.canary).safeguards, plan.counts);
    resetBackoffs(state, plan);
    state.startFailures = plan.startFailures;
    this.#syncRollout(plan, observation);
    this.#notifySpecChange(observation);
    const { partition, replicas } = plan.resolved;
    const asked = { partition: observation.partition, isEmpty: replicas === 0 };
    const observed = { ...plan, partition, asked, asOfMs: observation.nowMs };
    const { reached, blocked } = collectRolloutSignals(state, requested, observed);
    if (reached !== undefined)
      this.#rolloutAt(observation.nowMs)?.reach(
        reached.heldBy ?? reached.partition,
        requested.sequence,
        requested.number,
      );
    if (blocked !== undefined) this.#rolloutAt(observation.nowMs)?.block(blocked.reason, blocked.message);
    state.pausedByUser = observation.spec.updateStrategy?.paused === true;
  }

  #rolloutAt(nowMs: number): RolloutScenario | undefined {
    if (this.rollout !== undefined) this.rollout.nowMs = nowMs;
    return this.rollout;
  }

  #syncRollout(plan: Plan, observation: ScenarioObservation): void {
    const { state } = this;
    const { updateRevision, isFirstCreation: firstCreation } = observation;
    const observed = { updateRevision, firstCreation, counts: plan.counts };
    if (plan.counts.ready > 0) delete state.hasNeverServed;
    if (canSkipRollout(state, observed)) {
      markRevisionStable(state, { updateRevision });
      if (observation.spec.replicas === 0) return;
    }
    const choice = chooseRollout(state, observed);
    if (choice !== null) this.#startRollout(choice, observation);
  }

  #startRollout(choice: RolloutChoice, { spec, nowMs }: ScenarioObservation): void {
    const { state } = this;
    const number = (state.rollout?.number ?? 0) + 1;
    this.#rolloutAt(nowMs)?.supersede(choice.rolledBack, number);
    state.rollout = { number, ...choice, isOpen: true, sequence: 0, allowance: null, view: null };
    state.sent = { ...state.sent, reached: '', blocked: '', spec: '' };
    const { stepsHash, pausedByUser, progressDeadlineSeconds } = specOf(spec, this.#safeguards);
    const start = { number, ...choice, stepsHash, pausedByUser, progressDeadlineSeconds, safeguards: this.#safeguards };
    this.rollout = new RolloutScenario(toSteps(spec), start, nowMs);
    this.rollout.staysAvailable = false;
    this.#delivered = 0;
    this.#forwarded = 0;
  }

  #notifySpecChange({ spec, nowMs }: ScenarioObservation): void {
    const message = collectSpecChange(this.state, specOf(spec, this.#safeguards));
    if (message !== undefined) this.#rolloutAt(nowMs)?.revise(message);
  }

  /** Advances the rollout's clock and delivers its queued signals. */
  deliver(nowMs: number): void {
    const rollout = this.#rolloutAt(nowMs)?.advanceTime(0);
    if (rollout === undefined) return;
    const { number } = rollout.state;
    for (const message of rollout.sent.slice(this.#delivered))
      recordAllowance(this.state, { uid: UID, number, ...message }, nowMs);
    for (const { verb, message } of rollout.forwarded.slice(this.#forwarded))
      this.sendHookCommand(verb, nowMs, message);
    this.#delivered = rollout.sent.length;
    this.#forwarded = rollout.forwarded.length;
  }

  /** Mirrors how the workload workflow handles a user's lifecycle hook command. */
  sendHookCommand(command: HookCommand, nowMs: number, message: CommandInput = {}): string {
    return recordHookCommand(this.state, command, message, nowMs);
  }

  sendCommand(command: RolloutCommand, nowMs: number, message: CommandInput = {}): string {
    return this.#rolloutAt(nowMs)?.send(command, { by: 'ann', ...message }) ?? 'rejected: there is no rollout';
  }
}

function specOf(spec: GameWorkload['spec'], safeguards: Safeguards | undefined) {
  const { progressDeadlineSeconds, updateStrategy } = spec;
  const pausedByUser = updateStrategy?.paused === true;
  return {
    steps: toSteps(spec),
    stepsHash: hashSteps(stepsOf(spec)),
    pausedByUser,
    progressDeadlineSeconds,
    safeguards,
  };
}
