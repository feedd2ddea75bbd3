/** Tracks which move or eviction Holdfast is carrying out, and whether that has warned of a stop without a count. */
import type { Move } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { World } from './world.ts';

export class Acts {
  /** What is being carried out. */
  acting?: Move | 'eviction';
  /** No webhook is called for the current eviction or deletion. */
  isUnreviewed = false;
  onUnwarned = (_pod: Pod): void => {};
  /** The Warnings about stops, and those that an eviction returns. */
  readonly warnings: string[] = [];
  /** The pod that the current move or eviction has stopped without a count. */
  #uncounted?: Pod;
  #warningsBefore = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  expectWarning(pod: Pod): void {
    this.#uncounted = pod;
  }

  begin(acting: Move | 'eviction' | undefined): void {
    if (this.#uncounted && this.warnings.length === this.#warningsBefore) this.onUnwarned(this.#uncounted);
    [this.#uncounted, this.#warningsBefore] = [undefined, this.warnings.length];
    this.acting = acting;
    this.isUnreviewed = false;
    for (const pod of this.#world.api.pods) this.#world.serverOf(pod).lastCheck = undefined;
  }
}
