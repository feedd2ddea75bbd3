/** Image imports, with real qemu-img and a local web server. */

import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { importDisk } from '../../../apps/vm-agent/disk/import.ts';
import { GIB } from '../../../apps/vm-agent/disk/root-disk.ts';
import { IMAGE_TOO_LARGE_EXIT_CODE } from '../../../core/compute-node/protocol.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { HOST_POD_PREREQUISITES, HostPod, SCRIPTS } from './host-pod.ts';
import { MIB, rawDisk, serve, serveImage, sha256Of } from './image-servers.ts';

let scratch: string;
let state: string;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
  state = join(scratch, 'state');
  mkdirSync(state);
  return () => rmSync(scratch, { recursive: true });
});

async function createImage(options = '-f qcow2', size = '8M'): Promise<Buffer> {
  await run('qemu-img', ['create', ...options.split(' '), 'image', size], { cwd: scratch });
  return readFileSync(join(scratch, 'image'));
}

const virtualSize = async (name: string): Promise<number> =>
  JSON.parse(await run('qemu-img', ['info', '--output=json', join(state, name)]))['virtual-size'];

const compress = (command: string, input: Buffer): Buffer =>
  execFileSync('sh', ['-c', command], { input, maxBuffer: 64 * MIB });

function damage(archive: Buffer): Buffer {
  archive.writeUInt8(archive.readUInt8(2000) ^ 1, 2000);
  return archive;
}

async function createTar(): Promise<Buffer> {
  await createImage();
  return execFileSync('tar', ['-c', 'image'], { cwd: scratch });
}

const XZ = onPath('xz', 'the VM agent', 'Debian package xz-utils');
const ROOT = { name: 'root', neededFor: 'mounting a small file system', isMet: () => process.getuid?.() === 0 };

