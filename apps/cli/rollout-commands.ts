/** `holdfast pause`, `resume`, `skip`, `retry`, `abort` and `promote`. A rejected command exits with code 1. */

import type { Command } from 'commander';
import { describeNoPodHooks } from '../../core/commands/route.ts';
import { isCompleted, readRecord } from '../../core/deployment/rollout-record.ts';
import { UserFacingError } from '../../core/errors.ts';
import { APPROVING_VERBS } from '../../core/rollout/approval.ts';
import { holdfastCommand } from '../../core/rollout/command-text.ts';
import { ROLLOUT_TARGETS, type RolloutKind } from '../../core/rollout/target.ts';
import { type CommandInput, ROLLOUT_COMMANDS, type RolloutCommand } from '../../core/rollout/types.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { readTarget } from '../client/commands/binding.ts';
import { warnAboutAbort } from '../client/commands/known-failure.ts';
import type { TargetKey } from '../client/commands/other-cluster.ts';
import type { WithCluster } from '../client/connections.ts';
import { isPodMissing, sendRolloutCommand } from '../client/rollout/commands.ts';
import { readUnseenAtAbort } from '../client/workload/unseen-servers.ts';
import { type BindingFlags, readBinding } from './binding-flags.ts';
import { getContextNamespace, hasKubeconfig, type NamespaceFlags, withCluster } from './cluster.ts';
import { addPathOptions, type PathFlags, sendCommand } from './command-path.ts';
import { confirmFailure, confirmWorlds } from './confirm.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  addWorkloadOrReleaseArguments,
  toTargetArgs,
} from './options.ts';
import { parseWorkloadOrRelease } from './targets.ts';
import { getLocalUserName } from './user-name.ts';

interface CommandFlags extends NamespaceFlags, PathFlags, BindingFlags {
  pod?: string;
  reason?: string;
  yes?: boolean;
}

const DESCRIPTIONS: Record<RolloutCommand, string> = {
  pause: 'Pauses a rollout at its current step.',
  resume: 'Resumes a paused rollout. It never passes a failed check: use retry or skip for that.',
  skip: 'Skips the hook or pause of the current rollout step, or failed lifecycle hooks of pods.',
  retry:
    'Retries a failed step or background hook, a step whose canary crashed, failed lifecycle hooks of pods or failed image pulls, or restarts an aborted rollout.',
  abort: 'Aborts a rollout and returns all pods to the stable revision, without changing the spec.',
  promote: 'Skips all remaining steps of a rollout.',
};
const RELEASE_HELP: Record<RolloutCommand, string> = {
  pause: 'admits and confirms no member until `resume`, even with a new version. Admitted rollouts go on.',
  resume: "undoes `holdfast pause`. Otherwise it ends the stage's pause, or the pause steps at which members wait.",
  skip: 'skips what the Release waits for: a hook, a pause, a window, or certain members or clusters.\nSkipped members and clusters are left out of this version.',
  retry:
    'runs a failed hook again, restarts failed members, or undoes an abort.\nFor a completed Release: updates the members that have its version and are still waiting.',
  abort:
    'returns the members of the current stage to their stable revisions. Earlier stages stay updated.\nA VM returns only if it was rebuilt, and to its previous root disk.\nIn the rollback of an unfinished version: returns all members of each stage at once, except VMs.',
  promote: 'turns off the remaining hooks, pauses and windows. The order and maxConcurrent still apply.',
};
/** Help text of `--pod`, for the commands that accept it. */
const POD_OPTIONS: Partial<Record<RolloutCommand, string>> = {
  retry: 'apply the command only to the failed lifecycle hooks of this pod',
  skip: 'apply the command only to the failed lifecycle hooks of this pod',
  abort: 'terminate the running lifecycle hook of this pod instead of aborting the rollout',
};
const EXAMPLES: Record<RolloutCommand, readonly string[]> = {
  pause: ['--reason "tournament tonight"'],
  resume: ['--revision lobby-7d9f8 --step 1 --reason "looks good"'],
  skip: ['--step 2 --reason "the check is broken"', '--pod lobby-x7k2p --reason "no players connected"'],
  retry: ['', '--pod lobby-x7k2p'],
  abort: ['--reason "players are disconnected"', '--pod lobby-x7k2p'],
  promote: ['--reason "an urgent fix"'],
};

export function addRolloutCommands(program: Command): void {
  for (const commandName of ROLLOUT_COMMANDS) addRolloutCommand(program, commandName);
}

const formatHelpFooter = (commandName: RolloutCommand): string =>
  [
    `\nFor a Release: ${RELEASE_HELP[commandName]}\n\nExamples:`,
    ...EXAMPLES[commandName].map((rest) => `  holdfast ${commandName} gamedeployment/lobby -n games ${rest}`.trimEnd()),
    `  holdfast ${commandName} release/shards -n games --version 1.42 --stage test`,
  ].join('\n');

