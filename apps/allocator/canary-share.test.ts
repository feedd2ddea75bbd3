import { fromJson, type JsonObject } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import { pickPod } from '../../core/claims/pick.ts';
import {
  CLOSED_LABEL,
  FIRST_MATCH_ANNOTATION,
  LEAVING_LABEL,
  OPEN_LABEL,
  SHARE_ANNOTATION,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aFreePod, aSharedPod } from '../../test/support/fixtures/claims.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { AllocationRequestSchema } from './generated/allocation_pb.ts';
import { readAllocation } from './request.ts';

const ROOM = { counters: { rooms: { minAvailable: 1 } } };
const ONE_ROOM = [{ gameServerState: 'ALLOCATED', ...ROOM }, ROOM];
const TAKE_ROOM = { rooms: { action: 'Increment', amount: 1 } };
const REQUESTS = 2_000;

function aServer(base: { build(): Pod }, { share = '', fleet = 'rooms', labels = {} } = {}): Pod {
  const annotations = {
    [VALUES_ANNOTATION]: JSON.stringify({ counters: { rooms: { count: 0, capacity: 8 } } }),
    ...(share && { [SHARE_ANNOTATION]: share }),
  };
  const owner = { apiVersion: 'v1', kind: 'GameDeployment', name: fleet, uid: fleet, controller: true };
  const pod = merge(base.build(), { metadata: { labels, annotations } }) as Pod;
  return { ...pod, metadata: { ...pod.metadata, ownerReferences: [owner] } };
}
const [FREE, USED] = [aServer(aFreePod('r1')), aServer(aClaimedPod('r1'))];
const aCanary = (share = '10%', base = aFreePod('r2'), labels = {}): Pod => aServer(base, { share, labels });

/** The percentage of the requests that get a canary pod, to the nearest 5. */
function measure(
  pods: Pod[],
  gameServerSelectors: JsonObject[] = [],
  labels = {},
  counters = {},
  beingClaimed?: Pod,
): number {
  const message = fromJson(AllocationRequestSchema, { gameServerSelectors, metadata: { labels }, counters });
  const request = readAllocation(message, undefined, { idKey: '', listName: 'matches' });
  const reservedOn = (pod: Pod) => (pod === beingClaimed ? [{ id: 'earlier' }] : []);
  const picks = Array.from({ length: REQUESTS }, (_, index) => {
    const claim = { ...request, id: `match-${index}` };
    return pickPod({ ...request, claim, pods, reservedOn, isAvoided: () => false, random: 0 })!;
  });
  const { length } = picks.filter(({ metadata }) => metadata.annotations![SHARE_ANNOTATION]);
  return 5 * Math.round((20 * length) / REQUESTS);
}

test.each<[string, Pod[], JsonObject[]]>([
  ['another node is busier', [FREE, USED, aCanary('10%', aFreePod('r2').node('other'))], []],
  ['only stable servers are in use', [FREE, USED, aCanary()], ONE_ROOM],
  ['only a canary server is in use', [FREE, aCanary('10%', aClaimedPod('r2'))], ONE_ROOM],
  [
    'claims share pods',
    [aServer(aSharedPod('r1', { a: 0 })), aCanary('10%', aFreePod('r2'), { [OPEN_LABEL]: '4' })],
    [],
  ],
])('a step of 10%% gets a tenth of the matches if %s', (_, pods, selectors) => {
  expect(measure(pods, selectors)).toBe(10);
});

test('a request that takes a room on any server of the fleet names none', () => {
  const selectors: JsonObject[] = [{ gameServerState: 'ALLOCATED', matchLabels: { 'agones.dev/fleet': 'rooms' } }, {}];
  expect(measure([USED, aCanary()], selectors, {}, TAKE_ROOM)).toBe(10);
});

const RANKED = { mode: 'ranked' };

test.each<[string, JsonObject, object]>([
  ['a label', { matchLabels: RANKED }, {}],
  ['a label that the request gives too', { matchLabels: RANKED }, RANKED],
  ['an expression', { matchExpressions: [{ key: 'mode', operator: 'In', values: ['ranked'] }] }, {}],
])('%s in the selectors of both states names no server', (_, selector, given) => {
  const selectors = [{ ...selector, gameServerState: 'ALLOCATED' }, selector];
  const measureUsed = (labels: object, more = {}): number => {
    const used = aCanary('10%', aClaimedPod('r2'), { ...RANKED, ...labels });
    return measure([aServer(aFreePod('r1'), { labels: RANKED }), used], selectors, given, more);
  };
  expect(measureUsed({}, TAKE_ROOM)).toBe(10);
  for (const key of [CLOSED_LABEL, LEAVING_LABEL]) expect(measureUsed({ [key]: 'true' }, TAKE_ROOM)).toBe(0);
  expect(measureUsed({ [CLOSED_LABEL]: 'true' })).toBe(100);
});

