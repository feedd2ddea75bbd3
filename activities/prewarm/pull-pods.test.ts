/** Pull pods fit the rules of their namespace. */

import { expect, it } from 'vitest';
import { findUser } from '../../core/prewarm/pull-pod.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { ApiError } from '../../kubernetes/errors.ts';
import { aStoreStub } from '../../test/support/fixtures/store-stub.ts';
import { admitPod, USER_IDS } from '../../tools/devstack/strict/injector.ts';
import { PullPods } from './pull-pods.ts';

const PULL = { node: 'n', attempt: 1, startTime: '2026-01-01T00:00:00Z' };
const JOB = { owner: { name: 'lobby', uid: 'u' }, number: 1, images: [{ image: 'a' }, { image: 'b' }], podSpec: {} };

async function sync({ user = undefined as number | undefined, limits = [] as object[], admit = (pod: Pod) => pod }) {
  const created: Pod[] = [];
  const client = {
    list: async () => ({ items: [{ spec: { limits } }] }),
    create: async (_type: unknown, pod: Pod, { dryRun = false }) => {
      if (!dryRun) created.push(pod);
      return admit(structuredClone(pod));
    },
  };
  const ports = {
    client,
    nowMs: () => Date.parse(PULL.startTime),
    pullPods: aStoreStub({ get() {}, byIndex: () => [] }),
  };
  const pods = new PullPods(ports as never, { namespace: 'ns' } as never, new AbortController().signal);
  const job = { ...JOB, user } as never;
  await pods.sync(job, [PULL]);
  const containers = created.flatMap(({ spec }) => [...(spec.initContainers ?? []), ...spec.containers]);
  return { containers, result: pods.resultOf(job, PULL) };
}

const assignUser = (pod: Pod) => admitPod(pod, { userIds: true, agent: true }, Math.random);

it.each([
  ["the game's user", { user: 1234 }, 1234],
  ['the user that the namespace assigns', { admit: assignUser }, USER_IDS.min],
  ['nobody if there is neither', {}, 65_534],
])('a pull pod runs as %s', async (_title, options, runAsUser) => {
  const expected = { securityContext: { runAsUser, runAsNonRoot: true } };
  expect((await sync(options)).containers).toMatchObject([expected, expected]);
});

it('takes the user of the main container, but never root', () => {
  const podOf = (runAsUser: number) => ({ spec: { containers: [{ name: 'game', securityContext: { runAsUser } }] } });
  expect([findUser([podOf(0)]), findUser([podOf(0), podOf(7)])]).toEqual([undefined, 7]);
});

it.each([
  [[], '0m', '250m'],
  [[{ type: 'Container', min: { cpu: '50m' }, maxLimitRequestRatio: { cpu: '2' } }], '50m', '100m'],
  [[{ type: 'Container', maxLimitRequestRatio: { cpu: '4' } }], '25m', '100m'],
  [[{ type: 'Pod', min: { cpu: '100m' }, max: { cpu: '300m' } }], '50m', '150m'],
])('with the limits %j, each container requests %s and may use %s', async (limits, request, limit) => {
  const expected = { resources: { requests: { cpu: request }, limits: { cpu: limit } } };
  expect((await sync({ limits })).containers).toMatchObject([expected, expected]);
});

it("needs no other image, and replaces the image's entrypoint", async () => {
  const command = ['/holdfast-only-pulls-this-image'];
  expect((await sync({})).containers).toMatchObject([
    { image: 'a', command },
    { image: 'b', command },
  ]);
});

it('names a refusal', async () => {
  const admit = () => {
    throw new ApiError('images must be signed', { reason: 'forbidden', status: 403, sent: true });
  };
  expect((await sync({ admit })).result).toEqual({ refused: 'images must be signed', mayPass: false });
});
