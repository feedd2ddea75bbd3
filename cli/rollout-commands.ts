/**
 * `holdfast pause`, `resume`, `skip`, `retry`, `abort` and `promote`. Commands are sent as Temporal updates instead of
 * signals, so that the CLI can print the workflow's response. A rejected command exits with code 1.
 */
import type { Client } from '@temporalio/client';
import type { Command } from 'commander';
import { UserFacingError } from '../core/errors.ts';
import { holdfastCommand, temporalNamespaceFlags } from '../core/rollout/command-text.ts';
import { type CommandInput, ROLLOUT_COMMANDS, type RolloutCommand } from '../core/rollout/types.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { pods } from '../kubernetes/resource-types.ts';
import { type ObjectKey, prewarmId, rolloutId, workloadId } from '../workflows/ids.ts';
import { getContextNamespace, type NamespaceFlags, withCluster } from './cluster.ts';
import { isDeployment, retryDeploymentPulls } from './deployment-data.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  addWorkloadArguments,
  type TemporalFlags,
  toTargetArgs,
} from './options.ts';
import { parseWorkloadTarget } from './targets.ts';
import { sendUpdate, withTemporal } from './temporal.ts';
import { getLocalUserName } from './user-name.ts';

interface CommandFlags extends NamespaceFlags, TemporalFlags {
  step?: string;
  pod?: string;
  reason?: string;
  by?: string;
}

const DESCRIPTIONS: Record<RolloutCommand, string> = {
  pause: 'Pauses a rollout at its current step.',
  resume: 'Resumes a paused rollout.',
  skip: 'Skips the hook or pause of the current rollout step, or failed lifecycle hooks of pods.',
  retry:
    'Retries a failed step hook, failed lifecycle hooks of pods or failed image pulls, or restarts an aborted rollout.',
  abort: 'Aborts a rollout and returns all pods to the stable revision, without changing the spec.',
  promote: 'Skips all remaining steps of a rollout.',
};
/** Sent to the workload workflow if no rollout is running, because lifecycle hooks can also fail outside a rollout. */
const WORKLOAD_COMMANDS: ReadonlySet<RolloutCommand> = new Set(['retry', 'skip']);
/** Help text of `--pod`, for the commands that accept it. */
const POD_OPTIONS: Partial<Record<RolloutCommand, string>> = {
  retry: 'apply the command only to the failed lifecycle hooks of this pod',
  skip: 'apply the command only to the failed lifecycle hooks of this pod',
  abort: 'terminate the running lifecycle hook of this pod instead of aborting the rollout',
};
const EXAMPLES: Record<RolloutCommand, readonly string[]> = {
  pause: ['--reason "tournament tonight"'],
  resume: ['--step 1 --reason "looks good"'],
  skip: ['--step 2 --reason "the check is broken"', '--pod lobby-x7k2p --reason "no players connected"'],
  retry: ['', '--pod lobby-x7k2p'],
  abort: ['--reason "players are disconnected"', '--pod lobby-x7k2p'],
  promote: ['--reason "an urgent fix"'],
};

export function addRolloutCommands(program: Command): void {
  for (const commandName of ROLLOUT_COMMANDS) addRolloutCommand(program, commandName);
}

function addRolloutCommand(program: Command, commandName: RolloutCommand): void {
  const command = addWorkloadArguments(program.command(commandName))
    .description(DESCRIPTIONS[commandName])
    .option('--step <n>', 'reject the command unless the rollout is at this step, counted from 0')
    .option('--reason <text>', 'reason to record in the step log of the rollout')
    .option('--by <name>', 'user name to record in the step log of the rollout (default: the local user)')
    .addHelpText(
      'after',
      `\nExamples:\n${EXAMPLES[commandName].map((rest) => `  holdfast ${commandName} gamedeployment/lobby -n games ${rest}`.trimEnd()).join('\n')}`,
    );
  const podOption = POD_OPTIONS[commandName];
  if (podOption !== undefined) command.option('--pod <name>', podOption);
  addTemporalOptions(addClusterOptions(addNamespaceOption(command))).action(
    (kind: string, name: string | undefined, flags: CommandFlags) => send(commandName, toTargetArgs(kind, name), flags),
  );
}

