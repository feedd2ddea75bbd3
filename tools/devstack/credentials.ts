/**
 * Generates a stack's admin token, service account key and kubeconfig. They only protect a loopback port for the
 * lifetime of the stack.
 */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';

export interface Credentials {
  token: string;
  tokenFile: string;
  serviceAccountKey: string;
  serviceAccountPublicKey: string;
  kubeconfig: string;
  /** The API server writes its self-signed certificate here on first start. Clients use it as the CA. */
  certDir: string;
  caFile: string;
  server: string;
}

/** Writes the files to `dir`. Reuses the token and keys of an earlier start. */
export function writeCredentials(dir: string, port: number, host?: string): Credentials {
  const files = filesIn(dir);
  if (!existsSync(files.serviceAccountKey)) writeSecrets(files);
  const credentials = readCredentials(dir, port, host);
  writeFileSync(files.kubeconfig, renderKubeconfig(credentials.server, files.caFile, credentials.token), {
    mode: 0o600,
  });
  return credentials;
}

/** The credentials of the stack in `dir`, which another process may have started. */
export function readCredentials(dir: string, port: number, host = '127.0.0.1'): Credentials {
  const files = filesIn(dir);
  const token = readFileSync(files.tokenFile, 'utf8').split(',')[0] ?? '';
  return { ...files, token, server: `https://${host}:${port}` };
}

type CredentialFiles = Omit<Credentials, 'token' | 'server'>;

const filesIn = (dir: string): CredentialFiles => ({
  tokenFile: join(dir, 'tokens.csv'),
  serviceAccountKey: join(dir, 'service-account.key'),
  serviceAccountPublicKey: join(dir, 'service-account.pub'),
  kubeconfig: join(dir, 'kubeconfig'),
  certDir: join(dir, 'certs'),
  caFile: join(dir, 'certs', 'apiserver.crt'),
});

function writeSecrets(files: CredentialFiles): void {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  writeFileSync(files.tokenFile, `${randomBytes(24).toString('hex')},admin,admin,"system:masters"\n`, { mode: 0o600 });
  writeFileSync(files.serviceAccountPublicKey, publicKey);
  writeFileSync(files.serviceAccountKey, privateKey, { mode: 0o600 });
}

/** A kubeconfig with one cluster, one user and one context, all named devstack. */
export function renderKubeconfig(server: string, caFile: string, token: string, namespace = 'default'): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'devstack',
    clusters: [{ name: 'devstack', cluster: { server, 'certificate-authority': caFile } }],
    users: [{ name: 'devstack', user: { token } }],
    contexts: [{ name: 'devstack', context: { cluster: 'devstack', user: 'devstack', namespace } }],
  });
}
