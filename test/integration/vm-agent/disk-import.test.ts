/** Image imports, with real qemu-img and a local web server. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { run } from '../../../devstack/run.ts';
import { download } from '../../../vm-agent/disk/download.ts';
import { importDisk } from '../../../vm-agent/disk/import.ts';
import { GIB } from '../../../vm-agent/disk/root-disk.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { HOST_POD_PREREQUISITES, HostPod, SCRIPTS } from './host-pod.ts';

let scratch: string;
let state: string;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
  state = join(scratch, 'state');
  mkdirSync(state);
  return () => rmSync(scratch, { recursive: true });
});

/** Returns a URL with credentials, which no message may show. */
async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://user:secret@127.0.0.1:${(server.address() as AddressInfo).port}/image?signature=secret`;
}

const sha256Of = (content: Buffer): string => createHash('sha256').update(content).digest('hex');

const serveImage = async (content: Buffer) => ({
  url: await serve((_, response) => response.end(content)),
  sha256: sha256Of(content),
});

async function createImage(options = '-f qcow2', size = '8M'): Promise<Buffer> {
  await run('qemu-img', ['create', ...options.split(' '), 'image', size], { cwd: scratch });
  return readFileSync(join(scratch, 'image'));
}

const virtualSize = async (name: string): Promise<number> =>
  JSON.parse(await run('qemu-img', ['info', '--output=json', join(state, name)]))['virtual-size'];

describeWith(HOST_POD_PREREQUISITES, 'disk import', () => {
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
    ['spec.image.url: the image is neither', () => createImage('-f vmdk')],
    ['spec.image.url: the image is neither', async () => Buffer.alloc(0)],
    ['spec.image.url: the qcow2 image is truncated', async () => (await createImage()).subarray(0, 1000)],
    ['spec.root.sizeGiB is 1, but the image needs at least 2', () => createImage('-f qcow2', '1025M')],
  ])('refusal %#: %s', async (message, create) => {
    await expect(importDisk(state, { image: await serveImage(await create()), sizeGiB: 1 })).rejects.toThrow(message);
    expect(readdirSync(state)).toEqual([]);
  });

  test.each<[string, RequestListener]>([
    ['HTTP status 404', (_, response) => response.writeHead(404).end()],
    ['more than 10 redirects', (request, response) => response.writeHead(302, { location: request.url }).end()],
    ['not supported', (_, response) => response.writeHead(302, { location: 'data:,secret' }).end()],
    ['no data for 2 s', () => {}],
    ['no data for 2 s', (_, response) => response.write('start')],
    ['aborted', (_, response) => response.write('start', () => response.destroy())],
    ['more than 100 bytes', (_, response) => response.write(Buffer.alloc(101))],
  ])('failed download %#: %s', async (message, listener) => {
    const result = download(await serve(listener), join(state, 'file'), { maxBytes: 100, stallMs: 2000 });
    await expect(result).rejects.toThrow(new RegExp(`^(?!.*secret)spec.image.url.*${message}`));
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
    expect(pod.statuses.map(({ reason }) => reason)).toEqual(['ImportingImage', 'DownloadFailed', 'ChecksumMismatch']);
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
});
