import { describe, expect, test } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aPod, revision } from '../../../../test/support/fixtures/pods.ts';
import {
  formatOrdinalMoves,
  PARALLEL,
  type StatefulSetOverrides,
  statefulSetPlanInput,
} from '../../../../test/support/fixtures/stateful-sets.ts';
import { listHolds } from '../../../pods/held-ordinals.ts';
import { warnAboutWorldsOfAbort } from '../../../pods/world-record.ts';
import type { Allowance } from '../../../rollout/types.ts';
import { planDuringOutage } from '../../outage/plan.ts';
import { listReleased } from '../../released-ordinals.ts';
import type { PlanInput } from '../types.ts';
import { planGameStatefulSet } from './planner.ts';

const zone = (ordinal: number, name: string): Pod => aPod(name, `lobby-${ordinal}`).build();
const RELEASED = [1, 2].map((ordinal) => ({ ordinal, revision: 'r1' }));
const COMPLETED: Allowance = { revision: 'r2', partition: 0, paused: false };
const UPDATE: Allowance = { ...COMPLETED, released: 'update' };
const RETURN: Allowance = { ...COMPLETED, released: 'return' };

/** Ordinals 1 and 2 have sat out r2. */
const inputOf = ({ spec, status, ...rest }: StatefulSetOverrides) =>
  statefulSetPlanInput({
    revisions: [revision('r1', 1), revision('r2', 2), revision('r3', 3)],
    ...{ stableRevision: 'r2', updateRevision: 'r2', allowance: COMPLETED, createdInFull: true },
    pods: [zone(0, 'r2'), zone(1, 'r1'), zone(2, 'r1')],
    spec: { replicas: 3, ...PARALLEL, updateStrategy: { rollingUpdate: { maxUnavailable: 3 } }, ...spec },
    status: { currentRevision: 'r2', updateRevision: 'r2', releasedOrdinals: RELEASED, ...status },
    ...rest,
  });
const moves = (changes: StatefulSetOverrides): string => formatOrdinalMoves(planGameStatefulSet(inputOf(changes)));

test.each<[string, StatefulSetOverrides, string]>([
  ['the allowance of a completed rollout updates none', {}, ''],
  ['one is updated first', { allowance: UPDATE }, '-2'],
  ['one of two lost pods gets the update', { allowance: UPDATE, pods: [zone(0, 'r2')] }, '+1@r1 +2@r2'],
  ['none does without a workflow', { allowance: null, pods: [zone(0, 'r2')] }, '+1@r1 +2@r1'],
  ['or in a pause', { allowance: { ...UPDATE, paused: true }, pods: [zone(0, 'r2')] }, '+1@r1 +2@r1'],
  ['an abort returns only them', { allowance: RETURN, pods: [0, 1, 2].map((each) => zone(each, 'r2')) }, '-2 -1'],
  ['a pod that is lost meanwhile keeps its revision', { allowance: RETURN, pods: [zone(2, 'r2')] }, '-2 +0@r2 +1@r1'],
])('%s', (_, changes, expected) => {
  expect(moves(changes)).toBe(expected);
});

test('one that is held again without a pod keeps what it had', () => {
  const { workload } = inputOf({ spec: { updateStrategy: { heldOrdinals: [2] } } });
  expect(listHolds(workload, [])).toEqual([{ ordinal: 2, revision: 'r1' }]);
});

test('outage mode recreates them at what they had', () => {
  const plan = planDuringOutage(inputOf({ pods: [], isOutage: true }), (input) =>
    planGameStatefulSet(input as ReturnType<typeof inputOf>),
  );
  expect(formatOrdinalMoves(plan)).toBe('+0@r2 +1@r1 +2@r1');
});

describe('the status', () => {
  const updated = [0, 1, 2].map((each) => zone(each, 'r2'));

  test.each<[string, StatefulSetOverrides, number[]]>([
    ['takes them from the holds', { status: { releasedOrdinals: undefined, heldOrdinals: RELEASED } }, [1, 2]],
    ['keeps them until the rollout has completed', { allowance: UPDATE, pods: updated }, [1, 2]],
    ['keeps them if its workflow is lost', { allowance: null, pods: updated }, [1, 2]],
    ['drops them afterwards', { pods: updated }, []],
    [
      'drops them once they work and a later rollout begins',
      { updateRevision: 'r3', allowance: null, pods: updated },
      [],
    ],
    ['drops one that is held again', { spec: { updateStrategy: { heldOrdinals: [2] } } }, [1]],
    ['drops one that is reserved', { spec: { reserveOrders: [1] } }, [2]],
    ['drops all at zero replicas', { spec: { replicas: 0 } }, []],
  ])('%s', (_, changes, expected) => {
    expect(listReleased(inputOf(changes)).map(({ ordinal }) => ordinal)).toEqual(expected);
  });
});

describe('with a world', () => {
  const mount = (spec: Pod['spec']): void => {
    spec.volumes = [{ name: 'data', hostPath: { path: '/srv/world' } }];
    Object.assign(spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
  };
  const revisions = [revision('r1', 1), revision('r2', 2)];
  for (const { template } of revisions) mount(template.spec);
  const status = { newerWorlds: [{ revision: 'r2', ordinals: '2' }] };
  const others = [zone(0, 'r2'), zone(1, 'r1')];
  const started = aPod('r2', 'lobby-2').with(({ spec }) => mount(spec));
  const automatic: Partial<PlanInput> = { allowance: RETURN, isAbortAutomatic: true };

  test.each<[string, object, string]>([
    ['an automatic abort returns nothing', { ...automatic, pods: [...others, started.build()] }, ''],
    ['a pod that is lost then keeps the newer revision', { ...automatic, pods: others }, '+2@r2'],
    ['so does one that is lost with its workflow', { allowance: null, pods: others }, '+2@r2'],
    ["a person's abort returns it", { allowance: RETURN, pods: others }, '+2@r1'],
  ])('%s', (_, changes, expected) => {
    expect(moves({ revisions, status, ...changes })).toBe(expected);
  });

  test('an automatic abort pauses, and a person is warned', () => {
    const input = inputOf({
      revisions,
      status,
      ...(automatic as object),
      pods: others,
      spec: { template: revisions[1]!.template },
    });
    expect(planGameStatefulSet(input).worlds.withSafeguard({})?.keepsWorlds?.names).toContain('/srv/world');
    expect(warnAboutWorldsOfAbort(input.workload)).toMatch(/starts older versions on .*\/srv\/world/);
  });
});

test.each<[string, StatefulSetOverrides['spec'], string]>([
  ['a lower replicas', { replicas: 1 }, '-2'],
  ['zero replicas', { replicas: 0 }, '-2 -1 -0'],
  ['its reservation', { replicas: 2, reserveOrders: [1] }, '-1'],
])('a held ordinal and %s', (_, spec, expected) => {
  const status = { releasedOrdinals: undefined, heldOrdinals: [{ ordinal: 1, revision: 'r1' }] };
  const pods = [zone(0, 'r2'), zone(1, 'r1'), zone(2, 'r2')];
  expect(moves({ status, pods, spec: { ...spec, updateStrategy: { heldOrdinals: [1] } } })).toBe(expected);
});
