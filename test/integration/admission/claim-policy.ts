/** The tests of the claim policy, which run on the shared stack and on each Kubernetes version that has policies. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { claimDataOf, isClaimed } from '../../../core/claims/claim.ts';
import {
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  CLAIMED_AT_ANNOTATION,
  JOINS_ANNOTATION,
  MAX_CLAIM_DATA_BYTES,
  MAX_VALUES_BYTES,
  OPEN_LABEL,
  OWN_CLAIM_PREFIXES,
  PLAYERS_CLAIM,
  READY_ANNOTATION,
  SHARED_CLAIM,
  SHARED_CLAIM_PREFIX,
  STATE_LABEL,
  VALUES_ANNOTATION,
} from '../../../crds/api.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { CLAIMANT_ROLE } from '../../../deploy/manifests/claim-policy.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import type { ApiError } from '../../../kubernetes/errors.ts';
import type { Patch, PatchBody } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { createClaimant } from '../../support/claimant.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';

const TIME = '2027-01-05T19:00:00Z';
const IMAGE = { containers: [{ name: 'game', image: 'game:2' }] };
const OWNER = { apiVersion: 'v1', kind: 'ConfigMap', name: 'other', uid: '1' };

const merge = (body: PatchBody): Patch => ({ kind: 'merge', body });
const label = (labels: object): Patch => merge({ metadata: { labels } });
const annotate = (annotations: object): Patch => merge({ metadata: { annotations } });
/** Without a resourceVersion, so only the policy can refuse it. */
const claimMetadata = <T extends string | null>(id: T, time: T) => ({
  labels: { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: id },
  annotations: { [CLAIMED_AT_ANNOTATION]: time },
});
const claim = (id: string | null = 'match-1', time: string | null = TIME): Patch =>
  merge({ metadata: claimMetadata(id, time) });
const RELEASE = label({ [STATE_LABEL]: null, [CLAIM_LABEL]: null });
const withData = (metadata: { annotations: object }, data: string | null) => ({
  ...metadata,
  annotations: { ...metadata.annotations, [CLAIM_DATA_ANNOTATION]: data },
});
const claimWith = (data: string | null): Patch => merge({ metadata: withData(claimMetadata('match-1', TIME), data) });
const releaseWith = (data: string | null): Patch =>
  merge({
    metadata: { labels: { [STATE_LABEL]: null, [CLAIM_LABEL]: null }, annotations: { [CLAIM_DATA_ANNOTATION]: data } },
  });
const SAFE_TO_EVICT = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const DO_NOT_DISRUPT = 'karpenter.sh/do-not-disrupt';
const KEEP_NODE = { [SAFE_TO_EVICT]: 'false', [DO_NOT_DISRUPT]: 'true' };
const RECORD = 'holdfast.dev/autoscaler-annotations';
const claimAnd = (annotations: object): Patch =>
  merge({
    metadata: { ...claimMetadata('match-1', TIME), annotations: { [CLAIMED_AT_ANNOTATION]: TIME, ...annotations } },
  });
/** Each of these characters has two bytes. */
const LARGEST_DATA = 'é'.repeat(MAX_CLAIM_DATA_BYTES / 2);

/** The metadata of a shared pod with these annotations, by the IDs of its claims. */
function sharedBy(values: Record<string, string | null>) {
  const entries = Object.entries(values).map(([id, value]) => [SHARED_CLAIM_PREFIX + id, value] as const);
  const { labels, annotations } = claimMetadata(SHARED_CLAIM, TIME);
  return {
    labels: { ...labels, ...Object.fromEntries(entries.map(([key, value]) => [key, value && ''])) },
    annotations: { ...annotations, ...Object.fromEntries(entries) },
  };
}
const share = (values: Record<string, string | null>): Patch => merge({ metadata: sharedBy(values) });
const withPlaces = (metadata: { labels: object }, places = '2') => ({
  ...metadata,
  labels: { ...metadata.labels, [OPEN_LABEL]: places },
});
const LARGEST_SHARE = `${TIME} ${LARGEST_DATA}`;
const JOIN = { [CLAIMED_AT_ANNOTATION]: '2027-01-05T19:01:00Z', [JOINS_ANNOTATION]: 'match-1 b' };
const joinWith = (annotations: object = {}): Patch => annotate({ ...JOIN, ...annotations });
const withValues = (metadata: { annotations: object }) => ({
  ...metadata,
  annotations: { ...metadata.annotations, [VALUES_ANNOTATION]: '{}' },
});
const NEW_VALUES = { [VALUES_ANNOTATION]: '{"version":1}' };

