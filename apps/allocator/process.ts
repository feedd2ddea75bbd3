/** The process of `holdfast allocator`. It needs only the API server, and every replica serves. */

import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { startHealthServer } from '../../workers/health-server.ts';
import { createAccessCheck } from '../../workers/metrics/access.ts';
import type { Shutdown } from '../../workers/shutdown.ts';
import { readCertificates } from './certificates.ts';
import type { AllocatorConfig } from './config.ts';
import { startApiServer } from './kubernetes-api/server.ts';
import { createAllocatorMetrics } from './metrics.ts';
import { Namespaces } from './namespaces.ts';
import { createHandler } from './routes.ts';
import { startServer } from './server.ts';
import { AllocatorService } from './service.ts';

interface AllocatorPorts {
  client: KubernetesClient;
  /** Dates the claims, which the controller expires in the API server's time. */
  nowMs: () => number;
  log: Logger;
  shutdown: Shutdown;
  /** How long it keeps serving once it stops, because a Service still sends connections to a pod that is terminating. */
  shutdownDelayMs: number;
  certificatePollMs?: number;
}

interface RunningAllocator {
  port: number;
  apiPort: number | undefined;
  healthUrl: string;
}

/** @throws UserFacingError if a certificate cannot be read, or an address cannot be bound. */
export async function startAllocator(config: AllocatorConfig, ports: AllocatorPorts): Promise<RunningAllocator> {
  const { client, nowMs, log, shutdown, shutdownDelayMs, certificatePollMs = 5_000 } = ports;
  const metrics = createAllocatorMetrics(config.namespaces);
  const namespaces = new Namespaces({ client, nowMs, log, onConflict: metrics.countConflict }, config);
  shutdown.add(() => namespaces.stop());
  // A namespace that cannot be listed, such as a deleted one, must not keep the others from being served.
  const listUnready = (): string[] => [
    ...(shutdown.signal.aborted ? ['the allocator is stopping'] : []),
    ...(namespaces.list().every(({ store, watch }) => store.isSynced || watch.error) ? [] : ['listing the pods']),
  ];
  const service = new AllocatorService({ namespaces, metrics, log }, config);
  const handler = createHandler(service, () => listUnready().length === 0);
  const { tls, kubernetesApi } = config;
  const server = await startServer({
    listen: config.listen,
    flag: '--allocator-listen',
    readCertificates: tls && (() => readCertificates(tls)),
    handler,
    log,
    certificatePollMs,
    onCertificate: metrics.setCertificateExpiry,
  });
  shutdown.add(() => server.stop());
  const apiPort =
    kubernetesApi && (await startApiServer(kubernetesApi, config, service, { ...ports, certificatePollMs }));
  const health = await startHealthServer(
    config.healthListen,
    {
      unhealthy: () => [],
      unready: listUnready,
      async metrics() {
        for (const { name, store } of namespaces.list()) metrics.setWatchUp(name, store.isWatching());
        return { contentType: metrics.registry.contentType, text: await metrics.registry.metrics() };
      },
    },
    createAccessCheck(client, log),
  );
  shutdown.add(() => health.stop());
  shutdown.add(() => delay(shutdownDelayMs));
  return { port: server.port, apiPort, healthUrl: health.url };
}
