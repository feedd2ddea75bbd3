import type { Client } from '@temporalio/client';
import { expect, test } from 'vitest';
import { KEPT_SINCE_KEY } from '../../../core/installation/trial-volume.ts';
import { deleteOldestRuns, readNamespace } from './closed-runs.ts';

const NOW_MS = Date.parse('2027-01-10T00:00:00Z');
const minutesAgo = (minutes: number): number => NOW_MS - minutes * 60_000;

/** A namespace with a retention of one day. Each run is its type and the minutes since it closed. */
function aTemporal(...runs: [string, number][]) {
  const data: Record<string, string> = {};
  const deleted: string[] = [];
  const list = ({ query }: { query: string }) =>
    runs
      .map(([type, minutes]) => ({ type, workflowId: `${type} ${minutes}`, closeTime: new Date(minutesAgo(minutes)) }))
      .filter(({ closeTime }) => closeTime < new Date(/CloseTime < '(.*)'/.exec(query)![1]!));
  const client = {
    options: { namespace: 'default' },
    workflow: { list, count: async (query: string) => ({ count: list({ query }).length }) },
    workflowService: {
      describeNamespace: async () => ({ config: { workflowExecutionRetentionTtl: { seconds: 86_400 } } }),
      updateNamespace: async ({ updateInfo }: { updateInfo: { data: object } }) => Object.assign(data, updateInfo.data),
      deleteWorkflowExecution: async ({ workflowExecution }: { workflowExecution: { workflowId: string } }) =>
        deleted.push(workflowExecution.workflowId),
    },
  } as unknown as Client;
  return { client, deleted, keptSinceMs: () => Date.parse(data[KEPT_SINCE_KEY]!) };
}

test('even a full volume keeps the newest runs, and the messages that an event could still repeat', async () => {
  const { client, deleted } = aTemporal(['notification', 11], ['notification', 6], ['hookRun', 3], ['hookRun', 1]);
  await deleteOldestRuns(client, 1, 0, NOW_MS);
  expect(deleted).toEqual(['notification 11', 'hookRun 3']);
});

test('a longer retention does not count for the runs that closed before it', async () => {
  const [used, fresh] = [aTemporal(['rollout', 600]), aTemporal()];
  for (const { client } of [used, fresh]) await readNamespace(client, NOW_MS);
  expect([used.keptSinceMs(), fresh.keptSinceMs()]).toEqual([NOW_MS, minutesAgo(24 * 60)]);
});
