/** `holdfast vm abort` and `retry`. */
import type { Command } from 'commander';
import type { RebuildCommandName } from '../../../core/compute-node/commands.ts';
import { type RebuildState, rebuildStateOf } from '../../../core/compute-node/rebuild/state.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import { type CommandOutcome, waitForOutcome } from '../../client/compute-node/commands.ts';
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

const DESCRIPTIONS: Record<RebuildCommandName, string> = {
  abort:
    'Returns a rebuilt VM to its previous root disk, or calls off a pending rebuild. The data disks stay as they are.',
  retry: 'Lets the next start or restart rebuild a VM from the image that was aborted.',
};

const OUTCOMES: Partial<Record<RebuildState, string>> = {
  aborted: 'is on its earlier image, and declines that of its spec',
  pending: 'is rebuilt at its next start or restart',
};

export function addRebuildCommand(parent: Command, name: RebuildCommandName): void {
  const command = parent.command(name).description(DESCRIPTIONS[name]).argument('<name>', 'name of the ComputeNode');
  addRequestOptions(command, `${DEFAULT_TIMEOUT_SECONDS}s`)
    .addHelpText('after', `\nExamples:\n  holdfast vm ${name} web-1`)
    .action((vmName: string, flags: RequestFlags) => run(name, parseVmName(vmName), flags));
}

async function run(name: RebuildCommandName, vmName: string, flags: RequestFlags): Promise<void> {
  const timeoutSeconds = readTimeoutSeconds(flags) ?? DEFAULT_TIMEOUT_SECONDS;
  await withCluster(flags, async (client, namespace) => {
    const vm = await readVm(client, { namespace, name: vmName });
    await sendRequest(flags, vm, name, { reason: flags.reason });
    process.stdout.write(`computenode/${vmName} ${name} requested\n`);
    if (!flags.wait) return;
    const after = await waitForOutcome(client, vm, {
      failure: `computenode/${vmName} did not return to its earlier image`,
      timeoutSeconds,
      judge,
      describe: ({ status }) =>
        printable(findCondition(status?.conditions, 'RebuildAborted')?.message ?? `It is ${describePhase(status)}`),
    });
    process.stdout.write(`computenode/${vmName} ${OUTCOMES[rebuildStateOf(after)] ?? `has nothing to ${name}`}\n`);
  });
}

function judge(vm: ComputeNode): CommandOutcome {
  const { recovery, root, phase } = vm.status ?? {};
  const state = rebuildStateOf(vm);
  if (state !== 'returning')
    return state === 'aborted' && (phase === 'Provisioning' || phase === 'Starting') ? 'pending' : 'done';
  if (root?.returnsTo !== undefined) return 'pending';
  if (recovery?.phase === 'Cancelled' && recovery.message) return { failure: printable(recovery.message) };
  return phase === 'Failed' ? { failure: `it is ${describePhase(vm.status)}` } : 'pending';
}
