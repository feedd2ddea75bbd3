/** Notices work that has stopped making progress. */
import { readFileSync } from 'node:fs';

export interface TimeLimits {
  /** For work without progress. */
  stallMs: number;
  /** For the first answer of the bucket. restic itself would retry wrong keys for 15 minutes. */
  openMs: number;
  /** For another program's exclusive lock to end, once the disks are staged. */
  lockMs: number;
}

export const TIME_LIMITS: TimeLimits = { stallMs: 300_000, openMs: 60_000, lockMs: 120_000 };

const SAMPLE_MS = 500;
/** Retries and status lines also move some bytes. */
const MIN_PROGRESS_BYTES = 2 ** 20;

/** The signal aborts when the count of bytes stands still. A count that is unknown never does. */
export function watchProgress(
  countBytes: () => number | undefined,
  limitMs: () => number,
): { stalled: AbortSignal; stop(): void } {
  const stalled = new AbortController();
  let lastBytes = 0;
  // Counted in samples, so that a pause of the whole machine is no stall.
  let idleMs = 0;
  const timer = setInterval(() => {
    const bytes = countBytes();
    idleMs += SAMPLE_MS;
    if (bytes === undefined || Math.abs(bytes - lastBytes) >= MIN_PROGRESS_BYTES) {
      lastBytes = bytes ?? lastBytes;
      idleMs = 0;
    } else if (idleMs >= limitMs()) stalled.abort();
  }, SAMPLE_MS);
  return { stalled: stalled.signal, stop: () => clearInterval(timer) };
}

/** What a process has read and written, sockets included. `restic check` and `prune` print no progress as JSON. */
export function countTransferredBytes(pid: number | undefined): number | undefined {
  try {
    const counters = readFileSync(`/proc/${pid}/io`, 'utf8').matchAll(/^[rw]char: (\d+)$/gm);
    return [...counters].reduce((sum, [, bytes]) => sum + Number(bytes), 0) || undefined;
  } catch {
    // The process has ended, or the kernel does not count.
    return undefined;
  }
}
