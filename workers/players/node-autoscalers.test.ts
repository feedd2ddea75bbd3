/** What the leader's tasks together tell the Cluster Autoscaler about a server outside a fleet. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { withPermitRecord } from '../../core/game-stop/last-check.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { SAFE_TO_EVICT_ANNOTATION as SAFE } from '../../core/well-known-keys.ts';
import type { Service } from '../../crds/gateway.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { apiError, FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { offerPods } from '../claims/offers.ts';
import { PlayerPoller } from './poller.ts';

useTestClock('manual');

function start({
  annotations = {},
  volumes = [] as object[],
  evictionWaits = true,
  pod = aGamePod(0, 'starting'),
} = {}) {
  vi.setSystemTime(NOW);
  const cluster = new FakeCluster();
  const workload = cluster.put('gamedeployments', aWorkload({ players: PLAYERS }));
  const { metadata, spec, status } = pod.annotated(annotations).build();
  const ownerReferences = [controllerReferenceTo(workload)];
  cluster.put('pods', { metadata: { ...metadata, ownerReferences }, spec: { ...spec, volumes }, status });
  let players: number | undefined;
  const ports = {
    client: cluster,
    stores: cluster.stores,
    services: new ObjectStore<Service>(),
    recorder: { record: vi.fn() },
    log: { info: vi.fn(), warn: vi.fn() },
    nowMs: Date.now,
    evictionWaits: () => evictionWaits,
    queryPlayers: async () => (players === undefined ? { problem: 'timed out' } : { players }),
  };
  onTestFinished(new PlayerPoller(ports).lead());
  onTestFinished(offerPods(ports));
  const read = (): Pod => cluster.pod('lobby-0')!;
  /** The annotation after a minute with these players, or without an answer. */
  const after = async (count?: number): Promise<string | undefined> => {
    players = count;
    await vi.advanceTimersByTimeAsync(60_000);
    return read().metadata.annotations?.[SAFE];
  };
  return { cluster, workload, read, after };
}

test('a server is evictable only while it answers that it is empty, which costs no write', async () => {
  const { cluster, after } = start();
  const values = [await after(), await after(0), await after(2), await after(0), await after()];
  expect(values).toEqual([undefined, 'true', undefined, 'true', undefined]);
  expect(cluster.requests).toHaveLength(4);
});

test('a server that was empty under 0.9.0 becomes evictable', async () => {
  expect(await start({ pod: aGamePod(0, 'empty') }).after(0)).toBe('true');
});

test.each(['true', 'false'])("the template's own %s stays", async (value) => {
  const { after } = start({ annotations: { [SAFE]: value } });
  expect([await after(0), await after(2), await after(0)]).toEqual([value, value, value]);
});

test('no server is evictable if its eviction would not wait', async () => {
  expect(await start({ evictionWaits: false }).after(0)).toBeUndefined();
});

test.each([
  [{ name: 'world', hostPath: { path: '/srv/world' } }, undefined],
  [{ name: 'world', emptyDir: {} }, undefined],
  [{ name: 'scratch', emptyDir: {} }, 'true'],
  [{ name: 'shm', emptyDir: { medium: 'Memory' } }, 'true'],
  [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }, 'true'],
])('an empty server with the volume %j gets %s', async (volume, expected) => {
  const annotations = { [`${SAFE}-local-volumes`]: 'scratch' };
  expect(await start({ annotations, volumes: [volume] }).after(0)).toBe(expected);
});

test('a policy against the annotation does not stop the label, and is not asked again and again', async () => {
  const { cluster, read, after } = start();
  cluster.admitPodUpdate = ({ metadata }) => {
    if (metadata.annotations?.[SAFE]) throw apiError('forbidden');
  };
  expect([await after(0), playerStateOf(read())]).toEqual([undefined, 'empty']);
  await after(0);
  expect(cluster.requests).toHaveLength(3);
});

test.each([
  [{}, null],
  [{ [SAFE]: 'false' }, 'false'],
])('the patch that restarts the game, with the annotations %j, writes %s', async (annotations, expected) => {
  const { workload, read, after } = start();
  await after(0);
  const patch = { metadata: { name: 'lobby-0', annotations }, spec: { containers: [] } };
  const { metadata } = withPermitRecord(patch, 'empty', { pod: read(), workload, nowMs: Date.now() });
  expect(metadata.annotations).toMatchObject({ [SAFE]: expected });
});
