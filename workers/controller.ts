/** The operator process: the start-up checks, what all features share, and the manager that runs them. */

import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import { BACKUP_INDEXES } from '../activities/backups/indexes.ts';
import { sampleEventLoop } from '../activities/fairness/load.ts';
import { createTurns } from '../activities/fairness/turns.ts';
import { AgonesSdk } from '../activities/pods/agones-sdk.ts';
import { WriteLimiter } from '../activities/pods/write-limiter.ts';
import type { Stores } from '../activities/ports.ts';
import { createRecordStore } from '../activities/records/store.ts';
import { listCachedWorkloads } from '../activities/workload/kinds.ts';
import { isCoveredByEvictionWebhook } from '../core/admission/eviction-webhook.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { ThrottleListener } from '../kubernetes/calls.ts';
import { createKubernetesClient, type KubernetesClient } from '../kubernetes/client.ts';
import { type Clocks, createProcessClocks } from '../kubernetes/clocks.ts';
import { EVENT_SOURCE } from '../kubernetes/event-format.ts';
import { createEventRecorder } from '../kubernetes/event-recorder.ts';
import { computeNodeBackups, playerGuards } from '../kubernetes/resource-types.ts';
import type { AdmissionConfig } from './admission/config.ts';
import { repairCertificate, startCertificateRepair } from './admission/repair-certificate.ts';
import { noteBareSelector } from './bare-selectors.ts';
import { Caches, watchSharedStores } from './caches.ts';
import { checkCrdsInstalled, checkLeaderLocks, mayReadLeaderLocks, readClusterUid } from './cluster-checks.ts';
import type { ControllerConfig } from './config.ts';
import type { FeaturePorts } from './feature.ts';
import { FEATURES } from './features.ts';
import { type HealthSource, startHealthServer } from './health-server.ts';
import { checkLeaseAccess } from './leader/lease.ts';
import { StaleStatusTracker } from './leader/stale-status-tracker.ts';
import { startLeaderElection } from './leader/start.ts';
import { Manager } from './manager.ts';
import { createAccessCheck } from './metrics/access.ts';
import {
  createMetrics,
  exposeOutageMode,
  exposeTemporal,
  exposeTemporalDatabase,
  type Metrics,
} from './metrics/registry.ts';
import { withWriteTimer } from './metrics/write-timer.ts';
import { ServedNamespaces } from './namespaces/served.ts';
import { openPlayerQuerier } from './players/querier.ts';
import { Shutdown } from './shutdown.ts';
import { retryTransientErrors } from './startup-retry.ts';
import { TemporalHealthCheck, type TemporalNeed } from './temporal/health-check.ts';
import { openSession } from './temporal/session.ts';
import { readTemporalOptions } from './temporal/settings.ts';
import type { TaskWorkers } from './temporal/task-workers.ts';
import { createThrottleLog } from './throttle-log.ts';
import { readVersion } from './version.ts';

interface RunningController {
  /** Base URL of /metrics, /healthz and /readyz. */
  url: string;
  /** Resolves with the error if a Temporal worker fails. */
  failed: Promise<Error>;
}

interface ControllerProcess {
  /**
   * Stays pending while Temporal is unavailable. Rejects with a UserFacingError on a permanent error, after closing
   * everything that was started.
   */
  running: Promise<RunningController>;
  /** Waits for in-flight writes, then closes everything that has started so far. Safe to call twice. */
  stop(): Promise<void>;
}

export function startController(config: ControllerConfig, log: Logger): ControllerProcess {
  const shutdown = new Shutdown();
  const running = start(config, log, shutdown).catch(async (error: unknown) => {
    await shutdown.run();
    throw error;
  });
  return { running, stop: () => shutdown.run() };
}

