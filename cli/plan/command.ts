/** `holdfast plan`: shows what an apply would do to pods and VMs. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { DryRunOptions } from '../../client/plan/dry-run.ts';
import type { ApplyPlan, ObjectPlan } from '../../client/plan/types.ts';
import { UserFacingError } from '../../core/errors.ts';
import type { PodAction } from '../../core/preview/types.ts';
import { truncateList } from '../../core/util/truncate.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { addOutputOption, formatOutput, type OutputFlags, printWarnings, readFormat } from '../output.ts';
import { listWidth } from '../terminal.ts';
import { formatPlan, objectName } from './page.ts';

interface PlanFlags extends NamespaceFlags, OutputFlags, Pick<DryRunOptions, 'dryRun'> {
  filename: string[];
  recursive?: true;
  forceConflicts?: true;
  failOn?: FailCondition[];
}

const FAIL_ON_EXIT_CODE = 4;
const MAX_NAMED_OBJECTS = 5;

const HELP = `
Writes nothing, and needs no Temporal. The plan assumes that hooks pass, pods
get ready and every pause is resumed.

Conditions of --fail-on:
  recreate   an update or its surge deletes a pod
  restart    the same, or a container restarts, or a VM restarts or stops
  scale-in   a scale-in deletes a pod
  blocked    a rollout or release could not finish, as without its HookTemplate

Exit codes: 0 planned, 1 an object would be refused or could not be planned,
2 invalid arguments, 4 a condition of --fail-on holds.

Examples:
  holdfast plan -f lobby.yaml
  holdfast plan -R -f manifests/ --dry-run=client -o json
  helm template shop . | holdfast plan -f - --fail-on recreate,blocked`;

function parseConditions(text: string, earlier: FailCondition[] = []): FailCondition[] {
  const conditions = text.split(',').map((word) => FAIL_CONDITIONS.find((each) => each === word.trim()));
  if (conditions.includes(undefined))
    throw new InvalidArgumentError(`Allowed choices are ${FAIL_CONDITIONS.join(', ')}.`);
  return [...new Set([...earlier, ...(conditions as FailCondition[])])];
}

export function addPlanCommand(program: Command): void {
  const command = program
    .command('plan')
    .description('Shows which pods and VMs an apply would restart, recreate or leave alone, and why.')
    .requiredOption(
      '-f, --filename <path>',
      'a manifest file or folder, or - for standard input; may be repeated',
      (path: string, earlier: string[] = []) => [...earlier, path],
    )
    .option('-R, --recursive', 'also read the subfolders of a folder')
    .addOption(
      new Option('--dry-run <mode>', 'client needs only read access, but misses what admission changes or refuses')
        .choices(['server', 'client'])
        .default('server'),
    )
    .option('--force-conflicts', 'plan a server-side apply that takes fields from other managers')
    .addOption(
      new Option('--fail-on <conditions>', 'exit with 4 if one of these holds, separated by commas')
        .choices(FAIL_CONDITIONS)
        .argParser(parseConditions),
    )
    .addHelpText('after', HELP);
  addClusterOptions(addNamespaceOption(addOutputOption(command))).action(plan);
}

async function plan(flags: PlanFlags): Promise<void> {
  const format = readFormat(flags);
  // Imported lazily, so that other commands do not load the planner.
  const [{ readDocuments }, { planApply }] = await Promise.all([
    import('./files.ts'),
    import('../../client/plan/plan.ts'),
  ]);
  const documents = await readDocuments(flags.filename, flags.recursive === true);
  const result = await withCluster(flags, (client, namespace) =>
    planApply(client, {
      documents,
      namespace,
      isExplicit: flags.namespace !== undefined,
      dryRun: flags.dryRun,
      forceConflicts: flags.forceConflicts === true,
      nowMs: Date.now(),
    }),
  );
  const unchecked = flags.failOn === undefined ? [] : result.skipped.filter(({ hasPods }) => hasPods);
  if (unchecked.length > 0)
    printWarnings([`--fail-on does not check the pods of ${truncateList(unchecked, MAX_NAMED_OBJECTS, objectName)}`]);
  const failure = findFailure(result, flags.failOn ?? []);
  // Set before the output, because a reader that closes the pipe early ends the process.
  process.exitCode = failure?.exitCode;
  process.stdout.write(formatOutput({ text: formatPlan(result, listWidth()), data: result }, format));
  if (failure !== undefined) throw failure;
}

function findFailure({ objects }: ApplyPlan, conditions: FailCondition[]): UserFacingError | undefined {
  const errors = objects.filter(({ error }) => error !== undefined);
  if (errors.length > 0)
    return new UserFacingError(
      errors.map((each) => `${each.source}: ${objectName(each)}: ${each.error}`).join('\nholdfast: '),
    );
  const lines = conditions.flatMap((condition) => {
    const matches = findMatches(objects, condition);
    return matches.length === 0
      ? []
      : `--fail-on ${condition}: ${truncateList(matches, MAX_NAMED_OBJECTS, objectName)}`;
  });
  return lines.length === 0 ? undefined : new UserFacingError(lines.join('; '), { exitCode: FAIL_ON_EXIT_CODE });
}

const has = ({ workload }: ObjectPlan, ...actions: PodAction[]): boolean =>
  actions.some((action) => (workload?.totals[action] ?? 0) > 0);

const interruptsVm = ({ vm }: ObjectPlan): boolean =>
  vm?.power === 'restart' || vm?.power === 'stop' || vm?.machineChange?.appliesAt === 'release';

/** The conditions of `--fail-on`. Whoever forbids a restart also forbids a recreation. */
const CONDITIONS = {
  recreate: (plan: ObjectPlan): boolean => has(plan, 'recreate', 'surgeDelete'),
  restart: (plan: ObjectPlan): boolean => has(plan, 'recreate', 'surgeDelete', 'restart') || interruptsVm(plan),
  'scale-in': ({ workload }: ObjectPlan): boolean => (workload?.totals.scaleIn ?? 0) > (workload?.earlierScaleIn ?? 0),
  blocked: ({ blockers }: ObjectPlan): boolean => blockers.length > 0,
};

type FailCondition = keyof typeof CONDITIONS;
export const FAIL_CONDITIONS = Object.keys(CONDITIONS) as FailCondition[];

/** The open rollout of an unchanged object goes on without the apply, unless the apply ends its wait. */
export const findMatches = (plans: readonly ObjectPlan[], condition: FailCondition): ObjectPlan[] =>
  plans.filter((plan) => (plan.change !== 'none' || plan.affectedBy !== undefined) && CONDITIONS[condition](plan));
