import { expect, test } from 'vitest';
import type { Stores } from '../../activities/ports.ts';
import { findUnmatchedWorkflows } from './unmatched-workflows.ts';

const listOf = (kind: string, names: string[]) => ({
  list: () => names.map((name) => ({ kind, metadata: { namespace: 'default', name } })),
});

interface Fixture {
  open: string[];
  workloads: string[];
  sets?: string[];
  hookRuns?: string[];
}

function scan({ open, workloads, sets = [], hookRuns = [] }: Fixture) {
  async function* list() {
    for (const workflowId of open) yield { workflowId };
  }
  const stores = {
    gameDeployments: listOf('GameDeployment', workloads),
    gameStatefulSets: listOf('GameStatefulSet', sets),
    hookRuns: listOf('HookRun', hookRuns),
  } as unknown as Stores;
  return findUnmatchedWorkflows({ temporal: { workflow: { list } } as never, stores });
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

test('finds workloads without a workflow, but not HookRuns, which may have finished', async () => {
  const open = ['gamedeployment/default/lobby'];
  expect(await scan({ open, workloads: ['lobby', 'lost'], hookRuns: ['over'] })).toEqual([
    'gamedeployment/default/lost',
  ]);
});

test('does not match a workflow with an object of the same name but another kind', async () => {
  const open = ['gamedeployment/default/lobby'];
  expect(await scan({ open, workloads: [], sets: ['lobby'] })).toEqual([
    'gamedeployment/default/lobby',
    'gamestatefulset/default/lobby',
  ]);
});
