/** Enforces maxUnavailable: tracks how many available pods one plan may still disrupt. */

import { waitsWithoutSlot } from './occupied-pods.ts';
import type { PodView } from './pod-view.ts';
import {
  isAwaitingPostUpdateHook,
  isInService,
  isRestartPending,
  isServingMidUpdate,
  isUndisrupted,
} from './pod-view.ts';

interface BudgetOptions {
  isWithdrawn?: (view: PodView) => boolean;
  /** The pods that are not at the target revision. */
  old?: readonly PodView[];
}

const isBetweenRestarts = ({ stage: { stage } }: PodView): boolean => stage === 'none' || stage === 'next';

/** Missing and unavailable pods count against the budget, so it can be negative. */
export class Budget {
  /** The slots left for newly chosen pods. */
  free: number;
  /** The slots held by marked pods, which are waiting for the hook before their move. */
  #reserved: number;
  /** The pods that only wait for their players. They hold no slot. */
  #waits: number;
  /** The slots held by pods that are available, but have yet to pass their post-update hook. */
  #awaitingHook: number;
  /** Those of them that are being drained for their next move. */
  #drainingAgain: number;
  /** The pods that count as disrupted, but are available until the restart for their new configuration. */
  readonly #beforeRestart: Set<PodView>;
  /** The old pods that have never answered, and may serve all the same. Only their own moves can rely on that. */
  readonly #unanswered: Set<PodView>;
  #unansweredMarks: number;
  /** The same for the pods at the target revision, which a scale-in or the next step of their update may take. */
  readonly #updatedUnanswered: Set<PodView>;
  /** In a fleet a move's first write withdraws the offer. The rest costs nothing more, whatever claims have done since. */
  readonly #isWithdrawn: (view: PodView) => boolean;

  constructor(views: PodView[], minAvailable: number, { isWithdrawn = () => false, old = [] }: BudgetOptions = {}) {
    this.#unanswered = new Set(old.filter((view) => view.unanswered === 'starting' && !isRestartPending(view)));
    this.#unansweredMarks = [...this.#unanswered].filter(({ mark }) => mark !== undefined).length;
    this.#updatedUnanswered = new Set(
      views.filter((view) => view.unanswered === 'starting' && isBetweenRestarts(view) && !this.#unanswered.has(view)),
    );
    this.#isWithdrawn = isWithdrawn;
    const undisrupted = views.filter(isUndisrupted);
    this.#beforeRestart = new Set(
      views.filter(
        (view) => isServingMidUpdate(view) && isRestartPending(view) && isInService(view) && !view.unresolved,
      ),
    );
    const inService = undisrupted.filter((view) => !isAwaitingPostUpdateHook(view));
    this.#awaitingHook = undisrupted.length - inService.length;
    this.#drainingAgain = undisrupted.filter((view) => isAwaitingPostUpdateHook(view) && view.mark).length;
    this.#waits = inService.filter(waitsWithoutSlot).length;
    this.#reserved = inService.filter(({ mark }) => mark !== undefined).length - this.#waits;
    this.free = inService.length - minAvailable - this.#reserved;
  }

  /**
   * Returns whether an unmarked pod may be moved, and takes a slot if the move needs one. A broken pod that is not
   * serving is always allowed. Any other pod that already counts as disrupted is allowed unless the budget is
   * overdrawn.
   */
  take(view: PodView): boolean {
    if (this.#isWithdrawn(view)) return true;
    if (!view.isServing) return this.#takeWithoutSlot(view);
    if (view.unresolved !== undefined || isRestartPending(view)) return this.#takeAgain(view);
    if (isAwaitingPostUpdateHook(view)) return this.#takeOwnSlot(view);
    if (this.free < 1) return false;
    this.free -= 1;
    return true;
  }

  /** Whether one more occupied pod may start to wait. No more wait than could move if all of them emptied. */
  takeWait(limit = this.free): boolean {
    if (this.#waits >= Math.min(this.free, limit)) return false;
    this.#waits += 1;
    return true;
  }

  /** Like `take`, for a marked pod: uses the slot that its mark reserved. */
  takeReserved(view: PodView): boolean {
    if (waitsWithoutSlot(view)) return this.take(view);
    if (this.#isWithdrawn(view)) return true;
    if (!view.isServing) return this.#takeWithoutSlot(view);
    if (isRestartPending(view)) return this.#takeAgain(view);
    if (isAwaitingPostUpdateHook(view)) return this.#takeOwnSlot(view);
    if (this.free + this.#reserved < 1) return false;
    this.#reserved -= 1;
    return true;
  }

  #takeWithoutSlot(view: PodView): boolean {
    const spare = this.free + this.#awaitingHook + this.#unanswered.size;
    if (this.#updatedUnanswered.has(view))
      return spare + this.#updatedUnanswered.size >= 1 && this.#updatedUnanswered.delete(view);
    if (!this.#unanswered.has(view)) return view.isBroken || !this.#isOverdrawn();
    // A hook may send the players away, so a marked pod holds its slot.
    const reserved = view.mark === undefined ? this.#unansweredMarks : 0;
    // Marks beyond the budget wait for these very pods, so they must not hold them up in turn.
    const overbooked = Math.min(this.#reserved, Math.max(0, -this.free));
    if (spare + overbooked - reserved < 1) return false;
    if (view.mark !== undefined) this.#unansweredMarks -= 1;
    return this.#unanswered.delete(view);
  }

  /** For a pod that counts as disrupted already. Those that still serve must not wait for each other forever. */
  #takeAgain(view: PodView): boolean {
    const spare = this.free + this.#reserved + this.#beforeRestart.size;
    if (this.#isOverdrawn() && !(this.#beforeRestart.has(view) && spare >= 1)) return false;
    this.#beforeRestart.delete(view);
    return true;
  }

  /** Ignores post-update hooks, so that a failed one cannot keep another pod out of service. */
  #isOverdrawn(): boolean {
    return this.free + this.#awaitingHook < 0;
  }

  /**
   * A pod that awaits its post-update hook needs no second slot, or a failed hook would block its own rollback. The pod
   * may have players all the same, so the number of available pods must still allow the move.
   */
  #takeOwnSlot({ mark }: PodView): boolean {
    const drained = mark === undefined ? this.#drainingAgain : 0;
    if (this.free + this.#reserved + this.#awaitingHook - drained < 1) return false;
    this.#awaitingHook -= 1;
    if (mark !== undefined) this.#drainingAgain -= 1;
    return true;
  }
}
