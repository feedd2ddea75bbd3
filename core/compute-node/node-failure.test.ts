import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { nodeAgentFailure } from './node-failure.ts';

const FAILED = { terminated: { exitCode: 1, reason: 'Error', message: 'a log line\nKVM is broken\n' } };
const PASSED = { terminated: { exitCode: 0 } };

test.each<[string, object, string | undefined]>([
  ['has failed', { state: FAILED }, 'KVM is broken'],
  ['is backing off', { state: { waiting: {} }, lastState: FAILED }, 'KVM is broken'],
  ['runs again', { state: { running: {} }, lastState: FAILED }, 'KVM is broken'],
  [
    'was killed',
    { state: { terminated: { exitCode: 137, reason: 'OOMKilled' } } },
    'Container vm was killed for lack of memory',
  ],
  [
    'ended with its node',
    { lastState: { terminated: { exitCode: 255, reason: 'Unknown', message: '"cpus":[0,1]}]}' } } },
    'Container vm was ended by a signal or a restart of its node (exit code 255)',
  ],
  ['runs for the first time', { state: { running: {} } }, undefined],
  ['has passed after a failure', { state: PASSED, lastState: FAILED }, undefined],
])('the failure of a node agent whose check %s', (_, status, expected) => {
  const initContainerStatuses = [
    { name: 'prepare', state: PASSED },
    { name: 'vm', ...status },
  ];
  const spec = { containers: [{ name: 'agent' }] };
  expect(nodeAgentFailure({ metadata: { name: 'agent' }, spec, status: { initContainerStatuses } } as Pod)).toBe(
    expected,
  );
});
