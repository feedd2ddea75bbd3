import { describe, expect, test } from 'vitest';
import {
  aController,
  createGameControllers,
  FakeTemporal,
  type ListedRun,
  runsOf,
} from '../../test/support/fixtures/dispatch.ts';
import { createTerminatedScan, createUnmatchedScan } from './workflow-scans.ts';

const LOBBY = 'gamedeployment/default/lobby';

const listOf = (kind: string, names: string[], status?: object) => ({
  list: () => names.map((name) => ({ kind, metadata: { namespace: 'default', name }, status })),
});

interface Fixture {
  open: string[];
  workloads: string[];
  sets?: string[];
  hookRuns?: string[];
  hookPhase?: string;
}

async function scan({ open, workloads, sets = [], hookRuns = [], hookPhase }: Fixture): Promise<string[]> {
  const temporal = new FakeTemporal();
  temporal.list = () => runsOf(...open);
  const stores = {
    gameDeployments: listOf('GameDeployment', workloads),
    gameStatefulSets: listOf('GameStatefulSet', sets),
    hookRuns: listOf('HookRun', hookRuns, { phase: hookPhase }),
  };
  const controllers = Object.values(createGameControllers(stores));
  return await createUnmatchedScan(temporal.client, controllers).find();
}

test('finds workflows whose object does not exist', async () => {
  const open = [
    'gamedeployment/default/lobby',
    'gamedeployment/default/gone',
    'hookrun/default/drain',
    'hookrun/default/drain-gone',
    'something-else',
  ];
  expect(await scan({ open, workloads: ['lobby'], hookRuns: ['drain'] })).toEqual([
    'gamedeployment/default/gone',
    'hookrun/default/drain-gone',
  ]);
});

test('finds workloads without a workflow, but no finished HookRun', async () => {
  const open = ['gamedeployment/default/lobby', 'hookrun/default/expiring'];
  const finished = { hookRuns: ['over', 'expiring'], hookPhase: 'Successful' };
  expect(await scan({ open, workloads: ['lobby', 'lost'], ...finished })).toEqual(['gamedeployment/default/lost']);
});

test('finds a running HookRun without a workflow, as outage mode leaves it to the next leader', async () => {
  const running = { hookRuns: ['attended', 'left'], hookPhase: 'Running' };
  const open = ['hookrun/default/attended'];
  expect(await scan({ open, workloads: [], ...running })).toEqual(['hookrun/default/left']);
});

test('does not match a workflow with an object of the same name but another kind', async () => {
  const open = ['gamedeployment/default/lobby'];
  expect(await scan({ open, workloads: [], sets: ['lobby'] })).toEqual([
    'gamedeployment/default/lobby',
    'gamestatefulset/default/lobby',
  ]);
});

test('compares the running children if the controller expects those', async () => {
  const temporal = new FakeTemporal();
  temporal.list = () => runsOf('app/default/rollout/rollout', 'app/default/gone/rollout', `${LOBBY}/rollout`);
  const controller = aController('App', {
    expectsChildren: true,
    expectedIds: () => ['app/default/rollout', 'app/default/lost'],
  });
  controller.workflow.childType = 'rollout';
  expect(await createUnmatchedScan(temporal.client, [controller]).find()).toEqual([
    'app/default/gone',
    'app/default/lost',
  ]);
  expect(temporal.queries).toEqual(["WorkflowType IN ('rollout') AND ExecutionStatus = 'Running'"]);
});

test('does not take a rollout for the workflow of its workload, although another controller lists rollouts', async () => {
  const temporal = new FakeTemporal();
  temporal.list = () => runsOf(`${LOBBY}/rollout`);
  const { workloads } = createGameControllers({});
  const apps = aController('App', { expectsChildren: true });
  apps.workflow.childType = 'rollout';
  const controllers = [{ ...workloads, expectedIds: () => [LOBBY] }, apps];
  expect(await createUnmatchedScan(temporal.client, controllers).find()).toEqual([LOBBY]);
});

describe('the scan for terminated workflows', () => {
  const { workloads, hookRuns } = createGameControllers({});

  function setUp(responses: ListedRun[][], controllers = [workloads]) {
    const temporal = new FakeTemporal();
    temporal.list = () => responses.shift() ?? [];
    const { find } = createTerminatedScan(temporal.client, controllers, () => Date.UTC(2026, 0, 1, 12));
    return { find, queries: temporal.queries };
  }

  test('maps a rollout to its workload and returns each key once', async () => {
    const runs = runsOf(`${LOBBY}/rollout`, LOBBY, 'hookrun/default/drain', 'somebody-else');
    expect(await setUp([runs]).find()).toEqual([LOBBY]);
    expect(await setUp([runs], [hookRuns]).find()).toEqual(['hookrun/default/drain']);
  });

  test('leaves out a rollout that did not ship and a hook that did not pass', async () => {
    const runs = runsOf(`${LOBBY}/rollout`, 'hookrun/default/drain').map((run) => ({
      ...run,
      memo: { hasResult: true },
    }));
    expect(await setUp([runs], [workloads, hookRuns]).find()).toEqual([]);
  });

  test('reports each run once, including a later run with the same workflow ID', async () => {
    const first = { type: 'workload', runId: 'a', workflowId: LOBBY };
    const { find } = setUp([[first], [first], [first, { ...first, runId: 'b' }]]);
    expect([await find(), await find(), await find()]).toEqual([[LOBBY], [], [LOBBY]]);
  });

  test('queries only recently closed runs, so the response does not grow with the number of workloads or rollouts', async () => {
    const { find, queries } = setUp([]);
    await find();
    expect(queries).toEqual([expect.stringContaining("CloseTime > '2026-01-01T11:58:00.000Z'")]);
    expect(queries[0]).toContain("WorkflowType IN ('workload', 'rollout')");
  });

  test('sends one query for all controllers', async () => {
    const { find, queries } = setUp([runsOf(LOBBY, 'hookrun/default/drain')], [workloads, hookRuns]);
    expect(await find()).toEqual([LOBBY, 'hookrun/default/drain']);
    expect(queries).toEqual([expect.stringContaining("WorkflowType IN ('workload', 'rollout', 'hookRun')")]);
  });
});
