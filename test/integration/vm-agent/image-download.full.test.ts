/** Downloads from servers that fail, resume, need a private CA or are behind a proxy. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer, request as httpRequest, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { beforeEach, describe, expect, test } from 'vitest';
import { AgentError } from '../../../apps/agent-common/failure.ts';
import { download } from '../../../apps/vm-agent/disk/download.ts';
import { ImageServer } from '../../../apps/vm-agent/disk/image-server.ts';
import { importDisk } from '../../../apps/vm-agent/disk/import.ts';
import { importFiles } from '../../../apps/vm-agent/disk/import-files.ts';
import type { VmImage } from '../../../crds/compute/image.ts';
import { onPath } from '../../../tools/devstack/prerequisites.ts';
import { run } from '../../../tools/devstack/run.ts';
import { HANG_LIMIT_MS } from '../../support/hang-limit.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { HOST_POD_PREREQUISITES, HostPod } from './host-pod.ts';
import { listen, rawDisk, serve, sha256Of } from './image-servers.ts';

const DISK = rawDisk();
const OTHER_DISK = rawDisk();
const sha256 = sha256Of(DISK);
let state: string;

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), 'holdfast-download-'));
  return () => rmSync(state, { recursive: true });
});

async function expectImport(image: VmImage): Promise<void> {
  await importDisk(state, { image: { ...image, sha256 } });
  expect(sha256Of(readFileSync(join(state, 'root.raw')))).toBe(sha256);
}

interface Behavior {
  content?: Buffer;
  etag?: string;
  /** The connection is closed after this many bytes, or left open with `stalls`. */
  bytes?: number;
  stalls?: boolean;
  ignores?: 'range' | 'if-range';
}

const file =
  ({ content = DISK, etag = '"1"', bytes = content.length, stalls, ignores }: Behavior = {}): RequestListener =>
  ({ headers }, response) => {
    const isSame = ignores === 'if-range' || (headers['if-range'] ?? etag) === etag;
    const start = ignores !== 'range' && isSame ? Number(/\d+/.exec(headers.range ?? '0')) : 0;
    const { length } = content;
    if (start > 0) response.setHeader('content-range', `bytes ${start}-${length - 1}/${length}`);
    response.writeHead(start > 0 ? 206 : 200, { etag, 'content-length': length - start });
    response.write(content.subarray(start, start + bytes), () => stalls || response.socket?.end());
  };

const answer =
  (status: number, range?: string, body?: Buffer): RequestListener =>
  (_, response) =>
    response.writeHead(status, range ? { 'content-range': range } : {}).end(body);

/** The last listener answers all further requests. `offsets` has where each request asked to start. */
async function serveInTurn(...listeners: RequestListener[]): Promise<{ url: string; offsets: number[] }> {
  const offsets: number[] = [];
  const url = await serve((request, response) => {
    (listeners[offsets.length] ?? listeners.at(-1))?.(request, response);
    offsets.push(Number(/\d+/.exec(request.headers.range ?? '0')));
  });
  return { url, offsets };
}

describe('a failed download', () => {
  test.each<[string, RequestListener]>([
    ['HTTP status 404', answer(404)],
    ['HTTP status 206', answer(206, 'bytes 1-1/2')],
    ['more than 10 redirects', (request, response) => response.writeHead(302, { location: request.url }).end()],
    ['not supported', (_, response) => response.writeHead(302, { location: 'data:,secret' }).end()],
    ['no data for 1 s', () => {}],
    ['no data for 1 s', (_, response) => response.write('start')],
    ['aborted', (_, response) => response.write('start', () => response.destroy())],
    ['more than 100 bytes', (_, response) => response.write(Buffer.alloc(101))],
  ])('%#: %s', async (message, listener) => {
    const server = new ImageServer(
      { url: await serve(listener) },
      message.startsWith('no data') ? 1000 : HANG_LIMIT_MS,
    );
    const result = download({
      server,
      files: importFiles(state),
      limit: { maxBytes: 100, error: new AgentError('DiskTooSmall', 'spec.image.url has more than 100 bytes') },
      report: () => {},
    });
    await expect(result).rejects.toThrow(new RegExp(`^(?!.*secret)spec.image.url.*${message}`));
  });
});

describe('an interrupted download', () => {
  const cut = file({ bytes: 1000 });
  const old = file({ content: OTHER_DISK, etag: '"0"', bytes: 1000 });
  const unfinished: RequestListener = (_, response) => response.write(DISK, () => response.socket?.end());

  test.each<[string, RequestListener[], number[]]>([
    ['a server that always closes early', [file({ bytes: 15_000 })], [0, 15_000, 30_000]],
    ['a weak ETag', [file({ etag: 'W/"1"', bytes: 1000 }), file()], [0, 1000]],
    ['a server without ranges', [cut, file({ ignores: 'range' })], [0, 1000]],
    ['a changed file', [old, file()], [0, 1000]],
    ['a changed file, and If-Range is ignored', [old, file({ ignores: 'if-range' })], [0, 1000, 0]],
    ['a changed file with the same ETag', [file({ content: OTHER_DISK, bytes: 1000 }), file()], [0, 1000, 0]],
    ['416 for a shorter file', [cut, answer(416, 'bytes */500'), file()], [0, 1000, 0]],
    ['416 for a complete file', [unfinished, answer(416, 'bytes */40960')], [0, 40_960]],
    ['a range that starts elsewhere', [cut, answer(206, 'bytes 5-40959/40960', DISK), file()], [0, 1000, 0]],
    ['no Content-Range', [cut, answer(206), file()], [0, 1000, 0]],
    ['a short range', [cut, answer(206, 'bytes 1000-1999/40960', DISK.subarray(1000, 2000)), file()], [0, 1000, 2000]],
  ])('completes with %s', async (_, listeners, expected) => {
    const { url, offsets } = await serveInTurn(...listeners);
    await expectImport({ url });
    expect(offsets).toEqual(expected);
    expect(readdirSync(state)).toEqual(['root.raw']);
  });

  test('fails once an attempt gets no further, and the next import continues', async () => {
    const { url, offsets } = await serveInTurn(cut, file({ bytes: 1000, ignores: 'range' }), file());
    await expect(expectImport({ url })).rejects.toMatchObject({ reason: 'DownloadFailed' });
    await expectImport({ url });
    expect(offsets).toEqual([0, 1000, 1000]);
  });

  test('is repeated only once for a wrong checksum', async () => {
    const { url, offsets } = await serveInTurn(file({ content: OTHER_DISK, bytes: 30_000 }));
    await expect(expectImport({ url })).rejects.toMatchObject({ reason: 'ChecksumMismatch' });
    expect(offsets).toEqual([0, 30_000, 0, 30_000]);
    expect(readdirSync(state)).toEqual([]);
  });
});

