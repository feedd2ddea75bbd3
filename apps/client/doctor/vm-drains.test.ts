import { expect, test } from 'vitest';
import type { DrainOutcome } from '../../../core/compute-node/migration/rehearsal.ts';
import { NAME_LABEL } from '../../../core/compute-node/names.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkSecondBudgets, checkVmDrains } from './vm-drains.ts';

async function check(effects: DrainOutcome['effect'][], unchecked: string[] = []) {
  const outcomes = effects.map((effect, index) => {
    return { subject: anObject('ComputeNode', `db-${index}`), node: 'n', effect, message: 'Why' };
  });
  return linesOf(await checkVmDrains({ ...doctorContext([]), rehearseDrains: async () => ({ outcomes, unchecked }) }));
}

test('says nothing without VMs, and ok only if it has seen everything', async () => {
  expect(await check([])).toEqual([]);
  expect(await check(['moves', 'reboots'])).toEqual([expect.stringMatching(/^ok/)]);
  expect(await check(['unknown'], ['Not seen'])).toEqual(['skipped: Not seen']);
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
