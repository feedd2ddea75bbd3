/** Stands in for one workload's workflow in outage mode, with its state in memory (docs/adr/0031). */
import { runMoves } from '../../activities/pods/moves.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { planByKind, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { type ObservedState, readObservedState } from '../../activities/workload/plan-input.ts';
import { recordEvents } from '../../activities/workload/report.ts';
import { readWorkload } from '../../activities/workload/sources.ts';
import type { PlanContext, WorkloadKey } from '../../activities/workload/types.ts';
import { isSuspended } from '../../core/suspension.ts';
import type { EventNote } from '../../core/util/events.ts';
import {
  DELAY_FINDING,
  findOutageCondition,
  hasOutageCondition,
  type OutageFinding,
  withOutageCondition,
  withoutOutageCondition,
  withPodCounts,
} from '../../core/workload/outage/status.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../core/workload/plan/unresolved-writes.ts';
import { newWorkloadState, type WorkloadState } from '../../core/workload/state.ts';
import {
  noProgressDelayMs,
  raiseFence,
  recordIssuedNames,
  recordObservation,
  recordWave,
  resetBackoffs,
} from '../../core/workload/state-updates.ts';
import { equalStatus } from '../../core/workload/status/status.ts';
import { waveEvents } from '../../core/workload/wave-events.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';

const MAX_MOVES_PER_WAVE = 200;

/** Longer than the 4.5 s for which the previous owner of the pods may create them based on one observation. */
export const HAND_OVER_MS = 5_000;

export class OutageReconciler {
  readonly #ports: RecorderPorts;
  readonly #key: WorkloadKey;
  readonly #uid: string;
  readonly #state: WorkloadState = { ...newWorkloadState(), needsConsistentRead: false };
  /** When this process first saw the condition. Monotonic, like the next two. */
  #lockedAtMs: number | undefined;
  #lastWaveAtMs = Number.NEGATIVE_INFINITY;
  #notBeforeMs = 0;

  constructor(ports: RecorderPorts, { kind, metadata: { namespace = '', name, uid = '' } }: GameWorkload) {
    this.#ports = ports;
    this.#key = { kind, namespace, name };
    this.#uid = uid;
  }