type Shape =
  | 'free with values'
  | 'claimed with values'
  | 'claimed for players'
  | 'claimed and full'
  | 'claimed and terminating'
  | 'reserved'
  | 'free for two'
  | 'open'
  | 'open and unready'
  | 'open with much data'
  | 'closed'
  | 'free with old data'
  | 'claimed with data'
  | 'evictable'
  | 'evictable by its template'
  | 'bare'
  | 'free'
  | 'retired'
  | 'claimed'
  | 'claimed without a time'
  | 'unready'
  | 'helped and unready'
  | 'pending'
  | 'terminating';

const FREE = { labels: { app: 'match', [STATE_LABEL]: 'free' }, annotations: { note: 'a' } };
const METADATA: Record<Shape, object> = {
  bare: {},
  free: FREE,
  'free with values': withValues(FREE),
  'claimed with values': withValues(claimMetadata('match-1', TIME)),
  'claimed for players': claimMetadata(PLAYERS_CLAIM, TIME),
  'claimed and full': withPlaces(claimMetadata('match-1', TIME), '1'),
  'claimed and terminating': { ...claimMetadata('match-1', TIME), finalizers: ['example.com/keep'] },
  reserved: FREE,
  'free for two': withPlaces(FREE),
  open: withPlaces(sharedBy({ a: TIME })),
  'open and unready': withPlaces(sharedBy({ a: TIME })),
  'open with much data': withPlaces(sharedBy({ a: LARGEST_SHARE, b: LARGEST_SHARE, c: LARGEST_SHARE }), '9'),
  closed: sharedBy({ a: TIME }),
  evictable: { ...FREE, annotations: { [SAFE_TO_EVICT]: 'true', [RECORD]: JSON.stringify(KEEP_NODE) } },
  'evictable by its template': { ...FREE, annotations: { [SAFE_TO_EVICT]: 'true' } },
  'free with old data': withData(FREE, 'old'),
  'claimed with data': withData(claimMetadata('match-1', TIME), 'old'),
  retired: { labels: { [STATE_LABEL]: 'retired' } },
  claimed: claimMetadata('match-1', TIME),
  'claimed without a time': { labels: { [STATE_LABEL]: 'claimed' } },
  unready: FREE,
  'helped and unready': { ...FREE, annotations: { [READY_ANNOTATION]: `True ${TIME} register` } },
  pending: FREE,
  terminating: { ...FREE, finalizers: ['example.com/keep'] },
};