describeWith(HOST_POD_PREREQUISITES, 'the status of a download', () => {
  test('stays Failed while the server is down, shows the bytes once they arrive, and a new pod continues', async () => {
    const { url, offsets } = await serveInTurn(answer(503), answer(503), file({ bytes: 10_240, stalls: true }), file());
    const pod = new HostPod({ image: { url, sha256 } }, state);
    pod.request('Running');
    await pod.start();
    await pod.expectStatus({ state: 'provisioning', message: 'Downloading the image: 10 KiB of 40 KiB' });
    expect(pod.statuses.map(({ reason }) => reason)).toEqual(['ImportingImage', 'DownloadFailed', 'ImportingImage']);
    await pod.stop('agent');
    const next = new HostPod(pod.definition, state);
    next.request('Running');
    await next.start();
    await expect.poll(() => statSync(join(state, 'root.raw')).size).toBe(DISK.length);
    expect(offsets).toEqual([0, 0, 0, 10_240]);
    await Promise.all([next.stop('agent'), next.stop('vm')]);
  });
});

/** A new self-signed certificate, because this process keeps trusting those of earlier tests. */
async function createCertificate(): Promise<{ key: string; cert: string }> {
  const subject = `-subj /CN=${crypto.randomUUID()} -addext subjectAltName=IP:127.0.0.1`;
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert ${subject}`;
  await run('openssl', args.split(' '), { cwd: state });
  return { key: readFileSync(join(state, 'key'), 'utf8'), cert: readFileSync(join(state, 'cert'), 'utf8') };
}

/** Makes `server` a proxy for the user `me` with the password `secret@`. `methods` has what it passed on. */
async function startProxy(server: Server): Promise<{ host: string; methods: unknown[] }> {
  const login = `Basic ${btoa('me:secret@')}`;
  const methods: unknown[] = [];
  server.on('request', ({ url = '', method, headers }, response) => {
    if (headers['proxy-authorization'] !== login) return void response.writeHead(407).end();
    methods.push(method);
    httpRequest(url, { headers }, (reply) => reply.pipe(response.writeHead(reply.statusCode!, reply.headers))).end();
  });
  server.on('connect', ({ url = '', method, headers }, socket) => {
    if (headers['proxy-authorization'] !== login) return void socket.end('HTTP/1.1 407 Login\r\n\r\n');
    methods.push(method);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(Number(url.split(':')[1]), '127.0.0.1'), socket, () => {});
  });
  return { host: await listen(server), methods };
}

describeWith([onPath('openssl', 'test certificates')], 'a private CA and a proxy', () => {
  test('a private CA is trusted only with caBundle', async () => {
    const [certificate, other] = [await createCertificate(), await createCertificate()];
    const url = `https://${await listen(createTlsServer(certificate, file()))}/image`;
    await expect(expectImport({ url })).rejects.toThrow("Put the CA's certificate in spec.image.caBundle");
    await expect(expectImport({ url, caBundle: other.cert })).rejects.toThrow('not signed by a known CA');
    await expectImport({ url, caBundle: `# Two CAs\n${other.cert}# The second\n${certificate.cert}` });
  });

  test.each(['http', 'https'])('an %s proxy carries HTTP and HTTPS, redirects and ranges', async (scheme) => {
    const certificate = await createCertificate();
    const location = `https://${await listen(createTlsServer(certificate, file({ bytes: 30_000 })))}/image`;
    const url = await serve((_, response) => response.writeHead(302, { location }).end());
    const { host, methods } = await startProxy(scheme === 'http' ? createServer() : createTlsServer(certificate));
    const caBundle = certificate.cert;
    for (const first of [url, location])
      await expect(expectImport({ url: first, caBundle, proxy: `${scheme}://me:old-secret@${host}` })).rejects.toThrow(
        /^(?!.*secret).*spec.image.proxy.*HTTP status 407/,
      );
    await expectImport({ url, caBundle, proxy: `${scheme}://me:secret%40@${host}` });
    expect(methods).toEqual(['GET', 'CONNECT', 'GET', 'CONNECT']);
  });

  test.each<[VmImage, string]>([
    [{ proxy: 'http://me:secret@127.0.0.1:port' }, 'spec.image.proxy is not a valid URL'],
    [{ proxy: 'http://me:secret%@127.0.0.1' }, 'spec.image.proxy is not a valid URL'],
    [{ caBundle: '-----BEGIN CERTIFICATE-----\nAA' }, 'spec.image.caBundle: entry 1 is not a valid PEM certificate'],
  ])('%o is refused', async (fields, message) => {
    const result = expectImport({ url: await serve(file()), ...fields });
    await expect(result).rejects.toMatchObject({ reason: 'InvalidImage', message });
  });
});
