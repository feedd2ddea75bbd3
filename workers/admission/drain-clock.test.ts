import { expect, test } from 'vitest';
import { CORDON_TAINT } from '../../core/well-known-keys.ts';
import type { Node } from '../../crds/kubernetes.ts';
import { createClocks } from '../../kubernetes/clocks.ts';
import type { Lease } from '../../kubernetes/resource-types.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { readDrainDeadline } from './drain-clock.ts';

const MINUTE = 60_000;
const DAY = 1_440;
const CAP = 120;

const cordonedAt = (minute: number): Node => ({
  metadata: { name: 'node-1', uid: 'n1' },
  spec: {
    unschedulable: true,
    taints: [{ key: CORDON_TAINT, effect: 'NoSchedule', timeAdded: iso(NOW + minute * MINUTE) }],
  },
});

/** Returns a function that reviews an eviction at a minute, and gives the minute of the deadline. */
function start(overrides: object = {}) {
  let nowMs = NOW;
  let lease: Lease | undefined;
  const client = {
    get: async () => lease ?? Promise.reject(apiError('notFound')),
    create: async (_type: object, { metadata, spec }: Lease) =>
      (lease = { metadata: { ...metadata, creationTimestamp: iso(nowMs) }, spec }),
    patch: async (_type: object, _ref: object, { body }: { body: Lease }) =>
      (lease = { ...lease!, spec: { ...lease!.spec, ...body.spec } }),
    delete: async () => (lease = undefined),
    ...overrides,
  };
  const clock = () => nowMs;
  const ports = { client, log: { warn() {} }, clocks: createClocks(clock, clock), maxDrainMs: CAP * MINUTE };
  return async (minute: number, { node = cordonedAt(-3 * DAY), isDryRun = false } = {}) => {
    nowMs = NOW + minute * MINUTE;
    const deadline = await readDrainDeadline(ports as never, node, { isDryRun, signal: new AbortController().signal });
    return deadline && (deadline.atMs - NOW) / MINUTE;
  };
}

test.each([0.1, 5, 13])('a drain that asks every %d minutes keeps its deadline', async (interval) => {
  const evict = start();
  for (let minute = 0; minute < 2 * CAP; minute += interval) expect(await evict(minute)).toBe(CAP);
});

test.each([20, DAY])('a drain gets its whole time %i minutes after a single eviction', async (minute) => {
  const evict = start();
  await evict(0);
  expect([await evict(minute), await evict(minute + 1)]).toEqual([minute + CAP, minute + CAP]);
});

test('a new cordon restarts the clock, and a dry run neither starts it nor keeps it running', async () => {
  const evict = start();
  await evict(0, { isDryRun: true });
  expect(await evict(1)).toBe(1 + CAP);
  await evict(10, { isDryRun: true });
  expect(await evict(20)).toBe(20 + CAP);
  expect(await evict(22, { node: cordonedAt(21) })).toBe(22 + CAP);
});

test('a Lease that cannot be created cuts nobody off', async () => {
  expect(await start({ create: () => Promise.reject(apiError('forbidden')) })(0)).toBeUndefined();
});

test('a renewal that fails keeps the deadline', async () => {
  const evict = start({ patch: () => Promise.reject(apiError('timeout')) });
  expect([await evict(0), await evict(5)]).toEqual([CAP, CAP]);
});
