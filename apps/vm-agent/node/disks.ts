/** Finds the node-local disks for the node's report. qemu can write a disk's directory, so its content is not trusted. */

import { closeSync, fstatSync, lstatSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { parseDiskOwner } from '../../../core/compute-node/disk-owner.ts';
import { isUuid, OWNER_FILE } from '../../../core/compute-node/pod/layout.ts';
import type { DiskOwner, LocalDisk } from '../../../core/compute-node/protocol.ts';
import { hasCode, messageOf } from '../../agent-common/failure.ts';
import { dataDiskOfFile } from '../disk/data-files.ts';
import { rootDisk } from '../disk/root-disk.ts';
import { openShared } from '../files.ts';

const BLOCKS_PER_MIB = 2048;
const MAX_OWNER_BYTES = 4096;
/** The API server allows 256 KiB for all annotations of a pod. This is enough for about 1,000 disks. */
const MAX_REPORT_BYTES = 192 * 1024;

/** Returns a function that lists the disks and never throws. It logs a problem once for as long as it lasts. */
export function createDiskLister(root: string, log: (line: string) => void): () => LocalDisk[] {
  let previous = new Set<string>();
  return () => {
    const problems = new Set<string>();
    // If the report is full, remnants are left out first.
    const rank = ({ remnant }: LocalDisk): number => Number(remnant !== undefined);
    const disks = limitSize(
      listDisks(root, problems).toSorted((a, b) => rank(a) - rank(b)),
      problems,
    );
    for (const problem of problems) if (!previous.has(problem)) log(problem);
    previous = problems;
    return disks;
  };
}

function listDisks(root: string, problems: Set<string>): LocalDisk[] {
  const attempt = <T>(path: string, read: (path: string) => T): T | undefined => {
    try {
      return read(path);
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) problems.add(`ignoring ${path}: ${messageOf(error)}`);
      return undefined;
    }
  };
  return (attempt(root, listIds) ?? []).flatMap((id) => {
    const data = join(root, id, 'data');
    const content = attempt(data, describeContent);
    if (content === undefined) return [];
    const owner = attempt(join(data, OWNER_FILE), readOwner);
    return [{ id, ...content, ...(owner && { owner }), sizeMiB: attempt(data, measure) }];
  });
}

const listIds = (root: string): string[] =>
  readdirSync(root, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && isUuid(entry.name))
    .map(({ name }) => name)
    .toSorted();

/** Undefined if the directory has none of a guest's data. The names are those of transfer/disk-record.ts and restic/restore.ts. */
function describeContent(data: string): Pick<LocalDisk, 'remnant'> | undefined {
  if (!lstatSync(data).isDirectory()) return undefined;
  const candidates = [rootDisk(data, 'qcow2'), rootDisk(data, 'raw')];
  if (candidates.some(({ path }) => lstatSync(path, { throwIfNoEntry: false })?.isFile())) return {};
  const names = readdirSync(data);
  if (names.some((name) => /^root\..*\.yielded$/.test(name))) return { remnant: 'HandedOver' };
  const isPart = (name: string): boolean =>
    /^root\..*\.(incoming|refused)$|^\.holdfast-restore-/.test(name) || dataDiskOfFile(name) !== undefined;
  return names.some(isPart) ? { remnant: 'Incomplete' } : undefined;
}

/** Two digits, because each change of the report is a write to the API server, and a running guest's disk keeps growing. */
function measure(data: string): number {
  const blocks = readdirSync(data)
    .filter((name) => name.startsWith('root.') || dataDiskOfFile(name) !== undefined)
    .reduce((sum, name) => sum + (lstatSync(join(data, name), { throwIfNoEntry: false })?.blocks ?? 0), 0);
  return Number(Math.ceil(blocks / BLOCKS_PER_MIB).toPrecision(2));
}

function readOwner(path: string): DiskOwner | undefined {
  const file = openShared(path);
  if (file === undefined) return undefined;
  try {
    if (!fstatSync(file).isFile()) throw new Error('it is not a regular file');
    const buffer = Buffer.alloc(MAX_OWNER_BYTES + 1);
    const length = readSync(file, buffer);
    if (length > MAX_OWNER_BYTES) throw new Error(`it is larger than ${MAX_OWNER_BYTES} bytes`);
    return parseDiskOwner(JSON.parse(buffer.toString('utf8', 0, length)));
  } finally {
    closeSync(file);
  }
}

/** A report that the API server refuses would keep all new VMs off the node. */
function limitSize(disks: LocalDisk[], problems: Set<string>): LocalDisk[] {
  let bytes = 0;
  for (const [index, disk] of disks.entries()) {
    bytes += JSON.stringify(disk).length + 1;
    if (bytes <= MAX_REPORT_BYTES) continue;
    problems.add(
      `only ${index} of ${disks.length} disks fit in the report: those from ${disk.id} on cannot be listed or reused until others are removed`,
    );
    return disks.slice(0, index);
  }
  return disks;
}
