import { msToTs } from '@temporalio/common';
import { expect, test } from 'vitest';
import type { AuditPage } from '../../core/audit/entry.ts';
import type { AuditQuery } from '../../crds/command.ts';
import { events, RUN } from '../../test/support/fixtures/history-events.ts';
import { readPage } from './page.ts';
import type { AuditSource } from './temporal-source.ts';
import type { Run } from './types.ts';

const MINUTE = 60_000;
const RUNS = Array.from(
  { length: 1000 },
  (_, index): Run => ({ ...RUN, runId: `${1e7 + index}`, startMs: index * MINUTE }),
);

/** The time is up after `histories` of them. Only the runs that `hasNote` selects have an entry. */
function read(query: AuditQuery, { histories = RUNS.length, createdMs = 0, hasNote = (_: Run): boolean => true } = {}) {
  const timeout = new AbortController();
  const source: AuditSource = {
    async *listRuns(text) {
      const closedMs = Date.parse(/CloseTime >= '(.*?)'/.exec(text)?.[1] ?? '') || 0;
      yield RUNS.filter(({ startMs }) => startMs >= closedMs);
    },
    async *readHistory(run) {
      if (histories-- <= 0) timeout.abort();
      timeout.signal.throwIfAborted();
      if (hasNote(run)) yield [{ ...events.note(run.runId), eventId: 1, eventTime: msToTs(run.startMs) } as never];
    },
    readLastEventMs: async ({ startMs }) => startMs,
    readRetention: async () => ({ periodMs: 1, sinceMs: 0 }),
  };
  return readPage(source, { name: 'games', createdMs }, query, timeout.signal);
}

async function readAll(options?: Parameters<typeof read>[1]): Promise<AuditPage[]> {
  const pages = [await read({}, options)];
  while (pages.at(-1)!.next) pages.push(await read({ after: pages.at(-1)!.next }, options));
  return pages;
}

const messagesOf = (pages: AuditPage[]): string[] =>
  pages.flatMap(({ entries }) => entries.map(({ message }) => message));

test('pages are bounded, and together have each entry once', async () => {
  const pages = await readAll();
  expect(pages.length).toBeGreaterThan(1);
  for (const page of pages) expect(JSON.stringify(page).length).toBeLessThan(129 * 1024);
  expect(messagesOf(pages)).toEqual(RUNS.map(({ runId }) => runId));
});

test('a page that runs out of time continues where it was, even without an entry', async () => {
  const hasNote = ({ runId }: Run): boolean => runId.endsWith('99');
  const pages = await readAll({ histories: 30, hasNote });
  expect(pages[0]).toMatchObject({ entries: [], next: expect.any(String) });
  expect(messagesOf(pages)).toEqual(RUNS.filter(hasNote).map(({ runId }) => runId));
  await expect(read({}, { histories: 0 })).rejects.toThrow('name one object, or a shorter period');
});

test('an earlier namespace of the same name stays hidden', async () => {
  const createdMs = 998 * MINUTE;
  const page = await read({ since: '1970-01-01T00:00:00Z', after: `${'0'.repeat(19)}-00000000-000000` }, { createdMs });
  expect(messagesOf([page])).toEqual(['10000998', '10000999']);
  expect(page.retention?.sinceMs).toBe(createdMs);
});

test.each([
  [{ after: 'x' }, 'spec.audit.after'],
  [{ name: 'lobby' }, 'needs spec.audit.kind'],
  [{ kind: 'gamedeployment/other' }, 'has no audit'],
  [{ kind: 'Release', name: '../other' }, 'The name'],
  [{ pod: "a'" }, 'The pod'],
  [{ since: '2026-12-31T23:59:60Z' }, 'spec.audit.since'],
])('%j is refused', (query, text) => expect(read(query)).rejects.toThrow(text));
