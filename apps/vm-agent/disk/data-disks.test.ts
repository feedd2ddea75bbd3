import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { describeWith } from '../../../test/support/prerequisites.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { type PreparedDisk, prepareDataDisk } from './data-disks.ts';
import { inspectImage } from './inspect.ts';

interface Claim {
  directory: string;
  prepare(sizeMiB?: number, wasBooted?: boolean): Promise<PreparedDisk>;
}

function claimWith(files: Record<string, Buffer | string>): Claim {
  const parent = mkdtempSync(join(tmpdir(), 'holdfast-disks-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const directory = join(parent, 'data');
  mkdirSync(directory);
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  return {
    directory,
    prepare: (sizeMiB, wasBooted = false) =>
      prepareDataDisk(
        { name: 'data', claimName: 'data', volumeMode: 'Filesystem', sizeMiB },
        { state: parent, dataDisks: parent },
        wasBooted,
      ),
  };
}

function qcow2Header(nonZeroBytes: Record<number, number> = {}): Buffer {
  const header = Buffer.alloc(512);
  header.write('QFI\xfb\0\0\0\x03', 'latin1');
  return Object.assign(header, nonZeroBytes);
}

test.each<Record<string, string>>([{}, { 'disk.img': '' }])(
  'a claim with %j gets a sparse disk, once',
  async (files) => {
    const claim = claimWith({ notes: 'kept', ...files });
    await claim.prepare(16);
    const { path, format } = await claim.prepare(32);
    const { size, blocks, mode } = statSync(path);
    expect([format, size, blocks, mode & 0o777]).toEqual(['raw', 16 * 2 ** 20, 0, 0o660]);
    expect(readdirSync(claim.directory).sort()).toEqual(['disk.img', 'notes']);
  },
);

test.each([undefined, 2 ** 40])('a new disk with sizeMiB %s fits its file system', async (sizeMiB) => {
  const { path } = await claimWith({}).prepare(sizeMiB);
  const { blocks, bsize } = statfsSync(path);
  expect(statSync(path).size).toBeGreaterThan(0);
  expect(statSync(path).size).toBeLessThan(blocks * bsize);
});

test('a raw disk that ends within a block is used unchanged, without direct I/O', async () => {
  const { path, useDirectIo } = await claimWith({ 'root.raw': Buffer.alloc(5000) }).prepare(16);
  expect([statSync(path).size, useDirectIo]).toEqual([5000, false]);
});

test.each([
  ['disk.img', 'Rename it to root.qcow2', qcow2Header()],
  ['root.qcow2', 'backing file', qcow2Header({ 15: 1 })],
  ['root.qcow2', 'external data file', qcow2Header({ 79: 4 })],
  ['root.qcow2', 'rename it to root.raw', Buffer.alloc(512)],
  ['root.raw', 'is empty', Buffer.alloc(0)],
])('%s is refused: %s', async (file, problem, content) => {
  const claim = claimWith({ [file]: content });
  await expect(claim.prepare(16)).rejects.toThrow(new RegExp(`^spec\\.dataDisks\\[data\\]: .*${problem}`));
  expect(readdirSync(claim.directory)).toEqual([file]);
});

test('a qcow2 header that the guest wrote to disk.img is data', async () => {
  expect((await claimWith({ 'disk.img': qcow2Header({ 15: 1 }) }).prepare(16, true)).format).toBe('raw');
});

test('a disk that the pod has not mounted is not created', async () => {
  const claim = claimWith({});
  rmSync(claim.directory, { recursive: true });
  await expect(claim.prepare(16)).rejects.toThrow('spec.dataDisks[data]: the pod has no volume');
});

describeWith(
  [onPath('qemu-img', 'the VM agent', 'Debian package qemu-utils')],
  'a new file beside the root disk',
  () => {
    test('gets its full size only if the claim has room for all disks', async () => {
      const { directory: state } = claimWith({ 'root.raw': '' });
      const create = async (name: string, growToMiB?: number): Promise<number> => {
        const disk = { name, volumeMode: 'Filesystem', sizeMiB: 16, growToMiB } as const;
        const { path } = await prepareDataDisk(disk, { state, dataDisks: state }, false);
        return (await inspectImage(path, name)).virtualBytes / 2 ** 20;
      };
      expect(await create('fits')).toBe(16);
      const { blocks, bsize } = statfsSync(state);
      truncateSync(join(state, 'root.raw'), blocks * bsize);
      expect([await create('capped'), await create('allowed', 16)]).toEqual([1, 16]);
    });
  },
);