const INVALID_CLAIMS: [string, Shape, Patch, string][] = [
  ['a pod without the label', 'bare', claim(), STATE_LABEL],
  ['a retired pod', 'retired', claim(), STATE_LABEL],
  ['a claimed pod', 'claimed', claim('match-2'), STATE_LABEL],
  ['an unready pod', 'unready', claim(), 'not Ready'],
  ['a pod whose game is unready, although its record lags', 'helped and unready', claim(), 'not Ready'],
  ['a pod without conditions', 'pending', claim(), 'not Ready'],
  ['a terminating pod', 'terminating', claim(), 'terminating'],
  ['without an ID', 'free', claim(null), CLAIM_LABEL],
  ['with an empty ID', 'free', claim(''), CLAIM_LABEL],
  ['without a time', 'free', claim('match-1', null), CLAIMED_AT_ANNOTATION],
  ['with a time that has no zone', 'free', claim('match-1', '2027-01-05T19:00:00'), CLAIMED_AT_ANNOTATION],
  ['again with an invalid time', 'claimed', claim('match-1', '2027-13-05T19:00:00Z'), CLAIMED_AT_ANNOTATION],
  ['with a byte of data too many', 'free', claimWith(`${LARGEST_DATA}a`), 'at most 16384 bytes'],
  ['a full pod by joining it', 'claimed and full', joinWith(), 'cannot be joined'],
  ['a terminating pod by joining it', 'claimed and terminating', joinWith(), 'cannot be joined'],
  ['a share of a pod that has no places', 'free', share({ b: TIME }), OPEN_LABEL],
  ['a share of a closed pod', 'closed', share({ b: TIME }), OPEN_LABEL],
  ['a share too many', 'open', share({ b: TIME, c: TIME }), OPEN_LABEL],
  ['a share of an unready pod', 'open and unready', share({ b: TIME }), 'not Ready'],
  ['no share', 'free for two', share({}), 'needs a label'],
  ["a share that leaves the pod's time behind", 'open', share({ b: '2027-01-05T20:00:00Z' }), CLAIMED_AT_ANNOTATION],
  ['a share with a byte too many', 'open', share({ b: `${LARGEST_SHARE}a` }), 'at most 16384 bytes'],
  ['a share whose data the pod cannot hold', 'open with much data', share({ d: LARGEST_SHARE }), 'at most 65536 bytes'],
];

