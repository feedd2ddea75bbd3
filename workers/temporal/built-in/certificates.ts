/** Creates and renews the Secrets with the certificates of the chart's Temporal. */
import {
  AUTHORITY_SECRET,
  CLIENT_SECRET,
  SERVER_SECRET,
  TEMPORAL_NAME,
} from '../../../core/installation/temporal-pods.ts';
import { keepCertificateSecrets, type SecretClient } from '../../certificate-secrets.ts';
import type { KeyPair } from './x509.ts';

/** deploy/chart/templates/temporal-certificates.yaml has the same lifetimes, also for the authority. */
const LIFETIME_MS = 90 * 86_400_000;

/** Returns the certificate authority. @throws ApiError, or UserFacingError if the authority's Secret is damaged. */
export function keepCertificates(client: SecretClient, namespace: string, nowMs: number): Promise<KeyPair> {
  const service = `${TEMPORAL_NAME}.${namespace}`;
  const hosts = [TEMPORAL_NAME, service, `${service}.svc`, `${service}.svc.cluster.local`];
  const subjects = [{ name: SERVER_SECRET, hosts }, { name: CLIENT_SECRET }];
  return keepCertificateSecrets(
    client,
    { namespace, authority: AUTHORITY_SECRET, subjects, lifetimeMs: LIFETIME_MS },
    nowMs,
  );
}
