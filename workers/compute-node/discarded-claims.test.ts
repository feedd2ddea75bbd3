import { asyncLocalStorage } from '@temporalio/activity';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterBackups } from '../../activities/compute-node/backup/objects.ts';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import { createErasureActivities } from '../../activities/compute-node/erasure/activities.ts';
import { ResticPods } from '../../activities/restic/pods.ts';
import { RECORD_ANNOTATION } from '../../core/compute-node/backup/names.ts';
import { BACKUP_LABEL } from '../../core/restic/names.ts';
import { REPOSITORY_LABEL, RESTIC_REPORT_ANNOTATION, RESTORES_LABEL } from '../../core/restic/protocol.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { FakeErasures } from '../../test/support/fixtures/fake-erasures.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { watchDiscardedClaims } from './discarded-claims.ts';
import { createErasureStarter } from './erasure-starter.ts';

useTestClock('manual');

const CLAIMS = 'persistentvolumeclaims';
const CLAIM = 'restic-stage';
const ERASE_POD = 'claim-erase-claim';
const WARNING = expect.stringMatching(/^Warning: PersistentVolume pv-1 in cluster west .* default\/restic-stage/);

async function setUp({ policy = 'Retain', isStageErased = false, claimMetadata = {}, boundIn = 'default' } = {}) {
  const [client, cache] = [new FakeCluster(), new ClusterCache()];
  cache.isFresh = () => true;
  cache.runtimeOf = () => ({ vmImage: 'vm', imagePullSecrets: [] }) as never;
  const pod = client.put<Pod>('pods', {
    metadata: {
      namespace: 'default',
      name: 'restic',
      labels: { [REPOSITORY_LABEL]: 'offsite', [RESTORES_LABEL]: 'db' },
      annotations: { [RESTIC_REPORT_ANNOTATION]: JSON.stringify({ state: 'failed', isStageErased }) },
    },
    spec: { nodeName: 'node-1', containers: [], volumes: [{ name: 'stage' }] },
  });
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'restic', uid: pod.metadata.uid! }];
  const metadata = { namespace: 'default', name: CLAIM, uid: 'claim', ownerReferences, ...claimMetadata };
  client.put(CLAIMS, { metadata, spec: { volumeName: 'pv-1' } });
  client.put('persistentvolumes', {
    metadata: { name: 'pv-1' },
    spec: { persistentVolumeReclaimPolicy: policy, claimRef: { namespace: boundIn } },
  });
  cache.storage.volumes.replace(client.all('persistentvolumes'), '1');
  cache.storage.claims.replace(client.all(CLAIMS), '1');
  cache.pods.replace([pod], '1');
  const typeOf = (kind: string) => (kind === 'deleted' ? 'DELETED' : 'MODIFIED');
  client.stores.pods.onChange(({ kind, object }) => cache.pods.apply(typeOf(kind), structuredClone(object)));
  client.stores.persistentVolumeClaims.onChange(({ kind, object }) => cache.storage.claims.apply(typeOf(kind), object));
  const events: string[] = [];
  const recorder = { record: ({ type, note }: { type: string; note: string }) => events.push(`${type}: ${note}`) };
  const clusters = { list: () => [{ name: 'west', connection: { client, cache, isFresh: () => true } }] };
  const temporal = new FakeErasures();
  const erasures = createErasureStarter(() => temporal.client);
  const ports = { log: { info() {}, warn() {} }, recorder, clusters, erasures } as never;
  onTestFinished(watchDiscardedClaims(ports));
  const { advanceErasure } = createErasureActivities(ports);
  const context = { info: {}, heartbeat() {}, cancellationSignal: new AbortController().signal } as never;
  const worker = setInterval(() => asyncLocalStorage.run(context, () => temporal.advance(advanceErasure)), 1000);
  onTestFinished(() => clearInterval(worker));
  await reconcile();
  return { client, cache, events, temporal, deletePod: () => new ResticPods(client, cache).delete(pod) };
}

const reconcile = () => vi.advanceTimersByTimeAsync(5000);

test.for([
  ['Succeeded', [], 'Erased'],
  ['Failed', [WARNING], 'NotErased'],
] as const)(
  'a stage is erased after its pod has gone, and deleted once that has %s',
  async ([phase, expected, outcome]) => {
    const { client, events, temporal, deletePod } = await setUp();
    await deletePod();
    await reconcile();
    expect(client.pod(ERASE_POD)).toBeUndefined();
    client.remove('pods', 'restic');
    await reconcile();
    expect(client.all(CLAIMS).map(({ metadata }) => metadata.ownerReferences)).toEqual([undefined]);
    client.touch(ERASE_POD, (pod) => Object.assign(pod, { status: { phase } }));
    await reconcile();
    expect([client.all(CLAIMS), events]).toEqual([[], expected]);
    expect(temporal.runs).toMatchObject([{ erasure: { name: CLAIM, vm: 'db' }, progress: { result: { outcome } } }]);
  },
);