const FORBIDDEN_CHANGES: [string, Shape, Patch, string][] = [
  ['an image', 'bare', { kind: 'strategic', body: { spec: IMAGE } }, 'spec'],
  [
    'an image along with a claim',
    'free',
    { kind: 'strategic', body: { metadata: claimMetadata('match-1', TIME), spec: IMAGE } },
    'spec',
  ],
  [
    'an image by JSON patch',
    'claimed',
    { kind: 'json', operations: [{ op: 'replace', path: '/spec/containers/0/image', value: 'game:2' }] },
    'spec',
  ],
  ['a new label', 'bare', label({ team: 'red' }), 'label team'],
  ['the value of a label', 'free', label({ app: 'other' }), 'label app'],
  ['all labels', 'free', { kind: 'json', operations: [{ op: 'remove', path: '/metadata/labels' }] }, 'label app'],
  ['a new annotation', 'bare', annotate({ note: '' }), 'annotation note'],
  ['an annotation by removing it', 'free', annotate({ note: null }), 'annotation note'],
  ['the finalizers', 'terminating', merge({ metadata: { finalizers: null } }), 'metadata.finalizers'],
  ['the owners', 'free', merge({ metadata: { ownerReferences: [OWNER] } }), 'metadata.ownerReferences'],
  ['the name prefix', 'free', merge({ metadata: { generateName: 'other-' } }), 'metadata.generateName'],
  ['a pod to free', 'bare', label({ [STATE_LABEL]: 'free' }), STATE_LABEL],
  ['a claimed pod to free', 'claimed', label({ [STATE_LABEL]: 'free' }), STATE_LABEL],
  ['a pod to retired', 'free', label({ [STATE_LABEL]: 'retired' }), STATE_LABEL],
  ['the label of a free pod', 'free', RELEASE, STATE_LABEL],
  ['the label of a retired pod', 'retired', RELEASE, STATE_LABEL],
  ['the ID of a free pod', 'free', label({ [CLAIM_LABEL]: 'match-1' }), CLAIM_LABEL],
  ['the time of a free pod', 'free', annotate({ [CLAIMED_AT_ANNOTATION]: TIME }), CLAIMED_AT_ANNOTATION],
  ['the data of a free pod', 'free', annotate({ [CLAIM_DATA_ANNOTATION]: 'new' }), CLAIM_DATA_ANNOTATION],
  ['a claim by adding data', 'claimed', claimWith('new'), CLAIM_DATA_ANNOTATION],
  ['the data of a claim', 'claimed with data', claimWith('new'), CLAIM_DATA_ANNOTATION],
  ['a claim by removing its data', 'claimed with data', claimWith(null), CLAIM_DATA_ANNOTATION],
  ['safe-to-evict without a claim', 'evictable', annotate({ [SAFE_TO_EVICT]: 'false' }), SAFE_TO_EVICT],
  ['safe-to-evict to another value', 'evictable', claimAnd({ [SAFE_TO_EVICT]: null }), SAFE_TO_EVICT],
  ["a template's safe-to-evict", 'evictable by its template', claimAnd({ [SAFE_TO_EVICT]: 'false' }), SAFE_TO_EVICT],
  ['do-not-disrupt unasked', 'free', claimAnd({ [DO_NOT_DISRUPT]: 'true' }), DO_NOT_DISRUPT],
  ['what it is asked for', 'free', claimAnd({ ...KEEP_NODE, [RECORD]: JSON.stringify(KEEP_NODE) }), RECORD],
  ['the data with a release', 'claimed with data', releaseWith('new'), CLAIM_DATA_ANNOTATION],
  ['the joins of a free pod', 'free', annotate({ [JOINS_ANNOTATION]: 'b' }), JOINS_ANNOTATION],
  ['the log of a free pod', 'free', annotate({ [ALLOCATION_LOG_ANNOTATION]: '{}' }), ALLOCATION_LOG_ANNOTATION],
  ['a closed pod by joining it', 'closed', joinWith(), 'by joining it'],
  ['a reservation by joining it', 'reserved', joinWith({ [CLAIM_DATA_ANNOTATION]: TIME }), 'by joining it'],
  ["the players' claim by joining it", 'claimed for players', joinWith(), 'by joining it'],
  ['an annotation along with a join', 'claimed', joinWith({ note: '' }), 'annotation note'],
  ['the values of a free pod', 'free with values', annotate(NEW_VALUES), VALUES_ANNOTATION],
  ['the values without a join', 'claimed with values', annotate(NEW_VALUES), VALUES_ANNOTATION],
  ['the values of a pod that has none', 'claimed', joinWith(NEW_VALUES), VALUES_ANNOTATION],
  ['the values by removing them', 'claimed with values', joinWith({ [VALUES_ANNOTATION]: null }), VALUES_ANNOTATION],
  [
    'the values beyond their limit',
    'claimed with values',
    joinWith({ [VALUES_ANNOTATION]: 'x'.repeat(2 * MAX_VALUES_BYTES + 1) }),
    VALUES_ANNOTATION,
  ],
  ['a claim to a shared one', 'claimed', label({ [`${SHARED_CLAIM_PREFIX}b`]: '' }), 'other claims'],
  ['a shared pod to one claim', 'open', claim(), 'other claims'],
  ['the places', 'open', label({ [OPEN_LABEL]: '9' }), OPEN_LABEL],
  ['the data of a share', 'open', share({ a: `${TIME} new` }), 'without its label'],
  ['the state of a pod with shares', 'open', RELEASE, 'other claims'],
];

