/** Resolves a provider's `tls` field to connection settings. */
import { X509Certificate } from 'node:crypto';
import type { ProviderTls } from '../../../crds/provider.ts';
import { ProviderError, type SecretValues } from '../providers/types.ts';
import type { TlsTrust } from './agents.ts';

/** @throws ProviderError if the CA certificates are missing or invalid. */
export async function resolveTlsTrust(
  field: string,
  tls: ProviderTls | undefined,
  secrets: SecretValues,
): Promise<TlsTrust> {
  if (tls === undefined) return {};
  const { ca, caSecret, insecureSkipVerify } = tls;
  const insecure = insecureSkipVerify === true;
  if (caSecret !== undefined) {
    const name = `${field}.caSecret`;
    return { ca: validatePem(name, await secrets.read(name, caSecret)), insecure };
  }
  return ca === undefined || ca === '' ? { insecure } : { ca: validatePem(`${field}.ca`, ca), insecure };
}

/** Node silently treats invalid PEM as an empty CA list and then rejects every server. */
function validatePem(field: string, pem: string): string {
  try {
    return new X509Certificate(pem) && pem;
  } catch {
    throw new ProviderError(field, 'no PEM certificate found');
  }
}
