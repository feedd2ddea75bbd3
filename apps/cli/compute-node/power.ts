/** `holdfast vm start`, `stop` and `restart`. */

import type { Command } from 'commander';
import {
  MAX_GRACE_SECONDS,
  type PowerCommandInput,
  type PowerCommandName,
} from '../../../core/compute-node/commands.ts';
import { describePendingRebuild } from '../../../core/compute-node/rebuild/state.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { printable } from '../../../core/util/printable.ts';
import { waitForOutcome } from '../../client/compute-node/commands.ts';
import { powerOutcome } from '../../client/compute-node/power-outcome.ts';
import { readVm } from '../../client/compute-node/read.ts';
import { describePhase } from '../../client/compute-node/status-text.ts';
import { withCluster } from '../cluster.ts';
import { parseVmName } from '../targets.ts';
import {
  addRequestOptions,
  DEFAULT_TIMEOUT_SECONDS,
  type RequestFlags,
  readTimeoutSeconds,
  sendRequest,
} from './request.ts';

interface PowerFlags extends RequestFlags {
  hard?: boolean;
  cd?: boolean;
  gracePeriod?: string;
}

const DESCRIPTIONS: Record<PowerCommandName, string> = {
  start: 'Starts a VM. This overrides spec.powerState until that field changes.',
  stop: 'Stops a VM, which keeps its disk and address. This overrides spec.powerState until that field changes.',
  restart: 'Shuts a running VM down and boots it again.',
};
const EXAMPLES: Record<PowerCommandName, readonly string[]> = {
  start: ['-n shop', '--no-wait'],
  stop: ['--grace-period 300 --reason "disk check"', '--hard'],
  restart: ['--reason "new kernel"', '--hard --cd'],
};
const PAST_TENSE: Record<PowerCommandName, string> = { start: 'started', stop: 'stopped', restart: 'restarted' };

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
  if (name !== 'stop') command.option('--cd', 'boot from the CD of spec.cdrom, this one time');
  const defaultTimeout = `${DEFAULT_TIMEOUT_SECONDS}s${name === 'start' ? '' : ' plus the grace period'}`;
  const examples = EXAMPLES[name].map((rest) => `  holdfast vm ${name} db-1 ${rest}`);
  addRequestOptions(command, defaultTimeout)
    .addHelpText('after', `\nExamples:\n${examples.join('\n')}`)
    .action((vmName: string, flags: PowerFlags) => runPowerCommand(name, parseVmName(vmName), flags));
}

async function runPowerCommand(name: PowerCommandName, vmName: string, flags: PowerFlags): Promise<void> {
  const input = readInput(flags);
  const timeoutSeconds = readTimeoutSeconds(flags);
  await withCluster(flags, async (client, namespace) => {
    const vm = await readVm(client, { namespace, name: vmName });
    const command = await sendRequest(flags, vm, name, input);
    process.stdout.write(`computenode/${vmName} ${name} requested\n`);
    const { power } = vm.status ?? {};
    const boots =
      name === 'restart' || (name === 'start' && (power?.state === 'Stopped' || vm.status?.phase !== 'Running'));
    const rebuild = boots && !input.cd ? describePendingRebuild(vm) : undefined;
    if (rebuild !== undefined) process.stdout.write(`This ${printable(rebuild)}\n`);
    if (!flags.wait) return;
    const graceSeconds = name === 'start' ? 0 : (input.gracePeriodSeconds ?? vm.spec.terminationGracePeriodSeconds);
    await waitForOutcome(client, vm, {
      failure: `computenode/${vmName} did not ${name}`,
      timeoutSeconds: timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS + graceSeconds,
      judge: (current, waitedMs) => powerOutcome(current, command, waitedMs),
      describe: ({ status }) => `It is ${describePhase(status)}`,
    });
    process.stdout.write(`computenode/${vmName} ${PAST_TENSE[name]}\n`);
  });
}

function readInput({ hard, cd, gracePeriod, reason }: PowerFlags): Omit<PowerCommandInput, 'by'> {
  if (hard && gracePeriod !== undefined)
    throw new UserFacingError('--hard cuts the power at once, so it takes no --grace-period', { exitCode: 2 });
  return { mode: hard ? 'Hard' : undefined, gracePeriodSeconds: readGraceSeconds(gracePeriod), cd, reason };
}

function readGraceSeconds(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Number.parseInt(text, 10);
  if (/^\d+s?$/.test(text) && seconds <= MAX_GRACE_SECONDS) return seconds;
  const rule = `must be a whole number of seconds, at most ${MAX_GRACE_SECONDS}`;
  throw new UserFacingError(`--grace-period is "${text}": ${rule}`, { exitCode: 2 });
}