function usePods(getStack: () => Devstack, namespace: string) {
  const clients = {} as Record<'admin' | 'claimant', KubernetesClient>;
  let count = 0;
  /** No scheduler takes the pod, so only the test writes its status. */
  async function createPod(shape: Shape): Promise<Pod> {
    const metadata = { namespace, name: `policy-${count++}`, ...METADATA[shape] };
    const spec = { schedulerName: 'none', containers: [{ name: 'game', image: 'game:1' }] };
    const pod = await clients.admin.create(pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec } as Pod);
    if (shape === 'pending') return pod;
    const ready = !shape.endsWith('unready');
    const containerStatuses = [{ name: 'game', ready, restartCount: 0, image: 'game:1', imageID: '' }];
    const status = { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }], containerStatuses };
    await clients.admin.patch(pods, metadata, merge({ status }), { subresource: 'status' });
    if (shape === 'reserved')
      await clients.admin.patch(pods, metadata, claim(OWN_CLAIM_PREFIXES.reserved + pod.metadata.uid));
    if (shape.endsWith('terminating')) await clients.admin.delete(pods, metadata);
    return pod;
  }
  const send = (user: keyof typeof clients, { metadata }: KubernetesObject, patch: Patch): Promise<Pod | ApiError> =>
    clients[user].patch(pods, metadata, patch).catch((error: ApiError) => error);

  beforeAll(async () => {
    clients.admin = createKubernetesClient({ kubeconfigPath: getStack().kubeconfig });
    clients.claimant = (await createClaimant(getStack(), namespace)).client;
    await eventually(
      'the policy is in force',
      async () => (await send('admin', await createPod('bare'), claim())) instanceof Error,
    );
  });
  afterAll(() => Promise.all(Object.values(clients).map((client) => client.close())));
  return { createPod, send };
}

const refusal = (reason: string, text: string): object => ({ reason, message: expect.stringContaining(text) });

function testClaimData({ createPod, send }: ReturnType<typeof usePods>): void {
  /** Returns the data that the pod has afterwards, or the error. */
  async function write(pod: Pod, patch: Patch): Promise<unknown> {
    const result = await send('claimant', pod, patch);
    return result instanceof Error ? result : claimDataOf(result);
  }

  test('a claimant sets data with a claim, repeats the claim, and removes the data with the release', async () => {
    const pod = await createPod('free');
    for (const patch of [claimWith(LARGEST_DATA), claimWith(LARGEST_DATA), claim()])
      expect(await write(pod, patch)).toBe(LARGEST_DATA);
    expect(await write(pod, releaseWith(null))).toBeUndefined();
  });

  test('a claimant that knows nothing of data can release a pod that has some', async () => {
    expect(await write(await createPod('claimed with data'), RELEASE)).toBe('old');
  });

  test.each(['new', null])('a claim replaces the data of an earlier one with %s', async (data) => {
    expect(await write(await createPod('free with old data'), claimWith(data))).toBe(data ?? undefined);
  });
}

function testJoins({ createPod, send }: ReturnType<typeof usePods>): void {
  test('a claimant changes the values with a claim, and the data too with a join, and releases each part', async () => {
    const pod = await createPod('free with values');
    expect(await send('claimant', pod, claimAnd(NEW_VALUES))).toMatchObject({ metadata: { annotations: NEW_VALUES } });
    const join = { ...JOIN, [CLAIM_DATA_ANNOTATION]: 'new', [VALUES_ANNOTATION]: '{"version":2}' };
    for (const annotations of [join, { [JOINS_ANNOTATION]: 'b' }])
      expect(await send('claimant', pod, annotate(annotations))).toMatchObject({ metadata: { annotations } });
    expect(await send('claimant', pod, RELEASE)).toHaveProperty('metadata.labels', { app: 'match' });
  });
}

