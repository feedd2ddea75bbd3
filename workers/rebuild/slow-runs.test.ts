import { expect, test, vi } from 'vitest';
import { replaceSlowRun } from './slow-runs.ts';

const ATTRIBUTES: Record<string, object> = {
  completed: { workflowTaskCompletedEventAttributes: {} },
  failed: { workflowTaskFailedEventAttributes: {} },
};

/** `history` lists tasks' ends and signals, oldest first. */
async function isTerminated(workflowId: string, history: string) {
  const events = history
    .split(' ')
    .map((name) => ATTRIBUTES[name] ?? { workflowExecutionSignaledEventAttributes: { signalName: name } })
    .toReversed();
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
