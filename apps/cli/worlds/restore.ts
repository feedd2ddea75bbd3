/** `holdfast restore`. */
import type { Command } from 'commander';
import { printable } from '../../../core/util/printable.ts';
import { planRestore, type RestorePlan, type RestoreRequest, startRestore } from '../../client/worlds/restore.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { formatInstant } from '../compute-node/backup-columns.ts';
import { readName } from '../compute-node/backups.ts';
import { confirm } from '../confirm.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { printWarnings } from '../output.ts';
import { formatTimeSince } from '../table.ts';
import { parseBackupName } from '../targets.ts';
import { readTimeoutMs } from '../timeout.ts';
import { addWaitOptions, DEFAULT_TIMEOUT, print, undoCommand, type WaitFlags, waitForBackups } from './follow.ts';

interface RestoreFlags extends NamespaceFlags, WaitFlags, Omit<RestoreRequest, 'namespace' | 'backup'> {
  yes?: boolean;
  dryRun?: boolean;
}

const HELP = `
Ctrl-C and --timeout end only the waiting: the restore continues. For the backup of a VM, see \`holdfast vm restore\`.

Examples:
  holdfast restore data-world-0-stop-x7k2p
  holdfast restore data-world-0-stop-x7k2p --claim copy --storage-class fast`;

export function addRestoreCommand(program: Command): void {
  const command = program
    .command('restore')
    .description(
      "Stops a claim's servers once they are empty, backs the claim up, and replaces its files with those of a backup.",
    )
    .argument('<backup>', 'name of the ComputeNodeBackup')
    .option('--claim <name>', "the claim to restore to, which is created if it is missing (default: the backup's)")
    .option('--skip-backup', 'do not back the present files up first, so the restore cannot be undone')
    .option('--repository <name>', 'where the present files go (default: the repository of the backup)')
    .option('--storage-class <name>', 'StorageClass of a new claim (default: the one that the claim had)')
    .option('--reason <text>', 'reason to record with the restore')
    .option('-y, --yes', 'do not ask')
    .option('--dry-run', 'check the restore and say what it would do')
    .addHelpText('after', HELP);
  addClusterOptions(addNamespaceOption(addWaitOptions(command))).action((backup: string, flags: RestoreFlags) =>
    restore(parseBackupName(backup), flags),
  );
}

async function restore(backup: string, flags: RestoreFlags): Promise<void> {
  const timeoutMs = readTimeoutMs(flags.timeout ?? DEFAULT_TIMEOUT);
  readName('--claim', flags.claim);
  readName('--storage-class', flags.storageClass);
  await withCluster(flags, async (client, namespace) => {
    const plan = await planRestore(client, { ...flags, namespace, backup });
    const { metadata, spec } = plan.restore;
    print(describePlan(plan));
    printWarnings(plan.warnings);
    if (flags.dryRun) return;
    if (!flags.yes && !metadata.uid)
      await confirm(`This replaces all files of the claim ${spec.claim}.`, 'Restore it?', 'restore it');
    const created = await startRestore(client, plan);
    print(`computenodebackup/${metadata.name} ${metadata.uid ? 'is under way' : 'created'}`);
    if (plan.newClaim) print(`persistentvolumeclaim/${spec.claim} created`);
    if (!flags.wait) return;
    const repeat = `holdfast restore ${backup} --claim ${spec.claim} -n ${namespace}`;
    const [ended] = await waitForBackups(client, [created], { timeoutMs, repeat });
    if (ended?.status?.snapshot) print(`To undo it: ${undoCommand(ended)}`);
  });
}

function describePlan({ takenAt, restore: { spec }, newClaim, servers }: RestorePlan): string {
  const age = formatTimeSince(takenAt, Date.now());
  const { resources, storageClassName = 'default' } = newClaim?.spec ?? {};
  const rescue = spec.restore?.skipBackup
    ? 'This cannot be undone.'
    : `The present files go to the repository ${spec.repository} first.`;
  return [
    `The claim ${spec.claim} gets the files of ${spec.restore?.backup}, as of ${formatInstant(takenAt)}.`,
    newClaim
      ? `It does not exist, and is created with ${resources?.requests?.storage} of the StorageClass ${storageClassName}.`
      : `Up to ${age} of play is lost. ${rescue}`,
    servers.length > 0 ? `These servers stop once they are empty: ${servers.join(', ')}.` : 'No server runs on it.',
  ]
    .map((line) => printable(line))
    .join('\n');
}
