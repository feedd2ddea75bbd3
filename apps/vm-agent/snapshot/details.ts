/** What the VM's agent tells the reader in `SnapshotReport.details`. It is stored in the API, and checked before use. */

import type { Consistency } from '../../../core/compute-node/snapshot.ts';
import { dataDiskFile, ROOT_FILE, UEFI_FILE } from '../../../core/restic/record.ts';
import { AgentError } from '../../agent-common/failure.ts';
import { isCount } from '../inputs.ts';
import { dataDiskOfNode } from '../qemu/data-disks.ts';

/** The names of a disk's NBD exports. */
export interface ExportedDisk {
  /** The disk as it is now. This is also the name of its block node. */
  live: string;
  /** The disk as it was, and the old content of the clusters that have changed since. A stopped VM has neither. */
  frozen?: string;
  scratch?: string;
}

export interface SnapshotDetails {
  publicKey: string;
  port: number;
  takenAt: string;
  /** The controller validates it. */
  capture?: Consistency;
  disks: ExportedDisk[];
}

export const isPublicKey = (key: unknown): boolean => typeof key === 'string' && /^[\w-]{43}$/.test(key);

/** Undefined for a block node that is no part of a backup. */
export function fileOfNode(node: string): string | undefined {
  if (node === 'root') return ROOT_FILE;
  if (node === 'uefi-variables') return UEFI_FILE;
  const dataDisk = dataDiskOfNode(node);
  return dataDisk && dataDiskFile(dataDisk);
}

/** A name becomes part of a path. */
const isName = (name: unknown): boolean => typeof name === 'string' && /^[a-z0-9-]{1,31}$/.test(name);

const isDisk = ({ live, frozen, scratch }: ExportedDisk): boolean =>
  isName(live) && Boolean(fileOfNode(live)) && ((frozen ?? scratch) === undefined || [frozen, scratch].every(isName));

export function parseDetails(text: string): SnapshotDetails {
  try {
    const { publicKey, port, takenAt, capture, disks }: SnapshotDetails = JSON.parse(text);
    const hasDisks = disks.every(isDisk) && disks.some(({ live }) => fileOfNode(live) === ROOT_FILE);
    if (hasDisks && isPublicKey(publicKey) && isCount(port) && port < 2 ** 16)
      return { publicKey, port, takenAt: new Date(takenAt).toISOString(), capture, disks };
  } catch {
    // Reported below.
  }
  throw new AgentError(
    'InvalidPeer',
    "The VM's agent sent an invalid description of its snapshot. Give all nodes the same agent version",
  );
}