  /** Makes one pass. Returns true if another is due even without a change. @throws ApiError, or the signal's reason. */
  async reconcile(finding: OutageFinding, signal: AbortSignal): Promise<boolean> {
    if (this.#ports.monotonicMs() < this.#notBeforeMs) return true;
    const observed = await this.#observe(signal);
    if (observed === undefined) return false;
    const { workload } = observed;
    const plan = this.#plan(observed, finding);
    const counted = withPodCounts({ ...observed.input, workload }, plan.counts);
    const areCountsCurrent = equalStatus(workload.status, counted);
    if (!hasOutageCondition(workload)) {
      const isNeeded =
        finding === DELAY_FINDING
          ? plan.moves.some(({ act }) => act === 'create')
          : plan.moves.length > 0 || !areCountsCurrent;
      if (!isNeeded) return false;
      this.#lockedAtMs = undefined;
      await this.#writeStatus(workload, withOutageCondition(workload, this.#ports.nowMs(), finding), signal);
      this.#record(workload, [{ type: 'Warning', ...finding }]);
    } else if (findOutageCondition(workload)?.reason !== finding.reason) {
      await this.#writeStatus(workload, withOutageCondition(workload, this.#ports.nowMs(), finding), signal);
      return true;
    }
    if (this.#lockedAtMs === undefined) {
      this.#lockedAtMs = this.#ports.monotonicMs();
      this.#notBeforeMs = this.#lockedAtMs + HAND_OVER_MS;
      this.#state.needsConsistentRead = true;
      return true;
    }
    if (!areCountsCurrent) await this.#writeStatus(workload, counted, signal);
    if (plan.moves.length > 0) await this.#apply(observed, plan, signal);
    return plan.moves.length > 0;
  }

  /** Removes the condition once the workflow's caches have had time to show every pod. @throws ApiError. */
  async handBack(signal: AbortSignal): Promise<void> {
    const nowMs = this.#ports.monotonicMs();
    this.#lockedAtMs ??= nowMs;
    if (nowMs < Math.max(this.#lockedAtMs, this.#lastWaveAtMs) + HAND_OVER_MS) return;
    const workload = await readWorkload(this.#ports, this.#key);
    if (workload?.metadata.uid !== this.#uid || !hasOutageCondition(workload)) return;
    await this.#writeStatus(workload, withoutOutageCondition(workload), signal);
    const wasDelayed = findOutageCondition(workload)?.reason === DELAY_FINDING.reason;
    const message = wasDelayed
      ? 'The workflow takes over again'
      : 'Temporal is available again, and the workflow takes over';
    this.#record(workload, [{ type: 'Normal', reason: 'TemporalAvailable', message }]);
  }

  /** Returns undefined if the workload is to be left alone. One without a status has no validated template. */
  async #observe(signal: AbortSignal): Promise<ObservedState | undefined> {
    const { fence, needsConsistentRead: quorum } = this.#state;
    const request = { key: this.#key, uid: this.#uid, context: this.#context(), fence, quorum };
    const result = await readObservedState(this.#ports, request, signal);
    this.#state.needsConsistentRead = false;
    if (result.state !== 'live') return undefined;
    const { metadata, status } = result.observed.workload;
    return isSuspended(metadata) || !status?.currentRevision ? undefined : result.observed;
  }

  #context(): PlanContext {
    const { unresolved, issued, backOff, startFailures } = this.#state;
    return { isOutage: true, allowance: null, unresolved, issued, backOff, startFailures, gates: {} };
  }

  #plan({ input, fence, ...pending }: ObservedState, finding: OutageFinding): Plan {
    const plan = planByKind(input);
    const { retired, counts } = plan;
    const unresolved = pruneUnresolvedWrites(pending.unresolved, input.pods, retired);
    const issued = pruneIssuedPods(pending.issued, input.pods, { unresolved, isQuorum: false, retired });
    recordObservation(this.#state, { fence, unresolved, issued, counts });
    resetBackoffs(this.#state, plan);
    // A workflow that is only late goes on with its updates, and the condition locks only its creates.
    if (finding !== DELAY_FINDING) return plan;
    return { ...plan, moves: plan.moves.filter(({ act }) => act === 'create' || act === 'delete') };
  }

  async #apply({ workload, input, asOfMs }: ObservedState, plan: Plan, signal: AbortSignal): Promise<void> {
    const state = this.#state;
    const moves = plan.moves.slice(0, MAX_MOVES_PER_WAVE);
    recordIssuedNames(state, moves);
    const { stableRevision, updateRevision } = input;
    const target = { key: this.#key, uid: this.#uid, stableRevision, updateRevision };
    const request = { ...target, context: this.#context(), fence: state.fence, items: moves, asOfMs };
    // If `runMoves` throws, the fence lacks the pods that it has created.
    state.needsConsistentRead = true;
    const result = await runMoves(this.#ports, request, { number: 1, signal, heartbeat: () => {} }).finally(() => {
      this.#lastWaveAtMs = this.#ports.monotonicMs();
    });
    state.needsConsistentRead = false;
    recordWave(state, { ...plan, moves, asOfMs }, [result]);
    this.#notBeforeMs = this.#lastWaveAtMs + noProgressDelayMs(state);
    this.#record(workload, waveEvents(moves, [result]));
  }

  async #writeStatus(workload: GameWorkload, status: GameWorkloadStatus, signal: AbortSignal): Promise<void> {
    const type = workloadTypeOf(workload.kind);
    const { metadata } = await this.#ports.client.replaceStatus(type, { ...workload, status } as GameWorkload, {
      signal,
    });
    raiseFence(this.#state, { [type.plural]: metadata.resourceVersion ?? '0' });
  }

  #record(workload: GameWorkload, notes: EventNote[]): void {
    recordEvents(this.#ports, workload, notes, 'OutageMode');
  }
}
