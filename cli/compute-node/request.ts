/** What the commands that make a request of a VM share: their flags, and how they are sent. */
import type { Command } from 'commander';
import { type AcceptedCommand, sendVmCommand, type VmCommandName } from '../../client/compute-node/commands.ts';
import type {
  MigrationCommandInput,
  PowerCommandInput,
  RecoverCommandInput,
  RestoreCommandInput,
} from '../../core/compute-node/commands.ts';
import { UserFacingError } from '../../core/errors.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { NamespaceFlags } from '../cluster.ts';
import { addPathOptions, type PathFlags, sendCommand } from '../command-path.ts';
import { addClusterOptions, addNamespaceOption, addTemporalOptions } from '../options.ts';
import { getLocalUserName } from '../user-name.ts';

export interface RequestFlags extends NamespaceFlags, PathFlags {
  reason?: string;
  timeout?: string;
  wait: boolean;
}

export const DEFAULT_TIMEOUT_SECONDS = 300;
const MAX_TIMEOUT_SECONDS = 86_400;

export function addRequestOptions(command: Command, defaultTimeout: string): Command {
  command
    .option('--reason <text>', 'reason to record with the command')
    .option('--timeout <seconds>', `how long to wait for the outcome (default: ${defaultTimeout})`)
    .option('--no-wait', 'exit as soon as the command is accepted');
  return addTemporalOptions(addClusterOptions(addNamespaceOption(addPathOptions(command))));
}

export function sendRequest<Name extends VmCommandName>(
  flags: RequestFlags,
  vm: ComputeNode,
  name: Name,
  input:
    | Omit<PowerCommandInput, 'by'>
    | Omit<MigrationCommandInput, 'by'>
    | Omit<RecoverCommandInput, 'by'>
    | Omit<RestoreCommandInput, 'by'>,
): Promise<AcceptedCommand<Name>> {
  const { namespace = '', name: vmName } = vm.metadata;
  const request = { namespace, target: { kind: vm.kind, name: vmName }, verb: name, ...input };
  return sendCommand(flags, request, {
    fromCommand: ({ targetUid, sequence = 0 }) => ({ name, uid: targetUid, sequence }),
    sendToTemporal: (withTemporal) =>
      sendVmCommand(withTemporal, vm, name, { ...input, by: flags.by ?? getLocalUserName() }),
  });
}

export const readTimeoutSeconds = ({ timeout }: RequestFlags): number | undefined =>
  readSeconds('--timeout', timeout, MAX_TIMEOUT_SECONDS);

/** Also accepts `30s`, as kubectl's `--timeout` does. */
export function readSeconds(flag: string, text: string | undefined, max: number): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Number.parseInt(text, 10);
  if (/^\d+s?$/.test(text) && seconds <= max) return seconds;
  throw new UserFacingError(`${flag} is "${text}": must be a whole number of seconds, at most ${max}`, { exitCode: 2 });
}
