import { expect, test } from 'vitest';
import { countRoom, listClaimIds, type NewClaim } from '../../core/claims/matches.ts';
import { VALUES_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aFreePod, aSharedPod } from '../../test/support/fixtures/claims.ts';
import { toClaimId } from '../agones-protocol/ids.ts';
import { parseMessage } from '../agones-protocol/json.ts';
import { AllocationRequestSchema } from './generated/allocation_pb.ts';
import { readAllocation } from './request.ts';

const read = (body: object | string, header?: string) =>
  readAllocation(
    parseMessage(AllocationRequestSchema, typeof body === 'string' ? body : JSON.stringify(body)),
    header,
    {
      idKey: 'match-id',
      listName: 'rooms',
    },
  );
const select = (...gameServerSelectors: object[]) => ({ gameServerSelectors });
const expression = (operator: unknown, values?: string[], key = 'map') =>
  select({ matchExpressions: [{ key, operator, values }] });

test.each<[object | string, number, string]>([
  ['{', 3, 'The body'],
  [{ gameServerSelectors: {} }, 3, 'gameServerSelectors'],
  [{ scheduling: 'Random' }, 3, 'scheduling: "Random" is not one of Packed, Distributed'],
  [expression('Not', ['a']), 3, 'gameServerSelectors[0].matchExpressions[0].operator: "Not"'],
  [expression(9, ['a']), 3, 'matchExpressions[0].operator: must be one of'],
  [expression('In'), 3, 'matchExpressions[0].values: In needs'],
  [expression('Exists', [], 'a b'), 3, '"a b" is not a valid label key'],
  [{ requiredGameServerSelector: { matchLabels: { a: 'b,c' } } }, 3, 'requiredGameServerSelector.matchLabels: "b,c"'],
  [select(...Array(51).fill({})), 3, 'gameServerSelectors[50]: a request may have at most 50'],
  [{ metaPatch: { labels: { a: '!' } } }, 3, 'metaPatch.labels'],
  [{ metadata: { annotations: { '/': '' } } }, 3, 'metadata.annotations'],
  [{ metadata: { annotations: { a: 'é'.repeat(8192) } } }, 3, 'metadata: as JSON it may have at most 16384 bytes'],
  [{ counters: { a: { action: 'Increment' } } }, 3, 'counters["a"].amount: is required'],
  [{ counters: { a: { action: 'Add', amount: 1 } } }, 3, 'counters["a"].action: must be Increment or Decrement'],
  [{ counters: { a: { amount: 1 } } }, 3, 'counters["a"].action'],
  [{ counters: { a: { action: 'Increment', amount: -1 } } }, 3, 'counters["a"].amount: must be between 0 and'],
  [{ counters: { a: { capacity: '9007199254740992' } } }, 3, 'counters["a"].capacity'],
  [{ lists: { a: { capacity: 1001 } } }, 3, 'lists["a"].capacity: must be between 0 and 1000'],
  [select({ counters: { a: { minCount: 2, maxCount: 1 } } }), 3, 'gameServerSelectors[0].counters["a"].maxCount'],
  [select({ lists: { a: { minAvailable: -1 } } }), 3, 'gameServerSelectors[0].lists["a"].minAvailable'],
  [select({ players: { minAvailable: 1 } }), 12, 'gameServerSelectors[0].players is not supported'],
  [{ lists: { rooms: { addValues: ['a', 'b'] } } }, 12, 'lists.rooms.addValues'],
  [{ lists: { rooms: { capacity: 0 } } }, 12, 'lists.rooms.capacity'],
  [{ lists: { rooms: { deleteValues: ['a'] } } }, 12, 'lists.rooms.deleteValues'],
  [{ multiClusterSetting: { enabled: true, policySelector: {} } }, 12, 'multiClusterSetting.enabled is not supported'],
  [{ priorities: [{ type: 'Counter' }] }, 3, 'priorities[0].key'],
])('refuses by field (%#)', (body, code, text) => {
  expect(() => read(body)).toThrow(expect.objectContaining({ code, rawMessage: expect.stringContaining(text) }));
});

test("the ID is the list's new value, or else the header, or else in the metadata", () => {
  const metadata = { annotations: { 'match-id': 'c' } };
  expect(read({ metadata, lists: { rooms: { addValues: ['a'] } } }, 'b').id).toBe('a');
  expect(read({ metadata }, 'b').id).toBe('b');
  expect(read({ metadata }, '').id).toBe('c');
  expect(read('').givenId).toBeUndefined();
  expect(read('').id).not.toBe(read('').id);
});

