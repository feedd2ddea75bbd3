import { expect, test } from 'vitest';
import { createTerminatedWorkflowScanner } from './terminated-workflows.ts';

interface Run {
  runId: string;
  workflowId: string;
}

function setUp(responses: Run[][]) {
  const queries: string[] = [];
  async function* list({ query }: { query: string }) {
    queries.push(query);
    yield* responses.shift() ?? [];
  }
  const scan = createTerminatedWorkflowScanner({
    temporal: { workflow: { list } } as never,
    nowMs: () => Date.UTC(2026, 0, 1, 12),
  });
  return { scan, queries };
}

const LOBBY = 'gamedeployment/default/lobby';

test('maps a rollout to its workload and returns each key once', async () => {
  const runs = [
    { runId: 'a', workflowId: `${LOBBY}/rollout` },
    { runId: 'b', workflowId: LOBBY },
    { runId: 'c', workflowId: 'hookrun/default/drain' },
    { runId: 'd', workflowId: 'somebody-else' },
  ];
  expect(await setUp([runs]).scan()).toEqual([LOBBY, 'hookrun/default/drain']);
});

test('reports each run once, including a later run with the same workflow ID', async () => {
  const first = { runId: 'a', workflowId: LOBBY };
  const { scan } = setUp([[first], [first], [first, { runId: 'b', workflowId: LOBBY }]]);
  expect([await scan(), await scan(), await scan()]).toEqual([[LOBBY], [], [LOBBY]]);
});

test('queries only recently closed runs, so the response does not grow with the number of workloads or rollouts', async () => {
  const { scan, queries } = setUp([]);
  await scan();
  expect(queries).toEqual([expect.stringContaining("CloseTime > '2026-01-01T11:58:00.000Z'")]);
});
