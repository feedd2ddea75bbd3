import { describe, expect, test } from 'vitest';
import { RECOVERY_MS } from '../../core/admission/drains.ts';
import { ownerReference } from '../../core/pods/new-pod.ts';
import { CLAIMED_AT_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { createPodRemovalPlugin } from './pod-removal.ts';

const HOOK = { preDeleteUpdateStrategy: { hook: { templateName: 'save' } } };
const EVICTION = {
  uid: '1',
  operation: 'CREATE',
  subResource: 'eviction',
  object: { metadata: { name: 'a' } },
} as const;

/** A drain in a cluster whose machines are wrong by these times. */
function aDrain({ node = 0, server = 0, controller = 0 }, spec: object = HOOK) {
  let elapsedMs = 0;
  const workload = aWorkload(spec);
  const pod = aPod('r1', 'a').build();
  pod.metadata.ownerReferences = [ownerReference(workload)];
  pod.spec.nodeName = 'node-1';
  const objects: Record<string, object | undefined> = {
    Pod: pod,
    GameDeployment: workload,
    Node: { metadata: {}, spec: { unschedulable: true }, status: { conditions: [{ type: 'Ready', status: 'True' }] } },
    HookTemplate: { metadata: { name: 'save' }, spec: { metrics: [] } },
    Namespace: { metadata: {} },
  };
  const client = {
    async get({ kind }: { kind: string }) {
      clocks.onServerTime(NOW + elapsedMs + server);
      return objects[kind] ?? Promise.reject(apiError('notFound'));
    },
    create: async (_: unknown, run: HookRun) => Object.assign(objects, { HookRun: run }),
    delete: async () => undefined,
    patch: async () => pod,
  };
  const clocks = createClocks(
    () => NOW + elapsedMs + node,
    () => elapsedMs,
  );
  const ports = { client, clocks, resultValidMs: 60_000 };
  const plugin = createPodRemovalPlugin(ports as never);
  return {
    pod,
    objects,
    async evictAfter(ms: number) {
      elapsedMs += ms;
      return (await plugin(EVICTION, new AbortController().signal)).allowed;
    },
    passHook() {
      const run = objects.HookRun as HookRun;
      run.status = { phase: 'Successful', finishedAt: iso(NOW + elapsedMs + controller) };
      Object.assign(run.metadata, { managedFields: [{ subresource: 'status', time: iso(NOW + elapsedMs + server) }] });
    },
  };
}

const SKEWS = ['node', 'server', 'controller'].flatMap((name) => [{ [name]: RECOVERY_MS }, { [name]: -RECOVERY_MS }]);

describe.each([{}, ...SKEWS])('with the clocks %j', (skews) => {
  test('a hook that nobody runs is never skipped', async () => {
    const { evictAfter } = aDrain(skews);
    for (const ms of [0, RECOVERY_MS, 100 * RECOVERY_MS]) expect(await evictAfter(ms)).toBe(false);
  });

  test("a hook's result does not count after its time", async () => {
    const { evictAfter, passHook } = aDrain(skews);
    await evictAfter(0);
    passHook();
    expect(await evictAfter(60_000)).toBe(false);
  });

  test('a claim does not expire early', async () => {
    const { evictAfter, pod, objects } = aDrain(skews, { fleet: { maxPods: 1, claimSeconds: 120 }, ...HOOK });
    Object.assign(pod.metadata.labels!, { [STATE_LABEL]: 'claimed' });
    pod.metadata.annotations = { [CLAIMED_AT_ANNOTATION]: iso(NOW) };
    await evictAfter(119_000);
    expect(objects.HookRun).toBeUndefined();
    await evictAfter(1_000 + RECOVERY_MS);
    expect(objects.HookRun).toBeDefined();
  });
});

test.each([RECOVERY_MS, -RECOVERY_MS])(
  "a fresh result counts although the node's clock is off by %i ms",
  async (node) => {
    const { evictAfter, passHook } = aDrain({ node });
    await evictAfter(0);
    passHook();
    expect(await evictAfter(59_000)).toBe(true);
  },
);
