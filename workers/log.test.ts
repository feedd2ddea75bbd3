import { expect, test } from 'vitest';
import { createLog, temporalLogger } from './log.ts';

test("an error in the Temporal SDK's log keeps its message and stack", () => {
  const lines: object[] = [];
  const log = temporalLogger(createLog('info', {}, { write: (line) => lines.push(JSON.parse(line)) }));
  log.warn('Activity failed', { error: Object.assign(new TypeError('x is not iterable'), { input: 'hunter2' }) });
  log.warn('poll failed', { error: 'a text from the core' });
  expect(JSON.stringify(lines)).not.toContain('hunter2');
  expect(lines).toMatchObject([
    { error: { type: 'TypeError', message: 'x is not iterable', stack: expect.stringContaining('log.test.ts') } },
    { error: 'a text from the core' },
  ]);
});