describeWith([...HOST_POD_PREREQUISITES, XZ], 'disk import', () => {
  test('a download follows redirects without passing on credentials, is resized, and happens only once', async () => {
    const content = await createImage();
    const authorizations: unknown[] = [];
    const mirror = await serve((request, response) => {
      authorizations.push(request.headers.authorization);
      response.end(content);
    });
    const url = await serve((request, response) => {
      authorizations.push(request.headers.authorization);
      response.writeHead(302, { location: new URL(mirror).origin }).end();
    });
    writeFileSync(join(state, 'import.partial'), 'left by a killed import');
    for (const sizeGiB of [2, 3]) await importDisk(state, { image: { url, sha256: sha256Of(content) }, sizeGiB });
    expect(authorizations).toEqual([`Basic ${btoa('user:secret')}`, undefined]);
    expect(readdirSync(state)).toEqual(['root.qcow2']);
    expect(await virtualSize('root.qcow2')).toBe(2 * GIB);
  });

  const encrypted = '-f qcow2 --object secret,id=key,data=key -o encrypt.format=aes,encrypt.key-secret=key';

  test.each<[string, () => Promise<Buffer>]>([
    ['spec.image.url: the image names a backing file', () => createImage('-f qcow2 -u -F raw -b base')],
    ['spec.image.url: the image names an external data file', () => createImage('-f qcow2 -o data_file=data')],
    ['spec.image.url: the image is encrypted', () => createImage(encrypted)],
    ['spec.image.url: the image has qcow version 1', () => createImage('-f qcow')],
    ['spec.image.url: the image is a VMDK disk. Convert it', () => createImage('-f vmdk')],
    ['spec.image.url: the image is a VHD disk', () => createImage('-f vpc')],
    ['spec.image.url: the image is a VDI disk', () => createImage('-f vdi')],
    ['spec.image.url: the image is compressed with zstd. Publish', async () => zstdCompressSync(rawDisk())],
    ['spec.image.url: the image is compressed with bzip2', async () => compress('busybox bzip2', rawDisk())],
    ['spec.image.url: the image is a zip archive. Extract', async () => Buffer.from('504b0304', 'hex')],
    ['spec.image.url: the image is a tar archive', createTar],
    ['spec.image.url: the unpacked image is a tar archive', async () => compress('xz', await createTar())],
    ['spec.image.url: the unpacked image is compressed again', async () => gzipSync(gzipSync(rawDisk()))],
    ['the unpacked image names a backing file', async () => gzipSync(await createImage('-f qcow2 -u -F raw -b base'))],
    ['spec.image.url: the gzip archive is truncated', async () => gzipSync(rawDisk()).subarray(0, -4)],
    ['spec.image.url: the gzip archive is truncated or damaged', async () => damage(gzipSync(rawDisk()))],
    ['spec.image.url: the xz archive is truncated', async () => compress('xz', rawDisk()).subarray(0, -4)],
    ['spec.image.url: the xz archive is truncated or damaged', async () => damage(compress('xz', rawDisk()))],
    ['the xz archive needs more than 80 MiB', async () => compress('xz --lzma2=preset=0,dict=96MiB', rawDisk())],
    ['spec.image.url: the image is neither', async () => gzipSync('')],
    ['spec.image.url: the image is neither', async () => Buffer.alloc(0)],
    ['spec.image.url: the qcow2 image is truncated', async () => (await createImage()).subarray(0, 1000)],
    ['spec.root.sizeGiB is 1, but the image needs at least 2', () => createImage('-f qcow2', '1025M')],
  ])('refusal %#: %s', async (message, create) => {
    await expect(importDisk(state, { image: await serveImage(await create()), sizeGiB: 1 })).rejects.toThrow(message);
    expect(readdirSync(state)).toEqual([]);
  });

  test.each(['gzip', 'xz -9'])('a qcow2 image from %s is unpacked', async (command) => {
    await importDisk(state, { image: await serveImage(compress(command, await createImage())), sizeGiB: 1 });
    expect(readdirSync(state)).toEqual(['root.qcow2']);
    expect(await virtualSize('root.qcow2')).toBe(GIB);
  });

  test.each(['gzip', 'xz -0', 'cat'])('a raw image from %s keeps its content and is sparse', async (command) => {
    const disk = Buffer.concat([rawDisk(5000), Buffer.alloc(8 * MIB), randomBytes(3192), Buffer.alloc(MIB)]);
    // Parallel compressors write several streams to one file.
    const parts = [disk.subarray(0, 100), disk.subarray(100)].map((part) => compress(command, part));
    await importDisk(state, { image: await serveImage(Buffer.concat(parts)) });
    expect(sha256Of(readFileSync(join(state, 'root.raw')))).toBe(sha256Of(disk));
    expect(statSync(join(state, 'root.raw')).blocks * 512).toBeLessThan(MIB);
  });

  test('unpacking stops at the size limit, and a containerDisk is kept for a larger size', async () => {
    const zeros = gzipSync(Buffer.alloc(16 * MIB));
    const archive = Buffer.concat([gzipSync(rawDisk(512)), zeros, zeros.subarray(0, 100)]);
    writeFileSync(join(state, 'import.received'), archive);
    await expect(importDisk(state, { image: { containerDisk: 'guest' }, sizeGiB: 1 / 128 })).rejects.toThrow(
      `spec.image.containerDisk unpacks to more than ${8 * MIB} bytes. Set a larger spec.root.sizeGiB`,
    );
    expect(readdirSync(state)).toEqual(['import.verified']);
  });

  test('the agent repeats an import that was too large once sizeGiB is raised', async () => {
    writeFileSync(join(state, 'import.received'), await createImage('-f qcow2', '1025M'));
    const pod = new HostPod({ sizeGiB: 1 }, state);
    pod.request('Running');
    await pod.start();
    await pod.expectStatus({ reason: 'DiskTooSmall' });
    pod.define({ sizeGiB: 2 });
    await pod.expectStatus({ state: 'running', rootSizeGiB: 2 });
    await Promise.all([pod.stop('agent'), pod.stop('vm')]);
  });

  test('an image above the limit is refused with the room that it needs, and one within it keeps its size', async () => {
    const content = await createImage('-f qcow2', '12G');
    const image = { url: await serve((_, response) => response.end(content)), sha256: sha256Of(content) };
    await expect(importDisk(state, { image, imageLimitGiB: 9 })).rejects.toMatchObject({ details: { neededGiB: 12 } });
    await importDisk(state, { image, imageLimitGiB: 13 });
    expect(await virtualSize('root.qcow2')).toBe(12 * GIB);
  });

  test("an import ignores the files of another import, and keeps the user's files", async () => {
    for (const name of ['import.verified', 'import.unpacked', 'import.csv'])
      writeFileSync(join(state, name), rawDisk());
    await expect(importDisk(state, { image: await serveImage(Buffer.from('page')) })).rejects.toThrow('is neither');
    await importDisk(state, { image: await serveImage(await createImage()) });
    expect(readdirSync(state)).toEqual(['import.csv', 'root.qcow2']);
  });

  test('a missing disk that the VM was given names the fields that give one', async () => {
    const pod = new HostPod({ image: {}, requireDisk: true, adoptedBy: 'c4f1a2b3' });
    pod.request('Running');
    await pod.start();
    expect((await pod.expectStatus({ reason: 'DiskMissing' })).message).toContain(
      'spec.root.claimName or spec.root.disk',
    );
  });

  test('the agent retries a failed download by itself, and a refused one after a new request', async () => {
    const content = await createImage();
    const bodies = [undefined, 'other content', content];
    const url = await serve((_, response) => {
      const body = bodies.shift();
      response.writeHead(body ? 200 : 503).end(body);
    });
    const pod = new HostPod({ image: { url, sha256: sha256Of(content) } });
    pod.request('Running');
    await pod.start();
    expect((await pod.expectStatus({ reason: 'ChecksumMismatch' })).message).toContain('spec.image.sha256');
    const failures = pod.statuses.filter(({ state }) => state === 'failed');
    expect(failures.map(({ reason }) => reason)).toEqual(['DownloadFailed', 'ChecksumMismatch']);
    pod.request('Running');
    await pod.expectStatus({ state: 'running' });
  });

  test('a containerDisk has exactly one file, may be raw, and is not copied once there is a disk', async () => {
    const source = join(scratch, 'disk');
    const copy = () => run('busybox', ['sh', join(SCRIPTS, 'copy-container-disk.sh'), source, state]);
    await expect(copy()).rejects.toThrow('spec.image.containerDisk: the image must have exactly one file');
    mkdirSync(source);
    for (const name of ['my disk', 'second']) writeFileSync(join(source, name), Buffer.alloc(512, '55aa', 'hex'));
    await expect(copy()).rejects.toThrow('exactly one file');
    rmSync(join(source, 'second'));
    await copy();
    await importDisk(state, { image: { containerDisk: 'guest' }, sizeGiB: 1 });
    await copy();
    expect(readdirSync(state)).toEqual(['root.raw']);
    expect(await virtualSize('root.raw')).toBe(GIB);
  });

  test('a containerDisk is copied in parts and may be compressed, and an existing disk.img is left alone', async () => {
    const source = join(scratch, 'disk');
    const copy = () => run('busybox', ['sh', join(SCRIPTS, 'copy-container-disk.sh'), source, state]);
    const disk = rawDisk(33 * MIB);
    mkdirSync(source);
    writeFileSync(join(source, 'disk'), gzipSync(disk, { level: 0 }));
    writeFileSync(join(state, 'disk.img'), 'existing');
    await copy();
    expect(readdirSync(state)).toEqual(['disk.img']);
    renameSync(join(state, 'disk.img'), join(state, 'import.unpacked'));
    await copy();
    await importDisk(state, { image: { containerDisk: 'guest' } });
    expect(sha256Of(readFileSync(join(state, 'root.raw')))).toBe(sha256Of(disk));
  });
});

