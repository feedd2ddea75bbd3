import { fromJson, type JsonObject } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import type { NewClaim } from '../../core/claims/matches.ts';
import { OversizeError, pickPod } from '../../core/claims/pick.ts';
import {
  CLAIM_DATA_ANNOTATION,
  CLOSED_LABEL,
  LEAVING_LABEL,
  OPEN_LABEL,
  OUTDATED_LABEL,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aSharedPod } from '../../test/support/fixtures/claims.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { AllocationRequestSchema } from './generated/allocation_pb.ts';
import { readAllocation } from './request.ts';

const VALUES = { counters: { players: { count: 1, capacity: 50 } }, lists: { ids: { values: ['ann'], capacity: 9 } } };
const W7 = { world: 'w7' };
const ROOM = { counters: { players: { minAvailable: 1 } } };
const NAME = { 'agones.dev/gameserver': 'used' };
const TICKET = 'x'.repeat(9_000);

const aServer = (name: string, base: { build(): Pod }, labels = {}, annotations = {}): Pod =>
  merge(base.build(), {
    metadata: { name, labels, annotations: { [VALUES_ANNOTATION]: JSON.stringify(VALUES), ...annotations } },
  }) as Pod;
const aUsed = (base: { build(): Pod }, labels = {}, annotations = {}): Pod =>
  aServer('used', base, { ...W7, open: 'true', ...labels }, annotations);
const FREE = aServer('free', aFreePod('r1'));

type Request = [used: JsonObject[], labels?: Record<string, string>];

/** The request's last selector takes any free server. */
function pick([used, labels = {}]: Request, pods: Pod[], reservedOn = (_: Pod): NewClaim[] => []): string | undefined {
  const message = fromJson(AllocationRequestSchema, {
    gameServerSelectors: [...used.map((each) => ({ gameServerState: 'ALLOCATED', ...each })), {}],
    metadata: { labels, annotations: { second: TICKET } },
  });
  const request = readAllocation(message, undefined, { idKey: '', listName: 'matches' });
  return pickPod({ ...request, claim: request, pods, reservedOn, isAvoided: () => false, random: 0 })?.metadata.name;
}

const UNFIT = [
  aUsed(aClaimedPod('r1').notReady()),
  aUsed(aClaimedPod('r1'), { [LEAVING_LABEL]: 'true' }),
  aUsed(aClaimedPod('r1'), { [OUTDATED_LABEL]: 'true' }),
];
const CLOSED = aUsed(aClaimedPod('r1'), { [OUTDATED_LABEL]: 'true', [CLOSED_LABEL]: 'true', ...NAME });
const STUFFED = aUsed(aClaimedPod('r1'), {}, { [CLAIM_DATA_ANNOTATION]: `{"annotations":{"first":"${TICKET}"}}` });
const WITHOUT_ROOM = [
  aUsed(aSharedPod('r1', { a: 0, b: 0 }, 2)),
  aUsed(aSharedPod('r1', { a: 0 }, null)),
  aUsed(aSharedPod('r1', { a: 0 }, 2).notReady()),
  aUsed(aClaimedPod('r1'), { [OPEN_LABEL]: '1' }),
];
const WORLD: Request = [[{ matchLabels: W7 }], W7];

describe.each<[string, Request]>([
  ['a counter', [[ROOM]]],
  ['a list', [[{ lists: { ids: { minAvailable: 1 } } }]]],
  ['a lock', [[{ matchLabels: { open: 'true' } }], { open: 'false' }]],
  ['a counter, among the servers with its label', [[{ matchLabels: W7, ...ROOM }], W7]],
])('a request that asks for room by %s', (_, request) => {
  test('prefers a fit server of any selector, and a Ready one to the rest', () => {
    expect(pick(request, [FREE, aUsed(aClaimedPod('r1'))])).toBe('used');
    for (const pod of [...UNFIT, STUFFED, ...WITHOUT_ROOM]) expect(pick(request, [pod, FREE])).toBe('free');
    expect(pick(request, [UNFIT[0]!, aServer('free', aFreePod('r1'), { [LEAVING_LABEL]: 'true' })])).toBe('free');
  });

  test('takes an unfit server if there is no other, and finds no room on one that cannot hold its metadata', () => {
    for (const pod of UNFIT) expect(pick(request, [pod])).toBe('used');
    expect(pick(request, [STUFFED])).toBeUndefined();
  });

  test('never gets a server of an aborted version', () => expect(pick(request, [CLOSED])).toBeUndefined());
});

describe.each<[string, Request, string | undefined]>([
  ['a world', WORLD, undefined],
  ['a world, after it has asked for room there', [[{ matchLabels: W7, ...ROOM }, { matchLabels: W7 }], W7], undefined],
  ['a label that it does not give', [[{ matchLabels: W7 }]], 'free'],
  ['a value of a list', [[{ lists: { ids: { containsValue: 'ann' } } }, ROOM]], 'free'],
])('a request that looks for %s', (_, request, ifFull) => {
  test('stays with its server, however unfit', () => {
    for (const pod of [...UNFIT, CLOSED]) expect(pick(request, [FREE, pod])).toBe('used');
    expect(() => pick(request, [FREE, STUFFED])).toThrow(OversizeError);
  });

  test(`gets ${ifFull ?? 'no'} server if that has no room`, () => {
    for (const pod of WITHOUT_ROOM) expect(pick(request, [FREE, pod])).toBe(ifFull);
  });
});

test('an expression closes a world to the request, and starts no second copy', () => {
  const selector = { matchLabels: W7, matchExpressions: [{ key: OUTDATED_LABEL, operator: 'DoesNotExist' }] };
  expect(pick([[selector], W7], [FREE, UNFIT[2]!])).toBeUndefined();
});

test('a request for a seat on a server that it names joins an aborted version', () => {
  expect(pick([[{ matchLabels: NAME, ...ROOM }]], [FREE, CLOSED])).toBe('used');
});

test('a world starts again once its pod is terminating', () => {
  const pod = merge(WITHOUT_ROOM[0]!, { metadata: { deletionTimestamp: '2027-01-05T19:00:00Z' } }) as Pod;
  expect(pick(WORLD, [FREE, pod])).toBe('free');
});

test.each([
  [{}, 'leaving'],
  [{ [OPEN_LABEL]: '1' }, undefined],
])('a world that is being started on a leaving node gets no second copy (%o)', (labels, name) => {
  const leaving = aServer('leaving', aFreePod('r1'), { [LEAVING_LABEL]: 'true', ...labels });
  const start = { id: 'start', data: JSON.stringify({ labels: W7 }) };
  expect(pick(WORLD, [FREE, leaving], (pod) => (pod === leaving ? [start] : []))).toBe(name);
});