test('a request that takes a room stays in a world that it could start on any free server', () => {
  const matchLabels = { world: 'w7' };
  const selectors: JsonObject[] = [{ gameServerState: 'ALLOCATED', matchLabels }, { matchLabels }, {}];
  const world = aCanary('10%', aClaimedPod('r2'), matchLabels);
  expect(measure([FREE, world], selectors, matchLabels, TAKE_ROOM)).toBe(100);
});

test.each<[string, JsonObject]>([
  ['label', { matchLabels: { party: 'p7' } }],
  ['expression', { matchExpressions: [{ key: 'party', operator: 'Exists' }] }],
])("the share takes no request from its party's server, which a %s selects", (_, selector) => {
  const party = aServer(aClaimedPod('r1'), { labels: { party: 'p7' } });
  const selectors = [{ ...ONE_ROOM[0], ...selector }, {}];
  expect(measure([party, FREE, aCanary()], selectors, {}, TAKE_ROOM)).toBe(0);
  expect(measure([FREE, aCanary()], selectors, {}, TAKE_ROOM)).toBe(10);
});

test('the share divides the requests that lock a server by a label', () => {
  const labels = { open: 'true' };
  const selectors: JsonObject[] = [{ gameServerState: 'ALLOCATED', matchLabels: labels }, {}];
  expect(measure([aServer(aClaimedPod('r1'), { labels }), aCanary()], selectors, { open: 'false' })).toBe(10);
});

test('a canary that awaits its first match gets the next one, and no second', () => {
  const mark = (pod: Pod) => merge(pod, { metadata: { annotations: { [FIRST_MATCH_ANNOTATION]: 'true' } } }) as Pod;
  const [free, starting] = [mark(aCanary()), mark(aCanary())];
  expect(measure([FREE, USED, free])).toBe(100);
  expect(measure([FREE, USED, free], ONE_ROOM)).toBe(100);
  expect(measure([FREE, free, mark(aCanary('10%', aClaimedPod('r2')))])).toBe(10);
  expect(measure([FREE, free, starting], [], {}, {}, starting)).toBe(10);
});

test('a number of canary pods is a share of all pods of its fleet', () => {
  expect(measure([FREE, USED, USED, aCanary('1'), aServer(aClaimedPod('x'), { fleet: 'other' })])).toBe(25);
});

test.each(['0%', 'text'])('a canary with the share %s gets only what no stable server can take', (share) => {
  expect(measure([aCanary(share), FREE])).toBe(0);
  expect(measure([aCanary(share), USED])).toBe(100);
});

test('a server on a leaving node goes last, on either side', () => {
  const labels = { [LEAVING_LABEL]: 'true' };
  expect(measure([FREE, aCanary('50%', aFreePod('r2'), labels)])).toBe(0);
  expect(measure([aServer(aFreePod('r1'), { labels }), aCanary()])).toBe(100);
});

test("the request's own order of labels and fleets comes first", () => {
  const matchLabels = { version: '2' };
  const inBothStates = (selector: JsonObject) => ONE_ROOM.map((each) => ({ ...each, ...selector }));
  const canaries = [aCanary('10%', aFreePod('r2'), matchLabels), aCanary('10%', aClaimedPod('r2'), matchLabels)];
  expect(measure([FREE, USED, ...canaries], [{ matchLabels }, {}])).toBe(100);
  expect(measure([FREE, USED, ...canaries], [...inBothStates({ matchLabels }), ...ONE_ROOM])).toBe(100);
  expect(measure([aServer(aClaimedPod('x'), { fleet: 'other' }), aCanary('50%')], ONE_ROOM)).toBe(0);
});

test('the share divides the starts of worlds, and never passes over a running one', () => {
  const labels = { world: 'w7' };
  const visit: JsonObject[] = [{ gameServerState: 'ALLOCATED', matchLabels: labels }, {}];
  expect(measure([FREE, aCanary()], visit, labels)).toBe(10);
  expect(measure([FREE, aCanary('10%', aClaimedPod('r2'), labels)], visit, labels)).toBe(100);
  expect(measure([aServer(aClaimedPod('r1'), { labels }), aCanary('90%')], visit, labels)).toBe(0);
});
