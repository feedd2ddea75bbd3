/**
 * `holdfast set image` and `holdfast restart`. kubectl's own commands refuse custom kinds, and its restart refuses an
 * opted-in Deployment. Both edit the template with the user's credentials, which starts an ordinary rollout.
 */
import type { Command } from 'commander';
import { workloadTypeOf } from '../activities/workload/kinds.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { GameWorkload } from '../crds/game-workload.ts';
import { deployments, type ResourceType } from '../kubernetes/resource-types.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { pausedPathOf } from './deployment-data.ts';
import { formatWorkloadName } from './history-data.ts';
import { addClusterOptions, addNamespaceOption, addWorkloadArguments, toTargetArgs, WORKLOAD_HELP } from './options.ts';
import { readWorkload } from './rollout-data.ts';
import { parseWorkloadTarget } from './targets.ts';
import { parseImages, requestRestart, setImages, type TemplateEdit } from './template-edits.ts';

interface EditFlags extends NamespaceFlags {
  dryRun?: boolean;
}

const SET_IMAGE_EXAMPLES = `
Examples:
  holdfast set image gd/lobby game=example/lobby:2
  holdfast set image deploy/web web=example/web:2 proxy=example/proxy:7
  holdfast set image gsts/arena '*=example/arena:2' --dry-run`;

const RESTART_EXAMPLES = `
Examples:
  holdfast restart gd/lobby && holdfast status gd/lobby`;

export function addTemplateCommands(program: Command): void {
  const setImage = program
    .command('set')
    .description('Changes the pod template of a workload.')
    .command('image')
    .description('Sets the images of containers or init containers, which starts a rollout.')
    .argument('<kind/name>', WORKLOAD_HELP)
    .argument('<container=image...>', 'the new image of each container; the name * means all other containers')
    .addHelpText('after', SET_IMAGE_EXAMPLES);
  addEditOptions(setImage).action((first: string, rest: string[], flags: EditFlags) => {
    const hasName = !first.includes('/') && !rest[0]?.includes('=');
    const images = parseImages(rest.slice(hasName ? 1 : 0));
    const args = toTargetArgs(first, hasName ? rest[0] : undefined);
    return editTemplate(args, flags, 'image updated', (workload) => setImages(workload, images));
  });
  const restart = addWorkloadArguments(program.command('restart'))
    .description('Recreates all pods in a rollout, with its canary steps, hooks and maxUnavailable.')
    .addHelpText('after', RESTART_EXAMPLES);
  addEditOptions(restart).action((kind: string, name: string | undefined, flags: EditFlags) =>
    editTemplate(toTargetArgs(kind, name), flags, 'restarted', (workload) => requestRestart(workload, Date.now())),
  );
}

function addEditOptions(command: Command): Command {
  command.option('--dry-run', 'validate the change with a server-side dry run, without saving it');
  return addClusterOptions(addNamespaceOption(command));
}

async function editTemplate(
  args: string[],
  { dryRun = false, ...flags }: EditFlags,
  result: string,
  edit: (workload: GameWorkload) => TemplateEdit,
): Promise<void> {
  const target = parseWorkloadTarget(args);
  await withCluster(flags, async (client, namespace) => {
    const workload = await readWorkload(client, { ...target, namespace });
    const name = formatWorkloadName(workload);
    const { patch, changes } = edit(workload);
    if (patch === undefined) {
      process.stdout.write(`${name} unchanged\n`);
      return;
    }
    const type: ResourceType = target.kind === 'Deployment' ? deployments : workloadTypeOf(target.kind);
    await client.patch(type, workload.metadata, patch, { dryRun }).catch((cause: unknown) => {
      throw new UserFacingError(`${name} was not changed: ${formatErrorLine(cause)}`, { cause });
    });
    const lines = [`${name} ${result}${dryRun ? ' (dry run)' : ''}`, ...changes.map((change) => `  ${change}`)];
    process.stdout.write(`${[...lines, ...describeHolds(workload)].join('\n')}\n`);
  });
}

/** Explains why an edit that succeeded will not reach the pods yet. */
function describeHolds(workload: GameWorkload): string[] {
  const { paused, type } = workload.spec.updateStrategy ?? {};
  if (paused === true) return [`No pod is updated while ${pausedPathOf(workload)} is true.`];
  return type === 'OnDelete' ? ['The update type is OnDelete: a pod is updated only when you delete it.'] : [];
}
