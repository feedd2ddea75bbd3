/** Enforces maxUnavailable: tracks how many available pods one plan may still disrupt. */
import type { PodView } from './pod-view.ts';
import { isRestartPending, isUndisrupted } from './pod-view.ts';

/**
 * `free` counts the slots left for newly chosen pods. `#reserved` counts the slots held by marked pods, which are
 * waiting for a lifecycle hook. Missing and unavailable pods count against the budget, so it can be negative.
 */
export class Budget {
  free: number;
  #reserved: number;

  constructor(views: PodView[], minAvailable: number) {
    const undisrupted = views.filter(isUndisrupted);
    this.#reserved = undisrupted.filter(({ mark }) => mark !== undefined).length;
    this.free = undisrupted.length - minAvailable - this.#reserved;
  }

  /**
   * Returns whether an unmarked pod may be moved, and takes a slot if the move needs one. A broken pod that is not
   * serving is always allowed. Any other pod that already counts as disrupted is allowed unless the budget is
   * overdrawn.
   */
  take(view: PodView): boolean {
    if (!view.isServing) return view.isBroken || this.free >= 0;
    if (view.unresolved !== undefined || isRestartPending(view)) return this.free >= 0;
    if (this.free < 1) return false;
    this.free -= 1;
    return true;
  }

  /** Like `take`, for a marked pod: uses the slot that its mark reserved. */
  takeReserved(view: PodView): boolean {
    if (!view.isServing) return view.isBroken || this.free >= 0;
    if (isRestartPending(view)) return this.free >= 0;
    if (this.free + this.#reserved < 1) return false;
    this.#reserved -= 1;
    return true;
  }
}
