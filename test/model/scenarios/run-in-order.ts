/** Runs a scenario one second at a time, with no faults other than the scripted ones, and records its trace. */

import type { Move, Plan, Unresolved } from '../../../core/workload/plan/types.ts';
import { settleIssued, settleUnresolved } from '../../../core/workload/plan/unresolved-writes.ts';
import { areCreatesEarly } from '../../../core/workload/rollout-notifications.ts';
import { issueNames, takeEfforts, takeOutcomes } from '../../../core/workload/state-updates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { ModelApi } from '../api-server.ts';
import { BY_NAME } from '../fixtures.ts';
import { Judge } from '../invariants.ts';
import { stepOf } from '../kubelet.ts';
import { openItem } from '../pending-moves.ts';
import { Random } from '../random.ts';
import { SetJudge } from '../stateful-set-invariants.ts';
import { openNewGate, patchAfterGate, type WriteScene, write } from '../writes.ts';
import { endingOf } from './final-state.ts';
import { InTurn } from './fixed-order.ts';
import { passedOver } from './hook-invariant.ts';
import { Trace } from './trace.ts';
import type { Act, Story } from './types.ts';
import { Actor } from './workload.ts';

const WAIT_TIMEOUT_S = 600;
const QUOTA_ERROR = 'pods are forbidden: exceeded quota';

export interface Played {
  trace: string;
  ending: string[];
  violations: string[];
  moments: Moment[];
}

/** The state at the end of a wait step. */
export interface Moment {
  text: string;
  workload: GameWorkload;
  /** All replicas are ready at the template's revision and no rollout is open. */
  isDone: boolean;
}

export class GoldenPlay {
  readonly #api = new ModelApi();
  readonly #checker: Judge;
  readonly #workload: Actor;
  readonly #kubelets = new InTurn(1);
  readonly #trace: Trace;
  readonly #checkpoints: Moment[] = [];

  constructor(scenario: Story) {
    const { kind } = scenario;
    this.#checker =
      kind === 'GameStatefulSet'
        ? new SetJudge(this.#api, () => this.#workload.desk.state.issued)
        : new Judge(this.#api);
    this.#workload = new Actor({ api: this.#api, judge: this.#checker, random: new Random(1) }, scenario);
    this.#trace = new Trace(this.#workload);
  }

  run(): Played {
    this.#trace.title();
    for (const step of this.#workload.story.play) this.#runStep(step);
    return {
      trace: this.#trace.end(),
      ending: endingOf(this.#workload),
      violations: [...this.#checker.violations, ...passedOver(this.#workload)],
      moments: this.#checkpoints,
    };
  }

  #runStep(step: Act): void {
    if ('by' in step) {
      const result = step.act(this.#workload);
      this.#trace.say(step.by, typeof result === 'string' ? `${step.text}: ${result}` : step.text);
      return;
    }
    const startedAt = this.#workload.seconds;
    const isOver = () =>
      'until' in step ? step.until(this.#workload) : this.#workload.seconds >= startedAt + step.seconds;
    do {
      this.#tick();
      if (this.#workload.seconds > startedAt + WAIT_TIMEOUT_S)
        throw new Error(`timed out waiting for: ${step.text}\n${this.#trace.end()}`);
    } while (!isOver());
    this.#trace.rest(step.text);
    const { isDone } = this.#workload;
    this.#checkpoints.push({ text: step.text, workload: this.#workload.reported(), isDone });
  }

  #tick(): void {
    this.#api.nowMs += 1_000;
    for (const pod of [...this.#api.pods.values()]) {
      openNewGate(this.#api, pod.metadata.name);
      stepOf(this.#api, this.#api.pods.get(pod.metadata.name)!, this.#kubelets);
    }
    this.#workload.speak();
    const pods = [...this.#api.pods.values()];
    const plan = this.#observe(pods);
    this.#workload.report(plan);
    const moves = areCreatesEarly(this.#workload.desk.state, plan.moves) ? [] : plan.moves;
    this.#trace.moment({ ...plan, moves });
    this.#applyMoves(moves);
  }

  #observe(pods: Pod[]): Plan {
    const { state } = this.#workload.desk;
    const isQuorum = true;
    const unresolved = settleUnresolved(state.unresolved, pods);
    const issued = settleIssued(state.issued, pods, { unresolved, isQuorum });
    const plan = this.#workload.plan({ pods, unresolved, issued });
    const { retired } = plan;
    state.unresolved = settleUnresolved(unresolved, pods, retired);
    state.issued = settleIssued(issued, pods, { unresolved: state.unresolved, isQuorum, retired });
    return plan;
  }

  #applyMoves(moves: Move[]): void {
    const { state } = this.#workload.desk;
    issueNames(state, moves);
    const unresolved = moves.flatMap((move) => (this.#write(move) ? [] : [toRejectedWrite(move)]));
    takeOutcomes(state, moves, [{ unresolved, written: {}, gone: [], quorum: false }]);
    takeEfforts(state, [{ done: moves.length - unresolved.length, unresolved }], 0, this.#api.nowMs);
  }

  /** Returns false if the API server rejects the write. */
  #write(move: Move): boolean {
    const context: WriteScene = {
      ...{ api: this.#api, judge: this.#checker, revisions: BY_NAME, demand: this.#workload },
      sentMs: this.#api.nowMs,
    };
    const result = write(context, move, false);
    if (result === 'ok' && move.act === 'close-gate' && move.thenPatch) patchAfterGate(context, move);
    return result !== 'rejected';
  }
}

const toRejectedWrite = (move: Move): Unresolved => ({ ...openItem(move), outcome: 'refused', message: QUOTA_ERROR });
