/** Checks which connection errors at startup are fatal and which are retried, using real TLS servers. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttp } from 'node:http';
import { createSecureServer, type SecureServerOptions } from 'node:http2';
import { createServer as createHttps } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { UserFacingError } from '../../../core/errors.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { readClusterUid } from '../../../workers/cluster-checks.ts';
import { connectTemporal } from '../../../workers/temporal/connection.ts';
import { makeCertificate } from '../../support/certificates.ts';

const authority = makeCertificate({ name: 'authority' });
const good = makeCertificate({ name: 'good', issuer: authority });
const expired = makeCertificate({ name: 'old', issuer: authority, notAfter: new Date(Date.now() - 60_000) });
const untrusted = makeCertificate({ name: 'foreign' });
/** The .invalid domain is reserved and never resolves. */
const UNKNOWN_HOST = 'api.nowhere.invalid';
const UNKNOWN_HOST_ERROR = /host api\.nowhere\.invalid.* \((?:ENOTFOUND|EAI_AGAIN)\)/;

let dir: string;
const servers: Server[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'holdfast-certificates-'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  for (const server of servers.splice(0)) server.close();
  rmSync(dir, { recursive: true });
});

async function listen(server: Server): Promise<number> {
  servers.push(server);
  // Clients are expected to abort the handshake.
  server.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as AddressInfo).port;
}

const captureError = async (attempt: Promise<unknown>): Promise<UserFacingError> => {
  const error = await attempt.then(
    () => new Error('expected the connection to fail'),
    (thrown: unknown) => thrown,
  );
  if (!(error instanceof UserFacingError)) throw error;
  return error;
};

describe('the API server', () => {
  /** Connects with the test CA, and with `name` as the TLS server name. Returns the error. */
  async function getConnectError(server: string, name?: string): Promise<UserFacingError> {
    const path = join(dir, 'kubeconfig');
    const cluster = {
      server,
      'certificate-authority-data': Buffer.from(authority.cert).toString('base64'),
      ...(name !== undefined && { 'tls-server-name': name }),
    };
    const context = { name: 'here', context: { cluster: 'here', user: 'me' } };
    const users = [{ name: 'me', user: { token: 'secret' } }];
    const config = { clusters: [{ name: 'here', cluster }], contexts: [context], users, 'current-context': 'here' };
    writeFileSync(path, stringify({ apiVersion: 'v1', kind: 'Config', ...config }));
    const client = createKubernetesClient({ kubeconfigPath: path });
    return await captureError(readClusterUid(client)).finally(() => client.close());
  }
  const address = (port: number) => `https://127.0.0.1:${port}`;

  test.each([
    ['is expired', expired, undefined, /certificate not accepted: certificate has expired \(CERT_HAS_EXPIRED\)/],
    ['is from another CA', untrusted, undefined, /certificate not accepted: .+ \([A-Z_]+\)/],
    ['is for another host', good, 'other.example', /certificate not accepted: .*other\.example.*ALTNAME_INVALID\)/],
  ])('fails permanently, with the reason, if the certificate %s', async (_, certificate, name, want) => {
    const error = await getConnectError(address(await listen(createHttps(certificate))), name);
    expect(error.message).toMatch(want);
    expect(error.isTransient).toBe(false);
  });

  test('fails permanently if the server does not use TLS', async () => {
    const error = await getConnectError(address(await listen(createHttp())));
    expect(error.message).toContain('the server does not speak TLS');
    expect(error.isTransient).toBe(false);
  });

  test('treats an unresolvable host as transient, and names it', async () => {
    const error = await getConnectError(`https://${UNKNOWN_HOST}:6443`);
    expect(error.message).toMatch(UNKNOWN_HOST_ERROR);
    expect(error.isTransient).toBe(true);
  });

  test('treats a refused connection as transient', async () => {
    const error = await getConnectError('https://127.0.0.1:1');
    expect(error.message).toContain('ECONNREFUSED');
    expect(error.isTransient).toBe(true);
  });
});

describe('Temporal', () => {
  /** Connects with the given Temporal environment variables. Returns the error. */
  async function getConnectError(temporalAddress: string, settings: Record<string, string>): Promise<UserFacingError> {
    for (const [name, value] of Object.entries({ TEMPORAL_CONFIG_FILE: join(dir, 'none'), ...settings }))
      vi.stubEnv(name, value);
    return await captureError(connectTemporal({ temporalAddress, identity: 'test', connectTimeoutMs: 500 }));
  }
  const address = (port: number) => `127.0.0.1:${port}`;
  const caSettings = { TEMPORAL_TLS_SERVER_CA_CERT_DATA: authority.cert };
  const secure = (options: SecureServerOptions) => createSecureServer(options) as unknown as Server;

  const fatalCases: [string, () => Server, Record<string, string>, RegExp][] = [
    [
      'has an expired certificate',
      () => secure(expired),
      caSettings,
      /: certificate not accepted: .*\(CERT_HAS_EXPIRED\)/,
    ],
    ['has a certificate from another CA', () => secure(untrusted), caSettings, /: certificate not accepted: /],
    [
      'has a certificate for another host',
      () => secure(good),
      { ...caSettings, TEMPORAL_TLS_SERVER_NAME: 'other.example' },
      /certificate not accepted: .*other\.example/,
    ],
    [
      'requires a client certificate',
      () => secure({ ...good, requestCert: true, rejectUnauthorized: true, ca: authority.cert }),
      caSettings,
      /: the server rejected the client certificate/,
    ],
    ['does not use TLS', () => createHttp(), { TEMPORAL_API_KEY: 'secret' }, /: the server does not speak TLS/],
    ['uses TLS but the client does not', () => secure(good), {}, /: the server uses TLS, but TEMPORAL_TLS is not set/],
    [
      'is called with a malformed client certificate',
      () => secure(good),
      { TEMPORAL_TLS_CLIENT_CERT_DATA: 'nonsense', TEMPORAL_TLS_CLIENT_KEY_DATA: 'nonsense' },
      /PEM/,
    ],
  ];
  test.each(fatalCases)(
    'fails permanently, with the reason, if the server %s',
    async (_, createServer, settings, want) => {
      const error = await getConnectError(address(await listen(createServer())), settings);
      expect(error.message).toMatch(want);
      expect(error.message).not.toContain('secret');
      expect(error.isTransient).toBe(false);
    },
  );

  test('treats an unresolvable host as transient, and names it', async () => {
    const error = await getConnectError(`${UNKNOWN_HOST}:7233`, {});
    expect(error.message).toMatch(UNKNOWN_HOST_ERROR);
    expect(error.isTransient).toBe(true);
  });

  test.each([{}, caSettings])('treats a refused connection as transient', async (settings) => {
    const error = await getConnectError('127.0.0.1:1', settings);
    expect(error.message).toContain('ECONNREFUSED');
    expect(error.isTransient).toBe(true);
  });
});
