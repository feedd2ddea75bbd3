import { afterEach, expect, test, vi } from 'vitest';
import { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import { OUT_OF_SERVICE_TAINT, PROTECTED_LABEL } from '../../core/compute-node/names.ts';
import { planTolerations } from '../../core/compute-node/pod/evicting-taints.ts';
import { holdPodRef } from '../../core/compute-node/pod/hold-pods.ts';
import { TRIAL_POD } from '../../core/installation/temporal-pods.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { addTolerations } from './tolerations.ts';

const PROTECTED = { [PROTECTED_LABEL]: 'true' };
const UNREACHABLE = 'node.kubernetes.io/unreachable';

let stop: () => void;
afterEach(() => stop());

function tolerating(metadata: Pod['metadata']): Pod {
  const tolerations = [{ key: UNREACHABLE, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }];
  const pod: Pod = { metadata, spec: { nodeName: 'n', containers: [], tolerations }, status: { phase: 'Running' } };
  return { ...pod, spec: { ...pod.spec, tolerations: planTolerations(pod) } };
}

/** Starts the task on a node with Temporal. Returns its first write. */
function firstWrite(labels: Record<string, string>, hold: object | undefined, taints: string[] = []): Promise<unknown> {
  const cache = new ClusterCache();
  const node = { metadata: { name: 'n' }, spec: { taints: taints.map((key) => ({ key, effect: 'NoExecute' })) } };
  vi.spyOn(cache.nodes, 'get').mockReturnValue(node);
  vi.spyOn(cache.pods, 'get').mockReturnValue(hold && tolerating({ ...holdPodRef('n', 'hold'), ...hold }));
  const { promise, resolve } = Promise.withResolvers();
  const client = {
    get: async () => tolerating({ name: TRIAL_POD, labels }),
    patch: async (_type: unknown, _ref: unknown, { body }: { body: Pod }) => resolve(body.metadata.labels),
    delete: async (_type: unknown, { name }: Pod['metadata']) => resolve(`delete ${name}`),
  };
  const clusters = { localUid: 'c', list: () => [{ connection: { uid: 'c', client, cache, isFresh: () => true } }] };
  stop = addTolerations({ client, clusters, log: console } as never, 'own');
  return promise;
}

test('Temporal joins its budget before any cordon', async () => {
  expect(await firstWrite({}, { labels: PROTECTED })).toEqual(PROTECTED);
});

test.for([
  ['has no VMs', undefined],
  ['has passed the cap on drains', { labels: {} }],
] as const)('Temporal leaves its budget on a node that %s', async ([, hold]) => {
  expect(await firstWrite(PROTECTED, hold)).toEqual({ [PROTECTED_LABEL]: null });
});

test('a fence frees Temporal, although the outage has started the timer of taint eviction', async () => {
  expect(await firstWrite({}, { labels: PROTECTED }, [UNREACHABLE, OUT_OF_SERVICE_TAINT])).toBe(`delete ${TRIAL_POD}`);
});
