/** The block nodes that a transfer copies. Their names are also those of their NBD exports. */
import { preparedFile } from '../disk/data-disks.ts';
import { dataFile } from '../disk/data-files.ts';
import { dataDiskNode } from '../qemu/data-disks.ts';
import type { QmpClient } from '../qemu/qmp.ts';
import { ignoreRefusal } from './helper.ts';

export const FIXED_DRIVES = ['root', 'uefi-variables', 'config'] as const;

/**
 * A file beside the root disk is `data-<name>` if the source's guest has it, and otherwise `idle-<name>`: the guest can
 * have a disk of the same name in a claim.
 */
export type Drive = (typeof FIXED_DRIVES)[number] | `${'data' | 'idle'}-${string}`;

/** The name of the data disk. Undefined for another drive or node. */
export const dataDiskOfDrive = (drive: string): string | undefined =>
  /^(?:data|idle)-([a-z0-9-]{1,20})$/.exec(drive)?.[1];

/** The other drives are small, and a guest hardly writes to them. */
export const isDisk = (drive: Drive): boolean => drive === 'root' || dataDiskOfDrive(drive) !== undefined;

interface BlockNode {
  'node-name': string;
  drv: string;
  image: { 'virtual-size': number; 'actual-size'?: number };
}

export const queryNodes = (qmp: QmpClient): Promise<BlockNode[]> =>
  qmp.execute('query-named-block-nodes', { flat: true });

/** Opens the files that qemu does not have yet. */
export async function openDataDrives(
  qmp: QmpClient,
  drives: readonly Drive[],
  directory: string,
  isReadOnly: boolean,
): Promise<void> {
  const nodes = await queryNodes(qmp);
  for (const drive of drives) {
    const name = dataDiskOfDrive(drive);
    if (name === undefined || nodes.some((node) => node['node-name'] === drive)) continue;
    const node = dataDiskNode(preparedFile(name, dataFile(directory, name)));
    await qmp.execute('blockdev-add', { ...node, 'node-name': drive, 'read-only': isReadOnly });
  }
}

/** Frees the files that the guest does not have, so that a user can remove them. */
export async function closeIdleDrives(qmp: QmpClient): Promise<void> {
  for (const { 'node-name': node } of await queryNodes(qmp))
    if (node.startsWith('idle-')) await qmp.execute('blockdev-del', { 'node-name': node }).catch(ignoreRefusal);
}
