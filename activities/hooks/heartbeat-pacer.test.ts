import { expect, test } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { FakeCluster } from '../../test/support/fixtures/fake-cluster.ts';
import { HeartbeatPacer } from './heartbeat-pacer.ts';

/** Offers a heartbeat every 2 s, and returns the seconds at which one is taken. `change` happens after 10 s. */
function listHeartbeats(
  timeoutMs: number,
  seconds: number,
  change?: (cluster: FakeCluster, run: HookRun) => void,
): number[] {
  const cluster = new FakeCluster();
  const run = cluster.put('hookruns', {
    metadata: { namespace: 'default', name: 'run', uid: 'u', generation: 1 },
  } as HookRun);
  let second = 0;
  const pacer = new HeartbeatPacer({ stores: cluster.stores, nowMs: () => second * 1000 }, run, timeoutMs);
  const taken: number[] = [];
  for (second = 2; second <= seconds; second += 2) {
    if (second === 10) change?.(cluster, run);
    if (pacer.take()) taken.push(second);
  }
  return taken;
}

test('a short timeout takes every heartbeat', () => {
  expect(listHeartbeats(10_000, 6)).toEqual([2, 4, 6]);
});

test('a long timeout takes one in time, even if the status changes', () => {
  const writeStatus = (cluster: FakeCluster, run: HookRun): unknown => cluster.put('hookruns', { ...run, status: {} });
  expect(listHeartbeats(90_000, 150, writeStatus)).toEqual([70, 140]);
});

test('an edit or a deletion brings the heartbeats back, so that the attempt hears of its cancellation', () => {
  const edit = (cluster: FakeCluster, run: HookRun): unknown =>
    cluster.put('hookruns', { ...run, metadata: { ...run.metadata, generation: 2 } });
  expect(listHeartbeats(90_000, 12, edit)).toEqual([10, 12]);
  expect(listHeartbeats(90_000, 12, (cluster) => cluster.remove('hookruns', 'run'))).toEqual([10, 12]);
});
