import { describe, expect, test } from 'vitest';
import { claimDataOf } from '../../../core/claims/claim.ts';
import { SAFE_TO_EVICT_ANNOTATION } from '../../../core/well-known-keys.ts';
import {
  AUTOSCALER_ANNOTATIONS,
  CLAIM_DATA_ANNOTATION,
  CLAIM_LABEL,
  JOINS_ANNOTATION,
  LEAVING_LABEL,
  STATE_LABEL,
} from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { ApiError, type ApiErrorReason } from '../../../kubernetes/errors.ts';
import { safeToEvictOf } from '../../../test/support/fixtures/claims.ts';
import { aPod, aWorkload } from '../../../test/support/fixtures/pods.ts';
import { claimPod, unclaimPods } from './claim.ts';
import { toClaim } from './describe.ts';

const REF = { namespace: 'default', name: 'lobby' };
const failure = (reason: ApiErrorReason, status?: number) => new ApiError(reason, { reason, status, sent: true });

function pod(name: string, { node = 'a', claim = '', owner = 'uid-lobby', labels = {} } = {}): Pod {
  const built = aPod('r1', name).node(node).build();
  Object.assign(built.metadata.labels!, claim ? { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: claim } : FREE, labels);
  built.metadata.ownerReferences = [
    { apiVersion: 'v1', kind: 'GameDeployment', name: '', uid: owner, controller: true },
  ];
  return built;
}
const FREE = { [STATE_LABEL]: 'free' };

/** Each fault replaces one patch, and may call `apply`. */
function serve(pods: Pod[], workload: GameDeployment = aWorkload({ fleet: { maxPods: 9 } })) {
  const server = { faults: [] as ((apply: () => Pod) => Pod)[], mayPatch: true, patched: [] as string[] };
  const matches = ({ metadata: { labels = {} } }: Pod, selector: string) =>
    selector.includes(' in ') ||
    selector.split(',').every((term) => labels[term.split('=')[0]!] === (term.split('=')[1] ?? ''));
  const client = {
    get: async ({ kind }: { kind: string }, { name }: { name: string }) =>
      kind === 'Pod' ? structuredClone(pods.find(({ metadata }) => metadata.name === name)) : workload,
    create: async () => ({ status: { allowed: server.mayPatch } }),
    list: async (_: unknown, { labelSelector }: { labelSelector: string }) => ({
      items: structuredClone(pods.filter((each) => matches(each, labelSelector))),
    }),
    async patch(_: unknown, { name }: { name: string }, { body }: { body: Pod }) {
      server.patched.push(name);
      const apply = () => {
        const found = pods.find(({ metadata }) => metadata.name === name)!;
        if (found.metadata.resourceVersion !== body.metadata.resourceVersion) throw failure('conflict', 409);
        Object.assign(found.metadata.labels!, body.metadata.labels);
        const annotations = Object.entries({ ...found.metadata.annotations, ...body.metadata.annotations });
        found.metadata.annotations = Object.fromEntries(annotations.filter(([, value]) => value !== null));
        found.metadata.resourceVersion += '1';
        return structuredClone(found);
      };
      return server.faults.shift()?.(apply) ?? apply();
    },
  } as unknown as KubernetesClient;
  const holders = (id: string) =>
    pods.filter(({ metadata }) => metadata.labels?.[CLAIM_LABEL] === id).map(({ metadata }) => metadata.name);
  return Object.assign(server, { client, holders });
}

const fail = (reason: ApiErrorReason, status?: number) => (): never => {
  throw failure(reason, status);
};
const loseResponse = (apply: () => Pod): never => {
  apply();
  throw failure('network');
};

