/**
 * Decides how far a guest is slowed down while it moves, from how fast the copy goes.
 *
 * The guest gets a share of what the copy achieves, so the backlog shrinks on any link. Unlike qemu's `write-blocking`,
 * a limit never makes the guest wait for a target that hangs.
 */
import { sumDisks } from './progress.ts';
import type { Pace, SourceAttempt, SourceQemu } from './types.ts';

/** The copy's progress comes in steps of 1 MiB, which a slow link needs a while to even out. */
const PERIOD_MS = 2000;
/** At this share, the copy of the disk sends at most twice its data. */
const DISK_STAGE_SHARE = 1 / 2;
/** A write passes through the guest's memory too, and so is sent twice. */
const MEMORY_STAGE_SHARE = 1 / 4;
/** The pause includes the time that the disk's backlog takes. */
const MAX_BACKLOG_SECONDS = 0.25;
/** Less says nothing about the link, as when a new agent sees only the end of a copy. */
const MIN_SAMPLE_BYTES = 4 * 2 ** 20;
const RECOVERY_FACTOR = 1.25;
/** qemu forgives a guest's excess at each change of the limit, so small changes are left out. */
const MIN_CHANGE = 0.2;
const MIN_WRITE_BYTES_PER_SECOND = 128 * 1024;

/** How long the last of the memory may take. A longer pause harms less than a CPU that hardly runs, or a reboot. */
export const DOWNTIME_MS = { usual: 100, throttled: 500, longest: 2500 };
export const MAX_CPU_THROTTLE_PERCENT = 99;

interface Period {
  startMs: number;
  doneBytes: number;
  remainingBytes: number;
  memoryPasses?: number;
  /** While it is above zero, the copy runs as fast as it can. */
  leastRemainingBytes: number;
}

/** Rates are in bytes a second. */
interface Measurement {
  copiedBytes: number;
  copyRate: number;
  /** Of the guest's writes that added to the backlog. */
  dirtyRate: number;
  isBehind: boolean;
  hasNewMemoryPass: boolean;
}

/** One for each attempt. A new agent measures again, and continues from the pace that the attempt has. */
export class Pacer {
  #period?: Period;
  /** Of the periods in which the disk was first copied. */
  readonly #copyRates: number[] = [];
  /** The most that the link has carried in a period in which the copy never waited for the guest. */
  fastestRate?: number;

  /** Returns the pace that the guest should have now. */
  observe({ mode, stage, pace = {} }: SourceAttempt, qemu: SourceQemu, nowMs: number): Pace {
    // A backup never slows its guest down, and a guest that shuts down must not run out of time.
    if (mode === 'Copy' || mode === 'Stopped' || stage === 'shuttingDown') return {};
    if (stage !== 'mirroring' && stage !== 'migrating') return pace;
    const isCaughtUp = stage === 'mirroring' && qemu.jobs.every(({ state }) => state === 'ready');
    // A disk can be copied in less than a period.
    const measured = this.#measure(qemu, nowMs, isCaughtUp && this.#copyRates.length === 0);
    if (measured && stage === 'mirroring') this.#recordRate(measured);
    if (stage === 'migrating') return measured ? this.#paceMemoryStage(pace, measured, qemu) : pace;
    if (!isCaughtUp) return measured ? paceDiskStage(pace, measured) : pace;
    // qemu chooses when to pause the guest, so from here on no burst of writes may build up a backlog.
    return mode === 'Live' ? withWriteLimit(pace, Math.min(pace.writeBytesPerSecond ?? Infinity, this.#ceiling)) : pace;
  }

  #recordRate({ copiedBytes, copyRate, isBehind }: Measurement): void {
    if (isBehind && copyRate > 0) this.fastestRate = Math.max(this.fastestRate ?? 0, copyRate);
    const isTelling = isBehind ? copyRate > 0 : this.#copyRates.length === 0 && copiedBytes >= MIN_SAMPLE_BYTES;
    if (isTelling) this.#copyRates.push(copyRate);
  }

  /** From the median, because a run of zeros passes for a very fast copy. */
  get #ceiling(): number {
    const rates = this.#copyRates.toSorted((a, b) => a - b);
    return (rates[rates.length >> 1] ?? Infinity) * MEMORY_STAGE_SHARE;
  }

