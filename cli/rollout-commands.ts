/**
 * `holdfast pause`, `resume`, `skip`, `retry`, `abort` and `promote`. Commands are sent as Temporal updates instead of
 * signals, so that the CLI can print the workflow's response. A rejected command exits with code 1.
 */
import type { Client } from '@temporalio/client';
import type { Command } from 'commander';
import { holdfastCommand, inTemporalNamespace } from '../core/rollout/command-text.ts';
import { HUMAN_VERBS, type HumanMessage, type HumanVerb } from '../core/rollout/types.ts';
import { isApiError } from '../kubernetes/errors.ts';
import { pods } from '../kubernetes/resource-types.ts';
import { CannotStart, sayError } from '../workers/startup-error.ts';
import { rolloutId, workloadId } from '../workflows/ids.ts';
import { type NamespaceFlags, namespaceOfContext, withCluster } from './cluster.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  addWorkloadArguments,
  type TemporalFlags,
  typedWords,
} from './options.ts';
import { readWorkloadTarget } from './targets.ts';
import { withTemporal } from './temporal.ts';
import { userName } from './user-name.ts';

interface CommandFlags extends NamespaceFlags, TemporalFlags {
  step?: string;
  pod?: string;
  reason?: string;
  by?: string;
}

const DESCRIPTIONS: Record<HumanVerb, string> = {
  pause: 'Pauses a rollout at its current step.',
  resume: 'Resumes a paused rollout.',
  skip: 'Skips the hook or pause of the current rollout step, or failed lifecycle hooks of pods.',
  retry: 'Retries a failed step hook or failed lifecycle hooks of pods, or restarts an aborted rollout.',
  abort: 'Aborts a rollout and returns all pods to the stable revision, without changing the spec.',
  promote: 'Skips all remaining steps of a rollout.',
};
/** Sent to the workload workflow if no rollout is running, because lifecycle hooks can also fail outside a rollout. */
const WORKLOAD_COMMANDS: ReadonlySet<HumanVerb> = new Set(['retry', 'skip']);
/** Help text of `--pod`, for the commands that accept it. */
const POD_OPTIONS: Partial<Record<HumanVerb, string>> = {
  retry: 'apply the command only to the failed lifecycle hooks of this pod',
  skip: 'apply the command only to the failed lifecycle hooks of this pod',
  abort: 'terminate the running lifecycle hook of this pod instead of aborting the rollout',
};
const EXAMPLES: Record<HumanVerb, readonly string[]> = {
  pause: ['--reason "tournament tonight"'],
  resume: ['--step 1 --reason "looks good"'],
  skip: ['--step 2 --reason "the check is broken"', '--pod lobby-x7k2p --reason "no players connected"'],
  retry: ['', '--pod lobby-x7k2p'],
  abort: ['--reason "players are disconnected"', '--pod lobby-x7k2p'],
  promote: ['--reason "an urgent fix"'],
};
const UPDATE_TIMEOUT_MS = 15_000;

export function addVerbCommands(program: Command): void {
  for (const commandName of HUMAN_VERBS) addRolloutCommand(program, commandName);
}

function addRolloutCommand(program: Command, commandName: HumanVerb): void {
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
    (kind: string, name: string | undefined, flags: CommandFlags) => send(commandName, typedWords(kind, name), flags),
  );
}

async function send(commandName: HumanVerb, args: string[], flags: CommandFlags): Promise<void> {
  const { kind, name } = readWorkloadTarget(args);
  const message: HumanMessage = {
    by: flags.by ?? userName(),
    ...readStep(flags),
    ...(flags.reason && { reason: flags.reason }),
    ...(flags.pod && { pod: flags.pod }),
  };
  const namespace = flags.namespace ?? (await namespaceOfContext(flags));
  const key = { kind, namespace, name };
  // Check before sending, because the command may cause the pod to be deleted.
  const isPodMissing = flags.pod !== undefined && (await isMissing(flags.pod, { ...flags, namespace }));
  await withTemporal(flags, async (client) => {
    if (typeof client === 'string') throw new CannotStart(client);
    // The workload workflow owns lifecycle hooks, so `--pod` bypasses the rollout workflow.
    const rolloutResponse = flags.pod ? undefined : await sendUpdate(client, commandName, message, rolloutId(key));
    const isForWorkload = flags.pod !== undefined || WORKLOAD_COMMANDS.has(commandName);
    const response =
      rolloutResponse ?? (isForWorkload ? await sendUpdate(client, commandName, message, workloadId(key)) : undefined);
    if (response === undefined) {
      const getCommand = holdfastCommand(
        'get',
        { kind, metadata: key },
        ...inTemporalNamespace(client.options.namespace),
      );
      throw new CannotStart(
        `No rollout of ${kind.toLowerCase()}/${name} is in progress in namespace ${namespace}: see \`${getCommand}\``,
      );
    }
    process.stdout.write(`${response}\n`);
  });
  // The hook of a deleted pod may still be waiting for a command, so a missing pod is not an error. Warn in case of a
  // typo.
  if (isPodMissing) process.stderr.write(`holdfast: there is no pod ${flags.pod} in namespace ${namespace}\n`);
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

/**
 * Returns the response, or undefined if the workflow is not running.
 * @throws UserFacingError if the update is rejected or times out.
 */
async function sendUpdate(
  client: Client,
  commandName: HumanVerb,
  message: HumanMessage,
  workflowId: string,
): Promise<string | undefined> {
  const handle = client.workflow.getHandle(workflowId);
  try {
    return await client.connection.withDeadline(Date.now() + UPDATE_TIMEOUT_MS, () =>
      handle.executeUpdate<string, [HumanMessage]>(commandName, { args: [message] }),
    );
  } catch (error) {
    const name = error instanceof Error ? error.name : '';
    if (name === 'WorkflowNotFoundError') return undefined;
    if (name === 'WorkflowUpdateFailedError') throw new CannotStart(sayError((error as Error).cause), { cause: error });
    throw new CannotStart(
      `No response to ${commandName} within ${UPDATE_TIMEOUT_MS / 1000} s (${sayError(error)}): the command may still take effect once a controller is running; see \`holdfast get\``,
      { cause: error },
    );
  }
}

function readStep({ step }: CommandFlags): Pick<HumanMessage, 'step'> {
  if (step === undefined) return {};
  if (!/^\d+$/.test(step)) throw new CannotStart(`--step is "${step}": must be a whole number`, { exitCode: 2 });
  return { step: Number(step) };
}
