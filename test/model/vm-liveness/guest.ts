/** A guest whose true state the model knows. Its times are in seconds. */
import type { Random } from '../random.ts';

/** `application`: the kernel still reacts to the power button. */
export type Hang = 'application' | 'kernel';

/** How long a healthy guest may answer unreliably after it was paused or throttled. */
const MAX_CATCH_UP = 25;
const MAX_SHUTDOWN = 90;

export class Guest {
  hang?: Hang;
  readonly #random: Random;
  #bootLeft: number;
  #catchUpLeft = 0;
  #shutdownLeft?: number;

  constructor(random: Random, bootSeconds: number) {
    this.#random = random;
    this.#bootLeft = bootSeconds;
  }

  get isOff(): boolean {
    return this.#shutdownLeft === 0;
  }

  get isShuttingDown(): boolean {
    return this.#shutdownLeft !== undefined;
  }

  /** One second passes. A guest that is held back makes no progress. */
  tick(isHeldBack: boolean): void {
    if (isHeldBack) {
      this.#catchUpLeft = this.#random.below(MAX_CATCH_UP);
      return;
    }
    this.#bootLeft = Math.max(0, this.#bootLeft - 1);
    this.#catchUpLeft = Math.max(0, this.#catchUpLeft - 1);
    if (this.#shutdownLeft) this.#shutdownLeft--;
  }

  answers(isHeldBack: boolean): boolean {
    if (this.hang || this.isShuttingDown || this.#bootLeft > 0) return false;
    return isHeldBack || this.#catchUpLeft > 0 ? this.#random.chance(0.2) : true;
  }

  pressPowerButton(): void {
    if (this.hang !== 'kernel') this.#shutdownLeft ??= 1 + this.#random.below(MAX_SHUTDOWN);
  }
}
