/** Notices a copy that makes no progress, or that the guest outwrites. */

import type { Cause } from '../../../agent-common/failure.ts';
import { HELPER_ID } from '../helper.ts';
import { sumDisks } from './progress.ts';
import type { MirrorJob, SourceAttempt, SourceQemu } from './types.ts';

const STALL_MS = 30_000;
/** qemu holds a running guest's writes during a mirror's last flush. */
const FINAL_STALL_MS = 5000;
/** qemu answers nothing, and holds the guest, while a reset of its disk waits for the writes on their way to the target. */
const BLOCKED_MS = 5000;
const CONVERGE_MS = 300_000;
/** Of what was sent in that time. A backlog that only wavers reaches a new low now and then. */
const MIN_SHRINKAGE = 0.1;
/**
 * The memory gets this many passes, and then this much time. A pass can take an hour or a moment, and qemu needs ten
 * passes and ten seconds to throttle the guest as far as it can.
 */
const MEMORY_LIMIT = { passes: 20, ms: 120_000 };

export const NOT_CONVERGING = 'NotConverging';

const WATCHED_STAGES = ['mirroring', 'migrating', 'shuttingDown', 'finishing'];

export class StallWatch {
  #stage?: string;
  #done = { bytes: 0, atMs: 0 };
  #silentSinceMs?: number;
  #window?: { doneBytes: number; remainingBytes: number; atMs: number };
  #outOfPassesAtMs?: number;
  #isOutwritten = false;

  observe(attempt: SourceAttempt, qemu: SourceQemu | undefined, nowMs: number): Cause | undefined {
    const { id, stage, mode, processId } = attempt;
    if (!WATCHED_STAGES.includes(stage)) return undefined;
    if (this.#stage !== id + stage) {
      this.#stage = id + stage;
      this.#done = { bytes: -1, atMs: nowMs };
      this.#window = undefined;
      this.#outOfPassesAtMs = undefined;
      this.#isOutwritten = false;
    }
    if (qemu) this.#record(attempt, qemu, nowMs);
    this.#silentSinceMs = qemu ? undefined : (this.#silentSinceMs ?? nowMs);
    const shouldRun = processId !== HELPER_ID && (stage === 'mirroring' || stage === 'migrating');
    if (shouldRun && nowMs - (this.#silentSinceMs ?? nowMs) > BLOCKED_MS)
      return {
        reason: 'GuestBlocked',
        message:
          'The guest had to wait for the copy, as in a reboot over a slow network, so the copy was ended. Try again',
      };
    const limitMs = mode === 'Copy' && stage === 'finishing' && processId !== HELPER_ID ? FINAL_STALL_MS : STALL_MS;
    if (nowMs - this.#done.atMs > limitMs)
      return {
        reason: 'CopyStalled',
        message: `The target has taken no data for ${limitMs / 1000} s. Check its pod, its storage and the network`,
      };
    if (stage === 'shuttingDown' || !this.#isOutwritten) return undefined;
    return {
      reason: NOT_CONVERGING,
      message: 'The guest writes faster than its data can be copied. Try again when it is less busy, or stop it first',
    };
  }

  #record({ stage, awaitsReboot }: SourceAttempt, { jobs, migration }: SourceQemu, nowMs: number): void {
    const parts = stage === 'migrating' ? [migration] : jobs;
    const done = parts.reduce((sum, part) => sum + (part.doneBytes ?? 0), 0);
    const remaining = parts.reduce((sum, part) => sum + (part.remainingBytes ?? 0), 0);
    const isIdle = (stage === 'shuttingDown' || awaitsReboot) && remaining === 0;
    if (done !== this.#done.bytes || isIdle) this.#done = { bytes: done, atMs: nowMs };
    if (stage === 'migrating') this.#recordPasses(migration.passes ?? 0, nowMs);
    else this.#recordBacklog(jobs, nowMs);
  }

  #recordPasses(passes: number, nowMs: number): void {
    if (passes < MEMORY_LIMIT.passes) return;
    this.#outOfPassesAtMs ??= nowMs;
    this.#isOutwritten = nowMs - this.#outOfPassesAtMs > MEMORY_LIMIT.ms;
  }

  #recordBacklog(jobs: MirrorJob[], nowMs: number): void {
    const { doneBytes = 0, remainingBytes = 0 } = sumDisks(jobs) ?? {};
    const window = this.#window;
    if (doneBytes === 0 || (window && nowMs - window.atMs <= CONVERGE_MS)) return;
    if (window && window.remainingBytes - remainingBytes < (doneBytes - window.doneBytes) * MIN_SHRINKAGE)
      this.#isOutwritten = true;
    this.#window = { doneBytes, remainingBytes, atMs: nowMs };
  }
}
