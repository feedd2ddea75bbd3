/** The races that the model has found, or seldom draws. */
import { setImmediate as settle } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import { CounterUpdateSchema } from '../../../../apps/agones-sdk/generated/values_pb.ts';
import { Sidecar } from '../../../../apps/agones-sdk/sidecar.ts';
import { Claimant } from '../../../../apps/client/claims/claimant.ts';
import { Intent } from '../../../../apps/client/claims/intent.ts';
import { buildChangePatch, type NewClaim } from '../../../../core/claims/matches.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { FakeCluster } from '../../../support/fixtures/fake-cluster.ts';
import { aPod, NOW } from '../../../support/fixtures/pods.ts';
import { merge } from '../../../support/strategic-merge.ts';
import { ModelApi } from '../../api-server.ts';
import { sendPatch } from '../../fleet/leader.ts';
import { JoinChecker } from './invariants.ts';
import { LOCK, labelOf, runsWorld, valuesOf } from './pods.ts';
import { type Request, readRequest } from './requests.ts';
import { SETTINGS } from './server.ts';
import { timeOf } from './watch.ts';

const aFreePod = (name: string): Pod =>
  merge(aPod('r1', name).node('n1').build(), {
    metadata: {
      labels: { 'holdfast.dev/state': 'free', [LOCK]: 'true' },
      annotations: { 'holdfast.dev/values': '{"counters":{"score":{"count":0,"capacity":9}}}' },
    },
  }) as Pod;

/** While `outage.isOn`, the sidecar's patches time out, and wait in `outage.late`. */
async function startSidecar(free = aFreePod('a')) {
  const api = new ModelApi();
  api.put('a', free);
  const pod = () => api.pods.get('a')!;
  const outage = { isOn: false, late: [] as object[] };
  const patch = async (body: object) => {
    if (outage.isOn && outage.late.push(body)) throw new Error('timeout');
    return 'metadata' in body ? sendPatch(api, 'a', body)?.[1] : pod();
  };
  const first = { ...pod(), status: { podIPs: [{ ip: '192.0.2.1' }] } };
  const sidecar = new Sidecar(SETTINGS, first, { patch, nowMs: () => NOW, log: () => {} });
  const play = async () => {
    for (let ticks = 0; ticks < 20; ticks += 1) await settle(sidecar.tick(undefined));
  };
  const change = (claims: NewClaim[], unclaims: string[] = []) =>
    sendPatch(api, 'a', buildChangePatch(pod(), { claims, unclaims }, NOW))![1];
  await play();
  return { api, pod, outage, sidecar, play, change };
}

test('files with a claim that has ended long ago do not take back what the game has counted since', async () => {
  const { pod, sidecar, play, change } = await startSidecar();
  const old = change([{ id: 'match' }]);
  change([], ['match']);
  void sidecar.updateCounter(create(CounterUpdateSchema, { name: 'score', count: 1n }));
  await play();
  sidecar.tick(old);
  void sidecar.updateCounter(create(CounterUpdateSchema, { name: 'score', count: 2n }));
  await play();
  expect(valuesOf(pod()).counters.score.count).toBe(2);
});

test('a join that carries an earlier lock along does not undo the unlock', async () => {
  const { pod, outage, sidecar, play, change } = await startSidecar();
  outage.isOn = true;
  sidecar.tick(change([readRequest({ name: 'first', hasId: true, locks: true })]));
  sidecar.set('labels', 'open', 'true');
  sidecar.tick(change([{ id: 'second' }]));
  outage.isOn = false;
  await play();
  expect([labelOf(pod(), LOCK), sidecar.get().objectMeta?.labels[LOCK]]).toEqual(['true', 'true']);
});

test('a late patch does not restore a label that the game has set back', async () => {
  const { api, pod, outage, sidecar, play } = await startSidecar();
  outage.isOn = true;
  sidecar.set('labels', 'open', 'false');
  await settle();
  sidecar.set('labels', 'open', 'true');
  outage.isOn = false;
  await play();
  sendPatch(api, 'a', outage.late[0]!);
  sidecar.tick(pod());
  await play();
  expect(labelOf(pod(), LOCK)).toBe('true');
});