function addRolloutCommand(program: Command, commandName: RolloutCommand): void {
  const command = addWorkloadOrReleaseArguments(program.command(commandName))
    .description(DESCRIPTIONS[commandName])
    .option('--version <version>', 'reject the command unless the Release has this version')
    .option('--stage <name>', 'reject the command unless the Release is at this stage')
    .option('--waiting-for <reason>', 'reject the command unless the Release waits for this reason')
    .option('--revision <name>', 'reject the command unless a rollout to this revision is open')
    .option(
      '--step <n>',
      'reject the command unless the rollout is at this step, or the Release at this stage, counted from 0',
    )
    .option('--reason <text>', 'reason to record in the log of the rollout or Release')
    .addHelpText('after', formatHelpFooter(commandName));
  if (APPROVING_VERBS.includes(commandName))
    command.option('-y, --yes', 'do not ask before going on past a known failure');
  if (commandName === 'abort') command.option('-y, --yes', 'do not ask before an older version starts on a world');
  const podOption = POD_OPTIONS[commandName];
  if (podOption !== undefined) command.option('--pod <name>', podOption);
  addTemporalOptions(addClusterOptions(addNamespaceOption(addPathOptions(command)))).action(
    (kind: string, name: string | undefined, flags: CommandFlags) => send(commandName, toTargetArgs(kind, name), flags),
  );
}

async function send(commandName: RolloutCommand, args: string[], flags: CommandFlags): Promise<void> {
  const target = parseWorkloadOrRelease(args);
  const binding = readBinding(target.kind, flags);
  const { pod } = readPod(flags);
  const namespace = flags.namespace ?? (await getContextNamespace(flags));
  const { kind, name } = target;
  const useCluster: WithCluster = (use) => withCluster({ ...flags, namespace }, use);
  if (pod !== undefined) requirePodHooks(kind);
  // `--pod` itself names the failure that is to be passed.
  const mayAsk = !flags.yes && pod === undefined && (await hasKubeconfig(flags));
  const read = () => useCluster((client) => readTarget(client, { ...target, namespace }));
  if (mayAsk && APPROVING_VERBS.includes(commandName)) await confirmFailure(commandName, read);
  if (mayAsk && commandName === 'abort')
    await confirmWorlds(await read().then((found) => found && warnAboutAbort(found)));
  // Check before sending, because the command may cause the pod to be deleted.
  const isMissing = pod !== undefined && (await isPodMissing(useCluster, { namespace, name: pod }));
  // Read before sending, because the abort may restart them. A command needs no permission to read pods.
  const abortsGames = commandName === 'abort' && pod === undefined && kind.startsWith('Game');
  const unseen =
    abortsGames && (await hasKubeconfig(flags))
      ? await useCluster((client) => readUnseenAtAbort(client, { ...target, namespace })).catch(() => [])
      : [];
  const input = { ...binding, reason: flags.reason || undefined, pod };
  const update = { by: flags.by ?? getLocalUserName(), ...input };
  const response = await sendCommand(
    flags,
    { namespace, target, verb: commandName, ...input },
    {
      fromCommand: ({ message = '' }) => message,
      sendToTemporal: (withTemporal) =>
        sendRolloutCommand({ withCluster: useCluster, withTemporal }, { kind, namespace, name }, commandName, update),
    },
  ).catch(async (error: unknown) => {
    const isAbort = commandName === 'abort' && kind === 'Deployment' && error instanceof UserFacingError;
    if (!isAbort || !(await hasKubeconfig(flags))) throw error;
    throw await withRollbackHint(error, useCluster, { kind, namespace, name });
  });
  process.stdout.write(`${response}\n`);
  unseen.forEach(warn);
  // The hook of a deleted pod may still be waiting for a command, so a missing pod is not an error. Warn in case of a
  // typo.
  if (isMissing) warn(`there is no pod ${pod} in namespace ${namespace}`);
}

/** During the hand-over the rollout has completed, although the old pods are still there. */
async function withRollbackHint(cause: UserFacingError, useCluster: WithCluster, key: TargetKey): Promise<Error> {
  const object = await useCluster((client) => readTarget(client, key)).catch(() => undefined);
  const record = object && readRecord(object as Deployment);
  if (record?.traffic === undefined || !isCompleted(record)) return cause;
  const rollback = holdfastCommand('rollback', { kind: key.kind, metadata: key });
  const hint = `The rollout has completed and is handing over. To return to the previous revision, run \`${rollback}\``;
  return new UserFacingError(`${cause.message}\n${hint}`, { cause, exitCode: cause.exitCode });
}

function warn(message: string): void {
  process.stderr.write(`holdfast: ${message}\n`);
}

function requirePodHooks(kind: RolloutKind | 'Release'): void {
  if (kind === 'Release')
    throw new UserFacingError('--pod does not apply to a Release: name the member that owns the pod', { exitCode: 2 });
  if (!ROLLOUT_TARGETS[kind].hasPodHooks) throw new UserFacingError(`--${describeNoPodHooks(kind)}`, { exitCode: 2 });
}

/** An unset shell variable must not turn a command for one pod into one for the whole rollout. */
function readPod({ pod }: CommandFlags): Pick<CommandInput, 'pod'> {
  if (pod === '') throw new UserFacingError('--pod is "": must be the name of a pod', { exitCode: 2 });
  return pod === undefined ? {} : { pod };
}