describeWith([ROOT], 'disk import on small storage', () => {
  async function mountStorage(storageMiB: number): Promise<string> {
    const storage = mkdtempSync(join(tmpdir(), 'holdfast-storage-'));
    await run('mount', ['-t', 'tmpfs', '-o', `size=${storageMiB}m`, 'tmpfs', storage]);
    onTestFinished(async () => {
      await run('umount', ['--lazy', storage]);
      rmSync(storage, { recursive: true });
    });
    return storage;
  }

  async function importTo(storageMiB: number, disk: Buffer, imageLimitGiB?: number): Promise<string> {
    const storage = await mountStorage(storageMiB);
    await importDisk(storage, { image: await serveImage(gzipSync(disk, { level: 1 })), imageLimitGiB });
    return sha256Of(readFileSync(join(storage, 'root.raw')));
  }

  test('a disk that fits is unpacked, although the archive does not fit next to it', async () => {
    const disk = rawDisk(40 * MIB);
    expect(await importTo(44, disk)).toBe(sha256Of(disk));
  });

  test('an image that fills a claim of a guessed size asks for a larger one', async () => {
    const disk = Buffer.alloc(8 * MIB, '55aa', 'hex');
    await expect(importTo(4, disk, 9)).rejects.toMatchObject({ details: { neededGiB: 18 } });
    writeFileSync(join(state, 'disk'), disk);
    const copy = spawnSync('busybox', ['sh', join(SCRIPTS, 'copy-container-disk.sh'), state, await mountStorage(4)]);
    expect(copy.status).toBe(IMAGE_TOO_LARGE_EXIT_CODE);
  });

  test('a disk that does not fit gives NoSpace', async () => {
    await expect(importTo(4, Buffer.alloc(8 * MIB, '55aa', 'hex'))).rejects.toMatchObject({
      reason: 'NoSpace',
      message: expect.stringContaining('raise spec.root.sizeGiB'),
    });
  });
});
