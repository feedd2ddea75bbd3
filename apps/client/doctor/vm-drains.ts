/** Reports what a drain would do with VMs and kept disks. */
import { isUserBudgetOf } from '../../../core/compute-node/migration/budgets.ts';
import type { DrainOutcome } from '../../../core/compute-node/migration/rehearsal.ts';
import { NAME_LABEL, PROTECTED_LABEL } from '../../../core/compute-node/names.ts';
import { printable } from '../../../core/util/printable.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import { podDisruptionBudgets, pods } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, ok, problem, skipped, warning } from './findings.ts';
import { argsOf, listAll } from './resources.ts';

const MOVE_FIRST = 'If the node will not return, remove the setting Stay, or back the disk up first.';

/** A cluster without VMs has no finding. No list is cut off, because any one VM stops the replacement of a pool. */
export async function checkVmDrains({ rehearseDrains }: DoctorContext): Promise<Finding[]> {
  const { outcomes, unchecked } = await rehearseDrains({});
  const troubled = outcomes.filter(({ effect }) => effect === 'blocks' || effect === 'stays');
  const warnings = [...Map.groupBy(troubled, ({ node, effect, message }) => node + effect + message).values()].map(
    (group) => describeTrouble(group, warning),
  );
  const findings = [...warnings, ...unchecked.map(skipped)];
  return findings.length > 0 || outcomes.length === 0
    ? findings
    : [ok('Each node can be drained of its VMs and disks')];
}

/** All outcomes have the same node, effect and message. */
function describeTrouble(outcomes: DrainOutcome[], ifBlocked: typeof warning): Finding {
  const { node, effect, message } = outcomes[0]!;
  const names = outcomes.map(({ subject }) => argsOf(subject)).join(', ');
  return effect === 'blocks'
    ? ifBlocked(`${names} would block a drain of node ${node}`, printable(message))
    : warning(`${names} would stay behind. ${message}`, MOVE_FIRST);
}

export function describeOutcome(outcome: DrainOutcome): Finding {
  const { subject, effect, message } = outcome;
  if (effect === 'blocks' || effect === 'stays') return describeTrouble([outcome], problem);
  const text = `${argsOf(subject)} ${message}`;
  if (effect === 'reboots') return warning(text, 'To choose the time yourself, run `holdfast vm migrate --restart`.');
  return effect === 'moves' ? ok(text) : skipped(text);
}

/** Only in the controller's cluster does a webhook answer the eviction before the API server counts the budgets. */
export async function checkSecondBudgets({ client }: DoctorContext, node?: string): Promise<Finding[]> {
  const vmPods = (await listAll(client, pods, undefined, `${NAME_LABEL},${PROTECTED_LABEL}`)).filter(
    ({ spec }) => spec.nodeName === (node ?? spec.nodeName),
  );
  if (vmPods.length === 0) return [];
  return ((await listAll(client, podDisruptionBudgets)) as DisruptionBudget[]).flatMap((budget) => {
    const names = vmPods
      .filter(
        ({ metadata }) => metadata.namespace === budget.metadata.namespace && isUserBudgetOf(budget, metadata.labels),
      )
      .map(({ metadata }) => metadata.labels?.[NAME_LABEL] ?? '');
    if (names.length === 0) return [];
    return warning(
      `${argsOf(budget)} selects VM ${listSome(names)} beside Holdfast's budget, so kubectl drain fails with "more than one PodDisruptionBudget"`,
      'Keep the budget, and repeat the drain: the VMs move anyway.',
    );
  });
}
