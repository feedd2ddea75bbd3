import { expect, test } from 'vitest';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { listVmActions } from './actions.ts';
import { toVmRow } from './row.ts';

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
  ['Running', condition('Ready', 'True', 'Running'), ['healthy', 'healthy']],
  ['Running', condition('Ready', 'False', 'GuestNotReady'), ['progressing', 'waiting']],
  ['Running', condition('DiskAtRisk', 'True', 'ClaimTerminating'), ['waiting', 'waiting']],
  ['Provisioning', condition('Ready', 'False', 'ImportingImage'), ['progressing', 'progressing']],
  ['Provisioning', condition('Ready', 'False', 'Unschedulable'), ['progressing', 'waiting']],
  ['Terminating', condition('Ready', 'False', 'DeletionBlocked'), ['progressing', 'waiting']],
  ['Stopped', condition('Ready', 'False', 'Requested'), ['idle', 'idle']],
])('a VM that is %s with %o is ranked at once and after five minutes', (phase, cause, tones) => {
  expect([0, 300_000].map((ms) => toVmRow(vmWith(phase, cause), Date.parse(SINCE) + ms).status.tone)).toEqual(tones);
});

test.each([
  [vmWith('Running'), ['migrate', 'restart', 'stop']],
  [vmWith('Running', condition('LiveMigratable', 'False', 'NetworkMode')), ['restart', 'stop']],
  [vmWith('Stopped', condition('LiveMigratable', 'False', 'NetworkMode')), ['migrate', 'start']],
  [vmWith('Stopped', condition('LiveMigratable', 'False', 'NoDisk')), ['start']],
  [vmWith('Lost'), ['start', 'stop']],
])('a VM offers what can work: %#', (vm, verbs) => expect(listVmActions(vm).map(({ verb }) => verb)).toEqual(verbs));
