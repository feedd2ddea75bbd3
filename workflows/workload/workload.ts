/**
 * The workload workflow, the only writer of a workload's pods outside outage mode. Each pass of its loop handles one
 * observation: it records the template, keeps the rollout informed and reports the status. Between passes, `applyWaves`
 * changes the pods. core/workload makes the decisions.
 */
import { condition, makeContinueAsNewFunc, setCurrentDetails, workflowInfo } from '@temporalio/workflow';
import type { ObserveRequest, WorkloadKey, WorkloadObservation } from '../../activities/workload/types.ts';
import { adoptHookCommands, recordSpecRetry } from '../../core/workload/hook-commands.ts';
import { adoptSequences } from '../../core/workload/memory.ts';
import { PendingWork } from '../../core/workload/pending-work.ts';
import { hasNewUrgentBlocker } from '../../core/workload/plan/wave.ts';
import {
  canSkipRollout,
  chooseRollout,
  isRejectionOutdated,
  markRevisionStable,
  needsDryRun,
} from '../../core/workload/rollout-choice.ts';
import {
  currentBasis,
  isAwaitingAllowance,
  mustDelayCreates,
  type PlanBasis,
} from '../../core/workload/rollout-notifications.ts';
import { observeSpecPause } from '../../core/workload/spec-pause.ts';
import { newWorkloadState, type WorkloadState } from '../../core/workload/state.ts';
import {
  noProgressDelayMs,
  recordObservation,
  recordRestartWarning,
  resetBackoffs,
} from '../../core/workload/state-updates.ts';
import { noteCommand } from '../audit/commands.ts';
import { writeNote } from '../audit/notes.ts';
import { FORMAT_MEMO } from '../old-formats.ts';
import { type CarriedState, fromCarriedState, toCarriedState } from './carried-state.ts';
import type { WorkloadContext } from './context.ts';
import { renderWorkloadDetails } from './details.ts';
import { registerHandlers } from './handlers.ts';
import { observeNext } from './observer.ts';
import { cleanUpOrphanedPods } from './orphan-cleanup.ts';
import { recordTemplate } from './record-revision.ts';
import { buildObserveRequest } from './requests.ts';
import { beginRollout, endRollout, ensureRolloutRunning, signalProgress, signalSpecChange } from './rollout-client.ts';
import { syncSpecPause } from './spec-pause.ts';
import { StatusReporter } from './status-reporter.ts';
import { assertSupportedVersion, versionMemo } from './version.ts';
import { applyWavesAndObserve, waitOutWrites } from './waves.ts';

/** Far below the server's limits, so that a full replay takes about a second. */
const EVENTS_PER_RUN = 2_000;
const SIGNALS_PER_RUN = 1_000;
/** The longest sleep while pods are in transition, in case a reconcile request is lost. */
const MAX_SLEEP_MS = 300_000;
/** How long pod creation waits for a new rollout's first allowance. */
const FIRST_ALLOWANCE_TIMEOUT_MS = 3_000;

export interface WorkloadArgs {
  key: WorkloadKey;
  /** The object is already deleted, and the workflow was started only to clean up its orphaned pods. */
  isLeftBehind?: true;
  /** State of the previous run. Only continue-as-new sets it. */
  carried?: CarriedState;
}

type RecordedObservation = WorkloadObservation & { updateRevision: string };

/** Workflow `<kind>/<namespace>/<name>`. It runs as long as the object exists. */
export async function workload({ key, carried, isLeftBehind }: WorkloadArgs): Promise<void> {
  assertSupportedVersion(workflowInfo().memo);
  const state = carried ? fromCarriedState(carried) : newWorkloadState();
  const context: WorkloadContext = { key, state, pending: new PendingWork(state), commands: [] };
  registerHandlers(context);
  await new Reconciler(context, isLeftBehind === true).run();
}

const continueAsNew = (args: WorkloadArgs): Promise<never> =>
  makeContinueAsNewFunc<typeof workload>({ memo: { ...versionMemo(), ...FORMAT_MEMO } })(args);

class Reconciler {
  readonly #key: WorkloadKey;
  readonly #context: WorkloadContext;
  readonly #state: WorkloadState;
  readonly #pending: PendingWork;
  readonly #status: StatusReporter;
  readonly #hasOrphanedPods: boolean;
  #hasFencedPreviousRun = false;
  /** Keeps a steady stream of reconcile requests from deferring every status write. */
  #wasStatusDeferred = false;

  constructor(context: WorkloadContext, hasOrphanedPods: boolean) {
    this.#key = context.key;
    this.#context = context;
    this.#state = context.state;
    this.#pending = context.pending;
    this.#status = new StatusReporter(context);
    this.#hasOrphanedPods = hasOrphanedPods;
  }

