import { describe, expect, test, vi } from 'vitest';
import { buildAnswerPatch } from '../../core/players/label.ts';
import { ownerReference } from '../../core/pods/new-pod.ts';
import { PLAYERS_LABEL, RESTART_REQUESTED_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { createPodRemovalPlugin } from './pod-removal.ts';

const EVICTION = {
  uid: '1',
  operation: 'CREATE',
  subResource: 'eviction',
  object: { metadata: { name: 'a' } },
} as const;

function pluginWith(
  get: (type: { kind: string }) => Promise<unknown>,
  writes: object = {},
  settings: Partial<PodRemovalPorts> = {},
) {
  const ports = {
    client: { get, ...writes },
    log: { warn: () => {} },
    nowMs: () => Date.now(),
    clocks: createClocks(() => Date.now()),
    trustsRequests: true,
    ...settings,
  };
  const plugin = createPodRemovalPlugin(ports as unknown as PodRemovalPorts);
  return (fields = {}) => Promise.resolve(plugin({ ...EVICTION, ...fields }, new AbortController().signal));
}

test('a failed read is no permission', async () => {
  await expect(pluginWith(() => Promise.reject(new Error('forbidden')))()).rejects.toThrow('forbidden');
});

test.each([
  ['allows the removal if the namespace has just been deleted', iso(NOW), { allowed: true }],
  ['is an error in any other namespace', undefined, { allowed: false, isError: true }],
])('a forbidden HookRun %s', async (_title, deletionTimestamp, response) => {
  const workload = aWorkload({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } });
  const pod = aPod('r1').build();
  pod.metadata.ownerReferences = [ownerReference(workload)];
  pod.spec.nodeName = 'node-1';
  const objects: Record<string, object> = {
    Pod: pod,
    GameDeployment: workload,
    Node: { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
    HookTemplate: { metadata: { name: 'drain' }, spec: { metrics: [] } },
    Namespace: { metadata: {} },
  };
  const create = vi.fn(async () => {
    objects.Namespace = { metadata: { deletionTimestamp } };
    throw apiError('forbidden');
  });
  const review = pluginWith(async ({ kind }) => objects[kind] ?? Promise.reject(apiError('notFound')), {
    create,
    patch: async () => pod,
  });
  expect(await review()).toMatchObject(response);
  expect(create).toHaveBeenCalledOnce();
});

describe('a pod of a fleet', () => {
  const workload = aWorkload({ fleet: { maxPods: 9 } });
  const podThatIs = (state: string, resourceVersion = '1'): Pod =>
    aPod('r1', 'a')
      .with(({ metadata }) => Object.assign(metadata, { resourceVersion, ownerReferences: [ownerReference(workload)] }))
      .with(({ metadata }) => Object.assign(metadata.labels!, { [STATE_LABEL]: state }))
      .build();

  function setUp(state: string) {
    const objects: Record<string, object | undefined> = {
      Pod: podThatIs(state),
      GameDeployment: workload,
      Node: { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
      Namespace: { metadata: {} },
    };
    const patch = vi.fn(async (..._: unknown[]): Promise<unknown> => objects.Pod);
    const review = pluginWith(async ({ kind }) => objects[kind] ?? Promise.reject(apiError('notFound')), { patch });
    return { objects, patch, review };
  }

  test.each([
    ['is claimed', podThatIs('claimed', '2'), false, ['1']],
    ['changes otherwise', podThatIs('free', '2'), true, ['1', '2']],
    ['is retired by another request', podThatIs('retired', '2'), true, ['1']],
    ['is deleted', undefined, true, ['1']],
  ])('is read again if it %s during the review', async (_, changed, allowed, versions) => {
    const { objects, patch, review } = setUp('free');
    patch.mockImplementationOnce(async () => {
      objects.Pod = changed;
      throw apiError(changed === undefined ? 'notFound' : 'conflict');
    });
    expect(await review()).toMatchObject({ allowed });
    expect(patch.mock.calls.map((call) => call[2])).toMatchObject(
      versions.map((resourceVersion) => ({
        body: { metadata: { resourceVersion, labels: { [STATE_LABEL]: 'retired' } } },
      })),
    );
  });

  test.each(['forbidden', 'conflict', 'unavailable'] as const)(
    'stays if retiring it keeps failing: %s',
    async (reason) => {
      const { patch, review } = setUp('free');
      patch.mockRejectedValue(apiError(reason));
      expect(await review()).toEqual({
        allowed: false,
        isError: true,
        message: expect.stringContaining('could not be retired'),
      });
    },
  );

  test('a dry run retires nothing, and warns of a claim', async () => {
    const { patch, review } = setUp('free');
    expect(await review({ dryRun: true })).toEqual({ allowed: true });
    expect(patch).not.toHaveBeenCalled();
    expect(await setUp('claimed').review({ dryRun: true })).toEqual({
      allowed: true,
      warning: expect.stringContaining('claimed'),
    });
  });

  test('a claim does not hold up the deletion of its namespace', async () => {
    const { objects, review } = setUp('claimed');
    objects.Namespace = { metadata: { deletionTimestamp: iso(NOW) } };
    expect(await review()).toEqual({ allowed: true });
  });
});

describe('a request that anybody could have sent', () => {
  const HOOK = { preDeleteUpdateStrategy: { hook: { templateName: 'save' } } };
  const PLAYERS = { players: { protocol: 'HTTP', port: 8080 } } as const;
  const FLEET = { fleet: { maxPods: 9 } };
  const READY = { conditions: [{ type: 'Ready', status: 'True' }] };

  function setUp(spec: object, labels: Record<string, string> = {}, players = 0) {
    const workload = aWorkload(spec);
    const pod = aPod('r1', 'a').build();
    Object.assign(pod.metadata, { ownerReferences: [ownerReference(workload)], annotations: {} });
    Object.assign(pod.metadata.labels!, labels);
    Object.assign(pod.status!, { podIP: '127.0.0.1' });
    pod.spec.nodeName = 'node-1';
    Object.assign(pod.spec.containers[0]!, { ports: [{ containerPort: 8080 }] });
    if (players > 0) Object.assign(pod, merge(pod, buildAnswerPatch({ ...pod }, workload, { state: 'occupied' }, 0)));
    const node = { metadata: {}, spec: {}, status: READY };
    const objects: Record<string, object> = {
      Pod: pod,
      GameDeployment: workload,
      Node: node,
      HookTemplate: { metadata: { name: 'save' }, spec: { metrics: [] } },
      Namespace: { metadata: {} },
    };
    const writes = { patch: vi.fn(async () => pod), create: vi.fn(async () => ({})) };
    const review = pluginWith(async ({ kind }) => objects[kind] ?? Promise.reject(apiError('notFound')), writes, {
      trustsRequests: false,
      resultValidMs: 60_000,
      queryPlayers: async () => ({ players }),
    });
    const remove = () => review({ operation: 'DELETE', subResource: undefined, oldObject: pod });
    return { pod, node, workload, ...writes, evict: review, remove };
  }
  const namesCommands = {
    allowed: false,
    message: expect.stringMatching(/restart --pod a -n .*restart --pod a -n \S+ --force( --skip-hook)?$/),
  };

  test.each([
    ['a hook', HOOK, {}, 0],
    ['players', PLAYERS, { [PLAYERS_LABEL]: 'occupied' }, 7],
    ['a claim', FLEET, { [STATE_LABEL]: 'claimed' }, 0],
    ['an offer and a hook', { ...FLEET, ...HOOK }, { [STATE_LABEL]: 'free' }, 0],
  ])('writes nothing for a server with %s, tells no count, and names the commands', async (_, spec, labels, count) => {
    const { evict, remove, patch, create } = setUp(spec, labels, count);
    const object = { metadata: { name: 'a' }, spec: { nodeName: 'cordoned', unschedulable: true } };
    const responses = [await evict({ object }), await remove()];
    expect(responses).toMatchObject([namesCommands, namesCommands]);
    expect(JSON.stringify(responses)).not.toContain('7');
    expect([patch.mock.calls, create.mock.calls]).toEqual([[], []]);
  });

  test.each(['empty', 'occupied', 'silent'])(
    'removes an empty server at once, although it is labeled %s',
    async (label) => {
      const { evict, remove, create } = setUp(PLAYERS, { [PLAYERS_LABEL]: label });
      expect([await evict(), await remove()]).toMatchObject([{ allowed: true }, { allowed: true }]);
      expect(create).not.toHaveBeenCalled();
    },
  );

  test('deletes an offered server, but does not evict it, because only a deletion is reviewed again after a claim', async () => {
    const { evict, remove, patch } = setUp(FLEET, { [STATE_LABEL]: 'free' });
    expect([await evict(), await remove()]).toMatchObject([namesCommands, { allowed: true }]);
    expect(patch).not.toHaveBeenCalled();
  });

  const taint = (timeAdded?: string) => ({ taints: [{ key: 'broken', effect: 'NoExecute', timeAdded }] });
  const tolerate = (pod: Pod, tolerationSeconds?: number) =>
    Object.assign(pod.spec, { tolerations: [{ operator: 'Exists', tolerationSeconds }] });
  const ago = (seconds: number) => iso(Date.now() - seconds * 1000);
  const ASKED = { type: 'DisruptionTarget', status: 'True', reason: 'DeletionByTaintManager' };
  const DELETED = { deletionTimestamp: iso(NOW) };

  test.each<[string, number, (objects: ReturnType<typeof setUp>) => unknown]>([
    ['a cordon', 1, ({ node }) => Object.assign(node.spec, { unschedulable: true })],
    [
      'a request to restart',
      1,
      ({ pod }) => (pod.metadata.annotations![RESTART_REQUESTED_ANNOTATION] = pod.metadata.uid!),
    ],
    ['that request in a template', 0, ({ pod }) => (pod.metadata.annotations![RESTART_REQUESTED_ANNOTATION] = 'other')],
    ['a deleted workload', 1, ({ workload }) => Object.assign(workload.metadata, DELETED)],
    [
      'a workload that orphans',
      0,
      ({ workload }) => Object.assign(workload.metadata, DELETED, { finalizers: ['orphan'] }),
    ],
    ['a NoExecute taint', 1, ({ node }) => Object.assign(node.spec, taint())],
    ['a tolerated taint', 0, ({ node, pod }) => [Object.assign(node.spec, taint(ago(600))), tolerate(pod)]],
    ['a taint within its time', 0, ({ node, pod }) => [Object.assign(node.spec, taint(ago(200))), tolerate(pod, 300)]],
    ['a taint past its time', 1, ({ node, pod }) => [Object.assign(node.spec, taint(ago(301))), tolerate(pod, 300)]],
    ['a taint without a time', 0, ({ node, pod }) => [Object.assign(node.spec, taint()), tolerate(pod, 300)]],
    [
      'that taint once its eviction is tried',
      1,
      ({ node, pod }) => [
        Object.assign(node.spec, taint()),
        tolerate(pod, 300),
        pod.status!.conditions!.push(ASKED as never),
      ],
    ],
  ])('is refused beside %s, and starts %i hooks', async (_, hooks, change) => {
    const objects = setUp(HOOK);
    change(objects);
    expect(await objects.remove()).toMatchObject({ allowed: false });
    expect(objects.create).toHaveBeenCalledTimes(hooks);
  });
});
