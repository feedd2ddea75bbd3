import { expect, test } from 'vitest';
import { waitingSinceMsOf } from '../../core/players/deadline.ts';
import { controllerReferenceTo } from '../../core/util/ownership.ts';
import { CORDON_TAINT } from '../../core/well-known-keys.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import { MemoryApi } from '../../test/model/game-stop/api.ts';
import { ROUTER, ROUTER_USER, Router } from '../../test/model/game-stop/guards/router.ts';
import { callWebhook } from '../../test/model/game-stop/webhooks.ts';
import { FakeClient } from '../../test/support/fixtures/fake-client.ts';
import { iso } from '../../test/support/fixtures/pods.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { createPodRemovalPlugin } from './pod-removal.ts';

/** A server with a player on node-2, behind a router on node-1. Its guard has no hook, and waits for five minutes. */
function setUp() {
  const api = new MemoryApi();
  const router = new Router(api);
  const put = (kind: string, name: string, fields: object = {}) =>
    api.update({ kind, metadata: { name, namespace: 'default' } } as KubernetesObject, fields);
  const cordon = (name: string, unschedulable = true) =>
    api.update({
      ...{ kind: 'Node', metadata: { name }, status: { conditions: [{ type: 'Ready', status: 'True' }] } },
      spec: { unschedulable, taints: unschedulable ? [{ key: CORDON_TAINT, effect: 'NoSchedule' }] : [] },
    });
  for (const name of ['node-1', 'node-2']) cordon(name, false);
  api.update({ kind: 'Namespace', metadata: { name: 'default' } });
  put('PlayerGuard', 'guard', {
    spec: {
      selector: { matchLabels: { app: 'world' } },
      players: { protocol: 'A2S', port: 1, maxWaitSeconds: 300 },
      dependencies: [{ selector: { matchLabels: { app: ROUTER } } }],
    },
  });
  const template = { spec: { containers: [{ name: 'game' }] } };
  const set = put('StatefulSet', 'world', { apiVersion: 'apps/v1', spec: { replicas: 1, template } });
  const server = put('Pod', 'world-0', {
    metadata: { labels: { app: 'world' }, ownerReferences: [controllerReferenceTo(set)] },
    spec: { nodeName: 'node-2', containers: [{ name: 'game' }] },
    status: { phase: 'Running', podIP: '192.0.2.1', containerStatuses: [{ name: 'game', state: { running: {} } }] },
  }) as Pod;
  const nowMs = () => api.nowMs;
  const ports = { client: new FakeClient(api.server), nowMs, resultValidMs: 60_000 };
  const review = async (pod: Pod, user?: string): Promise<boolean> => {
    const rest = { clocks: createClocks(nowMs), queryPlayers: async () => ({ players: 1 }) };
    const plugin = createPodRemovalPlugin({ ...ports, ...rest } as unknown as PodRemovalPorts);
    return (await callWebhook(plugin, pod, user)).allowed;
  };
  const run = () => api.list<HookRun>('HookRun')[0]!;
  const reachDeadline = (): void => {
    api.nowMs += 300_000;
    const metricResults = [{ name: run().spec.metrics[0]!.name, phase: 'Successful', measurements: [{ value: '1' }] }];
    api.update(run(), { status: { phase: 'Successful', finishedAt: iso(api.nowMs), metricResults } });
  };
  const updateServer = () => api.update(set, { status: { updateRevision: 'new' } });
  return { api, router, server, cordon, review, run, reachDeadline, updateServer };
}

test.each([
  [30, true],
  [120, false],
])("%i s after the deadline of a router that is still held, the server's update goes: %s", async (seconds, goes) => {
  const { api, router, server, review, run, reachDeadline, updateServer } = setUp();
  router.apply();
  expect(await review(router.pod, ROUTER_USER)).toBe(false);
  const sinceMs = api.nowMs;
  reachDeadline();
  api.nowMs += seconds * 1000;
  expect(await review(router.pod, ROUTER_USER)).toBe(true);
  updateServer();
  expect([await review(server, ROUTER_USER), waitingSinceMsOf(run())]).toEqual([goes, goes ? sinceMs : api.nowMs]);
});

test.each([
  ['begins afterwards gets its own wait', false],
  ['is under way keeps its deadline', true],
])("once a drain has evicted the router, that of the server's node which %s", async (_, isUnderWay) => {
  const { api, router, server, cordon, review, run, reachDeadline } = setUp();
  cordon('node-1');
  cordon('node-2', isUnderWay);
  expect(await review(router.pod)).toBe(false);
  const sinceMs = api.nowMs;
  reachDeadline();
  expect(await review(router.pod)).toBe(true);
  // As the leader does, once the router is gone.
  api.objects.delete(run().metadata.name);
  api.nowMs += 60_000;
  cordon('node-2');
  await review(server);
  expect(waitingSinceMsOf(run())).toBe(isUnderWay ? sinceMs : api.nowMs);
});
