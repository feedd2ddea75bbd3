/**
 * `holdfast set image` and `holdfast restart`. kubectl's own commands refuse custom kinds, and its restart refuses a
 * paused Deployment.
 */

import type { Command } from 'commander';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { exemptClaims } from '../client/claims/describe.ts';
import { forceRestart } from '../client/workload/force-restart.ts';
import { readServers, restartPod } from '../client/workload/restart-pods.ts';
import {
  editTemplate,
  requestInPlaceRestart,
  requestRestart,
  setImages,
  type TemplateEdit,
} from '../client/workload/template-edits.ts';
import { formatWorkloadName, type WorkloadView } from '../client/workload/view.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption, toTargetArgs, WORKLOAD_HELP } from './options.ts';
import { printWarnings } from './output.ts';
import { parseWorkloadTarget } from './targets.ts';
import { readTimeoutMs } from './timeout.ts';

interface EditFlags extends NamespaceFlags {
  dryRun?: boolean;
}

interface RestartFlags extends EditFlags {
  inPlace?: boolean;
  pod?: string[];
  force?: boolean;
  skipHook?: boolean;
  timeout: string;
}

const SET_IMAGE_EXAMPLES = `
Examples:
  holdfast set image gd/lobby game=example/lobby:2
  holdfast set image deploy/web web=example/web:2 proxy=example/proxy:7
  holdfast set image gsts/arena '*=example/arena:2' --dry-run`;

const RESTART_EXAMPLES = `
Examples:
  holdfast restart gd/lobby && holdfast status gd/lobby
  holdfast restart gsts/arena --in-place
  holdfast restart --pod lobby-x7k2p
  holdfast restart --pod lobby-x7k2p --pod lobby-9fq4d --force`;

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
  const restart = program
    .command('restart')
    .description(
      'Recreates all pods in a rollout, with its canary steps, hooks and maxUnavailable. Skips claimed pods. ' +
        'With --pod, replaces only that server, once its match has ended, its hook has passed and its players have left.',
    )
    .argument('[workload/name]', `${WORKLOAD_HELP}; not needed with --pod`)
    .argument('[name]', 'name of the workload, if the first argument is only a kind')
    .option('--in-place', 'restart the containers, and keep each pod with its address and shared memory')
    .option(
      '--pod <name>',
      'a pod of a game workload or a PlayerGuard; can be repeated',
      (name, names: string[] = []) => [...names, name],
    )
    .option('--force', 'with --pod: give its hook a last attempt, then delete it and cut off its players')
    .option('--skip-hook', 'like --force, but at once and without the hook; works while Holdfast is down')
    .option('--timeout <duration>', 'how long --force waits for the hook; 0 waits without limit', '15m')
    .addHelpText('after', RESTART_EXAMPLES);
  addEditOptions(restart).action((kind: string | undefined, name: string | undefined, flags: RestartFlags) => {
    if (flags.pod !== undefined) return restartPods(flags.pod, flags, kind ? toTargetArgs(kind, name) : undefined);
    const flag = flags.skipHook ? '--skip-hook' : flags.force && '--force';
    if (flag) throw invalid(`${flag} needs --pod: name each server whose players are to be cut off`);
    if (kind === undefined) throw invalid('Missing workload: name one, as in gd/lobby, or a pod with --pod');
    return runEdit(toTargetArgs(kind, name), flags, 'restarted', (workload) =>
      (flags.inPlace ? requestInPlaceRestart : requestRestart)(workload, Date.now()),
    );
  });
}

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

async function restartPods(names: string[], flags: RestartFlags, workload: string[] | undefined): Promise<void> {
  if (flags.inPlace) throw invalid('--in-place does not apply to --pod, which replaces the pod');
  if (names.includes('')) throw invalid('--pod is "": must be the name of a pod');
  const owner = workload ? parseWorkloadTarget(workload).name : undefined;
  const timeoutMs = readTimeoutMs(flags.timeout);
  await withCluster(flags, async (client, namespace) => {
    const servers = await readServers(client, namespace, names, owner);
    if (flags.force || flags.skipHook) return await forcePods(client, servers, { ...flags, timeoutMs });
    for (const pod of servers) {
      const { name } = pod.metadata;
      const result = await restartPod(client, pod, flags);
      const note =
        result === 'deleted'
          ? 'deleted'
          : `restarts as soon as it may stop. To see what it waits for: kubectl events -n ${namespace} --for pod/${name}`;
      process.stdout.write(`pod/${name} ${flags.dryRun ? `${result} (dry run)` : note}\n`);
    }
  });
}

/** The hooks run side by side, and a pod that stays holds up no other. */
async function forcePods(
  client: KubernetesClient,
  servers: Pod[],
  flags: RestartFlags & { timeoutMs: number },
): Promise<void> {
  const onWait = (message: string): void => void process.stderr.write(`${message}\n`);
  const results = await Promise.allSettled(
    servers.map(async (pod) => {
      const warnings = await forceRestart(client, pod, { ...flags, onWait });
      process.stdout.write(`pod/${pod.metadata.name} deleted${flags.dryRun ? ' (dry run)' : ''}\n`);
      printWarnings(warnings);
    }),
  );
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (errors.length > 1) throw new UserFacingError(errors.map((error) => formatErrorLine(error)).join('\n'));
  if (errors.length > 0) throw errors[0];
}

function addEditOptions(command: Command): Command {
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
