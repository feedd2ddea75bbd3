/** Connection faults and limits, against a fake API server. test/e2e/exec-hooks.suite.ts uses a real kubelet. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { ExecProvider } from '../../../crds/provider.ts';
import { createKubernetesClient, type KubernetesClient } from '../../../kubernetes/client.ts';
import { type FakeExecServer, startFakeExecServer } from '../../../test/support/fake-exec-server.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { measureExec } from './exec.ts';
import type { ProviderContext } from './types.ts';

useTestClock('ticking');

const STDERR = 2;
const SECRET = 'hunter2-hunter2';
const POD = {
  metadata: {
    name: 'lobby',
    namespace: 'default',
    uid: 'p1',
    annotations: { 'kubectl.kubernetes.io/default-container': 'game' },
  },
  spec: { containers: [{ name: 'proxy' }, { name: 'game', envFrom: [{ secretRef: { name: 'game' } }] }] },
};
const OPTIONS = { container: 'game', command: ['true'], timeoutMs: 30_000, maxOutputBytes: 1 };

const fixture = new ProviderFixture();
fixture.secrets.game = { token: SECRET };
let server: FakeExecServer;

beforeAll(async () => {
  server = await startFakeExecServer({ 'pods/lobby': POD });
  // The client imports this lazily, which would count against the timeout of the first test.
  await import('@kubernetes/client-node');
});
afterAll(async () => {
  server.close();
  await fixture.close();
});

function clientFor(url: string, cluster: object = {}): KubernetesClient {
  const kubeconfigText = JSON.stringify({
    clusters: [{ name: 'c', cluster: { server: url, 'insecure-skip-tls-verify': true, ...cluster } }],
    users: [{ name: 'u', user: {} }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  });
  const client = createKubernetesClient({ kubeconfigText });
  onTestFinished(() => client.close());
  return client;
}

function measure(exec: ExecProvider = {}, args: Record<string, string> = {}, overrides: Partial<ProviderContext> = {}) {
  const context = fixture.context({ PodName: 'lobby', ...args }, overrides);
  const ports = { ...context.ports, client: clientFor(server.url) };
  return measureExec({ command: ['check'], ...exec }, { ...context, ports });
}

async function listen(http: Server): Promise<string> {
  await once(http.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void http.close());
  return `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
}

it('sends each item as one argument to the default container, and trims the output', async () => {
  const room = 'a b&command=c+%20';
  const result = measure({ command: ['check', '{{ args.room }}', ''] }, { room });
  const exec = await server.nextExec();
  expect([exec.query.get('container'), exec.query.getAll('command')]).toEqual(['game', ['check', room, '']]);
  for (const byte of Buffer.from('é\n')) exec.socket.send(Buffer.of(1, byte));
  exec.exit();
  expect(await result).toEqual({ value: 'é' });
});

it('redacts standard error before shortening it', async () => {
  const result = measure();
  const exec = await server.nextExec();
  exec.print(`${SECRET}${'x'.repeat(350)}`, STDERR);
  exec.exit({ status: 'Failure', details: { causes: [{ reason: 'ExitCode', message: '3' }] } });
  const message = `the command exited with code 3; stderr: ***${'x'.repeat(350)}`;
  expect(await result).toMatchObject({ phase: 'Failed', message });
});

it('refuses another namespace, a replaced pod and an unknown container', async () => {
  await expect(measure({}, { PodNamespace: 'other' })).rejects.toThrow('PodNamespace is not default');
  await expect(measure({}, { PodName: '../lobby' })).rejects.toThrow('not a valid object name');
  const run = { ...fixture.context().run, podUid: 'p0' };
  await expect(measure({}, {}, { run })).rejects.toThrow('not the pod that this hook was started for');
  await expect(measure({ container: 'db' })).rejects.toMatchObject({ field: 'provider.exec.container' });
});

it('does not take a lost connection for success', async () => {
  const error = catchProviderError(measure());
  (await server.nextExec()).socket.terminate();
  expect(await error).toBe('provider.exec: pod lobby: the connection closed before the command exited');
});

it('closes the connection when both streams together exceed the limit', async () => {
  const error = catchProviderError(measure());
  const exec = await server.nextExec();
  exec.print('x'.repeat(1_048_576));
  exec.print('x', STDERR);
  await once(exec.socket, 'close');
  expect(await error).toContain('the output is larger than 1048576 bytes');
});

it('closes the connection at the timeout', async () => {
  const error = catchProviderError(measure({ timeoutSeconds: 600 }));
  const { socket } = await server.nextExec();
  vi.advanceTimersByTime(600_000);
  await once(socket, 'close');
  expect(await error).toBe('provider.exec.timeoutSeconds: the command did not finish within 600 s');
});

it('closes the connection on cancellation', async () => {
  const controller = new AbortController();
  const error = catchProviderError(measure({}, {}, { signal: controller.signal }));
  const { socket } = await server.nextExec();
  controller.abort(new Error('cancelled'));
  await once(socket, 'close');
  expect(await error).toBe('cancelled');
});

it('cancels a handshake that gets no response', async () => {
  const silent = createServer();
  const controller = new AbortController();
  const client = clientFor(await listen(silent));
  const error = catchProviderError(client.exec(POD.metadata, { ...OPTIONS, signal: controller.signal }));
  const [{ socket }] = await once(silent, 'request');
  controller.abort();
  await once(socket, 'close');
  expect(await error).toBe('GET /api/v1/namespaces/default/pods/lobby/exec was cancelled');
});

it("retries a 401 once, and reports the server's reason", async () => {
  let requests = 0;
  const refusing = createServer((_request, response) => {
    requests += 1;
    response.writeHead(401).end(JSON.stringify({ kind: 'Status', message: `refusal ${requests}` }));
  });
  await expect(clientFor(await listen(refusing)).exec(POD.metadata, OPTIONS)).rejects.toThrow('refusal 2');
});

it('connects through the proxy of the kubeconfig', async () => {
  const targets: string[] = [];
  const proxy = createServer().on('connect', ({ url = '' }, socket: Socket) => {
    targets.push(url);
    socket.destroy();
  });
  const client = clientFor(server.url, { 'proxy-url': await listen(proxy) });
  await expect(client.exec(POD.metadata, OPTIONS)).rejects.toMatchObject({ reason: 'network' });
  expect(targets).toEqual([new URL(server.url).host]);
});