describe('claimPod', () => {
  test('takes any free pod of the fullest nodes, and no pod of another workload', async () => {
    const taken = new Set<string>();
    for (let round = 0; round < 100; round += 1) {
      const { client } = serve([
        ...[pod('a-0', { claim: 'x' }), pod('a-1'), pod('a-2', { owner: 'other' })],
        ...[pod('b-0', { node: 'b', claim: 'y' }), pod('b-1', { node: 'b' })],
        ...[pod('c-0', { node: 'c', claim: 'm', owner: 'other' }), pod('c-1', { node: 'c' })],
      ]);
      taken.add((await claimPod(client, REF, 'm')).pod.metadata.name);
    }
    expect([...taken].sort()).toEqual(['a-1', 'b-1']);
  });

  test('returns a live claim without a write, even after spec.fleet was removed', async () => {
    const server = serve([pod('p-0'), pod('p-1', { claim: 'm' })], aWorkload());
    expect(await claimPod(server.client, REF, 'm')).toMatchObject({ pod: { metadata: { name: 'p-1' } }, isNew: false });
    await expect(claimPod(server.client, REF, 'n')).rejects.toThrow('gamedeployment/lobby has no spec.fleet');
    expect(server.patched).toEqual([]);
  });

  test('does not return a claim whose pod has ended', async () => {
    const ended = pod('p-0', { claim: 'm' });
    ended.status!.phase = 'Succeeded';
    expect((await claimPod(serve([ended, pod('p-1')]).client, REF, 'm')).pod.metadata.name).toBe('p-1');
  });

  test.each([
    ['a lost response', [loseResponse]],
    ['a lost request', [fail('timeout', 504)]],
    ['a lost response and throttling', [loseResponse, fail('tooManyRequests', 429)]],
  ])('stays with its pod after %s', async (_, faults) => {
    const server = serve([pod('p-0'), pod('p-1'), pod('p-2')]);
    server.faults.push(...faults);
    const { pod: claimed, isNew } = await claimPod(server.client, REF, 'm');
    expect(isNew).toBe(true);
    expect(server.holders('m')).toEqual([claimed.metadata.name]);
    expect(new Set(server.patched).size).toBe(1);
  });

  test('says so if the outcome stays unknown', async () => {
    const server = serve([pod('p-0'), pod('p-1')]);
    server.faults.push(...Array(4).fill(fail('network')));
    await expect(claimPod(server.client, REF, 'm')).rejects.toThrow('Repeat the command with the same ID');
    expect(new Set(server.patched).size).toBe(1);
  });

  test('takes another pod after a refusal, and reports the refusal if none is left', async () => {
    const server = serve([pod('p-0'), pod('p-1')]);
    server.faults.push(fail('invalid', 422));
    await claimPod(server.client, REF, 'm');
    expect(server.patched.toSorted()).toEqual(['p-0', 'p-1']);
    server.faults.push(fail('forbidden', 403));
    await expect(claimPod(server.client, REF, 'n')).rejects.toMatchObject({ reason: 'forbidden' });
  });

  test.each([
    [[], 'false'],
    [[fail('forbidden', 403)], undefined],
  ])('keeps the autoscaler away, unless a policy refuses that (%#)', async (faults, value) => {
    const free = pod('p-0');
    free.metadata.annotations = { [AUTOSCALER_ANNOTATIONS]: JSON.stringify({ [SAFE_TO_EVICT_ANNOTATION]: 'false' }) };
    const server = serve([free]);
    server.faults.push(...faults);
    expect(safeToEvictOf((await claimPod(server.client, REF, 'm')).pod)).toBe(value);
  });

  test('stops at once without the permission', async () => {
    const server = Object.assign(serve([pod('p-0'), pod('p-1')]), { mayPatch: false });
    server.faults.push(fail('forbidden', 403));
    await expect(claimPod(server.client, REF, 'm')).rejects.toThrow('holdfast-claimant');
    expect(server.patched).toHaveLength(1);
  });

  test('gives up after many conflicts', async () => {
    const server = serve([pod('p-0')]);
    server.faults.push(...Array(100).fill(fail('conflict', 409)));
    await expect(claimPod(server.client, REF, 'm')).rejects.toMatchObject({ exitCode: 3 });
  });

  test.each([
    [1, 'its claims have reached spec.fleet.maxPods, 1 (FleetFull)'],
    [2, 'no new pod is offered yet. It is not Ready: No port (HostPortUnavailable)'],
  ])('says why no pod is free with maxPods %i', async (maxPods, why) => {
    const conditions = [{ type: 'Ready', status: 'False', reason: 'HostPortUnavailable', message: 'No port' }];
    const workload = { ...aWorkload({ fleet: { maxPods } }), status: { conditions } } as GameDeployment;
    await expect(claimPod(serve([pod('p-0', { claim: 'x' })], workload).client, REF, 'm')).rejects.toMatchObject({
      message: `gamedeployment/lobby has no free pod: ${why}`,
      exitCode: 3,
    });
  });
});

