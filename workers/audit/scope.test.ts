import { expect, test } from 'vitest';
import { RUN } from '../../test/support/fixtures/history-events.ts';
import { rolloutId } from '../../workflows/ids.ts';
import { selectRuns } from './scope.ts';

test.each(["x' OR WorkflowId != 'y", 'x\\', 'x%', ''])('%j cannot enter a query', (text) => {
  expect(() => selectRuns({ namespace: text })).toThrow(/^The namespace .* is not a valid/);
  expect(() => selectRuns({ namespace: 'games', kind: 'Release', name: text })).toThrow(/^The name .* is not a valid/);
});

test('a long name is found by its shortened ID', () => {
  const key = { kind: 'Deployment', namespace: 'games', name: 'a'.repeat(253) } as const;
  expect(rolloutId(key)).toContain('~');
  expect(selectRuns(key).query).toContain(`'${rolloutId(key)}'`);
});

test('a name in all namespaces selects its runs and those of its hooks', () => {
  const { includes } = selectRuns({ kind: 'GameDeployment', name: 'lobby' });
  const hook = { ...RUN, workflowId: 'hookrun/eu/check' };
  const runs = [RUN, { ...hook, owner: 'gamedeployment/eu/lobby' }, { ...hook, owner: 'gamedeployment/eu/lobby-2' }];
  expect(runs.map(includes)).toEqual([true, true, false]);
});

test('an owner brings in no run of another namespace', () => {
  const hook = { ...RUN, workflowId: 'hookrun/other/check', owner: 'gamedeployment/games/lobby' };
  for (const scope of [{}, { kind: 'GameDeployment' }, { kind: 'GameDeployment', name: 'lobby' }] as const)
    expect([RUN, hook].map(selectRuns({ namespace: 'games', ...scope }).includes)).toEqual([true, false]);
});

test("a pod selects its own records, and not its owner's", () => {
  const ids = ['pod/games/zone-1/a', 'pod/games/zone-10/a', 'gamestatefulset/games/zone/a'];
  const { includes, query } = selectRuns({ namespace: 'games', pod: 'zone-1' });
  expect(ids.map((workflowId) => includes({ ...RUN, type: 'auditRecord', workflowId }))).toEqual([true, false, false]);
  expect(query).toContain("STARTS_WITH 'pod/games/'");
});
