/** The setup Job's work for the admission server. See deploy/chart/templates/setup.yaml. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PROBE_WEBHOOK } from '../../core/admission/doctor-probe.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { EVICTION_WEBHOOK } from '../../crds/api.ts';
import type { Secret } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { strategicPatch } from '../../kubernetes/patches.ts';
import { type ObjectRef, secrets } from '../../kubernetes/resource-types.ts';
import { CONFIGURATION, issueAdmissionCertificate, readAuthority, webhookConfigurations } from './certificate.ts';

const KEYS = ['ca.crt', 'tls.crt', 'tls.key'];
const JOB_ANNOTATION = 'holdfast.dev/certificate-job';
/** The Job of 0.8.0 may have turned these off with an objectSelector, which applying the chart does not remove. */
const WITHOUT_SELECTOR = [EVICTION_WEBHOOK, PROBE_WEBHOOK.name];
/** The Secret of a Helm release, or of any installation before 0.4.0. */
const EARLIER_SECRET = 'holdfast-admission';
export const KEPT_SECRET = 'holdfast-admission-kept';

/**
 * Creates the Secret unless it exists, and makes Holdfast's webhooks trust its CA.
 * The charts of 0.4 and 0.5 offer a certificate in `dir`.
 */
export async function keepCertificate(
  client: KubernetesClient,
  ref: Required<ObjectRef>,
  job: string,
  dir?: string,
): Promise<void> {
  const secret = (await findObject(client, secrets, ref)) ?? (await createSecret(client, ref, dir));
  const caBundle = readAuthority(secret);
  const { metadata, webhooks = [] } = await client.get(webhookConfigurations, CONFIGURATION);
  // `kubectl apply` creates the Job first, and could add a webhook after this patch. The Job's pod restarts.
  if (metadata.annotations?.[JOB_ANNOTATION] !== job)
    throw new UserFacingError(`The webhook configuration that belongs to job/${job} has not been applied`);
  const body = {
    webhooks: webhooks.map(({ name }) => ({
      name,
      clientConfig: { caBundle },
      ...(WITHOUT_SELECTOR.includes(name) && { objectSelector: null }),
    })),
  };
  await client.patch(webhookConfigurations, metadata, strategicPatch(metadata, body));
}

/** Prefers the certificate that the admission server's pods already serve. */
async function createSecret(client: KubernetesClient, metadata: Required<ObjectRef>, dir?: string): Promise<Secret> {
  const earlier = (await findObject(client, secrets, { ...metadata, name: EARLIER_SECRET }))?.data;
  const obtain = () => (dir === undefined ? issueAdmissionCertificate(metadata.namespace, Date.now()) : readOffer(dir));
  const data = earlier && KEYS.every((key) => earlier[key]) ? earlier : await obtain();
  const secret = { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', metadata, data };
  return await client.create(secrets, secret);
}

async function readOffer(dir: string): Promise<Record<string, string>> {
  try {
    const entries = await Promise.all(KEYS.map(async (key) => [key, await readFile(join(dir, key), 'base64')]));
    return Object.fromEntries(entries);
  } catch (cause) {
    throw new UserFacingError(`Cannot read ${KEYS.join(', ')} from ${dir}: ${formatErrorLine(cause)}`, { cause });
  }
}