describe('selectors', () => {
  const leaving = { [LEAVING_LABEL]: 'true' };
  const fleet = () => [
    pod('busy', { claim: 'x' }),
    pod('v1-packed', { labels: { v: '1' } }),
    pod('v1-alone', { node: 'b', labels: { v: '1' } }),
    pod('v1-leaving', { labels: { v: '1', ...leaving } }),
    pod('v2', { node: 'c', labels: { v: '2' } }),
    pod('v2-leaving', { labels: { v: '2', ...leaving } }),
    pod('v3', { node: 'd', labels: { v: '3' } }),
  ];

  test('decide before the packing of nodes, and after the leaving label', async () => {
    const { client } = serve(fleet());
    const claim = (id: string) => claimPod(client, REF, id, { selectors: ['v=2', 'v=1'] });
    for (const name of ['v2', 'v1-packed', 'v1-alone', 'v2-leaving', 'v1-leaving'])
      expect((await claim(name)).pod.metadata.name).toBe(name);
    await expect(claim('last')).rejects.toMatchObject({
      message: 'gamedeployment/lobby has no free pod that matches "v=2" or "v=1": 1 with other labels is free',
      exitCode: 3,
    });
    expect((await claimPod(client, REF, 'any', { selectors: ['v=2', ''] })).pod.metadata.name).toBe('v3');
    await expect(claim('none')).rejects.toThrow('has no free pod: no new pod is offered yet');
  });

  test('are not needed to avoid a leaving node, however full it is', async () => {
    const { client } = serve([pod('busy', { claim: 'x' }), pod('a', { labels: leaving }), pod('b', { node: 'b' })]);
    for (const name of ['b', 'a']) expect((await claimPod(client, REF, name)).pod.metadata.name).toBe(name);
  });
});

describe('the data of a claim', () => {
  test('is written with the claim, must not differ in a repeat, and ends with it', async () => {
    const pods = [pod('p-0')];
    const { client, patched } = serve(pods);
    for (const data of ['harbor', 'harbor', undefined])
      expect(claimDataOf((await claimPod(client, REF, 'm', { data })).pod)).toBe('harbor');
    await expect(claimPod(client, REF, 'm', { data: 'desert' })).rejects.toThrow('with other data');
    expect(patched).toHaveLength(1);
    await unclaimPods(client, REF, 'm');
    expect(claimDataOf(pods[0]!)).toBeUndefined();
  });

  test('is not inherited', async () => {
    const used = pod('p-0');
    used.metadata.annotations = { [CLAIM_DATA_ANNOTATION]: 'old' };
    expect(claimDataOf((await claimPod(serve([used]).client, REF, 'm')).pod)).toBeUndefined();
  });
});

describe('unclaimPods', () => {
  test('unclaims each pod of the ID, also after a conflict and a lost response', async () => {
    const server = serve([pod('p-0', { claim: 'm' }), pod('p-1', { claim: 'm' }), pod('p-2', { claim: 'x' })]);
    server.faults.push(fail('conflict', 409), loseResponse);
    expect(await unclaimPods(server.client, REF, 'm')).toEqual({ pods: ['p-0', 'p-1'] });
    expect([server.holders('m'), server.holders('x')]).toEqual([[], ['p-2']]);
    expect(await unclaimPods(server.client, REF, 'm')).toEqual({ pods: [] });
  });

  test('says which IDs still hold a joined pod', async () => {
    const joined = pod('p-0', { claim: 'm' });
    joined.metadata.annotations = { [JOINS_ANNOTATION]: 'm a b' };
    const { client } = serve([joined]);
    expect(await unclaimPods(client, REF, 'm')).toEqual({ pods: ['p-0'], heldBy: { 'p-0': ['a', 'b'] } });
    expect(toClaim(joined, { id: 'm', atMs: 0 })).toMatchObject({ id: 'm', heldBy: ['a', 'b'] });
    await unclaimPods(client, REF, 'a');
    expect(await unclaimPods(client, REF, 'b')).toEqual({ pods: ['p-0'] });
  });
});