  #paceMemoryStage(pace: Pace, measured: Measurement, { migration }: SourceQemu): Pace {
    const { copyRate, isBehind, hasNewMemoryPass } = measured;
    const limit = pace.writeBytesPerSecond ?? Infinity;
    // After a restart of the agent, the link's speed is unknown.
    const ceiling = this.#copyRates.length > 0 ? this.#ceiling : limit;
    const wanted = isBehind ? Math.min(limit, copyRate * DISK_STAGE_SHARE) : Math.min(limit * RECOVERY_FACTOR, ceiling);
    const limited = copyRate === 0 && isBehind ? pace : withWriteLimit(pace, wanted);
    // qemu throttles the CPUs for as long as a pass over the memory leaves more than half as much to send again.
    const { cpuThrottlePercent = 0 } = migration;
    if (!hasNewMemoryPass || cpuThrottlePercent === 0) return limited;
    const most = cpuThrottlePercent < MAX_CPU_THROTTLE_PERCENT ? DOWNTIME_MS.throttled : DOWNTIME_MS.longest;
    return { ...limited, downtimeMs: Math.min(most, 2 * (pace.downtimeMs ?? DOWNTIME_MS.usual)) };
  }

  #measure({ jobs, migration }: SourceQemu, nowMs: number, mayBeShort: boolean): Measurement | undefined {
    const { doneBytes = 0, remainingBytes = 0 } = sumDisks(jobs) ?? {};
    const memoryPasses = migration.passes;
    const next = { startMs: nowMs, doneBytes, remainingBytes, memoryPasses, leastRemainingBytes: remainingBytes };
    const period = this.#period;
    // A job has no backlog until it has found the disk's data.
    if (!period || period.doneBytes + period.remainingBytes === 0) {
      this.#period = next;
      return undefined;
    }
    period.leastRemainingBytes = Math.min(period.leastRemainingBytes, remainingBytes);
    const elapsedMs = nowMs - period.startMs;
    if (elapsedMs < (mayBeShort ? 1 : PERIOD_MS)) return undefined;
    this.#period = next;
    const copiedBytes = doneBytes - period.doneBytes;
    const copyRate = (copiedBytes * 1000) / elapsedMs;
    return {
      copiedBytes,
      copyRate,
      dirtyRate: copyRate + ((remainingBytes - period.remainingBytes) * 1000) / elapsedMs,
      isBehind:
        elapsedMs >= PERIOD_MS && period.leastRemainingBytes > 0 && remainingBytes > copyRate * MAX_BACKLOG_SECONDS,
      hasNewMemoryPass: memoryPasses !== period.memoryPasses,
    };
  }
}

/** A copy that stands still has another cause than the guest. */
function paceDiskStage(pace: Pace, { copyRate, dirtyRate }: Measurement): Pace {
  const share = copyRate * DISK_STAGE_SHARE;
  const isNeeded = pace.writeBytesPerSecond !== undefined || dirtyRate > share;
  return isNeeded && copyRate > 0 ? withWriteLimit(pace, share) : pace;
}

function withWriteLimit(pace: Pace, bytesPerSecond: number): Pace {
  const wanted = Math.max(MIN_WRITE_BYTES_PER_SECOND, Math.round(bytesPerSecond));
  const current = pace.writeBytesPerSecond;
  const isSmallChange = current !== undefined && Math.abs(wanted - current) < current * MIN_CHANGE;
  return isSmallChange || !Number.isFinite(wanted) ? pace : { ...pace, writeBytesPerSecond: wanted };
}

export const isSamePace = (a: Pace = {}, b: Pace = {}): boolean =>
  a.writeBytesPerSecond === b.writeBytesPerSecond && a.downtimeMs === b.downtimeMs;