export function testClaimPolicy(getStack: () => Devstack, namespace: string): void {
  const { createPod, send } = usePods(getStack, namespace);
  testClaimData({ createPod, send });
  testJoins({ createPod, send });

  test('a claimant claims a free pod, repeats the claim, and releases the pod twice', async () => {
    const pod = await createPod('free');
    for (const time of [TIME, TIME, '2027-01-05T20:00:00.123456+01:00'])
      expect(await send('claimant', pod, claim('match-1', time))).toMatchObject({
        metadata: claimMetadata('match-1', time),
      });
    for (const patch of [RELEASE, RELEASE])
      expect(await send('claimant', pod, patch)).toHaveProperty('metadata.labels', { app: 'match' });
  });

  test('a claim keeps autoscalers away if the pod asks for that, and may be repeated', async () => {
    const pod = await createPod('evictable');
    for (const patch of [claimAnd(KEEP_NODE), claimAnd(KEEP_NODE), RELEASE])
      expect(await send('claimant', pod, patch)).toMatchObject({ metadata: { annotations: KEEP_NODE } });
    expect(await send('claimant', await createPod('evictable'), claim())).toMatchObject({
      metadata: claimMetadata('match-1', TIME),
    });
  });

  test('claimants share a pod up to its places, and release their shares', async () => {
    const pod = await createPod('free for two');
    const results = await Promise.all([...'abcdef'].map((id) => send('claimant', pod, share({ [id]: LARGEST_SHARE }))));
    const [first, last, ...others] = [...'abcdef'].filter((_, index) => !(results[index] instanceof Error));
    expect(others).toEqual([]);
    expect(await send('claimant', pod, label({ [SHARED_CLAIM_PREFIX + first]: null }))).not.toBeInstanceOf(Error);
    const release = label({ [SHARED_CLAIM_PREFIX + last]: null, [STATE_LABEL]: null, [CLAIM_LABEL]: null });
    expect(await send('claimant', pod, release)).toHaveProperty('metadata.labels', { app: 'match', [OPEN_LABEL]: '2' });
  });

  test('of claims that race for a pod, one wins', async () => {
    const pod = await createPod('free');
    const results = await Promise.all([...'abcdefgh'].map((id) => send('claimant', pod, claim(id))));
    expect(results.filter((result) => !(result instanceof Error) && isClaimed(result))).toHaveLength(1);
  });

  test.each(INVALID_CLAIMS)('nobody can claim %s', async (_, shape, patch, text) => {
    const pod = await createPod(shape);
    expect(await send('claimant', pod, patch)).toMatchObject(refusal('invalid', text));
    expect(await send('admin', pod, patch)).toMatchObject(refusal('invalid', text));
  });

  test.each(FORBIDDEN_CHANGES)('a claimant cannot change %s', async (_, shape, patch, text) => {
    expect(await send('claimant', await createPod(shape), patch)).toMatchObject(refusal('forbidden', text));
  });

  test('server-side apply lets a claimant claim, but neither change nor create a pod', async () => {
    const pod = await createPod('free');
    const apply = (name: string, fields: object): Promise<Pod | ApiError> => {
      const body = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { namespace, name, ...claimMetadata('a', TIME) },
        ...fields,
      };
      return send('claimant', body, { kind: 'apply', body, force: true });
    };
    expect(await apply(pod.metadata.name, { spec: IMAGE })).toMatchObject(refusal('forbidden', 'spec'));
    expect(await apply('new', { spec: IMAGE })).toMatchObject({ reason: 'forbidden' });
    expect(await apply(pod.metadata.name, {})).toMatchObject({ metadata: claimMetadata('a', TIME) });
  });

  test.each(Object.keys(METADATA) as Shape[])('other users can update a pod that is %s', async (shape) => {
    const patch = annotate({ other: 'b' });
    expect(await send('admin', await createPod(shape), patch)).toHaveProperty('metadata.annotations.other', 'b');
  });

  test("a namespace's admin can bind the role, and keeps the right to change pods", async () => {
    const kubectl = (...args: string[]) => commandsFor(getStack().env).kubectl(`--namespace=${namespace}`, ...args);
    await kubectl('create', 'rolebinding', 'ada', '--clusterrole=admin', '--user=ada');
    const bind = ['create', 'rolebinding', 'bob', `--clusterrole=${CLAIMANT_ROLE}`, '--user=bob'];
    await eventually('the roles are aggregated', () => kubectl('--as=ada', ...bind));
    const { name } = (await createPod('free')).metadata;
    expect(await kubectl('--as=ada', 'label', 'pod', name, 'team=red')).toContain('labeled');
  });
}