async function start(config: ControllerConfig, log: Logger, shutdown: Shutdown): Promise<RunningController> {
  const clocks = createProcessClocks(log);
  const metrics = createMetrics(config.metricsMode, clocks.serverMs);
  const temporalHealth = new TemporalHealthCheck(log);
  shutdown.add(() => temporalHealth.stop());
  const isTemporalDown = (): boolean => temporalHealth.problem !== undefined;
  const state: HealthState = { temporalHealth };
  // A separate client, so that scrapes do not wait behind the writes of a large rollout.
  const checkAccess = createAccessCheck(openCluster(config, clocks, shutdown), log);
  const server = await startHealthServer(config.listen, createHealthSource(state, metrics), checkAccess);
  shutdown.add(() => server.stop());
  log.info({ url: server.url, version: readVersion() }, 'holdfast controller is starting');

  const client = withWriteTimer(openCluster(config, clocks, shutdown, createThrottleLog(log)), metrics.writeListeners);
  const { namespaces } = config;
  const served = namespaces && new ServedNamespaces({ client, log }, namespaces);
  // Its responses also set the clock, before anything reads it.
  const check = () => checkCluster({ client, clocks, log, served }, config);
  const clusterUid = await waitForCluster(check, state, log, shutdown.signal);
  if (served !== undefined) shutdown.add(served.start());
  const sharedCaches = new Caches({ client, log, metrics, namespaces, served }, shutdown.signal);
  shutdown.add(() => sharedCaches.stop());
  const stores = watchSharedStores(sharedCaches);
  state.stores = stores;
  metrics.watchStores(stores);
  const optionalCaches = new Caches({ client, log, metrics, namespaces, served }, shutdown.signal);
  shutdown.add(() => optionalCaches.stop());
  const guards = optionalCaches.watch(playerGuards, { trim: noteBareSelector });
  const backups = optionalCaches.watch(computeNodeBackups, { indexes: BACKUP_INDEXES });
  const ports = createPorts(
    config,
    { client, clocks, log, metrics, stores, guards, backups, clusterUid, namespaces, served },
    shutdown,
  );
  const staleStatusTracker = new StaleStatusTracker();
  const election = startLeaderElection(openCluster(config, clocks, shutdown), config, {
    ...ports,
    temporalHealth,
    staleStatusTracker,
  });
  shutdown.add(() => election.stop());

  const connect = (getNeed: () => TemporalNeed) =>
    openSession({ config, clusterUid, ports, temporalHealth, getNeed, shutdown });
  const manager: Manager = new Manager({ config, ports, temporalHealth, sharedCaches, election, connect, shutdown });
  shutdown.add(staleStatusTracker.start(() => manager.findStaleStatuses(), log));
  exposeTemporal(metrics.registry, () => state.workers !== undefined && !isTemporalDown());
  exposeTemporalDatabase(metrics.registry, () => temporalHealth.isDatabaseFailing);
  exposeOutageMode(metrics.registry, () => manager.isInOutageMode());
  if (config.admission !== undefined) {
    await serveWebhooks({ ...config, admission: config.admission }, ports, shutdown);
    state.isActiveAdmissionServer = () => !election.isStandby;
  }
  if (config.admissionSecret !== '') startCertificateRepair(ports, config, shutdown);
  if (config.allocatorHosts.length > 0)
    await (await import('./allocator-certificates.ts')).startAllocatorCertificates(ports, config, shutdown);
  if (config.allocationApiPort > 0) {
    const api = { namespace: config.leaderElectionNamespace, port: config.allocationApiPort };
    await (await import('./allocation-api.ts')).startAllocationApi(ports, api, shutdown);
  }
  const { temporal, workers } = await manager.start(FEATURES);
  state.workers = workers;
  log.info(
    { url: server.url, temporal: temporal.address, namespace: temporal.namespace },
    'holdfast controller is ready',
  );
  return { url: server.url, failed: workers.failed };
}

async function serveWebhooks(
  config: ControllerConfig & { admission: AdmissionConfig },
  ports: FeaturePorts,
  shutdown: Shutdown,
): Promise<void> {
  const ownNamespace = config.leaderElectionNamespace;
  // Without a certificate this process fails. The kubelet mounts the new one for a later start.
  if (config.admissionSecret !== '')
    await repairCertificate(ports, { namespace: ownNamespace, name: config.admissionSecret }).catch((error: unknown) =>
      ports.log.warn({ problem: formatErrorLine(error) }, "failed to check the admission server's certificate"),
    );
  // A separate client, so that reviews do not time out behind the writes of a large rollout.
  const client = openCluster(config, ports.clocks, shutdown);
  const own = { client, ownNamespace, temporalNamespace: readTemporalOptions(config).namespace };
  const { startAdmission } = await import('./admission/start.ts');
  const admission = await startAdmission(config.admission, { ...ports, ...own }, ports.metrics.registry);
  shutdown.add(() => admission.stop());
}

