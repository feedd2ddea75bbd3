import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { removalRunName } from '../../core/admission/removal-run.ts';
import { POD_UID_LABEL } from '../../core/well-known-keys.ts';
import { GUARD_LABEL, PLAYERS_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { ObjectStore } from '../../kubernetes/store.ts';
import { PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { reportEarlyRemovals } from './early-removals.ts';
import { GUARDED_POD_INDEXES } from './servers.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ['Successful', 'before', []],
  ['Successful', 'after', []],
  ['Running', 'after', ['RemovedBeforeHook']],
])('a HookRun that is %s and leaves the cache %s its pod gives the Warnings %j', async (phase, order, expected) => {
  const fixture = new PodActivityFixture({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
  const { cluster, ports, workload } = fixture;
  const pod = fixture.adopt(aPod('r1', 'lobby-a').build());
  const record = vi.fn();
  reportEarlyRemovals({ ...ports, recorder: { record } }, () => undefined);
  if (order === 'after') cluster.remove('pods', 'lobby-a');
  const name = removalRunName(pod, workload);
  const metadata = { name, namespace: 'default', labels: { [POD_UID_LABEL]: pod.metadata.uid } };
  cluster.put('hookruns', { metadata, spec: {}, status: { phase } } as never);
  cluster.remove('hookruns', name);
  if (order === 'before') cluster.remove('pods', 'lobby-a');
  await vi.runAllTimersAsync();
  expect(record.mock.calls.map(([{ reason }]) => reason)).toEqual(expected);
});

test.each([
  [
    60_000,
    {},
    ["Pod lobby-a was evicted because the administrator's cap on drains had passed. That cut off 3 players."],
  ],
  [600_000, {}, []],
  [undefined, {}, []],
  [60_000, { 'holdfast.dev/allow-removal': 'true' }, []],
])(
  'with a cap of %s ms and the annotations %j, an eviction is blamed on it: %j',
  async (maxDrainMs, annotations, expected) => {
    const fixture = new PodActivityFixture({ players: { protocol: 'A2S', port: 7777 } });
    const { cluster, ports } = fixture;
    const taints = [
      { key: 'ToBeDeletedByClusterAutoscaler', value: `${ports.nowMs() / 1000 - 60}`, effect: 'NoSchedule' },
    ];
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    cluster.put('nodes', { metadata: { name: 'drained' }, spec: { taints }, status });
    const pod = aPod('r1', 'lobby-a').build();
    pod.spec.nodeName = 'drained';
    Object.assign(pod.metadata, { annotations, labels: { ...pod.metadata.labels, [PLAYERS_LABEL]: 'occupied' } });
    pod.status!.conditions!.push({ type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI' });
    fixture.adopt(pod);
    const record = vi.fn();
    reportEarlyRemovals({ ...ports, recorder: { record }, maxDrainMs }, () => 3);
    cluster.remove('pods', 'lobby-a');
    await vi.runAllTimersAsync();
    const events = record.mock.calls.map(([event]) => event);
    expect(events.filter(({ reason }) => reason === 'DrainCapReached').map(({ note }) => note)).toEqual(expected);
  },
);

test.each(['Dependency', 'lobby'])('the stop of a dependency with the label %s cuts players off', (label) => {
  const { ports } = new PodActivityFixture({});
  const guardStores = {
    guards: new ObjectStore<PlayerGuard>(),
    pods: new ObjectStore<Pod>({ indexes: GUARDED_POD_INDEXES }),
  };
  const aNativePod = (app: string, labels: Record<string, string>): Pod => {
    const pod = aPod('r1', app).build();
    const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: app, uid: app, controller: true }];
    return { ...pod, metadata: { ...pod.metadata, ownerReferences, labels: { app, ...labels } } };
  };
  const lobby = aNativePod('lobby', { [GUARD_LABEL]: label });
  const spec = {
    selector: { matchLabels: { app: 'world' } },
    dependencies: [{ selector: { matchLabels: { app: 'lobby' } } }],
  };
  guardStores.guards.replace(
    [{ kind: 'PlayerGuard', metadata: { namespace: 'default', name: 'world' }, spec } as never],
    '1',
  );
  guardStores.pods.replace([lobby, aNativePod('world', { [GUARD_LABEL]: 'world', [PLAYERS_LABEL]: 'occupied' })], '1');
  const record = vi.fn();
  reportEarlyRemovals({ ...ports, guardStores, recorder: { record } }, () => 3);
  const metadata = { ...lobby.metadata, resourceVersion: '999', deletionTimestamp: iso(NOW) };
  guardStores.pods.apply('MODIFIED', { ...lobby, metadata });
  expect(record.mock.calls.map(([{ reason }]) => reason)).toEqual(['PlayersCutOff']);
});
