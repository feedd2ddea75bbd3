/** `holdfast vm start`, `stop` and `restart`: sends a Temporal update, then follows the ComputeNode's status. */
import type { Command } from 'commander';
import {
  MAX_GRACE_SECONDS,
  type PowerCommandInput,
  type PowerCommandName,
  type PowerCommandResult,
} from '../../core/compute-node/commands.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { computeNodeId } from '../../workflows/ids.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { addClusterOptions, addNamespaceOption, addTemporalOptions, type TemporalFlags } from '../options.ts';
import { pollUntilTrue } from '../poll.ts';
import { parseVmName } from '../targets.ts';
import { sendUpdate, withTemporal } from '../temporal.ts';
import { getLocalUserName } from '../user-name.ts';
import { describePhase, printable } from './page.ts';
import { type AcceptedCommand, powerOutcome } from './power-outcome.ts';
import { readVm } from './read-vm.ts';

interface PowerFlags extends NamespaceFlags, TemporalFlags {
  hard?: boolean;
  gracePeriod?: string;
  reason?: string;
  by?: string;
  timeout?: string;
  wait: boolean;
}

const DESCRIPTIONS: Record<PowerCommandName, string> = {
  start: 'Starts a VM. This overrides spec.powerState until that field changes.',
  stop: 'Stops a VM, which keeps its disk and address. This overrides spec.powerState until that field changes.',
  restart: 'Shuts a running VM down and boots it again.',
};
const EXAMPLES: Record<PowerCommandName, readonly string[]> = {
  start: ['-n shop', '--no-wait'],
  stop: ['--grace-period 300 --reason "disk check"', '--hard'],
  restart: ['--reason "new kernel"', '--hard'],
};
const PAST_TENSE: Record<PowerCommandName, string> = { start: 'started', stop: 'stopped', restart: 'restarted' };
const DEFAULT_TIMEOUT_SECONDS = 300;
const MAX_TIMEOUT_SECONDS = 86_400;

export function addPowerCommand(parent: Command, name: PowerCommandName): void {
  const command = parent.command(name).description(DESCRIPTIONS[name]).argument('<name>', 'name of the ComputeNode');
  if (name !== 'start') {
    command
      .option('--hard', 'cut the power instead of asking the guest to shut down')
      .option(
        '--grace-period <seconds>',
        'how long the guest has to shut down before its power is cut (default: spec.terminationGracePeriodSeconds)',
      );
  }
  const defaultTimeout = `${DEFAULT_TIMEOUT_SECONDS}${name === 'start' ? '' : ' plus the grace period'}`;
  const examples = EXAMPLES[name].map((rest) => `  holdfast vm ${name} db-1 ${rest}`);
  command
    .option('--reason <text>', 'reason to record with the command')
    .option('--by <name>', 'user name to record with the command (default: the local user)')
    .option('--timeout <seconds>', `how long to wait for the outcome (default: ${defaultTimeout})`)
    .option('--no-wait', 'exit as soon as the command is accepted')
    .addHelpText('after', `\nExamples:\n${examples.join('\n')}`);
  addTemporalOptions(addClusterOptions(addNamespaceOption(command))).action((vmName: string, flags: PowerFlags) =>
    runPowerCommand(name, parseVmName(vmName), flags),
  );
}

async function runPowerCommand(name: PowerCommandName, vmName: string, flags: PowerFlags): Promise<void> {
  const input = readInput(flags);
  const timeoutSeconds = readSeconds('--timeout', flags.timeout, MAX_TIMEOUT_SECONDS);
  await withCluster(flags, async (client, namespace) => {
    const vm = await readVm(client, { namespace, name: vmName });
    const command = await send(name, vm, input, flags);
    process.stdout.write(`computenode/${vmName} ${name} requested\n`);
    if (!flags.wait) return;
    const graceSeconds = name === 'start' ? 0 : (input.gracePeriodSeconds ?? vm.spec.terminationGracePeriodSeconds);
    await waitForOutcome(client, vm, command, timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS + graceSeconds);
    process.stdout.write(`computenode/${vmName} ${PAST_TENSE[name]}\n`);
  });
}

function readInput({ hard, gracePeriod, by = getLocalUserName(), reason }: PowerFlags): PowerCommandInput {
  if (hard && gracePeriod !== undefined)
    throw new UserFacingError('--hard cuts the power at once, so it takes no --grace-period', { exitCode: 2 });
  const gracePeriodSeconds = readSeconds('--grace-period', gracePeriod, MAX_GRACE_SECONDS);
  return { mode: hard ? 'Hard' : undefined, gracePeriodSeconds, by, reason };
}

/** Also accepts `30s`, as kubectl's `--timeout` does. */
function readSeconds(flag: string, text: string | undefined, max: number): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Number.parseInt(text, 10);
  if (/^\d+s?$/.test(text) && seconds <= max) return seconds;
  throw new UserFacingError(`${flag} is "${text}": must be a whole number of seconds, at most ${max}`, { exitCode: 2 });
}

function send(
  name: PowerCommandName,
  { metadata }: ComputeNode,
  input: PowerCommandInput,
  flags: TemporalFlags,
): Promise<AcceptedCommand> {
  return withTemporal(flags, async (client) => {
    if (typeof client === 'string') throw new UserFacingError(client);
    const result = await sendUpdate<PowerCommandResult>(client, name, input, computeNodeId(metadata));
    if (result === undefined) {
      throw new UserFacingError(
        `computenode/${metadata.name} has no workflow in Temporal namespace ${client.options.namespace}: check --temporal-namespace, and that a controller runs with --vms (chart value vm.enabled)`,
      );
    }
    if (!result.accepted) throw new UserFacingError(printable(result.message));
    return { name, uid: metadata.uid, sequence: result.sequence };
  });
}

async function waitForOutcome(
  client: KubernetesClient,
  { metadata }: ComputeNode,
  command: AcceptedCommand,
  timeoutSeconds: number,
): Promise<void> {
  const failure = `computenode/${metadata.name} did not ${command.name}`;
  const startedAt = performance.now();
  let lastState = '';
  const isDone = async (): Promise<boolean> => {
    const vm = await readVm(client, metadata);
    const outcome = powerOutcome(vm, command, performance.now() - startedAt);
    if (typeof outcome === 'object') throw new UserFacingError(`${failure}: ${outcome.failure}`);
    lastState = `It is ${describePhase(vm.status)}`;
    return outcome === 'done';
  };
  // An API server outage does not affect the command, so it does not end the wait.
  const tolerateOutage = (error: unknown): boolean => {
    if (!isApiError(error, 'network', 'timeout', 'unavailable', 'tooManyRequests')) throw error;
    lastState = `Its status cannot be read: ${formatErrorLine(error)}`;
    return false;
  };
  if (await pollUntilTrue(() => isDone().catch(tolerateOutage), timeoutSeconds * 1000)) return;
  throw new UserFacingError(`${failure} within ${timeoutSeconds} s, but the request stays in effect. ${lastState}`);
}
