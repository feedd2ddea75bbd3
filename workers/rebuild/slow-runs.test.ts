import { expect, test, vi } from 'vitest';
import { listNewestFirst } from '../../test/support/history-events.ts';
import { replaceSlowRun } from './slow-runs.ts';

async function isTerminated(workflowId: string, history: string) {
  const events = listNewestFirst(history);
  // Like a run that has closed meanwhile, so that nothing else is called.
  const terminate = vi.fn(async () => null);
  const temporal = {
    options: { namespace: 'default' },
    workflow: { getHandle: () => ({ terminate }) },
    workflowService: { getWorkflowExecutionHistoryReverse: async () => ({ history: { events }, nextPageToken: [] }) },
  };
  await replaceSlowRun({ temporal } as never, { workflowId, runId: 'run' });
  return terminate.mock.calls.length > 0;
}

test.each([
  ['computenode/games/db', 'completed stop failed wake failed', false],
  ['release/games/shards', 'completed abort failed', false],
  ['computenode/games/db', 'stop completed wake failed', true],
  ['gamedeployment/games/lobby', 'completed skip failed', true],
])('a slow run of %s with the history "%s" is replaced: %s', async (workflowId, history, expected) => {
  expect(await isTerminated(workflowId, history)).toBe(expected);
});
