/** The source's progress, thinned out because each change costs API writes and workflow events. */
import type { TransferReport } from '../../../../core/compute-node/transfer.ts';
import { isDisk } from '../drives.ts';
import type { MirrorJob, SourceAttempt, SourceQemu } from './types.ts';

export type TransferProgress = NonNullable<TransferReport['progress']>;

const MIN_INTERVAL_MS = 2000;
const MAX_INTERVAL_MS = 30_000;
const MIN_STEP = 0.02;

/** Of all disks together. A job leaves out the holes, so this is undefined until each has found them. */
export function sumDisks(jobs: readonly MirrorJob[]): Pick<MirrorJob, 'doneBytes' | 'remainingBytes'> | undefined {
  const disks = jobs.filter(({ drive }) => isDisk(drive));
  if (disks.some((job) => job.state === 'copying' && job.doneBytes + job.remainingBytes === 0)) return undefined;
  return {
    doneBytes: disks.reduce((sum, job) => sum + job.doneBytes, 0),
    remainingBytes: disks.reduce((sum, job) => sum + job.remainingBytes, 0),
  };
}

export function measureProgress(attempt: SourceAttempt, qemu: SourceQemu | undefined): TransferProgress | undefined {
  const { diskBytes: size = 0, stage } = attempt;
  if (!qemu?.jobs.some(({ drive }) => isDisk(drive))) return undefined;
  const { doneBytes = 0, remainingBytes = size } = sumDisks(qemu.jobs) ?? {};
  const diskTotalBytes = Math.max(size, doneBytes + remainingBytes);
  const diskBytes = diskTotalBytes - remainingBytes;
  const memoryRemainingBytes = stage === 'migrating' ? qemu.migration.remainingBytes : undefined;
  return { diskBytes, diskTotalBytes, memoryRemainingBytes, slowdown: describeSlowdown(attempt, qemu) };
}

function describeSlowdown({ stage, pace }: SourceAttempt, qemu: SourceQemu | undefined): TransferProgress['slowdown'] {
  const writeBytesPerSecond = pace?.writeBytesPerSecond;
  const cpuPercent = stage === 'migrating' ? qemu?.migration.cpuThrottlePercent : undefined;
  return writeBytesPerSecond || cpuPercent ? { writeBytesPerSecond, cpuPercent } : undefined;
}

export function isWorthReporting(last: TransferProgress, next: TransferProgress, ageMs: number): boolean {
  if (ageMs < MIN_INTERVAL_MS) return false;
  const [before = 0, after = 0] = [last.memoryRemainingBytes, next.memoryRemainingBytes];
  return (
    ageMs >= MAX_INTERVAL_MS ||
    (next.slowdown === undefined) !== (last.slowdown === undefined) ||
    next.slowdown?.cpuPercent !== last.slowdown?.cpuPercent ||
    next.diskBytes - last.diskBytes >= next.diskTotalBytes * MIN_STEP ||
    Math.abs(after - before) > before * MIN_STEP
  );
}

export function finalProgress(
  { diskBytes = 0, mode, pauseMs }: SourceAttempt,
  last?: TransferProgress,
): TransferProgress {
  const total = Math.max(diskBytes, last?.diskTotalBytes ?? 0);
  return { diskBytes: total, diskTotalBytes: total, ...(mode === 'Live' && { memoryRemainingBytes: 0, pauseMs }) };
}
