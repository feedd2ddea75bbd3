/** Keeps the first certificate that the chart offers. See deploy/chart/templates/admission-certificate.yaml. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { KubernetesObject, Secret } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { strategicPatch } from '../../kubernetes/patches.ts';
import { type ObjectRef, type ResourceType, secrets } from '../../kubernetes/resource-types.ts';

const webhookConfigurations: ResourceType<KubernetesObject & { webhooks?: { name: string }[] }> = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  plural: 'validatingwebhookconfigurations',
  kind: 'ValidatingWebhookConfiguration',
  namespaced: false,
};

const KEYS = ['ca.crt', 'tls.crt', 'tls.key'];

/** Creates the Secret from the files in `dir` unless it exists, and makes Holdfast's webhooks trust its CA. */
export async function keepCertificate(client: KubernetesClient, ref: ObjectRef, dir: string): Promise<void> {
  const secret = (await findObject(client, secrets, ref)) ?? (await client.create(secrets, await readOffer(ref, dir)));
  const caBundle = secret.data?.['ca.crt'];
  if (!caBundle) throw new UserFacingError(`secret/${ref.name} has no ca.crt. Delete it to get a new certificate`);
  const { metadata, webhooks = [] } = await client.get(webhookConfigurations, { name: 'holdfast' });
  const body = { webhooks: webhooks.map(({ name }) => ({ name, clientConfig: { caBundle } })) };
  await client.patch(webhookConfigurations, metadata, strategicPatch(metadata, body));
}

async function readOffer(metadata: ObjectRef, dir: string): Promise<Secret & { type: string }> {
  try {
    const entries = await Promise.all(KEYS.map(async (key) => [key, await readFile(join(dir, key), 'base64')]));
    return { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', metadata, data: Object.fromEntries(entries) };
  } catch (cause) {
    throw new UserFacingError(`Cannot read ${KEYS.join(', ')} from ${dir}: ${formatErrorLine(cause)}`, { cause });
  }
}
