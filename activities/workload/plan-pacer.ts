/** Spaces out the plans of one activity, so that each covers many pod changes (docs/adr/0046). */
import { setTimeout as delay } from 'node:timers/promises';
import { awaitsKubelet, getCollectTimeMs, getPlanIntervalMs, getStartWaitMs } from '../../core/workload/plan/pace.ts';
import type { Move, Plan } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Ports } from '../ports.ts';
import { workloadStoreOf } from './kinds.ts';

export class PlanPacer {
  readonly #ports: Pick<Ports, 'stores' | 'monotonicMs' | 'nowMs'>;
  #last: { workload: GameWorkload; nextAt: number; startWaitMs: number; started?: Move } | undefined;
  #checkpointMs = 0;

  constructor(ports: Pick<Ports, 'stores' | 'monotonicMs' | 'nowMs'>) {
    this.#ports = ports;
  }

  recordPlan(workload: GameWorkload, plan: Plan, costMs: number): void {
    this.#last = {
      workload,
      nextAt: this.#ports.monotonicMs() + getPlanIntervalMs(plan, costMs),
      startWaitMs: getStartWaitMs(plan),
    };
  }

  /** `applied` are the moves of the last plan that have taken effect. */
  recordWave(applied: readonly Move[]): void {
    if (this.#last !== undefined) [this.#last.started] = applied;
  }

  recordCheckpoint(costMs: number): void {
    this.#checkpointMs = costMs;
  }

  /** Call it after a change, to wait for those that come with it. @throws AbortError on cancellation. */
  async collectChanges(signal: AbortSignal): Promise<void> {
    await delay(getCollectTimeMs(this.#checkpointMs), undefined, { signal });
  }

  /**
   * Resolves when the next plan is due: after the interval, which the time spent on a wave counts toward, and after the start
   * of the only pod in flight. A change of the workload itself ends the wait, so that a pause or a new template takes effect at once.
   * @throws the signal's reason.
   */
  async waitUntilDue(signal: AbortSignal): Promise<void> {
    if (this.#last === undefined) return;
    const { workload, nextAt, startWaitMs, started } = this.#last;
    this.#last.started = undefined;
    if (started !== undefined && startWaitMs > 0) await this.#waitForStart(workload, started, startWaitMs, signal);
    const timeoutMs = nextAt - this.#ports.monotonicMs();
    if (timeoutMs > 0) await this.#waitForEdit(workload, timeoutMs, signal);
  }

  #waitForEdit({ kind, metadata }: GameWorkload, timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    const store = workloadStoreOf(this.#ports.stores, kind);
    const isEdited = (): boolean => store.get(metadata)?.metadata.resourceVersion !== metadata.resourceVersion;
    return store.waitFor(isEdited, { timeoutMs, signal });
  }

  async #waitForStart(workload: GameWorkload, move: Move, timeoutMs: number, signal: AbortSignal): Promise<void> {
    const { stores, nowMs } = this.#ports;
    const needsPlan = (): boolean => {
      const pod = stores.pods.get({ namespace: workload.metadata.namespace, name: move.pod });
      // The store may not show the move yet.
      if (pod === undefined) return move.act !== 'create';
      const isBeforeMove = 'resourceVersion' in move && pod.metadata.resourceVersion === move.resourceVersion;
      return !isBeforeMove && !awaitsKubelet(pod, nowMs());
    };
    const ended = new AbortController();
    const either = AbortSignal.any([signal, ended.signal]);
    try {
      await Promise.race([
        stores.pods.waitFor(needsPlan, { timeoutMs, signal: either }),
        this.#waitForEdit(workload, timeoutMs, either),
      ]);
    } finally {
      ended.abort();
    }
  }
}
