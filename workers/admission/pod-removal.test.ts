import { afterEach, describe, expect, test, vi } from 'vitest';
import { formatErrorLine } from '../../core/errors.ts';
import { ownerReference } from '../../core/pods/new-pod.ts';
import { STATE_LABEL } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { createClocks } from './clocks.ts';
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
    removalScope: 'all',
    ...settings,
  };
  const plugin = createPodRemovalPlugin(ports as unknown as PodRemovalPorts);
  return (fields = {}) => Promise.resolve(plugin({ ...EVICTION, ...fields }, new AbortController().signal));
}

afterEach(() => vi.useRealTimers());

test('while the API server does not answer, a drain is told to repeat its request, for two minutes', async () => {
  vi.useFakeTimers();
  const review = pluginWith(() => new Promise(() => {}));
  const results = [];
  for (let attempt = 0; attempt < 3; attempt += 1) {
    results.push(review().catch(String));
    await vi.advanceTimersByTimeAsync(60_000);
  }
  const refusal = { allowed: false, isError: true, message: expect.stringContaining('Repeat the request') };
  expect(await Promise.all(results)).toEqual([refusal, refusal, 'Error: no decision within 6 s']);
});

test('a lasting error is left to the failure policy, so that it cannot block every eviction', async () => {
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
  const review = pluginWith(async ({ kind }) => objects[kind] ?? Promise.reject(apiError('notFound')), { create });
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
    const patch = vi.fn(async (..._: unknown[]) => {});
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

describe('with the scope drains', () => {
  const pod = aPod('r1', 'a').build();
  pod.spec.nodeName = 'secret-node';
  pod.metadata.ownerReferences = [ownerReference(aWorkload())];

  function setUp(readNode: () => Promise<object>) {
    const get = vi.fn(({ kind }: { kind: string }) => (kind === 'Pod' ? Promise.resolve(pod) : readNode()));
    const readKinds = () => get.mock.calls.map(([{ kind }]) => kind);
    return { readKinds, review: pluginWith(get, {}, { removalScope: 'drains' }) };
  }

  test('a request cannot claim that the node is cordoned', async () => {
    const { review, readKinds } = setUp(async () => ({ spec: {} }));
    const object = { metadata: { name: 'a' }, spec: { nodeName: 'cordoned', unschedulable: true } };
    expect(await review({ object })).toEqual({ allowed: true });
    expect(readKinds()).toEqual(['Pod', 'Node']);
  });

  test('a deletion is allowed unread', async () => {
    const { review, readKinds } = setUp(async () => ({ spec: { unschedulable: true } }));
    expect(await review({ operation: 'DELETE', subResource: undefined, oldObject: pod })).toEqual({ allowed: true });
    expect(readKinds()).toEqual([]);
  });

  test('an error does not name the node', async () => {
    const problem = 'the pod or its node could not be read';
    const message = `Holdfast could not check whether the pod may be removed (${problem}). Repeat the request.`;
    const { review } = setUp(() => Promise.reject(apiError('unavailable')));
    expect(await review()).toEqual({ allowed: false, isError: true, message });
    const failure = await setUp(() => Promise.reject(new Error('secret-node')))
      .review()
      .catch(formatErrorLine);
    expect(failure).toBe(problem);
  });
});
