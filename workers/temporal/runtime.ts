/** Installs the Temporal SDK's runtime, so that all of its logs go through the controller's logger. */

import { LogTimestamp, Runtime, type Logger as TemporalLogger } from '@temporalio/worker';
import type { Logger } from 'pino';
import { failedWithResult } from '../../core/util/run-result.ts';
import { temporalLogger } from '../log.ts';

/** The size of the SDK's log buffer. */
const MAX_REMEMBERED_ENTRIES = 2_000;

/** Call once, before the first worker or native connection. */
export function installRuntime(log: Logger): void {
  Runtime.install({
    logger: forwardingLogger(log),
    shutdownSignals: [],
    // Without `forward`, the native core prints colored text to the console.
    telemetryOptions: { logging: { forward: {}, filter: { core: 'WARN', other: 'ERROR' } } },
  });
}

/**
 * With forwarding, the SDK buffers all entries for 100 ms. Each worker that stops flushes that buffer without emptying
 * it, so this logger drops the entries that it has already written.
 */
export function forwardingLogger(log: Logger): TemporalLogger {
  const logger = temporalLogger(log);
  const written = new Set<string>();
  const writeOnce: TemporalLogger['log'] = (level, message, meta) => {
    if (!log.isLevelEnabled(level.toLowerCase()) || failedWithResult(meta)) return;
    const key = `${meta?.[LogTimestamp]} ${message}`;
    if (written.has(key)) return;
    written.add(key);
    if (written.size > MAX_REMEMBERED_ENTRIES) written.delete(written.values().next().value ?? '');
    logger.log(level, message, meta);
  };
  return { ...logger, log: writeOnce };
}
