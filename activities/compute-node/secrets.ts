import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { type ObjectRef, secrets } from '../../kubernetes/resource-types.ts';
import { StepError } from './provider.ts';

/** Reads the value that the spec field `field` refers to. @throws StepError if the Secret or the key is missing. */
export async function readSecretValue(
  client: KubernetesClient,
  field: string,
  ref: ObjectRef & { key: string },
): Promise<Buffer> {
  const secret = await findObject(client, secrets, ref);
  const value = secret?.data?.[ref.key];
  if (typeof value === 'string') return Buffer.from(value, 'base64');
  const problem = secret === undefined ? 'does not exist' : `has no key ${ref.key}`;
  throw new StepError({
    reason: 'SecretNotFound',
    message: `${field}: Secret ${ref.namespace}/${ref.name} ${problem}`,
  });
}
