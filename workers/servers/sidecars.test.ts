import { expect, test, vi } from 'vitest';
import type { Node } from '../../crds/kubernetes.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import type { PodChange } from '../../test/support/fixtures/matches.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { aWorldPod, deleted, withSidecar, withWriter } from '../../test/support/fixtures/stopping-worlds.ts';
import { leaveSidecars } from './sidecars.ts';

const STUCK = [withSidecar('logs'), deleted()];
const aNode = (status: string) => ({ status: { conditions: [{ type: 'Ready', status }] } }) as Node;

function setUp(changes: PodChange[], players?: number) {
  const cluster = new FakeCluster();
  const server = { pod: cluster.put('pods', aWorldPod(...changes)), workload: aWorkload(), node: aNode('True') };
  const [client, record] = [{ readLog: vi.fn(async () => ''), delete: vi.fn() }, vi.fn()];
  const ports = { client, stores: cluster.stores, recorder: { record }, players: { playersOf: () => players } };
  const duty = leaveSidecars(ports as unknown as Parameters<typeof leaveSidecars>[0], 0);
  return { client, record, server, duty, perform: () => duty.perform(server, AbortSignal.any([])) };
}

test('a pod whose writers have exited is forced, with a Warning that names the sidecar', async () => {
  const { client, record, server, perform } = setUp([withWriter('sync'), ...STUCK]);
  await perform();
  const [game, sync] = ['game', 'sync'].map((container) => [{}, { container, follow: true }]);
  expect(client.readLog.mock.calls).toMatchObject([game, sync, game, sync]);
  expect(client.delete.mock.calls).toMatchObject([[{}, {}, { uid: server.pod.metadata.uid, gracePeriodSeconds: 0 }]]);
  expect(record.mock.calls).toMatchObject([[{ note: expect.stringContaining('container logs ignores SIGTERM') }]]);
});

test.each([[['x']], [['', 'x']]])('logs that give %j are no evidence', async (logs) => {
  const { client, perform } = setUp(STUCK);
  for (const log of logs) client.readLog.mockResolvedValueOnce(log);
  await perform();
  expect(client.delete).not.toHaveBeenCalled();
});

test('nor is a log that cannot be read', async () => {
  const { client, perform } = setUp(STUCK);
  client.readLog.mockRejectedValue(apiError('unavailable'));
  await expect(perform()).rejects.toThrow();
  expect(client.delete).not.toHaveBeenCalled();
});

test('a pod that still has players stays', async () => {
  const { client, perform } = setUp(STUCK, 1);
  await perform();
  expect(client.delete).not.toHaveBeenCalled();
});

test.each<[string, PodChange[], boolean]>([
  ['a sidecar', STUCK, true],
  ['only writers', [withWriter('sync'), deleted()], false],
  ['no deletion', [withSidecar('logs')], false],
  ['30 s', [withSidecar('logs'), deleted(30)], false],
  ['a host port', [withSidecar('logs', { ports: [{ containerPort: 1, hostPort: 1 }] }), deleted()], false],
  ["its node's network", [...STUCK, ({ spec }) => (spec.hostNetwork = true)], false],
  ['no world', [...STUCK, ({ spec }) => (spec.volumes = [])], false],
  [
    'a game that is no writer',
    [withWriter('sync'), deleted(), ({ spec }) => (spec.containers[0]!.volumeMounts = [])],
    false,
  ],
])('a pod with %s is checked: %s', (_, changes, isChecked) => {
  const { duty, server } = setUp(changes);
  expect([duty.hasWork(server), duty.hasWork({ ...server, node: aNode('Unknown') })]).toEqual([isChecked, false]);
});
