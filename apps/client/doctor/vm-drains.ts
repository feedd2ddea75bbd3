/** Reports what a drain would do with VMs and kept disks. */
import { isUserBudgetOf } from '../../../core/compute-node/migration/budgets.ts';
import type { DrainOutcome } from '../../../core/compute-node/migration/drain-forecast.ts';
import { NAME_LABEL, PROTECTED_LABEL } from '../../../core/compute-node/names.ts';
import { isReady, isTerminating } from '../../../core/pods/predicates.ts';
import { printable } from '../../../core/util/printable.ts';
import { WITHOUT_TEMPORAL_ANNOTATION } from '../../../crds/api.ts';
import type { DisruptionBudget } from '../../../crds/gateway.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { type Lease, podDisruptionBudgets, pods } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, ok, problem, skipped, warning } from './findings.ts';
import { argsOf, listAll } from './resources.ts';
import { findTemporalServer, listTemporalPods } from './temporal-pods.ts';

const MOVE_FIRST = 'If the node will not return, remove the setting Stay, or back the disk up first.';
const REBOOT_FIRST = 'To choose the time, run `holdfast vm migrate --restart`. It overrides any PodDisruptionBudget.';

/** A cluster without VMs has no finding. No list is cut off, because any one VM stops the replacement of a pool. */
export async function checkVmDrains(context: DoctorContext, leader: Promise<Lease | undefined>): Promise<Finding[]> {
  const { outcomes, unchecked } = await context.forecastDrains({});
  const troubled = outcomes.filter(({ effect }) => effect === 'blocks' || effect === 'stays');
  const warnings = [...Map.groupBy(troubled, ({ node, effect, message }) => node + effect + message).values()].map(
    (group) => describeTrouble(group, warning),
  );
  const findings = [...(await checkCanMove(context, outcomes, () => leader)), ...warnings, ...unchecked.map(skipped)];
  return findings.length > 0 || outcomes.length === 0
    ? findings
    : [ok('Each node can be drained of its VMs and disks')];
}

/** The drain forecast assumes a controller and its Temporal. Reports if a move is due and either is missing. */
export async function checkCanMove(
  context: DoctorContext,
  outcomes: DrainOutcome[],
  findLeader: () => Promise<Lease | undefined>,
): Promise<Finding[]> {
  if (outcomes.every(({ effect }) => effect === 'stays')) return [];
  const cannot = (why: string) => [
    problem(`No VM or disk can leave a node, because ${why}`, 'Restore it. If it needs a drained node, uncordon that.'),
  ];
  try {
    const leader = await findLeader();
    if (leader === undefined) return cannot('no controller is running');
    // The leader takes a while to notice.
    const isDown = (await findTemporalServer(context)) && !(await listTemporalPods(context)).some(isServing);
    const isReported = leader.metadata.annotations?.[WITHOUT_TEMPORAL_ANNOTATION] === 'true';
    return isDown || isReported ? cannot('Temporal is unavailable') : [];
  } catch (error) {
    if (!isApiError(error, 'forbidden')) throw error;
    return [skipped('You may not check that the controller and Temporal run, which every move needs')];
  }
}

const isServing = (pod: Pod): boolean => isReady(pod) && !isTerminating(pod);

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
  if (effect === 'reboots') return warning(text, REBOOT_FIRST);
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
