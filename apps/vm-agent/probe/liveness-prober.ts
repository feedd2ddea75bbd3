/** Runs the guest's liveness probe in the background. */
import type { LivenessProbe } from '../../../core/compute-node/protocol.ts';
import type { Boot, LivenessResult } from '../power/types.ts';
import { beginLiveness, judgeLiveness, type Liveness, recordResult, recordStep } from './liveness.ts';

/** Resolves to undefined if the probe could not be sent. It must not throw. */
type Attempt = (probe: LivenessProbe) => Promise<boolean | undefined>;

interface Watch {
  /** A new boot or a changed probe gets a new watch, and with it all of `startupSeconds`. */
  key: string;
  liveness: Liveness;
  dueAtMs: number;
  isProbing: boolean;
}

export class LivenessProber {
  readonly #attempt: Attempt;
  #watch?: Watch;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  /** Call it at each step of a boot, with a monotonic time. It starts a probe if one is due. */
  check(probe: LivenessProbe, boot: Pick<Boot, 'id' | 'shutdown'>, isExcused: boolean, nowMs: number): LivenessResult {
    const key = JSON.stringify([boot.id, probe]);
    if (this.#watch?.key !== key)
      this.#watch = { key, liveness: beginLiveness(nowMs), dueAtMs: nowMs, isProbing: false };
    const watch = this.#watch;
    watch.liveness = recordStep(watch.liveness, isExcused, nowMs);
    if (!isExcused && !watch.isProbing && nowMs >= watch.dueAtMs) void this.#probe(watch, probe, nowMs);
    // An earlier agent has begun the restart, so the guest is not booting. A migration waits for this result.
    return judgeLiveness(watch.liveness, boot.shutdown?.isForProbe ? { ...probe, startupSeconds: 0 } : probe);
  }

  async #probe(watch: Watch, probe: LivenessProbe, startedAtMs: number): Promise<void> {
    watch.isProbing = true;
    watch.dueAtMs = startedAtMs + probe.periodSeconds * 1000;
    const hasPassed = await this.#attempt(probe);
    watch.isProbing = false;
    watch.liveness = recordResult(watch.liveness, hasPassed, startedAtMs);
  }
}
