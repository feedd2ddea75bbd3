/** The process of `holdfast admission`. It is apart from the controllers, so that it outlasts their upgrades and Temporal's outages. */

import type { Logger } from 'pino';
import { Registry } from 'prom-client';
import { createRecordStore } from '../../activities/records/store.ts';
import { createKubernetesClient } from '../../kubernetes/client.ts';
import { createProcessClocks } from '../../kubernetes/clocks.ts';
import { playerGuards } from '../../kubernetes/resource-types.ts';
import { Caches } from '../caches.ts';
import type { AdmissionProcessConfig } from '../config.ts';
import { startHealthServer } from '../health-server.ts';
import { createAccessCheck } from '../metrics/access.ts';
import { openPlayerQuerier } from '../players/querier.ts';
import type { Shutdown } from '../shutdown.ts';
import { readVersion } from '../version.ts';
import { startAdmission } from './start.ts';

/** @throws UserFacingError if the certificate cannot be read, or an address cannot be bound. */
export async function startAdmissionProcess(
  config: AdmissionProcessConfig,
  log: Logger,
  shutdown: Shutdown,
): Promise<void> {
  const { kubeconfigPath, context, temporalNamespace } = config;
  const version = readVersion();
  const clocks = createProcessClocks(log);
  const nowMs = clocks.serverMs;
  const client = createKubernetesClient({
    kubeconfigPath,
    context,
    env: process.env,
    userAgent: `holdfast/${version}`,
    onServerTime: clocks.onServerTime,
  });
  shutdown.add(() => client.close());
  const registry = new Registry();
  const temporalAddress = process.env.TEMPORAL_ADDRESS ?? 'localhost';
  const queryPlayers = openPlayerQuerier({ client, nowMs }, config.hooks, temporalAddress, shutdown);
  const caches = new Caches(
    { client, log, namespaces: config.namespaces, metrics: { watchFailed() {} } },
    shutdown.signal,
  );
  shutdown.add(() => caches.stop());
  const ports = {
    client,
    guards: config.admission.plugins.includes('pod-removal') ? caches.watch(playerGuards) : undefined,
    log,
    queryPlayers,
    storeRecord: createRecordStore({ client, log }, config.leaderElectionNamespace),
    clocks,
    nowMs,
    temporalNamespace,
    ownNamespace: config.leaderElectionNamespace,
    namespaces: config.namespaces,
  };
  const server = await startAdmission(config.admission, ports, registry);
  shutdown.add(() => server.stop());
  // Started last, so a probe passes only once the webhooks are served.
  const health = await startHealthServer(
    config.listen,
    {
      unhealthy: () => [],
      unready: () => [],
      metrics: async () => ({ contentType: registry.contentType, text: await registry.metrics() }),
    },
    createAccessCheck(client, log),
  );
  shutdown.add(() => health.stop());
  log.info({ url: health.url, version }, 'holdfast admission is ready');
}
