import { expect, test } from 'vitest';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import { findStaleVmStatuses } from './stale-statuses.ts';

const POD = { metadata: { name: 'vm-db' } };

test.each([
  ['running', 'Running', 'True', [POD], 0],
  ['running without a pod', 'Running', 'True', [], 1],
  ['running on a node that is not ready', 'Running', 'Unknown', [POD], 1],
  ['known to be unreachable', 'Unknown', 'Unknown', [POD], 0],
])('a VM that is %s', (_, phase, ready, pods, count) => {
  const node = { status: { conditions: [{ type: 'Ready', status: ready }] } };
  const cache = { nodes: { get: () => node }, pods: { in: () => ({ byIndex: () => pods }) } };
  const ports = {
    computeNodes: { list: () => [{ metadata: {}, status: { phase, placement: { node: 'node-1', instanceId: '1' } } }] },
    clusters: { find: () => ({ kind: 'connected', connection: { cache } }) },
  };
  expect(findStaleVmStatuses(ports as unknown as VmPorts)).toHaveLength(count);
});
