/** `holdfast backup`. */
import type { Command } from 'commander';
import { computeNodeBackups, persistentVolumeClaims } from '../../../kubernetes/resource-types.ts';
import { listBackups, readExisting } from '../../client/compute-node/read.ts';
import { buildBackup, chooseRepository } from '../../client/worlds/stop.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { readTimeoutMs } from '../timeout.ts';
import { addWaitOptions, DEFAULT_TIMEOUT, print, type WaitFlags, waitForBackups } from './follow.ts';

export function addBackupCommand(program: Command): void {
  const command = program
    .command('backup')
    .description('Backs a claim up now. A server on it keeps running, and no hook runs.')
    .argument('<claim>', 'name of the PersistentVolumeClaim')
    .option('--repository <name>', 'name of the ComputeBackupRepository (default: the only one)')
    .addHelpText('after', '\nExamples:\n  holdfast backup data-world-0');
  addClusterOptions(addNamespaceOption(addWaitOptions(command))).action(backUp);
}

async function backUp(claim: string, flags: NamespaceFlags & WaitFlags & { repository?: string }): Promise<void> {
  const timeoutMs = readTimeoutMs(flags.timeout ?? DEFAULT_TIMEOUT);
  await withCluster(flags, async (client, namespace) => {
    await readExisting(client, persistentVolumeClaims, { namespace, name: claim });
    const repository = await chooseRepository(client, namespace, flags.repository);
    const backup = buildBackup(namespace, 'backup', { claim, repository }, await listBackups(client, { namespace }));
    const created = await client.create(computeNodeBackups, backup);
    print(`computenodebackup/${created.metadata.name} created`);
    const repeat = `holdfast backup ${claim} --repository ${repository} -n ${namespace}`;
    if (flags.wait) await waitForBackups(client, [created], { timeoutMs, repeat });
  });
}