test.each(['2027-01-05T19:00:00', 'holdfast.shared', 'x'.repeat(64)])('the ID %s is hashed, once', (id) => {
  expect(toClaimId(id)).toMatch(/^sha256-[0-9a-f]{40}$/);
  expect(toClaimId(toClaimId(id))).toBe(toClaimId(id));
});

test('the data does not depend on the order of keys, and metadata replaces metaPatch', () => {
  const { data } = read({ metaPatch: { labels: { c: '3' } }, metadata: { labels: { b: '2', a: '1' } }, newField: 1 });
  expect(data).toBe('{"annotations":{},"labels":{"a":"1","b":"2"}}');
  expect(read({ metadata: {} }).data).toBeUndefined();
});

const labeled = (builder: { build(): Pod }, labels: object): Pod => {
  const pod = builder.build();
  return { ...pod, metadata: { ...pod.metadata, labels: { ...pod.metadata.labels, ...labels } } };
};
const DUEL = '{"labels":{"mode":"duel"}}';
const CANDIDATES = (
  [
    [labeled(aFreePod('r1'), { map: 'harbor', 'holdfast.dev/open': '4' }), []],
    [
      labeled(aSharedPod('r1', { a: 0 }).annotated({ 'claims.holdfast.dev/a': `2027-01-05T19:00:00Z ${DUEL}` }), {}),
      [],
    ],
    [labeled(aFreePod('r1'), { 'holdfast.dev/open': '2' }), [{ id: 'b', data: DUEL }]],
  ] as [Pod, NewClaim[]][]
).map(([pod, reserved]) => ({
  ...{ pod, reserved, isJoin: false },
  claims: listClaimIds(pod).length + reserved.length,
  room: countRoom(pod) - reserved.length,
}));

test.each<[string, object, number[]]>([
  ['none', {}, [0, 0, 0]],
  ['the old fields', { preferredGameServerSelectors: [{ matchLabels: { map: 'harbor' } }] }, [0, 1, 1]],
  [
    'the new field first',
    { ...select({ matchLabels: { map: 'harbor' } }), requiredGameServerSelector: {} },
    [0, -1, -1],
  ],
  ['the labels of claims, also of those under way', select({ matchLabels: { mode: 'duel' } }), [-1, 0, 0]],
  ['NotIn', expression('NotIn', ['harbor']), [-1, 0, 0]],
  ['a label that every object has in JavaScript', expression('Exists', [], 'constructor'), [-1, -1, -1]],
  ['states, if one is ALLOCATED', select({ gameServerState: 'READY' }, { gameServerState: 'ALLOCATED' }), [0, 1, 1]],
  ['room', select({ lists: { rooms: { minAvailable: '2', maxAvailable: 3 } } }), [-1, 0, -1]],
  [
    'a value',
    select({ lists: { rooms: { containsValue: 'b' } } }, { lists: { rooms: { containsValue: 'a' } } }),
    [-1, 1, 0],
  ],
])('selects a free, a used and a reserved pod by %s', (_, body, indexes) => {
  const { selectors = [] } = read(body);
  expect(CANDIDATES.map((candidate) => selectors.findIndex(({ matches }) => matches(candidate)))).toEqual(indexes);
});

test.each<[object, boolean]>([
  [{ counters: { seats: { action: 'Increment', amount: 1 } } }, true],
  [{ counters: { seats: { action: 'Increment', amount: 2 } } }, false],
  [{ counters: { seats: { action: 'Increment', amount: 2, capacity: 9 } } }, true],
  [{ counters: { seats: { action: 'Decrement', amount: 9 } } }, true],
  [{ lists: { party: { addValues: ['cy'] } } }, false],
  [{ lists: { party: { addValues: ['ann'] } } }, true],
  [{ lists: { party: { addValues: ['ann', 'cy'] } } }, false],
  [{ lists: { party: { addValues: ['cy'], deleteValues: ['bob'] } } }, true],
  [{ lists: { party: { addValues: ['cy'], capacity: 3 } } }, true],
])('%j finds room on a server with one seat and a full party: %s', (body, hasRoom) => {
  const values = {
    counters: { seats: { count: 7, capacity: 8 } },
    lists: { party: { capacity: 2, values: ['ann', 'bob'] } },
  };
  const pod = aFreePod('r1')
    .annotated({ [VALUES_ANNOTATION]: JSON.stringify(values) })
    .build();
  expect(read(body).selectors![0]!.matches({ pod, reserved: [], claims: 0, room: 1, isJoin: false })).toBe(hasRoom);
});
