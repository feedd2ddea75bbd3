/** Spaces out the plans of one activity, so that each covers many pod changes (docs/adr/0046). */
import { setTimeout as delay } from 'node:timers/promises';
import { getCollectTimeMs, getPlanIntervalMs } from '../../core/workload/plan/pace.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Ports } from '../ports.ts';
import { workloadStoreOf } from './kinds.ts';

export class PlanPacer {
  readonly #ports: Pick<Ports, 'stores' | 'monotonicMs'>;
  #last: { workload: GameWorkload; nextAt: number } | undefined;
  #checkpointMs = 0;

  constructor(ports: Pick<Ports, 'stores' | 'monotonicMs'>) {
    this.#ports = ports;
  }

  recordPlan(workload: GameWorkload, plan: Plan, costMs: number): void {
    this.#last = { workload, nextAt: this.#ports.monotonicMs() + getPlanIntervalMs(plan, costMs) };
  }

  recordCheckpoint(costMs: number): void {
    this.#checkpointMs = costMs;
  }

  /** Call it after a change, to wait for those that come with it. @throws AbortError on cancellation. */
  async collectChanges(signal: AbortSignal): Promise<void> {
    await delay(getCollectTimeMs(this.#checkpointMs), undefined, { signal });
  }

  /**
   * Resolves when the next plan is due. The time spent on a wave counts. A change of the workload itself ends the wait,
   * so that a pause or a new template takes effect at once.
   * @throws the signal's reason.
   */
  async waitUntilDue(signal: AbortSignal): Promise<void> {
    if (this.#last === undefined) return;
    const { workload, nextAt } = this.#last;
    const timeoutMs = nextAt - this.#ports.monotonicMs();
    if (timeoutMs <= 0) return;
    const store = workloadStoreOf(this.#ports.stores, workload.kind);
    const { metadata } = workload;
    await store.waitFor(() => store.get(metadata)?.metadata.resourceVersion !== metadata.resourceVersion, {
      timeoutMs,
      signal,
    });
  }
}
