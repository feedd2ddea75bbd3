import { expect, test } from 'vitest';
import type { Condition, Pod } from '../../crds/kubernetes.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { aLockedPod } from '../../test/support/fixtures/world-locks.ts';
import { STARTING_AFTER_MS } from '../outcome/pod-trouble.ts';
import { type Creator, describeStartWait, findNeighborWait, findVolumeWait } from './start-wait.ts';

const aSet = (spec: object = {}, kind = 'GameStatefulSet'): Creator =>
  ({
    kind,
    metadata: { name: 'world', uid: 'world' },
    spec: { replicas: 3, template: { spec: { containers: [] } }, ...spec },
  }) as unknown as Creator;

const taints = [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule', timeAdded: iso(NOW) }];
const DRAINED = { metadata: { name: 'node-1' }, spec: { taints } };

/**
 * One letter for each ordinal: ready, crashed, unscheduled, Unscheduled since before the drain, starting since the drain,
 * terminating, or missing.
 */
const podsOf = (states: string): Pod[] =>
  states.split('').flatMap((state, ordinal) => {
    const conditions: Condition[] = [{ type: 'Ready', status: state === 'r' ? 'True' : 'False' }];
    const spec = { ...aLockedPod().spec, nodeName: 'uU'.includes(state) ? undefined : 'node-1' };
    return state === '-'
      ? []
      : {
          metadata: {
            name: `world-${ordinal}`,
            creationTimestamp: iso('us'.includes(state) ? NOW : NOW - 3_600_000),
            ...(state === 't' && { deletionTimestamp: iso(NOW) }),
          },
          spec,
          status: { conditions },
        };
  });

test.each([
  ['a crashed lower neighbor', aSet(), 'crr', false, true],
  ['a missing lower neighbor', aSet(), 'r-r', true, true],
  ['ready neighbors', aSet(), 'rrr', false, false],
  ['a crashed higher neighbor', aSet({ replicas: 4 }), 'rrrc', false, false],
  ['Parallel', aSet({ podManagementPolicy: 'Parallel' }), 'crr', false, false],
  ['a scale-in', aSet({ replicas: 2 }), 'crr', false, false],
  ['a reserved ordinal', aSet({ reserveOrders: [0] }), '-rr', false, false],
  ['a later first ordinal', aSet({ ordinals: { start: 1 } }, 'StatefulSet'), '-rr', false, false],
  ['an unscheduled neighbor', aSet(), 'u-r', false, true],
  ['a neighbor that the drain has left without a node', aSet(), 'u-r', true, false],
  ['a neighbor that had no node before the drain', aSet(), 'U-r', true, true],
  ['a crashed neighbor above one that the drain has left without a node', aSet(), 'ucr', true, true],
  ['a crashed neighbor in a drain', aSet(), 'crr', true, true],
  ['a neighbor that the drain is stopping', aSet(), 'ttr', true, false],
  ['a neighbor that is starting after its eviction', aSet(), 's-r', true, false],
  ['a neighbor that is starting, without a drain', aSet(), 's-r', false, true],
  ['players, and a neighbor that the drain is stopping', aSet({ players: {} }), 'trr', true, true],
  ['players, and a neighbor that is starting after its eviction', aSet({ players: {} }), 's-r', true, true],
  ['a guard, and a neighbor that the drain is stopping', aSet({}, 'StatefulSet'), 'trr', true, true],
])('whether the stop of world-2 waits, with %s', (_, set, states, isDrain, waits) => {
  expect(
    findNeighborWait(set, 'world-2', podsOf(states), isDrain ? { node: DRAINED, nowMs: NOW } : undefined) !== undefined,
  ).toBe(waits);
});

test('a drain waits for a neighbor that it has restarted once that start is overdue', () => {
  const drain = { node: DRAINED, nowMs: NOW + STARTING_AFTER_MS };
  expect(findNeighborWait(aSet(), 'world-2', podsOf('s-r'), drain)?.reason).toBe('WaitsForNeighbor');
});

test.each([
  ['crr', false, undefined],
  ['crr', true, 'world-1'],
  ['cr-', false, 'world-2'],
])('for the pods %s, and a drain: %s, the status names %s', (states, isDrained, name) => {
  const around = { findWriters: () => [], findDrainedNode: () => (isDrained ? DRAINED : undefined), nowMs: NOW };
  expect(describeStartWait(aSet(), podsOf(states), around)?.message.split(' ')[3]).toBe(name);
});

test("another workload's lock keeps a server from coming back, unless a game workload shares its volumes", () => {
  const holder = aLockedPod();
  const find = (kind: string, replicas: number) =>
    findVolumeWait(aSet({ replicas, template: { spec: holder.spec } }, kind), 'world-0', () => [holder]);
  expect(find('Deployment', 1)).toMatchObject({ reason: 'WaitsForVolume', needsPerson: true });
  expect([find('Deployment', 0), find('GameDeployment', 2)]).toEqual([undefined, undefined]);
});
