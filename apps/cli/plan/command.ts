/** `holdfast plan`: shows what an apply would do to pods and VMs. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { UserFacingError } from '../../../core/errors.ts';
import type { PodAction } from '../../../core/preview/types.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { DryRunOptions } from '../../client/plan/dry-run.ts';
import type { ApplyPlan, Deletion, ObjectPlan } from '../../client/plan/types.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { forecasterFor } from '../compute-node/drain-forecaster.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { addOutputOption, formatOutput, type OutputFlags, printWarnings, readFormat } from '../output.ts';
import { toShellWord } from '../shell-word.ts';
import { listWidth } from '../terminal.ts';
import { formatPlan } from './page.ts';
import { objectName } from './text.ts';

interface PlanFlags extends NamespaceFlags, OutputFlags, Pick<DryRunOptions, 'dryRun'> {
  filename?: string[];
  kustomize?: string;
  prune?: boolean;
  details?: true;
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
  scale-in   a scale-in deletes a pod, or a workload with pods or a VM is deleted
  delete     Helm, Flux or Argo CD deletes an object that the input lacks
  blocked    a rollout or release could not finish, e.g. without its ConfigMap,
             or a workload seems to belong to a Release that leaves it out

--prune is the default with -k, with --fail-on delete, and for the output of
helm template on standard input.

Exit codes: 0 planned, 1 an object would be refused or could not be planned,
2 invalid arguments, 4 a condition of --fail-on holds.

Examples:
  holdfast plan -f lobby.yaml
  holdfast plan -k overlays/eu --details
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
    .option(
      '-f, --filename <path>',
      'a manifest file or folder, or - for standard input; may be repeated',
      (path: string, earlier: string[] = []) => [...earlier, path],
    )
    .option('-R, --recursive', 'also read the subfolders of a folder')
    .addOption(
      new Option('-k, --kustomize <folder>', 'build a kustomization, with kustomize or kubectl').conflicts([
        'filename',
        'recursive',
      ]),
    )
    .option('--prune', 'assume that Helm, Flux or Argo CD deletes the objects that are missing from the input')
    .option('--no-prune', 'the input is only a part of the manifests')
    .option('--details', 'show each object, instead of a summary by stage')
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
    // For `rejectArguments`, which has a better message than commander.
    .allowExcessArguments()
    .addHelpText('after', HELP);
  addClusterOptions(addNamespaceOption(addOutputOption(command))).action(plan);
}

function rejectArguments({ args }: Command): void {
  if (args.length === 0) return;
  const flags = args.map((arg) => `-f ${toShellWord(arg)}`);
  throw new UserFacingError(`plan takes no arguments. Put -f before each manifest: ${flags.join(' ')}`, {
    exitCode: 2,
  });
}

async function plan(flags: PlanFlags, command: Command): Promise<void> {
  rejectArguments(command);
  const format = readFormat(flags);
  const { filename = [], kustomize, failOn = [] } = flags;
  if (filename.length === 0 && kustomize === undefined)
    throw new UserFacingError('Name the manifests with -f, --filename or -k, --kustomize', { exitCode: 2 });
  // Imported lazily, so that other commands do not load the planner.
  const [{ buildKustomization, readDocuments }, { planApply }] = await Promise.all([
    import('./files.ts'),
    import('../../client/plan/plan.ts'),
  ]);
  const documents =
    kustomize === undefined ? await readDocuments(filename, flags.recursive === true) : buildKustomization(kustomize);
  // A file may be one of the many that `helm template --output-dir` writes.
  const isChart = filename.includes('-') && documents.every(({ isFromChart }) => isFromChart);
  const looksComplete = isChart || kustomize !== undefined || failOn.includes('delete');
  const result = await withCluster(flags, (client, namespace) =>
    planApply(client, {
      documents,
      isComplete: flags.prune ?? (looksComplete || undefined),
      namespace,
      isExplicit: flags.namespace !== undefined,
      dryRun: flags.dryRun,
      forceConflicts: flags.forceConflicts === true,
      nowMs: Date.now(),
      forecastDrains: forecasterFor(client, namespace),
    }),
  );
  const unchecked = flags.failOn === undefined ? [] : result.skipped.filter(({ hasPods }) => hasPods);
  if (unchecked.length > 0)
    printWarnings([`--fail-on does not check the pods of ${truncateList(unchecked, MAX_NAMED_OBJECTS, objectName)}`]);
  const failure = findFailure(result, failOn);
  // Set before the output, because a reader that closes the pipe early ends the process.
  process.exitCode = failure?.exitCode;
  process.stdout.write(formatOutput({ text: formatPlan(result, listWidth(), flags.details), data: result }, format));
  if (failure !== undefined) throw failure;
}

function findFailure(result: ApplyPlan, conditions: FailCondition[]): UserFacingError | undefined {
  const errors = result.objects.filter(({ error }) => error !== undefined);
  if (errors.length > 0)
    return new UserFacingError(
      errors.map((each) => `${each.source}: ${objectName(each)}: ${each.error}`).join('\nholdfast: '),
    );
  const lines = conditions.flatMap((condition) => {
    const matches = findMatches(result, condition);
    return matches.length === 0
      ? []
      : `--fail-on ${condition}: ${truncateList([...new Set(matches.map(objectName))], MAX_NAMED_OBJECTS)}`;
  });
  return lines.length === 0 ? undefined : new UserFacingError(lines.join('; '), { exitCode: FAIL_ON_EXIT_CODE });
}

const has = ({ workload }: ObjectPlan, ...actions: PodAction[]): boolean =>
  actions.some((action) => (workload?.totals[action] ?? 0) > 0);

const interruptsVm = ({ vm }: ObjectPlan): boolean =>
  vm?.power === 'restart' || vm?.power === 'stop' || vm?.machineChange?.appliesAt === 'release';

const isVm = ({ kind }: Deletion): boolean => kind === 'ComputeNode';

type Match = Pick<ObjectPlan, 'kind' | 'name'>;

/** The conditions of `--fail-on`. Whoever forbids a restart also forbids a recreation. */
const CONDITIONS = {
  recreate: ({ objects }: ApplyPlan): Match[] => objects.filter((plan) => has(plan, 'recreate', 'surgeDelete')),
  restart: ({ objects, deletions }: ApplyPlan): Match[] => [
    ...objects.filter((plan) => has(plan, 'recreate', 'surgeDelete', 'restart') || interruptsVm(plan)),
    ...deletions.filter(isVm),
  ],
  'scale-in': ({ objects, deletions }: ApplyPlan): Match[] => [
    ...objects.filter(({ workload }) => (workload?.totals.scaleIn ?? 0) > (workload?.earlierScaleIn ?? 0)),
    ...deletions.filter((each) => (each.pods ?? 0) > 0 || isVm(each)),
  ],
  delete: ({ deletions }: ApplyPlan): Match[] => deletions,
  blocked: ({ objects, blockers }: ApplyPlan): Match[] => [
    ...objects.filter((plan) => plan.blockers.length > 0),
    ...blockers,
  ],
};

type FailCondition = keyof typeof CONDITIONS;
export const FAIL_CONDITIONS = Object.keys(CONDITIONS) as FailCondition[];

/** The open rollout of an unchanged object goes on without the apply, unless the apply ends its wait. */
export function findMatches(result: ApplyPlan, condition: FailCondition): Match[] {
  const objects = result.objects.filter(({ change, affectedBy }) => change !== 'none' || affectedBy !== undefined);
  return CONDITIONS[condition]({ ...result, objects });
}
