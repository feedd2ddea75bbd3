/**
 * Tests many kill points with one kill. The proxy blocks each workload after its n-th write commits, before the
 * response, and holds its later writes. The controller is killed once all workloads are blocked, or after a timeout.
 */
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { belongsTo, type Operator } from './fixture.ts';
import type { ChaosWorkload } from './workload.ts';

/** The controller must be killed before its 12 s write timeout expires. */
const WAIT_FOR_OTHERS_MS = 8_000;
/** The maximum number of further writes that a blocked workload can have in flight. */
const MAX_IN_FLIGHT_WRITES = 12;

export interface KillPoint {
  workload: ChaosWorkload;
  /** The commit to kill after, counted for this workload from the creation of the barrier. */
  n: number;
}

export class KillBarrier {
  readonly #operator: Operator;
  readonly #hit: { point: KillPoint; write: WriteRecord }[] = [];
  readonly #pointCount: number;
  #pendingKill: Promise<void> | undefined;
  #kills = 0;
  readonly #allReached = Promise.withResolvers<void>();

  constructor(operator: Operator, points: readonly KillPoint[]) {
    this.#operator = operator;
    this.#pointCount = points.length;
    for (const point of points) this.#arm(point);
  }

  /** The kill points that were reached. */
  get hit(): readonly { point: KillPoint; write: WriteRecord }[] {
    return this.#hit;
  }

  get kills(): number {
    return this.#kills;
  }

  #arm(point: KillPoint): void {
    let commits = 0;
    const isNth = (write: WriteRecord) => belongsTo(write, point.workload) && ++commits === point.n;
    this.#operator.proxy.afterCommit(isNth, (write) => this.#block(point, write));
  }

  async #block(point: KillPoint, write: WriteRecord): Promise<void> {
    this.#hit.push({ point, write });
    const isLater = (other: WriteRecord) => other !== write && belongsTo(other, point.workload);
    const later = Array.from({ length: MAX_IN_FLIGHT_WRITES }, () => this.#operator.proxy.holdWrite(isLater));
    if (this.#hit.length === this.#pointCount) this.#allReached.resolve();
    this.#pendingKill ??= this.#kill();
    await this.#pendingKill;
    // In-flight writes reach the API server after the kill for half of the workloads, and are lost for the rest.
    const isLost = point.n % 2 === 1;
    for (const held of later) {
      if (isLost && held.write !== undefined) held.discard();
      else held.release();
    }
  }

  async #kill(): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const timer = setTimeout(timeout.resolve, WAIT_FOR_OTHERS_MS);
    await Promise.race([timeout.promise, this.#allReached.promise]);
    clearTimeout(timer);
    this.#kills += 1;
    await this.#operator.controller.current.kill();
    this.#pendingKill = undefined;
  }
}