test.each([
  ['first', 'b', 'c'],
  ['b', 'first', 'c'],
  ['b', 'c', 'first'],
])("a claim's ID that returns after its release keeps its turn in a patch of %s, %s and %s", async (...names) => {
  const values = { counters: { seats: { count: 0, capacity: 9 } }, lists: { players: { values: [], capacity: 9 } } };
  const annotations = { 'holdfast.dev/values': JSON.stringify(values) };
  const { api, pod, sidecar, play, change } = await startSidecar(
    merge(aFreePod('a'), { metadata: { annotations } }) as Pod,
  );
  const checker = new JoinChecker(api);
  checker.addLedger(pod());
  const watch = checker.addWatch('a');
  const shown = new Map<string | undefined, string | undefined>();
  watch.open(sidecar.get());
  void (async () => {
    for await (const server of sidecar.watch(new AbortController().signal)) {
      watch.checkChange(server);
      if (timeOf(server)) shown.set(timeOf(server), server.objectMeta!.annotations.request);
    }
  })();
  const send = async (joins: string[], unclaims: string[] = []) => {
    const requests = joins.map((name): Request => ({ name, hasId: true, seats: 1 }));
    for (const request of requests) checker.beginRequest(request.name, request);
    const ends = unclaims.map((id) => checker.beginRelease(id));
    checker.checkClaimantPatch(pod(), change(requests.map(readRequest), unclaims));
    for (const end of ends) end(true);
    sidecar.tick(pod());
    await play();
  };
  await send(['first']);
  await send(['stays']);
  await send([], ['first']);
  await send(names);
  watch.checkQuiet();
  expect([...shown.values()]).toEqual(['first', 'stays', ...names]);
  expect(checker.violations).toEqual([]);
});

test("a watch that is far behind keeps the join of a claim's ID that has returned", async () => {
  const { pod, sidecar, play, change } = await startSidecar();
  const send = async (joins: string[], unclaims: string[] = []) => {
    change(
      joins.map((name) => readRequest({ name, hasId: true })),
      unclaims,
    );
    sidecar.tick(pod());
    await play();
  };
  await send(['first']);
  await send(['stays']);
  await send([], ['first']);
  const reading = new AbortController();
  const watch = sidecar.watch(reading.signal)[Symbol.asyncIterator]();
  const before = timeOf((await watch.next()).value);
  await send(['first']);
  for (let count = 1; count <= 300; count += 1) {
    sidecar.set('labels', 'round', String(count));
    sidecar.get();
  }
  const { value: next } = await watch.next();
  reading.abort();
  expect(timeOf(next)).not.toBe(before);
  expect(next.objectMeta.labels).not.toHaveProperty(['agones.dev/sdk-round']);
});

test("a replica's own patch in flight does not hide the world that another has started on that pod", async () => {
  const client = new FakeCluster();
  for (const name of ['a', 'b']) client.put('pods', aFreePod(name));
  const cache = structuredClone(client.all<Pod>('pods'));
  const ports = { client, listPods: () => cache, nowMs: () => NOW, random: () => 0, sleep: async () => {} };
  const [first, second] = [1, 2].map(() => new Claimant({ ...ports, readHolders: async () => [] }));
  const find = (claimant: Claimant, name: string) => {
    const world = new Intent({ client, leaseNamespace: 'leases' }, 'default', { world: 'w7' });
    return claimant.claim({ ...readRequest({ name, hasId: true, world: 'w7' }), world });
  };
  await find(first!, 'starts');
  const slowLease = Promise.withResolvers<boolean>();
  const intent = new Intent({ client, leaseNamespace: 'leases' }, 'default', 'other');
  const moveTo = intent.moveTo.bind(intent);
  intent.moveTo = (pod) => slowLease.promise.then(() => moveTo(pod));
  const calls = [second!.claim({ id: 'other', intent }), find(second!, 'joins')];
  await settle();
  slowLease.resolve(true);
  await Promise.allSettled(calls);
  expect(client.all<Pod>('pods').map((pod) => runsWorld(pod, 'w7'))).toEqual([true, false]);
  await Promise.all(calls);
});
