/** The controller issues the allocator's certificates, so that the allocator itself needs no access to Secrets. */
import { ALLOCATOR_SECRETS } from '../core/installation/allocator.ts';
import { repeatCertificateCheck } from './certificate-check.ts';
import { AUTHORITY_MS, keepCertificateSecrets, type SecretClient } from './certificate-secrets.ts';
import type { ControllerConfig } from './config.ts';
import type { FeaturePorts } from './feature.ts';
import type { Shutdown } from './shutdown.ts';

export async function keepAllocatorCertificates(
  client: SecretClient,
  namespace: string,
  hosts: readonly string[],
  nowMs: number,
): Promise<void> {
  const subjects = [{ name: ALLOCATOR_SECRETS.server, hosts }, { name: ALLOCATOR_SECRETS.client }];
  // A matchmaker has a copy of the client's Secret, which no renewal reaches.
  const lifetimeMs = AUTHORITY_MS;
  await keepCertificateSecrets(
    client,
    { namespace, authority: ALLOCATOR_SECRETS.authority, subjects, lifetimeMs },
    nowMs,
  );
}

export async function startAllocatorCertificates(
  { client, log, nowMs }: Pick<FeaturePorts, 'client' | 'log' | 'nowMs'>,
  { leaderElectionNamespace, allocatorHosts }: ControllerConfig,
  shutdown: Shutdown,
): Promise<void> {
  const keep = (): Promise<void> => keepAllocatorCertificates(client, leaderElectionNamespace, allocatorHosts, nowMs());
  repeatCertificateCheck(keep, "failed to renew the allocator's certificates", log, shutdown);
  // The allocator's pods wait for their Secret. The next check reports an error that lasts.
  await keep().catch(() => undefined);
}
