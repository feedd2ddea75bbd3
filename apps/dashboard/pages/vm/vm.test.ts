import { expect, test } from 'vitest';
import { computeNode } from '../../../../test/support/fixtures/compute-nodes.ts';
import { listVmActions } from './actions.ts';

const SINCE = '2030-01-01T00:00:00Z';
const condition = (type: string, status: string, reason: string) => ({
  type,
  status,
  reason,
  lastTransitionTime: SINCE,
});
const vmWith = (phase: string, ...conditions: object[]) =>
  computeNode('db', {}, { phase, conditions, placement: { state: 'Bound', node: 'n' } } as object);

test.each([
  [vmWith('Running'), ['migrate', 'restart', 'stop']],
  [vmWith('Running', condition('LiveMigratable', 'False', 'NetworkMode')), ['restart', 'stop']],
  [vmWith('Stopped', condition('LiveMigratable', 'False', 'NetworkMode')), ['migrate', 'start']],
  [vmWith('Stopped', condition('LiveMigratable', 'False', 'NoDisk')), ['start']],
  [vmWith('Lost'), ['start', 'stop']],
  [vmWith('Failed'), ['start', 'stop']],
  [computeNode('db', {}, { phase: 'Failed', reason: 'NoCapacity' } as object), ['stop']],
  [computeNode('db', {}, { ...vmWith('Provisioning').status, reason: 'Unschedulable' } as object), ['stop']],
])('a VM offers what can work: %#', (vm, verbs) => expect(listVmActions(vm).map(({ verb }) => verb)).toEqual(verbs));
