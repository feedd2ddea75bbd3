/** What the reconcile loop of a workload has yet to do. Handlers and failed calls add work, and the loop completes it. */
import type { WorkloadState } from './state.ts';

/** These two live in the workload state, because they must survive continue-as-new. Only this class changes them. */
type CarriedFlags = { -readonly [Name in 'needsReconcile' | 'isResync']: WorkloadState[Name] };

export class PendingWork {
  readonly #carried: CarriedFlags;
  #isWaiting = false;
  /** A new run does not know whether the stored status is still the one that the previous run wrote. */
  #isRepairDue = true;

  constructor(state: WorkloadState) {
    this.#carried = state;
  }

  /** A reconcile request, allowance or command arrived after the last observation started. */
  get needsReconcile(): boolean {
    return this.#carried.needsReconcile;
  }

  /** The next pass also checks that the rollout workflow is running. */
  get isResync(): boolean {
    return this.#carried.isResync;
  }

  /** Pods are in transition, so the next observation skips the local activity and waits. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** The status must be written even if its digest is unchanged. */
  get isRepairDue(): boolean {
    return this.#isRepairDue;
  }

  requestReconcile(): void {
    this.#carried.needsReconcile = true;
  }

  requestResync(): void {
    this.requestReconcile();
    this.#carried.isResync = true;
  }

  /** The rollout has been checked, which leaves only the status to repair. */
  finishResync(): void {
    if (this.isResync) this.requestStatusRepair();
    this.#carried.isResync = false;
  }

  waitInNextObservation(): void {
    this.#isWaiting = true;
  }

  /** The observation covers the requests so far, but not those that arrive while it runs. */
  startObservation(): void {
    this.#carried.needsReconcile = false;
  }

  finishObservation(): void {
    this.#isWaiting = false;
  }

  requestStatusRepair(): void {
    this.#isRepairDue = true;
  }

  finishStatusRepair(): void {
    this.#isRepairDue = false;
  }
}
