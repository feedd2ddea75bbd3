import type { KubernetesClient } from './client.ts';
import { findObject } from './find-object.ts';
import { type ObjectRef, secrets } from './resource-types.ts';

export type SecretKeyRef = ObjectRef & { key: string };

export class MissingSecretError extends Error {
  /** The end of the message, for a caller that names the Secret in its own way. */
  readonly problem: string;

  constructor({ namespace, name }: ObjectRef, problem: string) {
    super(`Secret ${namespace}/${name} ${problem}`);
    this.problem = problem;
  }
}

/** @throws MissingSecretError if the Secret or the key is missing. @throws ApiError. */
export async function readSecretKey(client: KubernetesClient, ref: SecretKeyRef): Promise<Buffer> {
  const secret = await findObject(client, secrets, ref);
  const value = secret?.data?.[ref.key];
  if (typeof value === 'string') return Buffer.from(value, 'base64');
  throw new MissingSecretError(ref, secret === undefined ? 'does not exist' : `has no key ${ref.key}`);
}
