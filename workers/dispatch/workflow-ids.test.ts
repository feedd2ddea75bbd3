import { expect, test } from 'vitest';
import { prewarmId, workloadId } from '../../workflows/ids.ts';
import { WorkflowIds } from './workflow-ids.ts';

const WORKLOADS = new WorkflowIds(['GameDeployment', 'Deployment'], workloadId);
const PREWARMS = new WorkflowIds(['GameDeployment'], prewarmId, 'prewarm');

test.each(['lobby', 'a.b-c', 'rollout', 'n'.repeat(253)])('parses the IDs that it formats for the name %s', (name) => {
  const key = { kind: 'GameDeployment', namespace: 'default', name };
  for (const ids of [WORKLOADS, PREWARMS]) expect(ids.parse(ids.format(key))).toEqual(key);
});

test('a shortened name yields the same ID again', () => {
  const id = WORKLOADS.format({ kind: 'Deployment', namespace: 'default', name: 'n'.repeat(253) });
  expect(id).toContain('~');
  expect(WORKLOADS.format(WORKLOADS.parse(id)!)).toBe(id);
});

test.each([
  'doorbell',
  'hookrun/default/lobby',
  'gamedeployment/default/lobby/rollout',
  'gamedeployment//lobby',
  "gamedeployment/default/lobby'",
])('rejects %s', (id) => {
  expect([WORKLOADS.has(id), PREWARMS.has(id)]).toEqual([false, false]);
});

test('requires exactly its own suffix', () => {
  expect(WORKLOADS.has('gamedeployment/default/lobby/prewarm')).toBe(false);
  expect(PREWARMS.has('gamedeployment/default/lobby')).toBe(false);
});
