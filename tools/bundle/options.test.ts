/** Runs the bundled command against a fake API server, and checks which files it loads. */
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer as createProxy } from 'node:http';
import { createServer } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeCertificate } from '../../test/support/certificates.ts';
import { kubeconfigFor } from '../../test/support/fixtures/kubeconfig.ts';
import { listenForTest } from '../../test/support/loopback-server.ts';
import { PROGRAM_FOLDER, programOptions, ROOT } from './options.ts';

const DIST = join(ROOT, 'out', `bundle-test-${process.pid}`);
const [PRELOAD, LOADED, KUBECONFIG] = [join(DIST, 'list.cjs'), join(DIST, 'loaded'), join(DIST, 'kubeconfig')];
const certificate = makeCertificate({ name: 'api' });

beforeAll(async () => {
  await build(programOptions(DIST));
  const list = `require('fs').writeFileSync(${JSON.stringify(LOADED)}, Object.keys(require.cache).slice(1).join('\\n'))`;
  writeFileSync(PRELOAD, `process.on('exit', () => ${list});`);
});
afterAll(() => rmSync(DIST, { recursive: true, force: true }));

/** Every list of the API server is empty, and no object exists. */
async function holdfast(args: string[], { cluster = {}, user = {} } = {}) {
  const tokens = new Set<string | undefined>();
  const api = createServer(certificate, (request, response) => {
    tokens.add(request.headers.authorization);
    response.statusCode = request.url?.includes('limit=') ? 200 : 404;
    response.end('{"metadata":{},"items":[]}');
  });
  const server = `https://127.0.0.1:${await listenForTest(api)}`;
  const config = JSON.parse(
    kubeconfigFor({ server, 'certificate-authority-data': btoa(certificate.cert), ...cluster }),
  );
  writeFileSync(KUBECONFIG, JSON.stringify({ ...config, users: [{ name: 'u', user }] }));
  const env = { KUBECONFIG, HOLDFAST_DEBUG: '1', NODE_DISABLE_COMPILE_CACHE: '1' };
  const command = ['--require', PRELOAD, join(DIST, PROGRAM_FOLDER, 'main.js'), ...args];
  const output = await new Promise<string>((resolve) => {
    execFile(process.execPath, command, { env }, (_, stdout, stderr) => resolve(stdout + stderr));
  });
  const files = readFileSync(LOADED, 'utf8').split('\n');
  const libraries = files.flatMap((file) => /\/library-([^/]+)\.js$/.exec(file)?.[1] ?? []);
  const kibibytes = files.reduce((sum, file) => sum + statSync(file).size, 0) / 1024;
  return { output, tokens: [...tokens], files, libraries, kibibytes };
}

test.each([
  [['--help'], 'Usage: holdfast', 150],
  [['get', 'gd'], 'None found', 1_500],
  [['status', 'gd/lobby'], 'lobby', 1_500],
])('%j loads few files, and no large library', async (args, text, maxKibibytes) => {
  const { output, files, libraries, kibibytes } = await holdfast(args);
  expect(output).toContain(text);
  expect(libraries).toEqual([]);
  expect(files.length).toBeLessThan(12);
  expect(kibibytes).toBeLessThan(maxKibibytes);
});

test('a proxy and YAML output load their libraries', async () => {
  let tunnels = 0;
  const proxy = createProxy().on('connect', (request, socket) => {
    tunnels += 1;
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    const upstream = connect(Number(request.url?.split(':')[1]), '127.0.0.1');
    for (const each of [socket, upstream]) each.on('error', () => {});
    socket.pipe(upstream).pipe(socket);
  });
  const cluster = { 'proxy-url': `http://127.0.0.1:${await listenForTest(proxy)}` };
  const { output, libraries } = await holdfast(['get', 'gd', '-o', 'yaml'], { cluster });
  expect([output, libraries]).toEqual(['[]\n', ['hpagent', 'undici', 'yaml']]);
  expect(tunnels).toBeGreaterThan(0);
});

test('a credential plugin gives the token', async () => {
  const user = { exec: { command: '/bin/echo', args: ['{"status":{"token":"plugin"}}'] } };
  expect((await holdfast(['get', 'gd'], { user })).tokens).toEqual(['Bearer plugin']);
});

test('OIDC loads its library only to refresh a token', async () => {
  const issuer = `https://127.0.0.1:${await listenForTest(createServer(certificate))}`;
  const expiringAt = (exp: number) => {
    const token = `e30.${Buffer.from(JSON.stringify({ exp })).toString('base64url')}.x`;
    const config = { 'id-token': token, 'client-id': 'c', 'refresh-token': 'r', 'idp-issuer-url': issuer };
    return { user: { 'auth-provider': { name: 'oidc', config } } };
  };
  expect(await holdfast(['get', 'gd'], expiringAt(2 ** 40))).toMatchObject({
    tokens: [expect.stringContaining('Bearer e30.')],
    libraries: [],
  });
  expect((await holdfast(['get', 'gd'], expiringAt(1))).libraries).toEqual(['openid-client']);
});

test('a stack trace names the source file and line', async () => {
  const { output } = await holdfast(['get', 'gd', '-o', 'xml']);
  const [, line] = /at readFormat \(apps\/cli\/output\.ts:(\d+):\d+\)/.exec(output) ?? [];
  const source = readFileSync(join(ROOT, 'apps/cli/output.ts'), 'utf8').split('\n');
  expect(source[Number(line) - 1]).toContain('throw new UserFacingError');
});
