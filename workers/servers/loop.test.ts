import { expect, onTestFinished, test, vi } from 'vitest';
import { NOT_REOPENED_LABEL } from '../../core/pods/hooked-game.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { HELD_LABEL, PROTECTED_LABEL } from '../../crds/api.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import type { Requeue } from '../reconcile-loop.ts';
import { keepLabels } from './labels.ts';
import { type Duty, watchServers } from './loop.ts';

useTestClock('manual');

function setUp(isStandby = () => false) {
  const cluster = new FakeCluster();
  const workload = cluster.put('gamedeployments', aWorkload({ players: PLAYERS }));
  const pod = aGamePod(0, 'occupied').build();
  const metadata = { ...pod.metadata, labels: { ...pod.metadata.labels, [NOT_REOPENED_LABEL]: 'true' } };
  cluster.put('pods', { ...pod, metadata: { ...metadata, ownerReferences: [controllerReferenceTo(workload)] } });
  const ports = { client: cluster, stores: cluster.stores, log: { warn() {} }, nowMs: Date.now, isStandby };
  const labels = keepLabels({ ...ports, resultValidMs: 60_000, hasBudget: () => true });
  return { cluster, labels, start: (...duties: Duty[]) => onTestFinished(watchServers(ports, duties)) };
}

const aDuty = (perform: () => Promise<Requeue>) => ({
  failureMessage: 'failed',
  concurrency: 1,
  hasWork: () => true,
  perform: vi.fn(perform),
});

test('writes all labels in one delayed patch, and nothing for a settled server', async () => {
  const { cluster, labels, start } = setUp();
  start(labels);
  await vi.advanceTimersByTimeAsync(1_400);
  expect(cluster.requests).toEqual([]);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(cluster.requests).toEqual(['patch pods lobby-0']);
  const written = cluster.pod('lobby-0')?.metadata.labels;
  expect(written).toMatchObject({ [PROTECTED_LABEL]: 'true', [HELD_LABEL]: 'true' });
  expect(written?.[NOT_REOPENED_LABEL]).toBeUndefined();
});

test('a duty that hangs or fails holds up no other, even for the same pod', async () => {
  const { cluster, start } = setUp();
  const hanging = aDuty(() => new Promise<never>(() => {}));
  const failing = aDuty(() => Promise.reject(new Error('refused')));
  const urgent = aDuty(async () => undefined);
  start(hanging, failing, urgent);
  await vi.advanceTimersByTimeAsync(10);
  cluster.touch('lobby-0');
  await vi.advanceTimersByTimeAsync(10);
  expect([hanging, failing, urgent].map(({ perform }) => perform.mock.calls.length)).toEqual([1, 1, 2]);
});

test("an event ends a duty's wait, and a resync does not", async () => {
  const { cluster, start } = setUp();
  const review = aDuty(async () => ({ afterMs: 20_000 }));
  start(review);
  await vi.advanceTimersByTimeAsync(19_000);
  expect(review.perform).toHaveBeenCalledTimes(1);
  cluster.touch('lobby-0');
  await vi.advanceTimersByTimeAsync(10);
  expect(review.perform).toHaveBeenCalledTimes(2);
});

test('a standby replica does nothing until it takes over', async () => {
  let isStandby = true;
  const { cluster, labels, start } = setUp(() => isStandby);
  start(labels);
  await vi.advanceTimersByTimeAsync(20_000);
  expect(cluster.requests).toEqual([]);
  isStandby = false;
  await vi.advanceTimersByTimeAsync(7_000);
  expect(cluster.requests).toHaveLength(1);
});