async function send(commandName: RolloutCommand, args: string[], flags: CommandFlags): Promise<void> {
  const { kind, name } = parseWorkloadTarget(args);
  const message: CommandInput = {
    by: flags.by ?? getLocalUserName(),
    ...readStep(flags),
    ...(flags.reason && { reason: flags.reason }),
    ...(flags.pod && { pod: flags.pod }),
  };
  const namespace = flags.namespace ?? (await getContextNamespace(flags));
  const key = { kind, namespace, name };
  if (flags.pod && isDeployment(key))
    throw new UserFacingError('--pod does not apply to a Deployment, whose pods have no lifecycle hooks', {
      exitCode: 2,
    });
  // Check before sending, because the command may cause the pod to be deleted.
  const isPodMissing = flags.pod !== undefined && (await isMissing(flags.pod, { ...flags, namespace }));
  await withTemporal(flags, async (client) => {
    if (typeof client === 'string') throw new UserFacingError(client);
    // The workload workflow owns lifecycle hooks, so `--pod` bypasses the rollout workflow.
    const rolloutResponse = flags.pod ? undefined : await sendToRollout(client, commandName, message, key, flags);
    const isForWorkload = !isDeployment(key) && (flags.pod !== undefined || WORKLOAD_COMMANDS.has(commandName));
    const response =
      rolloutResponse ??
      (isForWorkload ? await sendUpdate<string>(client, commandName, message, workloadId(key)) : undefined);
    if (response === undefined) {
      const getCommand = holdfastCommand(
        'get',
        { kind, metadata: key },
        ...temporalNamespaceFlags(client.options.namespace),
      );
      throw new UserFacingError(
        `No rollout of ${kind.toLowerCase()}/${name} is in progress in namespace ${namespace}: see \`${getCommand}\``,
      );
    }
    process.stdout.write(`${response}\n`);
  });
  // The hook of a deleted pod may still be waiting for a command, so a missing pod is not an error. Warn in case of a
  // typo.
  if (isPodMissing) process.stderr.write(`holdfast: there is no pod ${flags.pod} in namespace ${namespace}\n`);
}

/** `retry` also goes to the prewarm workflow, because the rollout knows nothing about failed image pulls. */
async function sendToRollout(
  client: Client,
  commandName: RolloutCommand,
  message: CommandInput,
  key: ObjectKey,
  flags: CommandFlags,
): Promise<string | undefined> {
  const isForPulls = commandName === 'retry' && message.step === undefined;
  const retryPulls = (): Promise<number | undefined> =>
    isDeployment(key)
      ? withCluster(flags, (cluster) => retryDeploymentPulls(cluster, key))
      : sendUpdate<number>(client, commandName, message, prewarmId(key));
  const nodes = isForPulls ? await retryPulls() : 0;
  const response = sendUpdate<string>(client, commandName, message, rolloutId(key));
  if (!nodes) return await response;
  // The rollout rejects the command if it has nothing of its own to retry.
  const lines = [
    `The images will be pulled again on ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`,
    await response.catch(() => ''),
  ];
  return lines.filter(Boolean).join('\n');
}

/** Returns false if the lookup fails, for example because the user may not read pods. */
async function isMissing(name: string, flags: CommandFlags & { namespace: string }): Promise<boolean> {
  const { namespace } = flags;
  const lookup = withCluster(flags, (client) => client.get(pods, { namespace, name }));
  return await lookup.then(
    () => false,
    (error: unknown) => isApiError(error, 'notFound'),
  );
}

function readStep({ step }: CommandFlags): Pick<CommandInput, 'step'> {
  if (step === undefined) return {};
  if (!/^\d+$/.test(step)) throw new UserFacingError(`--step is "${step}": must be a whole number`, { exitCode: 2 });
  return { step: Number(step) };
}
