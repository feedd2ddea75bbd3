import { WorkflowNotFoundError } from '@temporalio/client';
import { expect, test, vi } from 'vitest';
import type { CommandStatus } from '../../crds/command.ts';
import { aCommand, CREATED_MS } from '../../test/support/fixtures/commands.ts';
import { attemptCommand } from './attempt.ts';
import { createRuns } from './runs.ts';

const STORED = { workflowId: 'gamedeployment/games/lobby/rollout', runId: 'a', firstRunId: 'a' };

test.each([
  { isKept: true, updates: 1, status: { phase: 'Applied' } },
  { isKept: false, updates: 0, status: { phase: 'Expired', reason: 'OutcomeUnknown' } },
])('a Command is sent again only if Temporal still has its earlier run: %j', async ({ isKept, updates, status }) => {
  const notFound = () => Promise.reject(new WorkflowNotFoundError('not found', STORED.workflowId, undefined));
  // The stored run has continued as `b`.
  const open = { status: { name: 'RUNNING' }, runId: 'b', raw: { workflowExecutionInfo: { firstRunId: 'a' } } };
  const executeUpdate = vi.fn(async () => 'Resumed');
  const getHandle = (_: string, runId?: string) => ({
    describe: runId === 'a' && !isKept ? notFound : async () => open,
    getUpdateHandle: () => ({ result: notFound }),
    executeUpdate,
  });
  const connection = { withDeadline: (_: number, request: () => unknown) => request() };
  const runs = createRuns({ temporal: { workflow: { getHandle }, connection, options: {} } } as never);
  const command = aCommand({}, { deliveries: [STORED] });
  const patch = vi.fn(async (_type: unknown, _ref: unknown, _patch: { body: { status: CommandStatus } }) => command);
  await attemptCommand(
    {
      client: { get: async () => command, patch } as never,
      nowMs: () => CREATED_MS,
      runs: () => ({ ...runs, rebuildIfBehind: async () => undefined, awaitStored: async () => undefined }),
    },
    command.metadata,
  );
  expect(executeUpdate).toHaveBeenCalledTimes(updates);
  expect(patch.mock.lastCall?.[2].body.status).toMatchObject(status);
});
