/** `holdfast set image`. kubectl's own command refuses custom kinds. */

import type { Command } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { exemptClaims } from '../client/claims/describe.ts';
import { editTemplate, setImages, type TemplateEdit } from '../client/workload/template-edits.ts';
import { formatWorkloadName, type WorkloadView } from '../client/workload/view.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption, toTargetArgs, WORKLOAD_HELP } from './options.ts';
import { printWarnings } from './output.ts';
import { parseWorkloadTarget } from './targets.ts';

export interface EditFlags extends NamespaceFlags {
  dryRun?: boolean;
}

const SET_IMAGE_EXAMPLES = `
Examples:
  holdfast set image gd/lobby game=example/lobby:2
  holdfast set image deploy/web web=example/web:2 proxy=example/proxy:7
  holdfast set image gsts/arena '*=example/arena:2' --dry-run`;

export function addTemplateCommands(program: Command): void {
  const setImage = program
    .command('set')
    .description('Changes the pod template of a workload.')
    .command('image')
    .description('Sets the images of containers or init containers, which starts a rollout.')
    .argument('<workload/name>', WORKLOAD_HELP)
    .argument('<container=image...>', 'the new image of each container; the name * means all other containers')
    .addHelpText('after', SET_IMAGE_EXAMPLES);
  addEditOptions(setImage).action((first: string, rest: string[], flags: EditFlags) => {
    const hasName = !first.includes('/') && !rest[0]?.includes('=');
    const images = parseImages(rest.slice(hasName ? 1 : 0));
    const args = toTargetArgs(first, hasName ? rest[0] : undefined);
    return runEdit(args, flags, 'image updated', (workload) => setImages(workload, images));
  });
}

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

export function addEditOptions(command: Command): Command {
  command.option('--dry-run', 'validate the change with a server-side dry run, without saving it');
  return addClusterOptions(addNamespaceOption(command));
}

/** Maps container names to images. @throws UserFacingError with exit code 2 for a malformed or repeated argument. */
export function parseImages(args: readonly string[]): Map<string, string> {
  if (args.length === 0) throw invalid('Missing image: add <container>=<image> after the workload');
  const images = new Map<string, string>();
  for (const arg of args) {
    const [, name, image] = /^([^=\s]+)=([^=\s]+)$/.exec(arg) ?? [];
    if (name === undefined || image === undefined) throw invalid(`"${arg}" must have the form <container>=<image>`);
    if (images.has(name)) throw invalid(`Container "${name}" is given twice`);
    images.set(name, image);
  }
  return images;
}

async function runEdit(
  args: string[],
  { dryRun = false, ...flags }: EditFlags,
  result: string,
  edit: (workload: WorkloadView) => TemplateEdit,
): Promise<void> {
  const target = parseWorkloadTarget(args);
  await withCluster(flags, async (client, namespace) => {
    const { workload, changes, holds, warnings } = await editTemplate(client, { ...target, namespace }, edit, {
      dryRun,
    });
    const summary = changes.length === 0 ? 'unchanged' : `${result}${dryRun ? ' (dry run)' : ''}`;
    const notes = [...holds, ...(changes.length === 0 ? [] : exemptClaims(workload))];
    const lines = [`${formatWorkloadName(workload)} ${summary}`, ...changes.map((change) => `  ${change}`), ...notes];
    process.stdout.write(`${lines.join('\n')}\n`);
    printWarnings(warnings);
  });
}
