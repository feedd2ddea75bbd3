import type { Cause } from '../../core/cause.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { MissingSecretError, readSecretKey, type SecretKeyRef } from '../../kubernetes/secret-key.ts';
import { StepError } from '../step-runner.ts';

/** Reads the value that the spec field `field` refers to. @throws StepError if the Secret or the key is missing. */
export async function readSecretValue(client: KubernetesClient, field: string, ref: SecretKeyRef): Promise<Buffer> {
  try {
    return await readSecretKey(client, ref);
  } catch (error) {
    throw error instanceof MissingSecretError ? new StepError(describeMissingSecret(field, error)) : error;
  }
}

export const describeMissingSecret = (field: string, { message }: MissingSecretError): Cause => ({
  reason: 'SecretNotFound',
  message: `${field}: ${message}`,
});
