/** Runs a scenario one second at a time, with no faults other than the scripted ones, and records its trace. */

import type { Move, Plan, UnresolvedWrite } from '../../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../../core/workload/plan/unresolved-writes.ts';
import { mustDelayCreates } from '../../../core/workload/rollout-notifications.ts';
import {
  increaseBackoffs,
  recordIssuedNames,
  recordWaveResults,
  restartCreateBackoff,
} from '../../../core/workload/state-updates.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { ModelApi } from '../api-server.ts';
import { REVISIONS_BY_NAME } from '../fixtures.ts';
import { InvariantChecker } from '../invariants.ts';
import { advancePod } from '../kubelet.ts';
import { toUnresolved } from '../pending-moves.ts';
import { Random } from '../random.ts';
import { StatefulSetChecker } from '../stateful-set-invariants.ts';
import { initReadinessGate, type ModelWriteContext, patchAfterGate, write } from '../writes.ts';
import { describeFinalState } from './final-state.ts';
import { RoundRobin } from './fixed-order.ts';
import { findBypassedHooks } from './hook-invariant.ts';
import { Trace } from './trace.ts';
import type { Scenario, ScriptStep } from './types.ts';
import { ScenarioWorkload } from './workload.ts';

const WAIT_TIMEOUT_S = 600;
const QUOTA_ERROR = 'pods are forbidden: exceeded quota';

export interface ScenarioResult {
  trace: string;
  finalState: string[];
  violations: string[];
  checkpoints: Checkpoint[];
}

/** The state at the end of a wait step. */
export interface Checkpoint {
  text: string;
  workload: GameWorkload;
  /** All replicas are ready at the template's revision and no rollout is open. */
  isDone: boolean;
}

export class InOrderRunner {
  readonly #api = new ModelApi();
  readonly #checker: InvariantChecker;
  readonly #workload: ScenarioWorkload;
  readonly #kubelets = new RoundRobin(1);
  readonly #trace: Trace;
  readonly #checkpoints: Checkpoint[] = [];

  constructor(scenario: Scenario) {
    const { kind } = scenario;
    this.#checker =
      kind === 'GameStatefulSet'
        ? new StatefulSetChecker(this.#api, () => this.#workload.workflows.state.issued)
        : new InvariantChecker(this.#api);
    this.#workload = new ScenarioWorkload({ api: this.#api, checker: this.#checker, random: new Random(1) }, scenario);
    this.#trace = new Trace(this.#workload);
  }

  run(): ScenarioResult {
    this.#trace.recordHeader();
    for (const step of this.#workload.scenario.script) this.#runStep(step);
    return {
      trace: this.#trace.end(),
      finalState: describeFinalState(this.#workload),
      violations: [...this.#checker.violations, ...findBypassedHooks(this.#workload)],
      checkpoints: this.#checkpoints,
    };
  }

  #runStep(step: ScriptStep): void {
    if ('by' in step) {
      const result = step.act(this.#workload);
      this.#trace.recordAction(step.by, typeof result === 'string' ? `${step.text}: ${result}` : step.text);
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
    this.#trace.recordWaitEnd(step.text);
    // A scale-in that waits at a held ordinal is not done.
    const isDone = this.#workload.isDone && this.#workload.replicas === (this.#workload.spec.replicas ?? 1);
    this.#checkpoints.push({ text: step.text, workload: this.#workload.withStatus(), isDone });
  }

  #tick(): void {
    this.#api.nowMs += 1_000;
    for (const pod of [...this.#api.pods.values()]) {
      initReadinessGate(this.#api, pod.metadata.name);
      advancePod(this.#api, this.#api.pods.get(pod.metadata.name)!, this.#kubelets);
    }
    this.#workload.advanceRollout();
    const pods = [...this.#api.pods.values()];
    const plan = this.#observe(pods);
    this.#workload.report(plan);
    const moves = mustDelayCreates(this.#workload.workflows.state, plan.moves) ? [] : plan.moves;
    this.#trace.recordPlan({ ...plan, moves });
    this.#applyMoves({ ...plan, moves });
  }

  #observe(pods: Pod[]): Plan {
    const { state } = this.#workload.workflows;
    const isQuorum = true;
    const unresolved = pruneUnresolvedWrites(state.unresolved, pods);
    const issued = pruneIssuedPods(state.issued, pods, { unresolved, isQuorum });
    const plan = this.#workload.plan({ pods, unresolved, issued });
    const { retired } = plan;
    state.unresolved = pruneUnresolvedWrites(unresolved, pods, retired);
    state.issued = pruneIssuedPods(issued, pods, { unresolved: state.unresolved, isQuorum, retired });
    return plan;
  }

  #applyMoves({ moves, podCount }: Plan): void {
    const { state } = this.#workload.workflows;
    recordIssuedNames(state, moves);
    const unresolved = moves.flatMap((move) => (this.#write(move) ? [] : [toRejectedWrite(move)]));
    recordWaveResults(state, moves, [{ unresolved, written: {}, gone: [], quorum: false }]);
    const results = [{ done: moves.length - unresolved.length, unresolved }];
    increaseBackoffs(state, results, this.#api.nowMs);
    restartCreateBackoff(state, { moves, podCount, asOfMs: this.#api.nowMs }, results);
  }

  /** Returns false if the API server rejects the write. */
  #write(move: Move): boolean {
    const context: ModelWriteContext = {
      ...{ api: this.#api, checker: this.#checker, revisions: REVISIONS_BY_NAME, workload: this.#workload },
      sentMs: this.#api.nowMs,
    };
    const result = write(context, move, false);
    if (result === 'ok' && move.act === 'close-gate' && move.thenPatch) patchAfterGate(context, move);
    return result !== 'rejected';
  }
}

const toRejectedWrite = (move: Move): UnresolvedWrite => ({
  ...toUnresolved(move),
  outcome: 'refused',
  message: QUOTA_ERROR,
});
