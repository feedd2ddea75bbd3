import { expect, test } from 'vitest';
import type { DrainOutcome } from '../../../core/compute-node/migration/drain-forecast.ts';
import { NAME_LABEL } from '../../../core/compute-node/names.ts';
import { WITHOUT_TEMPORAL_ANNOTATION } from '../../../crds/api.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { apiError } from '../../../test/support/fixtures/fake-cluster.ts';
import { checkSecondBudgets, checkVmDrains } from './vm-drains.ts';

const LEADER = Promise.resolve({ metadata: {} });

async function check(
  effects: DrainOutcome['effect'][],
  unchecked: string[] = [],
  leader: Promise<object | undefined> = LEADER,
  objects: KubernetesObject[] = [],
) {
  const outcomes = effects.map((effect, index) => {
    return { subject: anObject('ComputeNode', `db-${index}`), node: 'n', effect, message: 'Why' };
  });
  const context = { ...doctorContext(objects), forecastDrains: async () => ({ outcomes, unchecked }) };
  return linesOf(await checkVmDrains(context, leader as never));
}

test('says nothing without VMs, and ok only if it has seen everything', async () => {
  expect(await check([])).toEqual([]);
  expect(await check(['moves', 'reboots'])).toEqual([expect.stringMatching(/^ok/)]);
  expect(await check(['unknown'], ['Not seen'])).toEqual(['skipped: Not seen']);
});

test('no move is promised without a controller and its Temporal', async () => {
  const cutOff = Promise.resolve({ metadata: { annotations: { [WITHOUT_TEMPORAL_ANNOTATION]: 'true' } } });
  const withoutPod = [anObject('StatefulSet', 'operators/holdfast-temporal')];
  const saying = (pattern: RegExp) => [expect.stringMatching(pattern)];
  expect(await check(['moves'], [], Promise.resolve(undefined))).toEqual(saying(/^problem: .*no controller/));
  expect(await check(['moves'], [], cutOff)).toEqual(saying(/^problem: .*Temporal is unavailable/));
  expect(await check(['moves'], [], LEADER, withoutPod)).toEqual(saying(/^problem: .*Temporal is unavailable/));
  expect(await check(['moves'], [], Promise.reject(apiError('forbidden')))).toEqual(saying(/^skipped/));
  expect(await check([], [], cutOff)).toEqual([]);
});

test('names all VMs with the same cause in one warning', async () => {
  expect(await check(['blocks', 'moves', 'blocks', 'stays'])).toEqual([
    'warning: computenode/db-0, computenode/db-2 would block a drain of node n Fix: Why',
    expect.stringMatching(/^warning: computenode\/db-3 would stay behind/),
  ]);
});

test("explains the error that a user's budget causes in a member cluster", async () => {
  const labels = { [NAME_LABEL]: 'db', app: 'db' };
  const objects = [
    anObject('Pod', 'team/vm-db', { spec: { nodeName: 'n' } }, { labels }),
    ...['team', 'other'].map((namespace) =>
      anObject('PodDisruptionBudget', `${namespace}/one`, { spec: { selector: { matchLabels: { app: 'db' } } } }),
    ),
  ];
  expect(linesOf(await checkSecondBudgets(doctorContext(objects)))).toEqual([
    expect.stringMatching(/one -n team selects VM db .*more than one PodDisruptionBudget/),
  ]);
  expect(await checkSecondBudgets(doctorContext(objects), 'n2')).toEqual([]);
});
