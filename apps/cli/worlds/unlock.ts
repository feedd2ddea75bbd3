/** `holdfast unlock`. */
import type { Command } from 'commander';
import { UserFacingError } from '../../../core/errors.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { describeLock, isHalfRestored } from '../../../core/restic/claim-lock.ts';
import { printable } from '../../../core/util/printable.ts';
import { LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { listBackups } from '../../client/compute-node/read.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { confirm } from '../confirm.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { print } from './follow.ts';

interface UnlockFlags extends NamespaceFlags {
  yes?: boolean;
}

export function addUnlockCommand(program: Command): void {
  const command = program
    .command('unlock')
    .description('Ends the locks with which backups and restores keep pods off a claim.')
    .argument('<claim>', 'name of the PersistentVolumeClaim')
    .option('-y, --yes', 'do not ask')
    .addHelpText('after', '\nExamples:\n  holdfast unlock data-world-0');
  addClusterOptions(addNamespaceOption(command)).action(unlock);
}

function describeRisk(locks: ComputeNodeBackup[]): string {
  if (locks.some(isHalfRestored))
    return 'The claim is half restored. A game that starts on this mix of two states may destroy the world.';
  return locks.every(isSettled)
    ? 'Any version can then start on the claim, and may convert the world or fail to read it.'
    : 'A backup or restore is under way, and will fail. Any version can then start on the claim without it.';
}

async function unlock(claim: string, flags: UnlockFlags): Promise<void> {
  await withCluster(flags, async (client, namespace) => {
    const read = async (): Promise<ComputeNodeBackup[]> =>
      (await listBackups(client, { namespace, labelSelector: LOCK_LABEL })).filter(({ spec }) => spec.claim === claim);
    const identify = (locks: ComputeNodeBackup[]): string =>
      [describeRisk(locks), ...locks.map(({ metadata }) => metadata.uid)].join();
    const shown = await read();
    if (shown.length === 0) throw new UserFacingError(`No claim ${claim} is locked in namespace ${namespace}`);
    for (const lock of shown) print(printable(describeLock(lock).message));
    if (flags.yes) print(describeRisk(shown));
    else await confirm(describeRisk(shown), 'Unlock it all the same?', 'unlock it all the same');
    const locks = await read();
    if (identify(locks) !== identify(shown))
      throw new UserFacingError('The locks have changed since the question, so none was ended');
    for (const { metadata } of locks)
      await client.patch(
        computeNodeBackups,
        metadata,
        mergePatch(metadata, { metadata: { labels: { [LOCK_LABEL]: null } } }),
      );
    print(`persistentvolumeclaim/${claim} unlocked`);
  });
}
