import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { listenForTest } from '../test/support/loopback-server.ts';
import { CredentialPlugin, type PluginConfig } from './credential-plugin.ts';
import { Transport } from './transport.ts';

const CLUSTER = { name: 'c', server: 'https://api.test', skipTLSVerify: false };
const ENV = { PATH: '/usr/bin:/bin' };
const NEVER = new AbortController().signal;
const shell = (script: string): PluginConfig => ({ command: 'sh', args: ['-c', script] });
const printing = (status: string): PluginConfig => shell(`printf '{"status":{${status}}}' $$`);

/** Returns a function that sends one request to a server that answers with the Authorization header. */
async function connectWith(exec: PluginConfig) {
  const port = await listenForTest(createServer(({ headers }, response) => response.end(headers.authorization)));
  const kubeconfigText = JSON.stringify({
    clusters: [{ name: 'c', cluster: { server: `http://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'u', user: { exec } }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  });
  const transport = new Transport({ kubeconfigText, env: ENV, userAgent: 'test', connections: 1 });
  onTestFinished(() => transport.close());
  return (timeoutMs: number) => transport.send({ method: 'GET', path: '/' }, { timeoutMs });
}

it('sends the token of a plugin, which gets its variables and KUBERNETES_EXEC_INFO', async () => {
  const script = `printf '{"status":{"token":"%s"}}' "$(printf '["%s",%s]' "$A" "$KUBERNETES_EXEC_INFO" | od -An -v -tx1 | tr -d ' \\n')"`;
  const apiVersion = 'client.authentication.k8s.io/v1';
  const send = await connectWith({
    ...shell(script),
    apiVersion,
    env: [{ name: 'A', value: 'a' }],
    provideClusterInfo: true,
  });
  const token = (await send(3_600_000)).body.replace('Bearer ', '');
  const spec = { interactive: false, cluster: { server: expect.stringContaining('127.0.0.1') } };
  expect(JSON.parse(Buffer.from(token, 'hex').toString())).toMatchObject([
    'a',
    { apiVersion, kind: 'ExecCredential', spec },
  ]);
});

it('a request times out unsent while the plugin hangs', async () => {
  const send = await connectWith(shell('exec sleep 60'));
  await expect(send(50)).rejects.toMatchObject({ reason: 'timeout', sent: false });
});

it.each([
  ['no expiry', '"token":"%s"', 1],
  ['a future expiry', '"token":"%s","expirationTimestamp":"2999-01-01T00:00:00Z"', 1],
  ['a past expiry', '"token":"%s","expirationTimestamp":"2001-01-01T00:00:00Z"', 2],
])('a credential with %s', async (_title, status, runs) => {
  const plugin = new CredentialPlugin(printing(status), CLUSTER, ENV);
  const results = [await plugin.requestOptions(NEVER), await plugin.requestOptions(NEVER)];
  expect(new Set(results.map((each) => JSON.stringify(each))).size).toBe(runs);
});

it('returns a client certificate', async () => {
  const plugin = new CredentialPlugin(printing('"clientCertificateData":"c","clientKeyData":"k"'), CLUSTER, ENV);
  expect(await plugin.requestOptions(NEVER)).toEqual({ cert: 'c', key: 'k' });
});

it.each<[string, PluginConfig, number?]>([
  ['sh did not finish within 0.05 s', shell('exec sleep 60'), 50],
  ['sh failed: please log in', shell('echo please log in >&2; exit 1')],
  ['sh printed no token or certificate', shell('echo s3cret')],
  ['/no/such/plugin failed: ENOENT', { command: '/no/such/plugin' }],
])('reports that %s', async (message, config, timeoutMs = undefined) => {
  const running = new CredentialPlugin(config, CLUSTER, ENV, timeoutMs).requestOptions(NEVER);
  await expect(running).rejects.toThrow(new Error(`the credential plugin ${message}`));
});
