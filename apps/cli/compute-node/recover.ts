/** `holdfast vm recover`. */
import type { Command } from 'commander';
import pLimit from 'p-limit';
import { parseRecoverCommandInput } from '../../../core/compute-node/commands.ts';
import { OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { formatRecoverCommand } from '../../../core/compute-node/restore/recover.ts';
import { explainUnusedBackup } from '../../../core/compute-node/restore/summary.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { AcceptedCommand } from '../../client/compute-node/commands.ts';
import { listBackups, listVms } from '../../client/compute-node/read.ts';
import {
  type Candidate,
  explainLeftOut,
  isOfNode,
  toCandidate,
  waitForRecovery,
} from '../../client/compute-node/recovery.ts';
import { withCluster } from '../cluster.ts';
import { formatTable, formatTimeSince } from '../table.ts';
import { parseVmName } from '../targets.ts';
import { addRequestOptions, type RequestFlags, readTimeoutSeconds, sendRequest } from './request.ts';

interface RecoverFlags extends RequestFlags {
  node: string;
  backup?: string;
  force?: boolean;
  dryRun?: boolean;
  allNamespaces?: boolean;
}

const TIMEOUT_SECONDS = 3600;
const MAX_CONCURRENT_REQUESTS = 8;
const WARNING_CONDITIONS = ['PartlyRestored', 'ClaimReplaced'];

const ACTIONS: Record<Candidate['action'], string> = {
  restore: 'restore the disks that were on the node',
  reattach: 'reattach its claims, if other nodes reach them all',
  noBackup: 'none: it has no usable backup in a repository',
  recovered: 'none: it is already recovered',
};

const HELP = `
The node must be powered off and have the taint ${OUT_OF_SERVICE_TAINT}.
Most VMs that lose no disk then leave it by themselves.
Without -A, it recovers the VMs of one namespace, and names those that it leaves out.
Deleting a Node does not stop its guests: make sure that the machine is off, and then use --force.
Only disks that are tied to the node are restored, even with --backup. For others, see vm restore --name.
Each VM gets the newest backup that its disks descend from, unless --backup names another.
A restored disk lacks the writes since its backup. Ctrl-C and --timeout end only the waiting.

Examples:
  holdfast vm recover --node node-1 --dry-run
  holdfast vm recover --node node-1 -A
  holdfast vm recover db-1 --node node-1 --backup db-1-monday`;

export function addRecoverCommand(parent: Command): void {
  const command = parent
    .command('recover')
    .description('Brings the VMs of a dead node back on other nodes, from their newest backups.')
    .argument('[names...]', 'names of the ComputeNodes (default: all VMs of the namespace that are on the node)')
    .requiredOption('--node <name>', 'the dead node')
    .option('--backup <name>', 'for one named VM: use this backup instead of the newest')
    .option('--force', 'for a Node deleted without the taint: confirm that its machine is off')
    .option('--dry-run', "show each VM's backup, and change nothing")
    .option('-A, --all-namespaces', 'recover the VMs of all namespaces; not with names');
  addRequestOptions(command, `${TIMEOUT_SECONDS}s`)
    .addHelpText('after', HELP)
    .action((names: string[], flags: RecoverFlags) =>
      runRecoverCommand(
        names.map((name) => parseVmName(name)),
        flags,
      ),
    );
}

function findUsageError(names: string[], { node, backup, allNamespaces }: RecoverFlags): string | undefined {
  const input = parseRecoverCommandInput({ node, backup });
  if (typeof input === 'string') return `--${input}`;
  if (backup !== undefined && names.length !== 1) return '--backup needs the name of exactly one VM';
  if (!allNamespaces || names.length === 0) return undefined;
  return '--all-namespaces cannot be used with the names of VMs, which several namespaces may have: use --namespace';
}

async function runRecoverCommand(names: string[], flags: RecoverFlags): Promise<void> {
  const usageError = findUsageError(names, flags);
  if (usageError !== undefined) throw new UserFacingError(usageError, { exitCode: 2 });
  const timeoutSeconds = readTimeoutSeconds(flags) ?? TIMEOUT_SECONDS;
  await withCluster(flags, async (client, namespace) => {
    const isWholeNamespace = names.length === 0 && !flags.allNamespaces;
    const leftOut = isWholeNamespace ? await explainLeftOut(client, namespace, flags.node) : undefined;
    if (leftOut !== undefined) process.stderr.write(`Warning: ${leftOut}\n`);
    const candidates = await listCandidates(client, flags.allNamespaces ? undefined : namespace, names, flags);
    process.stdout.write(`${formatCandidates(candidates, flags)}\n`);
    for (const candidate of candidates) {
      warnOfSkippedBackup(candidate, flags);
      warnOfUnrelatedBackup(candidate, flags);
    }
    const limit = pLimit(MAX_CONCURRENT_REQUESTS);
    const failed = new Set(candidates.filter(({ action }) => action === 'noBackup'));
    const recover = async (candidate: Candidate): Promise<void> => {
      try {
        const command = await limit(() => request(candidate, flags));
        if (flags.wait) await follow(client, candidate, command, { flags, timeoutSeconds });
      } catch (error) {
        process.stderr.write(`${nameOf(candidate.vm, flags)}: ${formatErrorLine(error)}\n`);
        failed.add(candidate);
      }
    };
    if (!flags.dryRun) await Promise.all(candidates.filter((each) => !failed.has(each)).map(recover));
    if (failed.size === 0) return;
    const list = [...failed].map(({ vm }) => nameOf(vm, flags)).sort();
    throw new UserFacingError(`${flags.dryRun ? 'Cannot be' : 'Not'} recovered: ${list.join(', ')}`);
  });
}

async function listCandidates(
  client: KubernetesClient,
  namespace: string | undefined,
  names: string[],
  { node, backup }: RecoverFlags,
): Promise<Candidate[]> {
  const [all, backups] = await Promise.all([listVms(client, { namespace }), listBackups(client, { namespace })]);
  const vms = all.filter((vm) => isOfNode(vm, node) && (names.length === 0 || names.includes(vm.metadata.name)));
  const missing = names.find((name) => !vms.some(({ metadata }) => metadata.name === name));
  if (missing !== undefined || vms.length === 0)
    throw new UserFacingError(
      `Node ${node} has no ${missing ? `computenode/${missing}` : 'VM'}${namespace ? ` of namespace ${namespace}` : ''}`,
    );
  return vms.map((vm) => toCandidate(vm, node, backups, backup));
}

const nameOf = ({ metadata: { namespace, name } }: ComputeNode, { allNamespaces }: RecoverFlags): string =>
  `computenode/${name}${allNamespaces ? ` in ${namespace}` : ''}`;

function formatCandidates(candidates: readonly Candidate[], { allNamespaces }: RecoverFlags): string {
  const first = allNamespaces ? 0 : 1;
  const rows = candidates.map(({ vm: { metadata }, backup, action }) => {
    const age = formatTimeSince(backup?.status?.snapshot?.takenAt, Date.now());
    return [metadata.namespace ?? '', metadata.name, backup?.metadata.name ?? '', age, ACTIONS[action]].slice(first);
  });
  return formatTable(['NAMESPACE', 'NAME', 'BACKUP', 'BACKUP AGE', 'ACTION'].slice(first), rows);
}

function warnOfSkippedBackup({ vm, skipped }: Candidate, flags: RecoverFlags): void {
  if (skipped === undefined) return;
  const { metadata, status } = skipped;
  process.stderr.write(
    `Warning: ${nameOf(vm, flags)}: the newer backup ${metadata.name} is skipped, because it is not Ready: ${printable(status?.message)}\n`,
  );
}

function warnOfUnrelatedBackup({ vm, backup, unrelated }: Candidate, flags: RecoverFlags): void {
  if (unrelated === undefined) return;
  const { name } = unrelated.metadata;
  const problem = `its disks are not known to descend from the backup ${name}, which may have data that a restore has discarded, or be of a copy in another cluster`;
  const outcome =
    unrelated === backup
      ? 'It is used, because --backup has named it'
      : `It is skipped. To use it, run: ${formatRecoverCommand(vm, flags.node)} --backup ${name}`;
  process.stderr.write(`Warning: ${nameOf(vm, flags)}: ${problem}. ${outcome}\n`);
}

async function request({ vm, backup, action }: Candidate, flags: RecoverFlags): Promise<AcceptedCommand<'recover'>> {
  // Its guest may not have booted yet.
  if (action === 'recovered')
    return { name: 'recover', uid: vm.metadata.uid, sequence: vm.status?.recovery?.sequence ?? 0 };
  const command = await sendRequest(flags, vm, 'recover', {
    node: flags.node,
    backup: backup?.metadata.name,
    force: flags.force,
    reason: flags.reason,
  });
  process.stdout.write(`${nameOf(vm, flags)} recover requested\n`);
  return command;
}

async function follow(
  client: KubernetesClient,
  { vm, backup }: Candidate,
  command: AcceptedCommand<'recover'>,
  { flags, timeoutSeconds }: { flags: RecoverFlags; timeoutSeconds: number },
): Promise<void> {
  const name = nameOf(vm, flags);
  const { status = {} } = await waitForRecovery(client, vm, command, {
    failure: 'did not recover',
    timeoutSeconds,
    onProgress: (message) => process.stdout.write(`${name}: ${message}\n`),
  });
  const { recovery, placement, phase } = status;
  const data = recovery?.phase === 'Placed' && recovery.backup ? `from ${recovery.backup}` : 'with its own disks';
  process.stdout.write(`${name} recovered ${data}, and is ${phase} on node ${placement?.node}\n`);
  if (backup !== undefined && recovery?.phase === 'Placed' && recovery.backup === undefined)
    process.stderr.write(`Warning: ${name}: ${explainUnusedBackup(backup.metadata.name).message}\n`);
  for (const warning of listRestoreWarnings({ status })) process.stderr.write(`Warning: ${name}: ${warning}\n`);
}

export const listRestoreWarnings = ({ status }: Pick<ComputeNode, 'status'>): string[] =>
  (status?.conditions ?? [])
    .filter(({ type }) => WARNING_CONDITIONS.includes(type))
    .map(({ message }) => printable(message));
