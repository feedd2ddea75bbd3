/** Finds the guest's data disks on the target. The source's guest is using those in claims, so nothing here changes one. */
import { basename } from 'node:path';
import { storageOf } from '../../../../core/compute-node/disks/data-disk-kinds.ts';
import { dataDiskPath } from '../../../../core/compute-node/pod/layout.ts';
import type { DataDisk } from '../../../../core/compute-node/protocol.ts';
import { AgentError } from '../../../agent-common/failure.ts';
import { checkDisk } from '../../disk/check.ts';
import { diskField, type PreparedDisk, preparedDevice, preparedFile } from '../../disk/data-disks.ts';
import { dataFile } from '../../disk/data-files.ts';
import { findRootDisk, type RootDisk, supportsDirectIo } from '../../disk/root-disk.ts';
import { type GuestDataDisk, isBesideRoot } from '../../qemu/data-disks.ts';
import { NO_DIRECT_IO } from '../../qemu/live-blocker.ts';

export interface TargetDisks {
  /** Those of the target's pod. */
  mounted: readonly DataDisk[];
  /** The `storageOf` each disk with which the guest runs, in its order. */
  claims: readonly string[];
  /** Where the pod has the claims. */
  parent: string;
}

/** For a live migration, in the guest's order. @throws AgentError that names the disk. */
export async function findGuestDisks(
  guestDisks: readonly GuestDataDisk[],
  target: TargetDisks,
  state: string,
): Promise<PreparedDisk[]> {
  const found: PreparedDisk[] = [];
  for (const [index, { name, file }] of guestDisks.entries()) {
    const disk = target.mounted.find((each) => each.name === name && storageOf(each) === target.claims[index]);
    if (disk?.volumeMode !== (file === undefined ? 'Block' : 'Filesystem'))
      throw new AgentError(
        'MachineMismatch',
        `${diskField(name)}: the target's pod lacks the disk that the guest uses. Move the VM with a restart`,
      );
    if (file === undefined) found.push(preparedDevice(name, target.parent));
    else if (isBesideRoot({ name, file })) found.push(preparedFile(name, dataFile(state, name)));
    else found.push(await findForQemu(disk, target.parent, file));
  }
  return found;
}

/** For a migration with a reboot, which would otherwise shut down a guest that cannot boot here. @throws AgentError */
export function requireGuestDisks({ mounted, claims, parent }: TargetDisks): void {
  for (const disk of mounted)
    if (disk.volumeMode === 'Filesystem' && claims.includes(disk.claimName ?? '')) findFile(disk, parent);
}

async function findForQemu(disk: DataDisk, parent: string, fileName: string): Promise<PreparedDisk> {
  const field = diskField(disk.name);
  const file = findFile(disk, parent, fileName);
  await checkDisk(file, field, true);
  if (!supportsDirectIo(file))
    throw new AgentError(
      NO_DIRECT_IO,
      `${field}: the target cannot open the disk with direct I/O, and could read stale data. Choose another node, or move the VM with a restart`,
    );
  return { name: disk.name, ...file, isDevice: false, useDirectIo: true };
}

function findFile({ name, claimName }: DataDisk, parent: string, fileName?: string): RootDisk {
  const file = findRootDisk(dataDiskPath(name, parent));
  if (file !== undefined && (fileName === undefined || basename(file.path) === fileName)) return file;
  throw new AgentError(
    'DiskNotShared',
    `${diskField(name)}: on the target, claim ${claimName} does not have the guest's disk. Its volume must show the same files on every node`,
  );
}
