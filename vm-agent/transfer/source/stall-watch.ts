/** Notices a copy that makes no progress, or that the guest outwrites. */
import type { Cause } from '../../failure.ts';
import { HELPER_ID } from '../helper.ts';
import type { SourceAttempt, SourceQemu } from './types.ts';

const STALL_MS = 30_000;
/** qemu holds a running guest's writes during a mirror's last flush. */
const FINAL_STALL_MS = 5000;
/** qemu answers nothing, and holds the guest, while a reset of its disk waits for the writes on their way to the target. */
const BLOCKED_MS = 5000;
/** Long enough for qemu to have throttled the guest as far as it can. */
const CONVERGE_MS = 300_000;

const WATCHED_STAGES = ['mirroring', 'migrating', 'shuttingDown', 'finishing'];

export class StallWatch {
  #stage?: string;
  #done = { bytes: 0, atMs: 0 };
  #silentSinceMs?: number;
  #least = { bytes: 0, atMs: 0 };

  observe(attempt: SourceAttempt, qemu: SourceQemu | undefined, nowMs: number): Cause | undefined {
    const { id, stage, mode, processId } = attempt;
    if (!WATCHED_STAGES.includes(stage)) return undefined;
    if (this.#stage !== id + stage) {
      this.#stage = id + stage;
      this.#done = { bytes: -1, atMs: nowMs };
      this.#least = { bytes: Number.POSITIVE_INFINITY, atMs: nowMs };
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
    if (stage === 'shuttingDown' || nowMs - this.#least.atMs <= CONVERGE_MS) return undefined;
    return {
      reason: 'NotConverging',
      message: 'The guest writes faster than its data can be copied. Try again when it is less busy, or stop it first',
    };
  }

  #record({ stage }: SourceAttempt, { jobs, migration }: SourceQemu, nowMs: number): void {
    const parts = stage === 'migrating' ? [migration] : jobs;
    const done = parts.reduce((sum, part) => sum + (part.doneBytes ?? 0), 0);
    const remaining = parts.reduce((sum, part) => sum + (part.remainingBytes ?? 0), 0);
    const isIdle = stage === 'shuttingDown' && remaining === 0;
    if (done !== this.#done.bytes || isIdle) this.#done = { bytes: done, atMs: nowMs };
    // The other drives are small. Until qemu has measured the root disk, their rest would pass for the least.
    const main = stage === 'migrating' ? migration : jobs.find(({ drive }) => drive === 'root');
    const bytes = main?.doneBytes ? (main.remainingBytes ?? 0) : 0;
    if (bytes > 0 && bytes < this.#least.bytes) this.#least = { bytes, atMs: nowMs };
  }
}
