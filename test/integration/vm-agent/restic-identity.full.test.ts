/**
 * restic with temporary keys. All its requests for other hosts than loopback end at a proxy of the test, which records
 * them, and plays STS. The keys are real ones of the S3 server.
 */
import { existsSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { beforeAll, expect, test } from 'vitest';
import { makeCertificate } from '../../support/certificates.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { createTemporaryKeys } from '../../support/s3.ts';
import { listen } from './bucket-proxy.ts';
import {
  createDirectories,
  createDisk,
  createFile,
  RESTIC_PREREQUISITES,
  succeeded,
  TestRepository,
  useRestic,
  wrapRestic,
} from './restic-repository.ts';

const LIST = { kind: 'List', mayInitialize: true, known: [] };
const ROLE = 'arn:aws:iam::111122223333:role/backups';
const POD_TOKEN = 'token-of-the-pod';
const STS_HOST = 'sts.test-1.amazonaws.com';
const NO_KEYS = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };

const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString();

/** Returns the options of a task, and the hosts that restic has asked for. */
async function startProxy(sts: RequestListener = (_, response) => response.writeHead(403).end()) {
  const issuer = makeCertificate({ name: 'cloud' });
  const tls = createTlsServer(makeCertificate({ name: 'sts', host: STS_HOST, issuer }), sts);
  const hosts = new Set<string | undefined>();
  const proxy = createServer(({ headers }, response) => {
    hosts.add(headers.host);
    response.writeHead(502).end();
  }).on('connect', ({ url }, socket) => {
    hosts.add(url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    tls.emit('connection', socket);
  });
  const url = `http://${await listen(proxy)}`;
  const program = wrapRestic(`HTTP_PROXY=${url} HTTPS_PROXY=${url} exec "$restic" "$@"`);
  return { hosts, options: { program, secret: { ...NO_KEYS, 'ca.crt': issuer.cert } } };
}

function withIdentity() {
  const repository = new TestRepository();
  repository.location.workloadIdentity = true;
  return repository;
}

const roleEnvironment = () => ({
  AWS_ROLE_ARN: ROLE,
  AWS_WEB_IDENTITY_TOKEN_FILE: createFile(POD_TOKEN),
  AWS_REGION: 'test-1',
});

describeWith(RESTIC_PREREQUISITES, 'temporary keys', () => {
  const s3 = useRestic();
  let keys: Awaited<ReturnType<typeof createTemporaryKeys>>;

  beforeAll(async () => {
    keys = await createTemporaryKeys(s3());
  });

  test('a role for the ServiceAccount backs up and restores', async () => {
    const { hosts, options } = await startProxy(async (request, response) => {
      const form = new URLSearchParams(await text(request));
      if (form.get('RoleArn') !== ROLE || form.get('WebIdentityToken') !== POD_TOKEN) response.writeHead(403);
      response.end(`<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
        <AssumeRoleWithWebIdentityResult><Credentials>
          <AccessKeyId>${keys.id}</AccessKeyId><SecretAccessKey>${keys.secret}</SecretAccessKey>
          <SessionToken>${keys.token}</SessionToken><Expiration>${inAnHour()}</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`);
    });
    const pod = { ...options, environment: roleEnvironment() };
    const repository = withIdentity();
    await repository.list({ mayInitialize: true }, pod);
    const snapshot = await repository.backUp({ 'root.qcow2': await createDisk() }, pod);
    succeeded(await repository.restore(snapshot, createDirectories(), {}, pod));
    expect([...hosts]).toEqual([`${STS_HOST}:443`]);
  });

  test('Pod Identity is used, although the Secret still has old keys', async () => {
    const { hosts, options } = await startProxy();
    const agent = createServer(({ headers }, response) => {
      const answer = { AccessKeyId: keys.id, SecretAccessKey: keys.secret, Token: keys.token, Expiration: inAnHour() };
      response.writeHead(headers.authorization === POD_TOKEN ? 200 : 403).end(JSON.stringify(answer));
    });
    const environment = {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `http://${await listen(agent)}/v1/credentials`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: createFile(POD_TOKEN),
    };
    const secret = { AWS_ACCESS_KEY_ID: 'revoked', AWS_SECRET_ACCESS_KEY: 'revoked' };
    succeeded(await withIdentity().run(LIST, { ...options, secret, environment }));
    expect([...hosts]).toEqual([]);
  });

  test('a role that STS refuses is named, and restic asks nobody else', async () => {
    const { hosts, options } = await startProxy();
    expect(await withIdentity().run(LIST, { ...options, environment: roleEnvironment() })).toMatchObject({
      reason: 'RepositoryUnreachable',
      message: expect.stringContaining('the role trusts ServiceAccount holdfast-restic'),
    });
    expect([...hosts]).toEqual([`${STS_HOST}:443`]);
  });

  test.each([{}, { AWS_ROLE_ARN: ROLE }, { AWS_ROLE_ARN: ROLE, AWS_WEB_IDENTITY_TOKEN_FILE: '' }])(
    'restic is not started without a complete identity: %o',
    async (environment) => {
      const program = wrapRestic('touch "$0.started"');
      expect(await withIdentity().run(LIST, { program, environment })).toMatchObject({
        reason: 'IdentityNotFound',
        message: expect.stringContaining('ServiceAccount holdfast-restic'),
      });
      expect(existsSync(`${program}.started`)).toBe(false);
    },
  );

  test("restic gets the pod's identity only if the task asks for it, and no other variable", async () => {
    const program = wrapRestic('env | grep ^AWS_ | cut -d= -f1 | sort | xargs >&2; exit 1');
    const environment = { ...roleEnvironment(), AWS_PROFILE: 'other' };
    expect((await withIdentity().run(LIST, { program, environment })).message).toMatch(
      /: AWS_REGION AWS_ROLE_ARN AWS_WEB_IDENTITY_TOKEN_FILE$/,
    );
    expect((await new TestRepository().run(LIST, { program, environment })).message).toMatch(
      /: AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY$/,
    );
  });

  test('a session token in the Secret is sent, and is not quoted', async () => {
    const repository = new TestRepository();
    const secret = { AWS_ACCESS_KEY_ID: keys.id, AWS_SECRET_ACCESS_KEY: keys.secret, AWS_SESSION_TOKEN: keys.token };
    succeeded(await repository.run(LIST, { secret }));
    const withoutToken = await repository.run(LIST, { secret: { ...secret, AWS_SESSION_TOKEN: '' } });
    expect(withoutToken.message).toMatch(/^AWS_SESSION_TOKEN/);
    const program = wrapRestic('echo "refused $AWS_SESSION_TOKEN" >&2; exit 1');
    expect((await repository.run(LIST, { secret, program })).message).toMatch(/refused \[redacted\]$/);
  });
});
