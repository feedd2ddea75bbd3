/** The data disks as qemu arguments, and their names in what qemu reports. */

import { basename } from 'node:path';
import type { DiskBus } from '../../../core/compute-node/protocol.ts';
import { dataDiskFile } from '../../../core/restic/record.ts';
import type { PreparedDisk } from '../disk/data-disks.ts';
import { dataDevice } from './disk-devices.ts';

/** A data disk of a running guest. Its place in the list gives its PCI slot or SATA port. */
export interface GuestDataDisk {
  name: string;
  /** The name of its file, which gives the format and the place. Absent for a block device. */
  file?: string;
}

interface DataDiskNode {
  'node-name': string;
  cache: { direct: boolean };
  file: { driver: string; filename: string };
}

const NODE_PREFIX = 'data-';

/** A file in a claim never has this name. */
export const isBesideRoot = ({ name, file }: GuestDataDisk): boolean => file === dataDiskFile(name);

/** qemu would cache up to 32 MiB of each file's tables, for which the pod has no memory. Small entries make a miss cheap. */
const TABLE_CACHE = { 'l2-cache-size': 4 * 2 ** 20, 'l2-cache-entry-size': 4096 };

export const dataDiskNode = ({ name, path, format, isDevice, useDirectIo }: PreparedDisk): object => ({
  'node-name': NODE_PREFIX + name,
  driver: format,
  ...(format === 'qcow2' && { backing: null }),
  ...(isBesideRoot({ name, file: basename(path) }) && TABLE_CACHE),
  discard: 'unmap',
  cache: { direct: useDirectIo, 'no-flush': false },
  file: { driver: isDevice ? 'host_device' : 'file', filename: path, locking: 'on' },
});

export function dataDiskArguments(disks: readonly PreparedDisk[], bus: DiskBus | undefined): string[] {
  return disks.flatMap((disk, index) => [
    ...['-blockdev', JSON.stringify(dataDiskNode(disk))],
    ...dataDevice(bus, index, NODE_PREFIX + disk.name, disk.name),
  ]);
}

/** Undefined for the block node of another disk. */
export const dataDiskOfNode = (node: string | undefined): string | undefined =>
  node?.startsWith(NODE_PREFIX) ? node.slice(NODE_PREFIX.length) : undefined;

/** Takes the values of `-blockdev`, which every release has written as `dataDiskNode` does. */
export function readDataDisks(blockNodes: readonly string[]): (GuestDataDisk & { useDirectIo: boolean })[] {
  return blockNodes.flatMap((text) => {
    const node: DataDiskNode = JSON.parse(text);
    const name = dataDiskOfNode(node['node-name']);
    if (name === undefined) return [];
    const file = node.file.driver === 'file' ? basename(node.file.filename) : undefined;
    return { name, file, useDirectIo: node.cache.direct };
  });
}
