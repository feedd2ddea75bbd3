import { expect, test } from 'vitest';
import { isRepeatedCommand } from '../../activities/repeated-command.ts';
import { listNewestFirst } from '../../test/support/history-events.ts';
import { findSignalTask } from './signal-task.ts';

function isRepeated(history: string, atMs: number, lastMs: number) {
  const events = listNewestFirst(history);
  const ports = { findSignalTask: (name: string, at: number) => findSignalTask(events, name, at) };
  return isRepeatedCommand(ports, { name: 'restart', atMs }, new Date(lastMs).toISOString());
}

const WAITED = 'started@10 completed@20 restart@30 started@900 completed@910 started@950';

test.each([
  ['was queued in the backup, and a later one has run since', 'restart@30 started@40 completed@50', 40, 60, true],
  ['was rejected, and is retried from the backup', 'restart@30 started@40 completed@50', 40, 40, true],
  ['was a waiting signal in the backup', WAITED, 900, 500, true],
  ['is a signal that came after the restore', WAITED, 900, 25, false],
  ['shares its workflow task with the one before', WAITED, 901, 900, false],
  [
    'came while the task of the one before ran',
    'stop@5 started@10 completed@20 restart@11 started@900',
    900,
    12,
    false,
  ],
  ['is an update, beside an old wake', 'restart@5 started@10 completed@20 wake@30 started@900', 900, 500, false],
])('judges a command that %s', async (_, history, atMs, lastMs, expected) => {
  expect(await isRepeated(history, atMs, lastMs)).toBe(expected);
});
