/** `holdfast restart`. kubectl's own refuses custom kinds and a paused Deployment, and needs the right to edit. */

import type { Command } from 'commander';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { exemptClaims } from '../client/claims/describe.ts';
import { forceRestart } from '../client/workload/force-restart.ts';
import { readServers, restartPod, restartWorkload, sendRestart } from '../client/workload/restart.ts';
import { formatWorkloadName } from '../client/workload/view.ts';
import { withCluster } from './cluster.ts';
import { toTargetArgs, WORKLOAD_HELP } from './options.ts';
import { printWarnings } from './output.ts';
import { parseTarget, parseWorkloadTarget } from './targets.ts';
import { addEditOptions, type EditFlags } from './template-commands.ts';
import { readTimeoutMs } from './timeout.ts';

interface RestartFlags extends EditFlags {
  reason?: string;
  inPlace?: boolean;
  pod?: string[];
  force?: boolean;
  skipHook?: boolean;
  timeout: string;
}

const RESTART_EXAMPLES = `
Examples:
  holdfast restart gd/lobby && holdfast status gd/lobby
  holdfast restart gsts/arena --in-place
  holdfast restart playerguard/world --reason nightly
  holdfast restart --pod lobby-x7k2p --reason "it lags"
  holdfast restart --pod lobby-x7k2p --pod lobby-9fq4d --force`;

export function addRestartCommand(program: Command): void {
  const restart = program
    .command('restart')
    .description(
      'Recreates all pods in a rollout, with its canary steps, hooks and maxUnavailable. Skips claimed pods. ' +
        'With --pod or a PlayerGuard, replaces each server once its match has ended, its hook has passed and its players have left.',
    )
    .argument('[workload/name]', `${WORKLOAD_HELP}, or a playerguard; not needed with --pod`)
    .argument('[name]', 'name of the workload, if the first argument is only a kind')
    .option('--reason <text>', 'reason to record in the audit')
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
    return restartAll(toTargetArgs(kind, name), flags);
  });
}

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

async function restartAll(args: string[], flags: RestartFlags): Promise<void> {
  const { kind, name } = parseTarget(args);
  const suffix = flags.dryRun ? ' (dry run)' : '';
  if (kind === 'PlayerGuard' && name !== undefined) {
    if (flags.inPlace) throw invalid('--in-place does not apply to a PlayerGuard, whose pods are replaced');
    const message = await withCluster(flags, (client, namespace) =>
      sendRestart(client, { namespace, target: { kind, name } }, flags),
    );
    return void process.stdout.write(`${message || `playerguard/${name} restarted${suffix}`}\n`);
  }
  const target = parseWorkloadTarget(args);
  if (target.kind === 'Deployment' && flags.reason !== undefined)
    throw invalid(
      '--reason does not apply to a Deployment: restart its PlayerGuard, or set kubernetes.io/change-cause',
    );
  const { workload, holds, warnings } = await withCluster(flags, (client, namespace) =>
    restartWorkload(client, { ...target, namespace }, flags),
  );
  const lines = [`${formatWorkloadName(workload)} restarted${suffix}`, ...holds, ...exemptClaims(workload)];
  process.stdout.write(`${lines.join('\n')}\n`);
  printWarnings(warnings);
}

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
