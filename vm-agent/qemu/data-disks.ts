/** The data disks as qemu arguments, and their names in what qemu reports. */
import { basename } from 'node:path';
import type { PreparedDisk } from '../disk/data-disks.ts';

/** A data disk of a running guest. Its place in the list gives its PCI slot. */
export interface GuestDataDisk {
  name: string;
  /** The name of the file in the claim, which gives the format. Absent for a block device. */
  file?: string;
}

interface DataDiskNode {
  'node-name': string;
  cache: { direct: boolean };
  file: { driver: string; filename: string };
}

/** The slots below this one are left to the devices that every VM has. */
const FIRST_PCI_SLOT = 8;
const NODE_PREFIX = 'data-';

export const dataDiskNode = ({ name, path, format, isDevice, useDirectIo }: PreparedDisk): object => ({
  'node-name': NODE_PREFIX + name,
  driver: format,
  ...(format === 'qcow2' && { backing: null }),
  discard: 'unmap',
  cache: { direct: useDirectIo, 'no-flush': false },
  file: { driver: isDevice ? 'host_device' : 'file', filename: path, locking: 'on' },
});

export function dataDiskArguments(disks: readonly PreparedDisk[]): string[] {
  return disks.flatMap((disk, index) => {
    const slot = (FIRST_PCI_SLOT + index).toString(16);
    const device = `virtio-blk-pci,addr=0x${slot},drive=${NODE_PREFIX}${disk.name},serial=${disk.name},werror=stop`;
    return ['-blockdev', JSON.stringify(dataDiskNode(disk)), '-device', device];
  });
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
