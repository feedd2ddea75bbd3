import { LogTimestamp } from '@temporalio/worker';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { forwardingLogger } from './runtime.ts';

test('writes an entry once, however often the SDK flushes it, and no warning of a run that has a result', () => {
  const lines: object[] = [];
  const log = pino({ base: null, timestamp: false }, { write: (line) => lines.push(JSON.parse(line)) });
  const logger = forwardingLogger(log);
  for (const nanos of [1n, 2n, 1n, 2n])
    logger.log('WARN', 'poll failed', { [LogTimestamp]: nanos, try: Number(nanos) });
  logger.log('WARN', 'Workflow failed', { [LogTimestamp]: 4n, hasResult: true });
  logger.log('DEBUG', 'below the log level', { [LogTimestamp]: 3n });
  expect(lines).toEqual([
    { level: 40, msg: 'poll failed', try: 1 },
    { level: 40, msg: 'poll failed', try: 2 },
  ]);
});