test('a stage waits for Temporal without a time limit, and says so', async () => {
  const { client, events, temporal, deletePod } = await setUp();
  temporal.isDown = true;
  await deletePod();
  client.remove('pods', 'restic');
  await vi.advanceTimersByTimeAsync(600_000);
  expect(new Set(events)).toEqual(new Set(['Normal: The erasure of this claim in cluster west waits for Temporal']));
  expect(client.pod(ERASE_POD)).toBeUndefined();
  temporal.isDown = false;
  await vi.advanceTimersByTimeAsync(15_000);
  expect(client.pod(ERASE_POD)).toBeDefined();
});

test('a run that is started by hand leaves a claim that is not discarded, whatever result it brings', async () => {
  const { client, temporal } = await setUp();
  client.remove('pods', 'restic');
  const erasure = {
    kind: 'PersistentVolumeClaim',
    uid: 'claim',
    namespace: 'default',
    name: CLAIM,
    cluster: 'west',
  } as const;
  for (const progress of [{}, { result: { outcome: 'Erased', message: '' } }] as const)
    temporal.runs.push({ erasure, progress, startMs: 0, isOpen: true });
  await reconcile();
  expect(temporal.runs.map(({ isOpen }) => isOpen)).toEqual([false, false]);
  expect([client.all(CLAIMS).length, client.all('pods')]).toEqual([1, []]);
});

test('the pod that erases a stage may run on any node, and prefers the healthy ones', async () => {
  const { client, cache, deletePod } = await setUp();
  cache.listVmNodes = () => ['healthy', 'cordoned', 'dead'];
  cache.describeNode = (name) => ({ node: name === 'dead' ? 'NotReady' : 'Ready', isCordoned: name === 'cordoned' });
  await deletePod();
  client.remove('pods', 'restic');
  await reconcile();
  const { tolerations, affinity } = client.pod(ERASE_POD)!.spec;
  expect(tolerations).toEqual([{ operator: 'Exists' }]);
  expect(JSON.stringify(affinity).match(/healthy|cordoned|dead/g)).toEqual(['healthy']);
});

test('a stage whose pod stays on a dead node is deleted with a Warning', async () => {
  const { client, events, deletePod } = await setUp();
  await deletePod();
  await vi.advanceTimersByTimeAsync(310_000);
  expect([client.all(CLAIMS), events]).toEqual([[], [WARNING]]);
});

test('a stage that goes with its namespace causes a Warning', async () => {
  const { client, events } = await setUp();
  client.remove('pods', 'restic');
  client.remove(CLAIMS, CLAIM);
  expect(events).toEqual([WARNING]);
});

test.for([{ isStageErased: true }, { policy: 'Delete' }])('with %o, the stage goes with its pod', async (options) => {
  const { client, events, deletePod } = await setUp(options);
  await deletePod();
  expect(client.all(CLAIMS)[0]?.metadata.ownerReferences).toHaveLength(1);
  client.remove(CLAIMS, CLAIM);
  expect(events).toEqual([]);
});

test.for([
  ['an unfinished backup is erased', {}, {}, true],
  ['a complete backup is only reported', { completedAt: 'monday' }, {}, false],
  ['a complete backup that has lost its status is only reported', {}, { [RECORD_ANNOTATION]: '{}' }, false],
] as const)('the claim of %s', async ([, status, annotations, isErased]) => {
  const claimMetadata = { labels: { [BACKUP_LABEL]: 'monday' }, annotations };
  const { client, cache, events } = await setUp({ isStageErased: true, claimMetadata });
  client.remove('pods', 'restic');
  const backup = {
    metadata: { namespace: 'default' },
    spec: { computeNode: 'db' },
    status: { claimName: CLAIM, ...status },
  };
  await new ClusterBackups(client, cache).deleteClaim(backup as never, CLAIM);
  await reconcile();
  expect([client.pod(ERASE_POD) !== undefined, events]).toEqual([isErased, isErased ? [] : [WARNING]]);
});

test.for([
  ['default', [WARNING]],
  ['other', []],
] as const)('a deleted claim that names a volume which is bound in namespace %s', async ([boundIn, expected]) => {
  const { client, events } = await setUp({ boundIn });
  client.remove(CLAIMS, CLAIM);
  await reconcile();
  expect(events).toEqual(expected);
});
