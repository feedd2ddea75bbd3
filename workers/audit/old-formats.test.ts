/** The histories are those that each release recorded. No worker has their code, so nothing may query them. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { historyFromJSON } from '@temporalio/common/proto-utils';
import { expect, test } from 'vitest';
import { RUN } from '../../test/support/fixtures/history-events.ts';
import { toMs } from './position.ts';
import { readAudit } from './read.ts';
import { selectRuns } from './scope.ts';
import type { AuditSource } from './temporal-source.ts';
import type { HistoryEvent, Run } from './types.ts';

type StoredRun = Run & { history: HistoryEvent[] };

function closedRun(release: string, type: string): StoredRun {
  const file = new URL(`../../test/support/fixtures/closed-histories/${release}-${type}.json.gz`, import.meta.url);
  const history = historyFromJSON(JSON.parse(gunzipSync(readFileSync(file)).toString())).events ?? [];
  const runId = history[0]?.workflowExecutionStartedEventAttributes?.originalExecutionRunId ?? '';
  return { ...RUN, type, runId, startMs: toMs(history[0]?.eventTime), history };
}

async function audit(...runs: StoredRun[]): Promise<string[]> {
  const source: AuditSource = {
    async *listRuns() {
      yield runs;
    },
    async *readHistory(run) {
      yield (run as StoredRun).history;
    },
    readLastEventMs: async () => Number.POSITIVE_INFINITY,
    readRetention: async () => undefined,
  };
  const selection = selectRuns({ namespace: 'games', kind: 'GameDeployment', name: 'lobby' });
  const messages: string[] = [];
  for await (const { message } of readAudit(source, selection, {})) messages.push(message);
  return messages;
}

test.each(['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0'])(
  'a rollout of %s has its start, its commands with their senders, and its outcome',
  async (release) => {
    const messages = await audit(closedRun(release, 'rollout'));
    expect(messages[0]).toMatch(/^started: .* → /);
    expect(messages).toContainEqual(expect.stringMatching(/^(signal|update) \w+ from client .*, in the name of /));
    expect(messages.at(-1)).toBe('ended as Completed');
  },
);

test.each(['0.6.0', '0.7.0', '0.8.0'])('a rollout of %s has its notes, which name the sender', async (release) => {
  const messages = await audit(closedRun(release, 'rollout'));
  expect(messages.filter((message) => message.includes('`chaos`'))).toEqual([expect.stringMatching(/^resume by /)]);
  expect(messages.at(-1)).toMatch(/^ended as Completed/);
});

test('the other workflows of 0.5.0 have their start, their commands and their outcome', async () => {
  expect(await audit(closedRun('0.5.0', 'hookRun'))).toMatchInlineSnapshot(`
    [
      "started: HookRun finished-1/canary-lobby-hslkgcg-4-test",
      "ended as Successful",
    ]
  `);
  expect(await audit(closedRun('0.5.0', 'computeNode'))).toMatchInlineSnapshot(`
    [
      "started: ComputeNode default/web",
      "ended as Deleted",
    ]
  `);
  expect(await audit(closedRun('0.5.0', 'release'))).toMatchInlineSnapshot(`
    [
      "started: Release default/deleted",
      "update resume from client \`holdfast-test\`, in the name of \`admin\` (not verified)",
      "ended",
    ]
  `);
});

test('a Release of 0.8.0 has its notes from its marker on', async () => {
  const messages = await audit(closedRun('0.8.0', 'release'));
  expect(messages.filter((message) => message.includes('`admin`'))).toEqual(['resume by `admin` (verified)']);
  expect(messages.at(-1)).toBe('the Release was deleted');
});

test('a run that the upgrade has terminated is followed by its successor', async () => {
  const [old, successor] = [closedRun('0.5.0', 'rollout'), closedRun('0.7.0', 'rollout')];
  const { eventId, eventTime } = old.history.pop()!;
  old.history.push({
    eventId,
    eventTime,
    workflowExecutionTerminatedEventAttributes: { identity: 'leader', reason: 'old' },
  });
  expect(await audit(successor, old)).toEqual([
    expect.stringMatching(/^started: /),
    expect.stringMatching(/^signal resume /),
    'run terminated by client `leader`: `old`',
    ...(await audit(successor)),
  ]);
});
