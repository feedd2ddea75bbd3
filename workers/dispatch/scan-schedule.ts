import type { Logger } from '../../activities/ports.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import { formatTemporalError } from '../temporal/format-error.ts';
import type { Scan } from './controller.ts';

export interface ScanPorts {
  log: Logger;
  onTemporalRecovery?(listener: () => void): Unsubscribe;
}

const RESYNC_MS = 300_000;
const JITTER = 0.2;

/**
 * Runs scans on their schedules. Starts with a resync, to catch up on changes made while there was no leader.
 * Another follows each outage of Temporal, which may have come back with an older database.
 */
export function startScans(
  scans: Scan[],
  onFound: (key: string) => void,
  { log, onTemporalRecovery }: ScanPorts,
): Unsubscribe {
  const timers = new Map<Scan | 'resync', NodeJS.Timeout>();
  let isStopped = false;
  // The pause starts when a run ends, so that runs do not overlap when Temporal is slow.
  const runAfter = (scan: Scan, afterMs: number | undefined): void => {
    if (isStopped || afterMs === undefined) return;
    clearTimeout(timers.get(scan));
    const timer = setTimeout(() => void run(scan), afterMs);
    timers.set(scan, timer);
  };
  const run = async (scan: Scan): Promise<void> => {
    clearTimeout(timers.get(scan));
    try {
      for (const key of await scan.find()) onFound(key);
      runAfter(scan, scan.everyMs);
    } catch (error) {
      log.warn({ problem: formatTemporalError(error) }, scan.failureMessage ?? 'failed to scan for stale objects');
      runAfter(scan, scan.everyMs ?? scan.retryMs);
    }
  };
  const resync = (): void => {
    clearTimeout(timers.get('resync'));
    timers.set('resync', setTimeout(resync, RESYNC_MS * (1 + JITTER * (Math.random() - 0.5))));
    for (const scan of scans) if (scan.everyMs === undefined) void run(scan);
  };
  resync();
  for (const scan of scans) runAfter(scan, scan.everyMs);
  const unsubscribe = onTemporalRecovery?.(resync);
  return () => {
    isStopped = true;
    unsubscribe?.();
    for (const timer of timers.values()) clearTimeout(timer);
  };
}
