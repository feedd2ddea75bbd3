import { expect, test } from 'vitest';
import type { ForecastDrains } from '../../../core/compute-node/migration/drain-forecast.ts';
import { previewVm } from '../../../core/preview/compute-node.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { type DraftPlan, newPlan } from './drafts.ts';
import { addDrainWarnings } from './vm-drains.ts';

const blocksUntilBoot: ForecastDrains = async ({ planned = [] }) => ({
  outcomes: planned.map(({ vm, isBooting }) => ({
    subject: vm,
    node: 'n',
    effect: isBooting ? 'moves' : 'blocks',
    message: 'Why',
  })),
  unchecked: [],
});

async function planEdit(spec: object, change: DraftPlan['change']) {
  const [live, applied] = [scenario({}).vm, scenario({ spec }).vm];
  const plan = { ...newPlan(applied, 'db.yaml'), change, vm: previewVm(live, applied, 0) };
  const notes = await addDrainWarnings([{ plan, live, applied }], blocksUntilBoot);
  return { ...plan, notes };
}

test('a changed VM gets a warning, and a restart counts as a boot', async () => {
  const warnings = ['The VM would block a drain. Why'];
  expect(await planEdit({}, 'update')).toMatchObject({ warnings, blockers: [], notes: [] });
  expect((await planEdit({ restart: { id: '1' } }, 'update')).warnings).toEqual([]);
});

test('an unchanged VM gets a note', async () => {
  const notes = [expect.stringMatching(/^computenode\/db in \w+ would block a drain. Why/)];
  expect(await planEdit({}, 'none')).toMatchObject({ warnings: [], blockers: [], notes });
});
