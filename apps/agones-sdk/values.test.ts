/** Calls that overlap. The model of joins has a game that awaits each. */
import { create } from '@bufbuild/protobuf';
import { Code } from '@connectrpc/connect';
import { expect, test } from 'vitest';
import { applyActions, buildValuesPatch, readValues } from '../../core/claims/values.ts';
import { VALUES_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { CounterUpdateSchema, ListSchema } from './generated/values_pb.ts';
import { GameValues } from './values.ts';

function setUp() {
  const text = '{"counters":{"seats":{"count":2,"capacity":5}},"lists":{"guests":{"capacity":2,"values":[]}}}';
  let pod = { metadata: { resourceVersion: '1', annotations: { [VALUES_ANNOTATION]: text } } } as unknown as Pod;
  const values = new GameValues(pod, 0);
  const store = (annotations: Record<string, string>) => {
    pod = { ...pod, metadata: { ...pod.metadata, resourceVersion: `${pod.metadata.resourceVersion}0`, annotations } };
    values.observe(pod);
  };
  return {
    values,
    store,
    plan: () => values.planWrite(pod),
    read: () => readValues(pod),
    count: (update: { count?: bigint; countDiff?: bigint; capacity?: bigint }) =>
      values.updateCounter(create(CounterUpdateSchema, { name: 'seats', ...update })).then(
        ({ counters }) => counters.seats!.count,
        ({ code }) => Code[code],
      ),
    /** A matchmaker comes first, with one seat and one guest. */
    loseToJoin() {
      values.planWrite(pod);
      const actions = { counters: { seats: { change: 1 } }, lists: { guests: { add: ['ada'], remove: [] } } };
      store(buildValuesPatch(pod, applyActions(readValues(pod), actions)));
    },
  };
}

test('calls that wait share a write, and only those beyond the capacity are refused', async () => {
  const { count, loseToJoin, store, plan } = setUp();
  const calls = [1, 2, 3].map(() => count({ countDiff: 1n }));
  loseToJoin();
  store(plan());
  expect(await Promise.all(calls)).toEqual([4, 5, 'OutOfRange']);
});

test("counts that are set in a row keep their order, and an allocation's seat", async () => {
  const { count, loseToJoin, store, plan, read } = setUp();
  const calls = [3n, 4n, 1n].map((each) => count({ count: each }));
  loseToJoin();
  store(plan());
  expect([await Promise.all(calls), read().counters.seats!.count]).toEqual([[4, 5, 2], 2]);
});

test('an update of a list drops no guest that an allocation has added meanwhile', async () => {
  const { values, loseToJoin, store, plan, read } = setUp();
  const update = (...guests: string[]) =>
    values.updateList(create(ListSchema, { name: 'guests', values: guests }), ['values']);
  const calls = Promise.allSettled([update('bob', 'cy'), update('bob')]);
  loseToJoin();
  store(plan());
  expect(await calls).toMatchObject([{ reason: { code: Code.OutOfRange } }, { status: 'fulfilled' }]);
  expect(read().lists.guests!.values).toEqual(['bob', 'ada']);
});

test('a failed write refuses only what takes room, and is undone if it lands', async () => {
  const { values, count, store, plan, read } = setUp();
  const calls = [
    count({ countDiff: 2n }),
    count({ capacity: 4n }),
    count({ countDiff: -1n }),
    count({ capacity: -1n }),
  ];
  const late = plan();
  values.refuseWaiting('timeout');
  expect(await Promise.all(calls)).toEqual(['Unavailable', 'Unavailable', 1, 'OutOfRange']);
  store(late);
  store(plan());
  expect(read().counters.seats).toEqual({ count: 1, capacity: 5 });
});
