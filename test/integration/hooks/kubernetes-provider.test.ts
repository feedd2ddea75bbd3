/** Tests the `kubernetes` provider against a real API server. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { ProviderCluster } from './provider-cluster.ts';

const CONFIG_MAPS: ResourceType = {
  group: '',
  version: 'v1',
  plural: 'configmaps',
  kind: 'ConfigMap',
  namespaced: true,
};

let cluster: ProviderCluster;
let pod: Pod;

beforeAll(async () => {
  cluster = await ProviderCluster.open([], [CONFIG_MAPS]);
  await cluster.kubectl('create', 'configmap', 'rules');
  await cluster.kubectl('create', 'secret', 'generic', 'hidden', '--from-literal=a=b');
});

afterAll(() => cluster.close());

let count = 0;

beforeEach(async () => {
  count += 1;
  const annotations = { 'game.example/drained': 'yes', plain: 'v' };
  pod = await cluster.client.create(pods, {
    metadata: { name: `p-${count}`, namespace: NAMESPACE, labels: { app: 'lobby' }, annotations },
    spec: { containers: [{ name: 'game', image: 'game:1' }] },
  } as Pod);
});

type Fields = [path: string, value: string][];

const measure = (fn: 'get' | 'patch', fields: Fields, args: Record<string, string> = {}, podUid?: string) =>
  cluster.measure(
    { kubernetes: { function: fn, fields: fields.map(([path, value]) => ({ path, value })) } },
    {
      arguments: { PodName: pod.metadata.name, PodNamespace: NAMESPACE, ...args },
      run: { namespace: NAMESPACE, name: 'run', uid: 'u', podUid },
    },
  );
const readPod = () => cluster.client.get(pods, pod.metadata);

describe('get', () => {
  const table: [title: string, fields: Fields, want: object][] = [
    [
      'two matching annotations',
      [
        ['metadata.annotations.game.example/drained', 'yes'],
        ['metadata.annotations.plain', 'v'],
      ],
      { phase: 'Successful', value: 'yes, v' },
    ],
    [
      'an annotation with a different value',
      [
        ['metadata.annotations.game.example/drained', 'yes'],
        ['metadata.annotations.plain', 'w'],
      ],
      {
        phase: 'Failed',
        message: 'metadata.annotations.plain does not have the expected value',
        value: 'yes, v',
      },
    ],
    [
      'a missing annotation',
      [['metadata.annotations.gone', 'v']],
      { phase: 'Error', message: 'provider.kubernetes.fields[0].path: the object has no metadata.annotations.gone' },
    ],
    ['a label', [['metadata.labels.app', 'lobby']], { phase: 'Successful' }],
    ['a field of the spec', [['spec.containers[0].image', 'game:1']], { phase: 'Successful', value: 'game:1' }],
    ['a field of the status', [['status.phase', 'Running']], { phase: 'Failed', value: 'Pending' }],
    ['a missing field', [['spec.hostIPC.x', 'v']], { phase: 'Error' }],
    ['a prototype property', [['metadata.annotations.constructor', 'v']], { phase: 'Error' }],
  ];
  test.each(table)('%s', async (_title, fields, want) => {
    expect(await measure('get', fields)).toMatchObject(want);
  });

  test('a missing object', async () => {
    const measurement = await measure('get', [['metadata.annotations.plain', 'v']], { PodName: 'nobody' });
    expect(measurement).toMatchObject({
      phase: 'Error',
      message: `provider.kubernetes: Pod ${NAMESPACE}/nobody does not exist`,
    });
  });
});

describe('patch', () => {
  test('rejects an invalid key, updates an existing annotation, and adds one whose key has a slash', async () => {
    const measurement = await measure('patch', [
      ['metadata.annotations.plain', 'new "quoted" /~1'],
      ['metadata.annotations.game.example/a~1b', 'odd'],
    ]);
    expect(measurement).toMatchObject({
      phase: 'Error',
      message: 'provider.kubernetes.fields[1].path: "game.example/a~1b" is not a key of annotations',
    });
    expect((await readPod()).metadata.annotations?.plain).toBe('v');
    const good = await measure('patch', [
      ['metadata.annotations.plain', 'new "quoted" /~1'],
      ['metadata.annotations.game.example/state', '{"a":"b"}'],
      ['metadata.labels.drained', 'true'],
    ]);
    expect(good.phase).toBe('Successful');
    expect((await readPod()).metadata).toMatchObject({
      annotations: { plain: 'new "quoted" /~1', 'game.example/state': '{"a":"b"}', 'game.example/drained': 'yes' },
      labels: { app: 'lobby', drained: 'true' },
    });
  });

  test('adds the first annotation to a pod', async () => {
    await cluster.kubectl('annotate', 'pod', pod.metadata.name, 'plain-', 'game.example/drained-');
    expect((await measure('patch', [['metadata.annotations.first', 'v']])).phase).toBe('Successful');
    expect((await readPod()).metadata.annotations).toEqual({ first: 'v' });
  });

  test('returns Error and writes nothing if the API server rejects the patch', async () => {
    const measurement = await measure('patch', [['metadata.labels.drained', 'not a label value!']]);
    expect(measurement).toMatchObject({ phase: 'Error', message: expect.stringContaining(`Pod ${NAMESPACE}/`) });
    expect((await readPod()).metadata.resourceVersion).toBe(pod.metadata.resourceVersion);
  });
});

describe('arguments cannot reach other objects', () => {
  const rejected: [title: string, given: Record<string, string>, message: string][] = [
    [
      'another namespace',
      { PodNamespace: 'kube-system' },
      `PodNamespace is not ${NAMESPACE}, the namespace of the HookRun`,
    ],
    ['a path', { PodName: '../secrets/hidden' }, 'PodName is "../secrets/hidden", which is not a valid object name'],
    ['the collection', { PodName: '..' }, 'which is not a valid object name'],
    ['a query', { PodName: 'p?dryRun=All' }, 'which is not a valid object name'],
    ['an empty name', { PodName: '' }, 'PodName has no value'],
    ['a Secret', { PodName: 'hidden', Kind: 'Secret', Version: 'v1' }, 'may not access objects of "v1/Secret"'],
    [
      'a kind that is not allowed',
      { Kind: 'Deployment', Group: 'apps', Version: 'v1' },
      'of "apps/v1/Deployment" in this',
    ],
  ];
  test.each(rejected)('%s', async (_title, args, message) => {
    const measurement = await measure('get', [['metadata.name', 'x']], args);
    expect(measurement).toMatchObject({ phase: 'Error', message: expect.stringContaining(message) });
  });

  test('accepts a kind that the installation allows', async () => {
    const measurement = await measure('patch', [['metadata.annotations.a', 'v']], {
      PodName: 'rules',
      Kind: 'ConfigMap',
    });
    expect(measurement.phase).toBe('Successful');
    expect(
      (await cluster.client.get(CONFIG_MAPS, { namespace: NAMESPACE, name: 'rules' })).metadata.annotations,
    ).toEqual({
      a: 'v',
    });
  });

  test('rejects a different pod with the same name', async () => {
    const fields: Fields = [['metadata.annotations.plain', 'v']];
    expect((await measure('get', fields, {}, pod.metadata.uid)).phase).toBe('Successful');
    const measurement = await measure('patch', fields, {}, 'another-uid');
    expect(measurement).toMatchObject({
      phase: 'Error',
      message: expect.stringContaining('is not the pod that this hook was started for'),
    });
    expect((await readPod()).metadata.resourceVersion).toBe(pod.metadata.resourceVersion);
  });
});
