/** Creates and renews the Secrets with the certificates of the chart's Temporal. Several processes may do so at once. */
import { UserFacingError } from '../../../core/errors.ts';
import {
  AUTHORITY_SECRET,
  CLIENT_SECRET,
  SERVER_SECRET,
  TEMPORAL_NAME,
} from '../../../core/installation/temporal-pods.ts';
import type { Secret } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { type ObjectRef, secrets } from '../../../kubernetes/resource-types.ts';
import { createAuthority, extendAuthority, issueCertificate, type KeyPair, readExpiryMs } from './x509.ts';

type Client = Pick<KubernetesClient, 'get' | 'create' | 'patch'>;
type Files = Record<string, string>;

const DAY_MS = 86_400_000;
/** Each is renewed when half of this is left. deploy/chart/templates/temporal-certificates.yaml has the same lifetimes. */
const AUTHORITY_MS = 3_650 * DAY_MS;
const CERTIFICATE_MS = 90 * DAY_MS;

/** Returns the certificate authority. @throws ApiError, or UserFacingError if the authority's Secret is damaged. */
export async function keepCertificates(client: Client, namespace: string, nowMs: number): Promise<KeyPair> {
  const authority = await keepAuthority(client, { namespace, name: AUTHORITY_SECRET }, nowMs);
  const service = `${TEMPORAL_NAME}.${namespace}`;
  const hosts = [TEMPORAL_NAME, service, `${service}.svc`, `${service}.svc.cluster.local`];
  for (const subject of [{ name: SERVER_SECRET, hosts }, { name: CLIENT_SECRET }]) {
    await keepSecret(client, { namespace, name: subject.name }, async (files) => {
      const remainingMs = (readExpiryMs(toKeyPair(files), authority) ?? nowMs) - nowMs;
      if (remainingMs > CERTIFICATE_MS / 2 && files['ca.crt'] === authority.certificate) return undefined;
      const issued = await issueCertificate(authority, subject, { fromMs: nowMs, untilMs: nowMs + CERTIFICATE_MS });
      return { ...toFiles(issued), 'ca.crt': authority.certificate };
    });
  }
  return authority;
}

async function keepAuthority(client: Client, ref: ObjectRef, nowMs: number): Promise<KeyPair> {
  const lifetime = { fromMs: nowMs, untilMs: nowMs + AUTHORITY_MS };
  const kept = await keepSecret(client, ref, async (files) => {
    if (Object.keys(files).length === 0) return toFiles(await createAuthority(ref.name, lifetime));
    const authority = toKeyPair(files);
    const expiryMs = readExpiryMs(authority, authority);
    // An administrator may be able to fix it, and a new authority would lock out the pipelines' certificates.
    if (expiryMs === undefined)
      throw new UserFacingError(`secret/${ref.name} has no self-signed tls.crt with its tls.key: restore or delete it`);
    return expiryMs - nowMs > AUTHORITY_MS / 2 ? undefined : toFiles(await extendAuthority(authority, lifetime));
  });
  return toKeyPair(kept);
}

/** `renew` gets the Secret's files, none if it is missing, and returns undefined to leave them. */
async function keepSecret(
  client: Client,
  ref: ObjectRef,
  renew: (files: Files) => Promise<Files | undefined>,
): Promise<Files> {
  for (;;) {
    const stored = await findObject(client, secrets, ref);
    const files = recode(stored?.data ?? {}, 'base64', 'utf8');
    const renewed = await renew(files);
    if (renewed === undefined) return files;
    try {
      await writeSecret(client, ref, stored, recode(renewed, 'utf8', 'base64'));
      return renewed;
    } catch (error) {
      if (!isApiError(error, 'conflict', 'alreadyExists')) throw error;
    }
  }
}

function writeSecret(client: Client, ref: ObjectRef, stored: Secret | undefined, data: Files): Promise<Secret> {
  if (stored) return client.patch(secrets, ref, mergePatch(stored.metadata, { data }));
  const metadata = { ...ref, labels: { 'app.kubernetes.io/part-of': 'holdfast' } };
  const secret = { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', metadata, data };
  return client.create(secrets, secret);
}

const recode = (files: Files, from: BufferEncoding, to: BufferEncoding): Files =>
  Object.fromEntries(Object.entries(files).map(([name, text]) => [name, Buffer.from(text, from).toString(to)]));

const toKeyPair = (files: Files): KeyPair => ({ certificate: files['tls.crt'] ?? '', key: files['tls.key'] ?? '' });
const toFiles = ({ certificate, key }: KeyPair): Files => ({ 'tls.crt': certificate, 'tls.key': key });