  async run(): Promise<void> {
    for (;;) {
      if (this.#context.commands.length > 0) await this.#noteCommands();
      await this.#continueAsNewIfFull();

      // Observe, after applying waves if pods are moving. The planner runs in the activity, so that pods never enter
      // the workflow history.
      const basis = currentBasis(this.#state);
      const observation = await this.#observe(basis);
      if (observation === undefined) continue;
      if (observation.gone || this.#isRecreated(observation)) return await this.#finish(observation);
      this.#state.uid = observation.uid;

      // Plan. The moves are accepted once the revision is recorded and the right rollout is running.
      const plan = await this.#plan(basis, observation);
      if (plan === undefined) continue;

      // Report to the rollout and in the status.
      await this.#report(basis, plan);

      await this.#waitForNextPass(plan);
    }
  }

  async #noteCommands(): Promise<void> {
    const { commands } = this.#context;
    for (let next = commands.shift(); next !== undefined; next = commands.shift()) {
      // Only the run that got the update can verify its sender.
      if (next.isForwarded) writeNote(`${next.verb} of lifecycle hooks, forwarded by the rollout`);
      else await noteCommand(next, `${next.verb} of lifecycle hooks`);
    }
  }

  /** Returns undefined if a message interrupted the observation. */
  async #observe(basis: PlanBasis): Promise<WorkloadObservation | undefined> {
    this.#pending.startObservation();
    const observation = await observeNext(this.#context, this.#observeRequest(basis), (request) =>
      applyWavesAndObserve(this.#context, this.#status, request),
    );
    if (observation !== undefined) this.#state.needsConsistentRead = false;
    this.#pending.finishObservation();
    return observation;
  }

  #observeRequest(basis: PlanBasis): ObserveRequest {
    return buildObserveRequest(this.#key, this.#state, basis, this.#status.lastReport());
  }

  /** Returns the observation whose moves to apply, or undefined if the workload must be observed again first. */
  async #plan(basis: PlanBasis, observation: WorkloadObservation): Promise<WorkloadObservation | undefined> {
    if (observation.deleting) {
      await this.#sleep(MAX_SLEEP_MS);
      return undefined;
    }
    if (observation.recovered !== undefined && !this.#hasFencedPreviousRun) {
      await this.#fencePreviousRun();
      return undefined;
    }
    recordObservation(this.#state, observation);
    if (!this.#hasCheckedRevision(observation)) {
      const next = await recordTemplate(this.#key, this.#state, observation, this.#observeRequest(basis));
      const isUsable = next?.uid === this.#state.uid && !next.gone && !next.deleting && this.#hasCheckedRevision(next);
      return isUsable ? await this.#plan(basis, next) : undefined;
    }
    const hasNewAllowance = await this.#syncRollout(this.#recordSpec(observation));
    if (hasNewAllowance) {
      this.#status.defer();
      // `applyWaves` plans again itself. With a progress deadline it would return at once (`needsWorkflow`).
      if (observation.spec.progressDeadlineSeconds === undefined) this.#pending.waitInNextObservation();
      return undefined;
    }
    if (!mustDelayCreates(this.#state, observation.moves)) return observation;
    const hasAllowance = await condition(() => !isAwaitingAllowance(this.#state), FIRST_ALLOWANCE_TIMEOUT_MS);
    return hasAllowance ? undefined : observation;
  }

  /** The previous run may have been terminated during a wave, and its activities may still be writing. */
  async #fencePreviousRun(): Promise<void> {
    await waitOutWrites('wait for writes of the previous run');
    this.#hasFencedPreviousRun = true;
    this.#state.needsConsistentRead = true;
  }

  /** The template has a ControllerRevision and a current dry-run result. */
  #hasCheckedRevision(observation: WorkloadObservation): observation is RecordedObservation {
    if (observation.updateRevision === null) return false;
    return !needsDryRun(this.#state, observation) && !isRejectionOutdated(this.#state, observation);
  }

  /** Returns the observation for the rollout, in which a `paused: true` that Holdfast wrote does not count. */
  #recordSpec(observation: RecordedObservation): RecordedObservation {
    const state = this.#state;
    const { generation, triggers, updateRevision, spec } = observation;
    const { pausedByUser } = observeSpecPause(state, spec);
    state.updateRevision = updateRevision;
    state.handled = { generation, triggers };
    if (state.stableRevision === '') {
      state.stableRevision = observation.stableRevision;
      adoptSequences(state, observation.sequences);
      adoptHookCommands(state, observation.hookCommands);
    }
    recordSpecRetry(state, spec, Date.now());
    resetBackoffs(state, observation);
    return { ...observation, spec: { ...spec, pausedByUser } };
  }

  /**
   * Starts a rollout if the template needs one, and passes spec changes to the running one. Returns true if a new
   * rollout allows updates right away.
   */
  async #syncRollout(observation: RecordedObservation): Promise<boolean> {
    const state = this.#state;
    let hasNewAllowance = false;
    const skipsRollout = canSkipRollout(state, observation);
    if (skipsRollout) markRevisionStable(state, observation);
    // Leftover pods of other revisions still need a rollout without steps, unless a scale to zero deletes them.
    if (!skipsRollout || observation.asked?.replicas !== 0) {
      const choice = chooseRollout(state, observation);
      if (choice !== null) hasNewAllowance = await beginRollout(this.#context, choice, observation);
      else if (this.#pending.isResync) await ensureRolloutRunning(this.#context, observation);
      this.#pending.finishResync();
    }
    await signalSpecChange(this.#context, observation);
    state.pausedByUser = observation.spec.pausedByUser;
    return hasNewAllowance;
  }

  /** Signals the rollout and writes the status. */
  async #report(basis: PlanBasis, observation: WorkloadObservation): Promise<void> {
    recordRestartWarning(this.#state, observation.blockers);
    const isUrgent = hasNewUrgentBlocker(observation.blockers, this.#state.sent.blockers);
    const expectsAllowance = await signalProgress(this.#context, basis, observation);
    if (await syncSpecPause(this.#context, observation)) return;
    setCurrentDetails(renderWorkloadDetails(this.#key, this.#state, observation));
    // Another reconcile would overwrite this status immediately.
    if (!isUrgent && this.#isReconcilePending(expectsAllowance, observation) && this.#status.defer()) return;
    await this.#status.report(observation, { isMoving: !this.#isIdle(observation), isUrgent });
  }

  #isReconcilePending(expectsAllowance: boolean, { isQuiet, moves }: WorkloadObservation): boolean {
    const isRequested = this.#pending.needsReconcile && !this.#wasStatusDeferred;
    this.#wasStatusDeferred = isRequested;
    return expectsAllowance || isAwaitingAllowance(this.#state) || (isRequested && isQuiet && moves.length === 0);
  }

  #isIdle({ moves, isQuiet }: WorkloadObservation): boolean {
    return isQuiet && moves.length === 0 && !this.#pending.needsReconcile;
  }

  /** Sleeps if the workload is idle, and backs off after waves that made no progress. */
  async #waitForNextPass(observation: WorkloadObservation): Promise<void> {
    if (this.#isIdle(observation)) return await this.#sleep(this.#idleTimeoutMs(observation));
    // A stream of reconcile requests must not keep `applyWaves` from starting.
    const hasPendingMoves = observation.moves.length > 0 && !this.#pending.isResync;
    if (hasPendingMoves || !this.#pending.needsReconcile) this.#pending.waitInNextObservation();
    if (observation.moves.length === 0) this.#state.noProgressCount = 0;
    else if (noProgressDelayMs(this.#state) > 0) await this.#sleep(noProgressDelayMs(this.#state));
  }

  #idleTimeoutMs({ lookAgainAtMs, asOfMs, inTransition }: WorkloadObservation): number | undefined {
    const retryAtMs = this.#state.pauseWriteError?.retryAtMs;
    const delays = [
      lookAgainAtMs === undefined ? undefined : lookAgainAtMs - asOfMs,
      inTransition ? MAX_SLEEP_MS : undefined,
      // Pod changes cause no reconcile request while `status.moving` is true, so a pending status needs a timer.
      this.#status.dueInMs(),
      retryAtMs === undefined ? undefined : retryAtMs - Date.now(),
    ].filter((delay) => delay !== undefined);
    return delays.length === 0 ? undefined : Math.max(1, Math.min(...delays));
  }

  async #sleep(ms: number | undefined): Promise<void> {
    const shouldWake = () => this.#pending.needsReconcile || this.#isHistoryFull();
    if (ms === undefined) await condition(shouldWake);
    else await condition(shouldWake, ms);
  }

  #isHistoryFull(): boolean {
    const { continueAsNewSuggested, historyLength } = workflowInfo();
    return continueAsNewSuggested || historyLength > EVENTS_PER_RUN || this.#state.signals > SIGNALS_PER_RUN;
  }

  async #continueAsNewIfFull(): Promise<void> {
    if (!this.#isHistoryFull()) return;
    await continueAsNew({
      key: this.#key,
      carried: toCarriedState({ ...this.#state, signals: 0, needsConsistentRead: true }),
    });
  }

  #isRecreated({ uid }: WorkloadObservation): boolean {
    return this.#state.uid !== '' && uid !== this.#state.uid;
  }

  /** Cleans up after the object. Starts with empty state if a new object has, or may have, the same name. */
  async #finish({ gone }: WorkloadObservation): Promise<void> {
    await endRollout(this.#context);
    if (this.#state.uid !== '' || this.#hasOrphanedPods) await cleanUpOrphanedPods(this.#key, this.#state.uid);
    if (!gone || this.#pending.needsReconcile) await continueAsNew({ key: this.#key });
  }
}
