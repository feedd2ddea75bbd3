/** What the controller does for the Temporal that the chart runs. See docs/adr/0048-safe-defaults.md. */
import { type Connection, isGrpcServiceError } from '@temporalio/client';
import { msToTs } from '@temporalio/common';
import { formatErrorLine } from '../../../core/errors.ts';
import type { FeaturePorts } from '../../feature.ts';
import type { Shutdown } from '../../shutdown.ts';
import type { BuiltInTemporal } from '../connection.ts';
import { keepCertificates } from './certificates.ts';
import { issueCertificate, type KeyPair, readExpiryMs } from './x509.ts';

type Ports = Pick<FeaturePorts, 'client' | 'log' | 'nowMs'>;

const RENEWAL_CHECK_MS = 6 * 3_600_000;
const RETENTION = '30 days';
const GRPC = { notFound: 5, alreadyExists: 6 };

/**
 * Starts to renew the certificates. Returns a function to call before each attempt to connect, so that a process which
 * still waits for Temporal follows a replaced authority.
 */
export function startBuiltInTemporal(
  ports: Ports,
  namespace: string,
  shutdown: Shutdown,
): () => Promise<BuiltInTemporal> {
  const keep = (): Promise<KeyPair> => keepCertificates(ports.client, namespace, ports.nowMs());
  const onError = (error: unknown): void =>
    ports.log.error({ problem: formatErrorLine(error) }, "failed to renew Temporal's certificates");
  const timer = setInterval(() => void keep().catch(onError), RENEWAL_CHECK_MS);
  shutdown.add(() => clearInterval(timer));
  return async () => ({ tls: await issueOwnCertificate(await keep(), ports.nowMs()), ensureNamespace });
}

/** The SDK cannot reload a certificate. This one's key never leaves the process, so it may last as long as the authority. */
async function issueOwnCertificate(authority: KeyPair, nowMs: number): Promise<BuiltInTemporal['tls']> {
  const lifetime = { fromMs: nowMs, untilMs: readExpiryMs(authority, authority) ?? nowMs };
  const { certificate, key } = await issueCertificate(authority, { name: 'holdfast-controller' }, lifetime);
  return {
    serverRootCACertificate: Buffer.from(authority.certificate),
    clientCertPair: { crt: Buffer.from(certificate), key: Buffer.from(key) },
  };
}

/** Leaves an existing namespace as it is, because an administrator may have changed its retention. */
async function ensureNamespace({ workflowService }: Connection, namespace: string): Promise<void> {
  const rethrowUnless = (code: number) => (error: unknown) => {
    if (!isGrpcServiceError(error) || error.code !== code) throw error;
  };
  if (await workflowService.describeNamespace({ namespace }).catch(rethrowUnless(GRPC.notFound))) return;
  await workflowService
    .registerNamespace({ namespace, workflowExecutionRetentionPeriod: msToTs(RETENTION) })
    .catch(rethrowUnless(GRPC.alreadyExists));
}
