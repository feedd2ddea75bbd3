import { msToTs } from '@temporalio/common';
import { expect, test } from 'vitest';
import type { AuditEntry } from '../../core/audit/entry.ts';
import { events, RUN } from '../../test/support/fixtures/history-events.ts';
import { readAudit } from './read.ts';
import { selectRuns } from './scope.ts';
import type { AuditSource } from './temporal-source.ts';
import type { AuditRange, HistoryEvent, Run } from './types.ts';

const MINUTE = 60_000;

/** Run `i` starts at minute `i / 2`, so pairs start together. Its last two notes share a time, five minutes later. */
const RUNS = Array.from({ length: 60 }, (_, index): Run => {
  const runId = String(((index + 1) * 37) % 101).padStart(8, '0');
  return { ...RUN, runId, startMs: Math.floor(index / 2) * MINUTE, isOpen: true };
});

const historyOf = ({ runId, startMs }: Run): HistoryEvent[] =>
  [0, 5, 5].map(
    (minutes, index) =>
      ({
        ...events.note(`${runId} ${index}`),
        eventId: index + 1,
        eventTime: msToTs(startMs + minutes * MINUTE),
      }) as never,
  );

async function read(range: AuditRange, limit = Number.POSITIVE_INFINITY, runsPerBatch?: number) {
  const histories: Run[] = [];
  const source: AuditSource = {
    async *listRuns() {
      // The second page repeats a run, as when that closes meanwhile.
      yield* [RUNS.slice(30).toReversed(), RUNS.slice(0, 31)];
    },
    async *readHistory(run) {
      histories.push(run);
      yield historyOf(run);
    },
    readLastEventMs: async ({ startMs }) => startMs + 5 * MINUTE,
    readRetention: async () => undefined,
  };
  const entries: AuditEntry[] = [];
  for await (const entry of readAudit(source, selectRuns({}), range, { runsPerBatch }))
    if (entries.push(entry) === limit) break;
  return { entries, histories };
}

test('merges overlapping runs in order of time, also if the list takes several passes', async () => {
  const { entries } = await read({});
  expect(new Set(entries.map(({ message }) => message)).size).toBe(180);
  expect(entries.map(({ time }) => time)).toEqual(entries.map(({ time }) => time).toSorted());
  expect((await read({}, undefined, 7)).entries).toEqual(entries);
});

test('pages neither skip nor repeat entries that have the same time', async () => {
  const paged: AuditEntry[] = [];
  for (let page = 0; page < 30; page++) paged.push(...(await read({ after: paged.at(-1)?.position }, 7)).entries);
  expect(paged).toEqual((await read({})).entries);
});

test('a page reads neither the runs that start after it nor those that were idle before it', async () => {
  const { entries, histories } = await read({ sinceMs: 20 * MINUTE }, 6);
  expect(entries.map(({ time }) => Date.parse(time) / MINUTE)).toEqual([20, 20, 20, 20, 20, 20]);
  expect(histories.map(({ startMs }) => startMs / MINUTE).filter((minute) => minute < 15 || minute > 24)).toEqual([]);
});

test('the range includes its start, and not its end', async () => {
  const { entries } = await read({ sinceMs: MINUTE, untilMs: 2 * MINUTE });
  expect(entries.map(({ time }) => Date.parse(time))).toEqual([MINUTE, MINUTE]);
});
