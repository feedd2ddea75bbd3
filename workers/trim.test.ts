import { describe, expect, it } from 'vitest';
import { CONTROLLER_INDEX, NODE_INDEX, ORPHAN_INDEX, podIndexes, type Stores } from '../activities/ports.ts';
import { summarizeNodes } from '../activities/workload/sources.ts';
import { buildLoaderJob } from '../core/prewarm/image-loader.ts';
import { NODE_DELETION_COST_ANNOTATION, ZONE_LABEL } from '../core/well-known-keys.ts';
import { API_VERSION } from '../crds/api.ts';
import type { ReplicaSet } from '../crds/deployment.ts';
import type { ImageLoader } from '../crds/image-loader.ts';
import type { Node, OwnerReference, Pod } from '../crds/kubernetes.ts';
import { ObjectStore } from '../kubernetes/store.ts';
import { aPod } from '../test/support/fixtures/pods.ts';
import { podSimilarityKey, trimNode, trimPod, trimReplicaSet, trimRevision } from './trim.ts';

const controller = (apiVersion: string, kind: string): OwnerReference[] => [
  { apiVersion, kind, name: 'owner', uid: 'uid-owner', controller: true },
];
const DAEMON_SET = controller('apps/v1', 'DaemonSet');
const GAME_DEPLOYMENT = controller(API_VERSION, 'GameDeployment');

const podOf = (ownerReferences: OwnerReference[], resourceVersion = '100'): Pod =>
  aPod('r1', 'lobby-a')
    .with(({ metadata }) => Object.assign(metadata, { ownerReferences, resourceVersion }))
    .build();

describe('pods', () => {
  it('keeps only the identity and owner of a DaemonSet pod', () => {
    const identity = { name: 'lobby-a', namespace: 'default', uid: 'uid-lobby-a', resourceVersion: '100' };
    const trimmed = { metadata: { ...identity, ownerReferences: DAEMON_SET }, spec: { containers: [] } };
    expect([trimPod(podOf(DAEMON_SET)), trimPod(trimmed)]).toEqual([trimmed, trimmed]);
  });

  it.each([
    ['a workload pod', GAME_DEPLOYMENT],
    ['an orphan', []],
  ])('keeps %s whole', (_title, owners) => {
    expect(trimPod(podOf(owners))).toEqual(podOf(owners));
  });

  it('a running pod shares its spec and conditions, even if the oldest pod of its revision is pending', () => {
    const store = new ObjectStore<Pod>({ trim: trimPod, similarityKey: podSimilarityKey });
    const pending = { ...aPod('r1', 'lobby-p').build(), status: { phase: 'Pending' as const } };
    for (const pod of [pending, aPod('r1', 'lobby-a').build(), aPod('r1', 'lobby-b').build()])
      store.apply('ADDED', pod);
    const [, first, second] = store.list();
    expect(second).toEqual(aPod('r1', 'lobby-b').build());
    expect(second?.spec).toBe(first?.spec);
    expect(second?.status?.conditions).toBe(first?.status?.conditions);
  });

  it('offers a pod for adoption only once its other controller has released it', () => {
    const store = new ObjectStore<Pod>({ ...podIndexes, trim: trimPod });
    const found = () => [store.in('default').byIndex(ORPHAN_INDEX), store.byClusterIndex(NODE_INDEX, 'node-1')];
    store.apply('ADDED', podOf(DAEMON_SET));
    expect(found()).toEqual([[], []]);
    store.apply('MODIFIED', podOf([], '101'));
    expect(found()).toEqual([[podOf([], '101')], [podOf([], '101')]]);
    expect(store.in('default').byIndex(CONTROLLER_INDEX, 'uid-owner')).toEqual([]);
  });
});

describe('nodes', () => {
  const aNode = (): Node =>
    ({
      metadata: {
        name: 'node-1',
        labels: { [ZONE_LABEL]: 'a', pool: 'games' },
        annotations: { [NODE_DELETION_COST_ANNOTATION]: '5', 'csi.volume.kubernetes.io/nodeid': '{}' },
      },
      spec: { podCIDR: '10.0.0.0/24', taints: [{ key: 'dedicated', effect: 'NoExecute' }] },
      status: {
        conditions: [
          { type: 'DiskPressure', status: 'False' },
          { type: 'Ready', status: 'True', message: 'kubelet is posting ready status' },
        ],
        images: [{ names: ['game:1'] }],
        nodeInfo: { kubeletVersion: 'v1.31.4', osImage: 'Debian' },
      },
    }) as Node;

  it('drops the images, other conditions and other annotations', () => {
    expect(JSON.stringify(trimNode(aNode()))).not.toMatch(/game:1|DiskPressure|csi|podCIDR|posting|Debian/);
    expect(trimNode(trimNode(aNode()))).toEqual(trimNode(aNode()));
  });

  it('keeps what the planner reads', () => {
    const nodes = new ObjectStore<Node>({ trim: trimNode });
    nodes.apply('ADDED', aNode());
    expect(summarizeNodes({ nodes } as unknown as Stores, [podOf([])])).toEqual({
      'node-1': { ready: true, imageKeys: expect.any(String), deletionCost: '5', zone: 'a', kubeletVersion: 'v1.31.4' },
    });
  });

  it.each([
    ['games', [{ key: 'dedicated', operator: 'Exists' }], ['node-1']],
    ['games', [], []],
    ['web', [{ key: 'dedicated', operator: 'Exists' }], []],
  ])('an ImageLoader for the pool %s that tolerates %j selects %j', (pool, tolerations, expected) => {
    const spec = { images: ['game:2'], nodeSelector: { matchLabels: { pool } }, tolerations };
    const loader = { metadata: { name: 'next' }, spec } as unknown as ImageLoader;
    expect(buildLoaderJob(loader, [trimNode(aNode())], []).nodes).toEqual(expected);
  });
});

it.each([
  ['DaemonSet', DAEMON_SET, false],
  ['GameDeployment', GAME_DEPLOYMENT, true],
  ['nothing', [], true],
])('a revision controlled by %s', (_title, ownerReferences, hasData) => {
  const trimmed = trimRevision({ metadata: { name: 'r1', ownerReferences }, revision: 1, data: {} });
  expect([trimmed.metadata.name, 'data' in trimmed]).toEqual(['r1', hasData]);
});

it.each([
  ['Rollout', controller('argoproj.io/v1alpha1', 'Rollout'), false],
  ['Deployment', controller('apps/v1', 'Deployment'), true],
  ['nothing', [], true],
])('a ReplicaSet controlled by %s', (_title, ownerReferences, hasSpec) => {
  const trimmed = trimReplicaSet({ metadata: { name: 'web-1', ownerReferences }, spec: {} } as ReplicaSet);
  expect([trimmed.metadata.ownerReferences, 'spec' in trimmed]).toEqual([ownerReferences, hasSpec]);
});