/** The ports that need no Temporal connection. */
function createPorts(
  config: ControllerConfig,
  parts: Pick<
    FeaturePorts,
    'client' | 'clocks' | 'stores' | 'guards' | 'backups' | 'clusterUid' | 'log' | 'metrics' | 'namespaces' | 'served'
  >,
  shutdown: Shutdown,
): FeaturePorts {
  const { identity, busyboxImage, agonesSdk, listName, hooks } = config;
  const { client, log } = parts;
  const { serverMs: nowMs, monotonicMs } = parts.clocks;
  const clock = { wall: () => new Date(nowMs()), monotonic: monotonicMs };
  const onWriteError = (error: unknown): void =>
    log.warn({ problem: formatErrorLine(error) }, 'failed to write an event');
  const recorder = createEventRecorder({ client, controller: EVENT_SOURCE, instance: identity, clock, onWriteError });
  shutdown.add(() => recorder.flush());
  return {
    ...parts,
    evictionWaits: (pod) =>
      config.hasEvictionWebhook && isCoveredByEvictionWebhook(pod, config.leaderElectionNamespace),
    recorder,
    storeRecord: createRecordStore(parts, config.leaderElectionNamespace),
    busyboxImage,
    listName,
    agonesSdk: agonesSdk && new AgonesSdk(agonesSdk, client, monotonicMs),
    queryPlayers: openPlayerQuerier({ client, nowMs }, hooks, readTemporalOptions(config).address, shutdown),
    nowMs,
    monotonicMs,
    newSeed: randomUUID,
    limiter: new WriteLimiter(),
    turns: createTurns({ readUtilization: sampleEventLoop(), isShared: () => hasSeveralTeams(parts.stores) }),
  };
}

function hasSeveralTeams(stores: Stores): boolean {
  const workloads = listCachedWorkloads(stores);
  return workloads.some(({ metadata }) => metadata.namespace !== workloads[0]?.metadata.namespace);
}

function openCluster(
  config: ControllerConfig,
  { onServerTime }: Clocks,
  shutdown: Shutdown,
  onThrottle?: ThrottleListener,
): KubernetesClient {
  const { kubeconfigPath, context, writes } = config;
  const client = createKubernetesClient({
    kubeconfigPath,
    context,
    env: process.env,
    writes,
    onThrottle,
    onServerTime,
    userAgent: `holdfast/${readVersion()}`,
  });
  shutdown.add(() => client.close());
  return client;
}

/** Runs the cluster checks, retrying while the API server is unavailable. Returns the cluster UID. */
async function waitForCluster(check: () => Promise<string>, state: HealthState, log: Logger, signal: AbortSignal) {
  const isTransient = (error: unknown) => error instanceof UserFacingError && error.isTransient;
  const onProblem = (problem: string) => {
    // The cause can name a namespace, and anybody can read the probes.
    state.clusterProblem = 'The Kubernetes API server cannot be used: see the log';
    log.warn({ problem }, 'waiting for the API server');
  };
  const clusterUid = await retryTransientErrors(check, { isTransient, onProblem, signal });
  delete state.clusterProblem;
  return clusterUid;
}

async function checkCluster(
  { client, clocks, log, served }: Pick<FeaturePorts, 'client' | 'clocks' | 'log' | 'served'>,
  config: ControllerConfig,
): Promise<string> {
  const clusterUid = await readClusterUid(client);
  await checkCrdsInstalled(client, config.vms !== undefined);
  if (served === undefined || (await mayReadLeaderLocks(client))) await checkLeaderLocks(client, clocks.serverMs());
  await served?.checkAll();
  await checkLeaseAccess({ client, clocks }, config.leaderElectionNamespace, log);
  return clusterUid;
}

/** The state that the health probes report. Filled in during startup. */
interface HealthState {
  /** Set while waiting for the API server. */
  clusterProblem?: string;
  stores?: Stores;
  workers?: TaskWorkers;
  /** Set once this process serves the webhooks. */
  isActiveAdmissionServer?: () => boolean;
  temporalHealth: TemporalHealthCheck;
}

function createHealthSource(state: HealthState, { registry }: Metrics): HealthSource {
  const unsynced = () =>
    Object.entries(state.stores ?? {})
      .filter(([, store]) => !store.isWatching())
      .map(([name]) => `the ${name} cache is not up to date`);
  const isRunning = () => state.workers?.areUsable() === true;
  const problems = () =>
    [state.clusterProblem, state.temporalHealth.problem].filter((problem) => problem !== undefined);
  const unready = () => [
    ...(isRunning() ? [] : ['the Temporal workers are not running yet']),
    ...problems(),
    ...unsynced(),
  ];
  return {
    unhealthy: () => (state.workers === undefined || isRunning() ? [] : ['a Temporal worker is not running']),
    unready,
    // The webhooks need no Temporal. But a standby that is ready ends the old replica, so it must be able to do all the work.
    unreadyForAdmission: () => (state.isActiveAdmissionServer?.() ? [] : unready()),
    metrics: async () => ({ contentType: registry.contentType, text: await registry.metrics() }),
  };
}
