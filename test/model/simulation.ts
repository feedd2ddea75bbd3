/**
 * One seeded simulation of a workload workflow, two workers with lagging caches and a kubelet. It injects spec edits,
 * pod disruptions, worker crashes and delayed writes. The planner and the state updates are production code.
 */

import { isUnsafeWhenStale } from '../../core/workload/plan/disruption.ts';
import type { Move, Plan, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../core/workload/plan/unresolved-writes.ts';
import { newWorkloadState, type WorkloadState, type WriteState } from '../../core/workload/state.ts';
import {
  raiseFence,
  recordIssuedNames,
  recordWaveResults,
  withMovesInFlight,
} from '../../core/workload/state-updates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { EPOCH_MS, ModelApi, type WriteResult } from './api-server.ts';
import type { ModelWorkload } from './desired-state.ts';
import { STABLE_REVISION } from './fixtures.ts';
import type { InvariantChecker } from './invariants.ts';
import { DEPLOYMENT, type ModelKind } from './kinds.ts';
import { kubeletStep } from './kubelet.ts';
import { keyOf, moveIdentity, toUnresolved, type Wave } from './pending-moves.ts';
import { Random } from './random.ts';
import { sendResize } from './resize.ts';
import { ModelWorker } from './worker.ts';
import { initReadinessGate, type ModelWriteContext, patchAfterGate, retryOnNewerVersion, write } from './writes.ts';

const LAG_MS = 500;
/** A disruptive write must be sent within this time of the observation it was planned from. */
const DISRUPT_WITHIN_MS = 4_500;
const PLAN_FRESH_MS = 5_000;
const HEARTBEAT_TIMEOUT_MS = 10_000;

interface DelayedWrite {
  move: Move;
  commitAtMs: number;
  sentMs: number;
}

export class Simulation {
  readonly random: Random;
  readonly api = new ModelApi();
  readonly checker: InvariantChecker;
  readonly state: WorkloadState = newWorkloadState();
  readonly #workers = [new ModelWorker(this.api), new ModelWorker(this.api)];
  readonly #delayed: DelayedWrite[] = [];
  readonly #workload: ModelWorkload;
  /** Maximum time between steps. A short interval fits more events into the cache lag. */
  readonly #maxStepMs: number;
  /** Probability per step that the rollout advances. */
  #rolloutChance = 0.12;

  constructor(seed: number, kind: ModelKind = DEPLOYMENT) {
    this.random = new Random(seed);
    this.checker = kind.createChecker(this.api, () => this.state.issued);
    this.#maxStepMs = this.random.chance(0.3) ? 250 : 2_000;
    this.#workload = kind.createWorkload(this);
    this.state.stableRevision = STABLE_REVISION;
  }

  /** Advances the clock, updates the caches, commits delayed writes that are due and injects random events. */
  #advance(ms: number): void {
    this.api.nowMs += ms;
    for (const worker of this.#workers) worker.catchUp(this.api.nowMs - LAG_MS);
    for (const delayed of this.#delayed.splice(0)) {
      if (delayed.commitAtMs > this.api.nowMs) this.#delayed.push(delayed);
      else this.#write(delayed.move, delayed.sentMs, true);
    }
    this.#workload.stepOthers();
    if (this.random.chance(0.6)) kubeletStep(this.api, this.random);
    if (this.random.chance(0.02)) this.#workload.injectDisruption();
    if (this.random.chance(0.02)) this.#workload.edit();
    if (this.random.chance(0.02)) this.#workload.sendRandomHookCommand();
    if (this.random.chance(0.02)) this.#toggleWatch();
    if (this.random.chance(0.1)) for (const name of [...this.api.pods.keys()]) initReadinessGate(this.api, name);
  }

  #writeContext = (sentMs: number): ModelWriteContext => {
    const { api, checker } = this;
    return { api, checker, revisions: this.#workload.revisions, workload: this.#workload, sentMs };
  };

  #write(move: Move, sentMs: number, isInterrupted: boolean): WriteResult {
    this.#workload.raceWith(move);
    const context = this.#writeContext(sentMs);
    const result = write(context, move, isInterrupted);
    if (result === 'ok' && move.act === 'resize' && !isInterrupted) sendResize(this.api, move.pod);
    return result === 'conflict' && !isInterrupted ? retryOnNewerVersion(context, move) : result;
  }

  #toggleWatch(): void {
    const worker = this.random.pick(this.#workers)!;
    worker.isDisconnected = !worker.isDisconnected;
  }

  /**
   * Reads pods from the worker's cache if it can reach the fence (minimum resourceVersion), or else by consistent read.
   */
  #observe(worker: ModelWorker, isConsistentRead: boolean): Pod[] {
    const fence = Number(this.state.fence.written.pods ?? '0');
    worker.applyEvents(this.random.below(4));
    if (!isConsistentRead && !worker.isDisconnected && worker.syncTo(fence))
      return this.#recordObservation(worker.pods(), worker.resourceVersion);
    const pods = [...this.api.pods.values()];
    return this.#recordObservation(pods, Math.max(0, ...pods.map(({ metadata }) => Number(metadata.resourceVersion))));
  }

  /** Raises the fence so that no later observation, on any worker, is older than this one. */
  #recordObservation(pods: Pod[], version: number): Pod[] {
    raiseFence(this.state, { pods: String(version) });
    return pods;
  }

  #runWave(): void {
    const { state } = this;
    const worker = this.random.pick(this.#workers)!;
    const pods = this.#observe(worker, state.needsConsistentRead);
    state.needsConsistentRead = false;
    const unresolved = pruneUnresolvedWrites(state.unresolved, pods);
    const issued = pruneIssuedPods(state.issued, pods, { unresolved, isQuorum: true });
    const asOfMs = this.api.nowMs;
    const plan: Plan = this.#workload.plan({ pods, unresolved, issued, startFailures: state.startFailures });
    state.unresolved = pruneUnresolvedWrites(unresolved, pods, plan.retired);
    state.issued = pruneIssuedPods(issued, pods, {
      unresolved: state.unresolved,
      isQuorum: true,
      retired: plan.retired,
    });
    this.checker.recordRetired(plan.retired);
    this.#workload.report(plan);
    if (plan.moves.length > 0) {
      const pending = state.unresolved;
      const checkpoint = withMovesInFlight(state, plan.moves);
      recordIssuedNames(state, plan.moves);
      if (this.random.chance(0.2)) this.#advance(this.random.below(8_000));
      const isStale = this.api.nowMs - asOfMs > PLAN_FRESH_MS;
      const wave = isStale ? this.#replan(worker, plan.moves, pending) : { items: plan.moves, unresolved: [], asOfMs };
      const outcome = this.#send(worker, pending, wave);
      if (outcome === 'died') {
        this.#recoverFrom(checkpoint);
        return;
      }
      const unresolved = [...wave.unresolved, ...outcome.unresolved];
      const written = { pods: String(outcome.version) };
      recordWaveResults(state, plan.moves, [{ unresolved, written, gone: [], quorum: false }]);
    }
    state.startFailures = plan.startFailures;
  }

  /** `applyWaves` is not retried. After its heartbeat timeout, the workflow continues from the last checkpoint. */
  #recoverFrom(checkpoint: WriteState): void {
    this.#advance(1_000);
    this.#advance(HEARTBEAT_TIMEOUT_MS);
    Object.assign(this.state, checkpoint, { needsConsistentRead: true });
  }

  /** Plans again from a new observation and keeps only the moves that are in both plans. */
  #replan(worker: ModelWorker, planned: Move[], pending: UnresolvedWrite[]): Wave {
    const pods = this.#observe(worker, false);
    const sent = planned.filter(({ act }) => act === 'create');
    const names = new Set(sent.map(({ pod }) => pod));
    const inFlight = [...pending.filter(({ pod }) => !names.has(pod)), ...sent.map((move) => toUnresolved(move))];
    const unresolved = pruneUnresolvedWrites(inFlight, pods);
    const issued = pruneIssuedPods(this.state.issued, pods, { unresolved, isQuorum: false });
    const { moves } = this.#workload.plan({ pods, unresolved, issued, startFailures: this.state.startFailures });
    const fresh = new Map(moves.map((move) => [moveIdentity(move), move]));
    const items = planned.flatMap((move) => fresh.get(moveIdentity(move)) ?? []);
    const rest = planned.filter((move) => !fresh.has(moveIdentity(move)));
    const pendingKeys = new Set(pending.map(keyOf));
    const mayCommit = rest.filter((move) => pendingKeys.has(keyOf(move)));
    const left = pruneUnresolvedWrites(mayCommit.map(toUnresolved), pods);
    return { items, unresolved: left, asOfMs: this.api.nowMs };
  }

  #send(
    worker: ModelWorker,
    pending: UnresolvedWrite[],
    { items, asOfMs }: Wave,
  ): { unresolved: UnresolvedWrite[]; version: number } | 'died' {
    const unresolved: UnresolvedWrite[] = [];
    let version = 0;
    const pendingKeys = new Set(pending.map(keyOf));
    for (const move of items) {
      if (this.random.chance(0.3)) this.#advance(this.random.below(400));
      const isForced = move.act === 'delete' && move.force === true;
      const isTooOld = worker.isDisconnected || this.api.nowMs - asOfMs > DISRUPT_WITHIN_MS;
      if ((isUnsafeWhenStale(move) && isTooOld) || (isForced && !this.#isOnUnreachableNode(move))) {
        // The same write from an earlier wave may still commit.
        if (pendingKeys.has(keyOf(move))) unresolved.push(toUnresolved(move));
        continue;
      }
      const roll = this.random.next();
      if (roll < 0.03) {
        this.#delayed.push({
          move,
          sentMs: this.api.nowMs,
          commitAtMs: this.api.nowMs + this.random.below(30 * this.#maxStepMs),
        });
        if (roll < 0.01) return 'died';
        unresolved.push(toUnresolved(move));
        continue;
      }
      const context = this.#writeContext(this.api.nowMs);
      const result = this.#write(move, this.api.nowMs, roll < 0.06);
      if (result === 'ok') version = this.api.version;
      // After a rejected write, the activity reads the pod.
      else version = Math.max(version, Number(this.api.pods.get(move.pod)?.metadata.resourceVersion ?? 0));
      if (roll < 0.05) return 'died';
      if (result === 'rejected' && move.act === 'create')
        unresolved.push({ ...toUnresolved(move), outcome: 'refused' });
      if (this.random.chance(0.2)) kubeletStep(this.api, this.random);
      if (result === 'ok' && move.act === 'close-gate' && move.thenPatch && roll >= 0.06) {
        if (patchAfterGate(context, move) === 'ok') version = this.api.version;
      }
    }
    return { unresolved, version };
  }

  /** Simulates the consistent read of the Node just before a force delete. */
  #isOnUnreachableNode({ pod }: Move): boolean {
    return this.api.unreachableNodes.has(this.api.pods.get(pod)?.spec.nodeName ?? '');
  }

  /** Runs `steps` steps with faults, then lets the workload converge. Returns the violations. */
  run(steps: number): string[] {
    for (let step = 0; step < steps; step += 1) this.stepWithFaults();
    const convergenceErrors = this.#converge();
    return [...this.checker.violations, ...convergenceErrors];
  }

  /** Creates the pods and starts a rollout, so that the following steps mostly exercise updates. */
  startRollout(): this {
    const kubelets = new Random(this.random.below(1_000_000));
    for (let step = 0; step < 20; step += 1) this.stepWithoutFaults(kubelets, true);
    this.#workload.allowFinalRevision();
    this.#rolloutChance = 0.02;
    return this;
  }

  stepWithFaults(): void {
    this.#advance(this.random.below(this.#maxStepMs));
    if (this.random.chance(this.#rolloutChance)) this.#workload.advanceRollout();
    if (this.random.chance(0.5)) this.#runWave();
  }

  /** Checks liveness: once faults stop, the workload must reach its desired state. */
  #converge(): string[] {
    this.#workload.stopFaults();
    this.#workload.allowFinalRevision();
    const kubelets = new Random(this.random.below(1_000_000));
    for (let step = 0; step < 400 && !this.#workload.isConverged(); step += 1) {
      this.stepWithoutFaults(kubelets, step % 2 === 0);
      this.#workload.deleteOldPodAsUser();
    }
    return this.#workload.isConverged()
      ? []
      : [`not converged after ${(this.api.nowMs - EPOCH_MS) / 1000} s: ${this.#describe()}`];
  }

  /** Advances one second: delayed writes commit, kubelets make progress and caches catch up. */
  stepWithoutFaults(kubelets: Random, hasWave: boolean): void {
    for (const worker of this.#workers) worker.isDisconnected = false;
    this.api.nowMs += 1_000;
    for (const delayed of this.#delayed.splice(0)) write(this.#writeContext(delayed.sentMs), delayed.move, true);
    for (const name of [...this.api.pods.keys()]) initReadinessGate(this.api, name);
    for (let step = 0; step < 4; step += 1) kubeletStep(this.api, kubelets);
    this.#workload.stepOthers();
    for (const worker of this.#workers) worker.catchUp(this.api.nowMs);
    if (hasWave) this.#runWaveWithoutFaults();
  }

  #runWaveWithoutFaults(): void {
    const chance = this.random.chance;
    this.random.chance = () => false;
    const next = this.random.next;
    this.random.next = () => 0.5;
    this.#runWave();
    this.random.next = next;
    this.random.chance = chance;
  }

  #describe(): string {
    const { replicas, updateStrategy } = this.#workload.spec;
    const pods = [...this.api.pods.values()].map(({ metadata, status }) => ({
      n: metadata.name,
      r: metadata.labels,
      a: metadata.annotations,
      s: status,
    }));
    return JSON.stringify({
      replicas,
      updateStrategy,
      unresolved: this.state.unresolved,
      issued: this.state.issued,
      pods,
    });
  }
}
