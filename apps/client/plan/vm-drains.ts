/** Names the VMs that would block a drain after the apply. They are no blockers of the apply, so no exit code changes. */
import type { ForecastDrains } from '../../../core/compute-node/migration/drain-forecast.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { type Draft, isAffected, keyOf, refOf } from './drafts.ts';

/** Returns notes for the VMs that the apply leaves alone. Warnings would give each a block, and crowd out the changes. */
export async function addDrainWarnings(drafts: Draft[], forecastDrains: ForecastDrains): Promise<string[]> {
  const planned = drafts.flatMap(({ plan, live, applied }) => {
    if (applied === undefined || plan.vm === undefined) return [];
    const metadata = { ...applied.metadata, uid: live?.metadata.uid };
    const vm = { ...applied, metadata, status: (live as ComputeNode | undefined)?.status } as ComputeNode;
    const { power, machineChange } = plan.vm;
    return { plan, vm, isBooting: power === 'start' || power === 'restart' || machineChange?.appliesAt === 'release' };
  });
  if (planned.length === 0) return [];
  const { outcomes, unchecked } = await forecastDrains({ planned });
  const blocking = new Map(
    outcomes.filter(({ effect }) => effect === 'blocks').map((each) => [keyOf(each.subject), each]),
  );
  const notes = unchecked.map((sentence) => `Drains: ${sentence}.`);
  for (const { plan, vm } of planned) {
    const { message } = blocking.get(keyOf(vm)) ?? {};
    if (message === undefined) continue;
    if (isAffected(plan)) plan.warnings.push(`The VM would block a drain. ${message}`);
    else notes.push(`${refOf(vm)} in ${plan.namespace} would block a drain. ${message}`);
  }
  return notes;
}
