/** Wires up the operator process: runs the startup checks, starts the components in order and stops them in reverse. */
import { randomUUID } from 'node:crypto';
import type { Logger } from 'pino';
import { startGateOpener } from '../activities/pods/readiness-gate-opener.ts';
import { WriteLimiter } from '../activities/pods/write-limiter.ts';
import type { RecorderPorts } from '../activities/ports.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import { createKubernetesClient, type KubernetesClient } from '../kubernetes/client.ts';
import { createEventRecorder } from '../kubernetes/event-recorder.ts';
import { startAdmission } from './admission/start.ts';
import { checkCrdsInstalled, checkLeaderLocks, readClusterUid } from './cluster-checks.ts';
import type { ControllerConfig } from './config.ts';
import { startDeployments } from './deployment/feature.ts';
import { createHealthSource, type HealthState } from './health.ts';
import { startHealthServer } from './health-server.ts';
import { checkLeaseAccess } from './leader/lease.ts';
import { startLeaderElection } from './leader/start.ts';
import { temporalLogger } from './log.ts';
import { createMetrics, exposeOutageMode, exposeTemporal, type Metrics } from './metrics/registry.ts';
import { withWriteTimer } from './metrics/write-timer.ts';
import { OutageMode } from './outage/mode.ts';
import { checkTemporal, openTemporal, startWorkers } from './start-workers.ts';
import { retryTransientErrors } from './startup-retry.ts';
import { startWatching, type WatchedStores } from './stores.ts';
import { TemporalHealthCheck } from './temporal/health-check.ts';
import { prepareWorkflowBundle } from './temporal/workflow-bundle.ts';
import { readVersion } from './version.ts';

export interface RunningController {
  /** Base URL of /metrics, /healthz and /readyz. */
  url: string;
  /** Resolves with the error if a Temporal worker fails. */
  failed: Promise<Error>;
}

export interface Controller {
  /**
   * Stays pending while Temporal is unavailable. Rejects with a UserFacingError on a permanent error, after closing
   * everything that was started.
   */
  running: Promise<RunningController>;
  /** Waits for in-flight writes, then closes everything that has started so far. Safe to call twice. */
  stop(): Promise<void>;
}

/** A shutdown step. Steps run in reverse order of registration. */
type Cleanup = () => Promise<unknown> | unknown;

export function startController(config: ControllerConfig, log: Logger): Controller {
  const cleanups: Cleanup[] = [];
  const stop = async () => {
    for (const step of cleanups.splice(0).reverse()) await step();
  };
  const running = start(config, log, cleanups).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { running, stop };
}

async function start(config: ControllerConfig, log: Logger, cleanups: Cleanup[]): Promise<RunningController> {
  const metrics = createMetrics();
  const temporalHealth = new TemporalHealthCheck(log);
  cleanups.push(() => temporalHealth.stop());
  const state: HealthState = { temporalHealth };
  const server = await startHealthServer(config.listen, createHealthSource(state, metrics));
  cleanups.push(() => server.stop());
  log.info({ url: server.url, version: readVersion() }, 'holdfast controller is starting');
  const client = withWriteTimer(openCluster(config, cleanups), metrics.writeListeners);
  const shutdown = new AbortController();
  cleanups.push(() => shutdown.abort());
  const clusterUid = await waitForCluster(() => checkCluster(client, config), state, log, shutdown.signal);
  const watching = watchCluster(client, log, metrics);
  cleanups.push(() => watching.stop());
  state.watching = watching;
  metrics.watchStores(watching.stores);
  exposeTemporal(metrics.registry, () => state.workers !== undefined && temporalHealth.problem === undefined);
  const isTemporalDown = () => temporalHealth.problem !== undefined;
  const { stores } = watching;
  const basePorts = createBasePorts(config, { client, log, metrics, stores }, cleanups);
  const gateOpener = startGateOpener({ ...basePorts, isTemporalUnavailable: isTemporalDown });
  cleanups.push(() => gateOpener.stop());
  const election = startLeaderElection(openCluster(config, cleanups), config, { ...basePorts, temporalHealth });
  cleanups.push(() => election.stop());
  const outageMode = new OutageMode(basePorts, temporalHealth, config.outageAfterMs);
  election.whileLeading(() => outageMode.lead());
  const isInOutageMode = () => outageMode.isActive;
  exposeOutageMode(metrics.registry, isInOutageMode);
  const deployments =
    config.deployments &&
    (await startDeployments({ ...basePorts, isTemporalDown, isInOutageMode }, config.deployments));
  cleanups.push(() => deployments?.stop());
  const [temporal, bundlePath] = await Promise.all([
    temporalHealth.connect(() => openTemporal(config, clusterUid)),
    prepareWorkflowBundle(process.env, temporalLogger(log, 'warn')),
    watching.whenSynced(shutdown.signal),
  ]);
  cleanups.push(() => temporal.close());
  temporalHealth.monitor(() => checkTemporal(temporal, clusterUid, log));
  const workers = await startWorkers({
    config,
    temporal,
    basePorts,
    bundlePath,
    deployments,
    election,
    undo: cleanups,
  });
  if (config.admission !== undefined) {
    // A separate client, so that reviews do not time out behind the writes of a large rollout.
    const ports = {
      ...basePorts,
      client: openCluster(config, cleanups),
      isTemporalDown,
      temporalNamespace: temporal.namespace,
    };
    const admission = await startAdmission(config.admission, ports, metrics.registry);
    cleanups.push(() => admission.stop());
  }
  state.workers = workers;
  log.info(
    { url: server.url, temporal: temporal.address, namespace: temporal.namespace },
    'holdfast controller is ready',
  );
  return { url: server.url, failed: workers.failed };
}

function watchCluster(client: KubernetesClient, log: Logger, metrics: Metrics): WatchedStores {
  return startWatching({
    client,
    onError: (error) => log.error({ err: error }, 'store event handler failed'),
    onProblem: (resource, problem) => {
      metrics.watchFailed(resource);
      log.warn({ resource, problem: formatErrorLine(problem) }, 'watch failed; retrying');
    },
  });
}

/** The ports that need no Temporal connection. */
function createBasePorts(
  { identity, busyboxImage }: ControllerConfig,
  parts: Pick<RecorderPorts, 'client' | 'stores' | 'log'> & { metrics: Metrics },
  cleanups: Cleanup[],
): RecorderPorts & { metrics: Metrics } {
  const { client, log } = parts;
  const onWriteError = (error: unknown): void =>
    log.warn({ problem: formatErrorLine(error) }, 'failed to write an event');
  const recorder = createEventRecorder({ client, controller: 'holdfast', instance: identity, onWriteError });
  cleanups.push(() => recorder.flush());
  return {
    ...parts,
    recorder,
    busyboxImage,
    nowMs: Date.now,
    monotonicMs: () => performance.now(),
    newSeed: randomUUID,
    limiter: new WriteLimiter(),
    claimedGates: new Set(),
  };
}

function openCluster(config: ControllerConfig, cleanups: Cleanup[]): KubernetesClient {
  const { kubeconfigPath, context, writes } = config;
  const client = createKubernetesClient({
    kubeconfigPath,
    context,
    env: process.env,
    writes,
    userAgent: `holdfast/${readVersion()}`,
  });
  cleanups.push(() => client.close());
  return client;
}

/** Runs the cluster checks, retrying while the API server is unavailable. Returns the cluster UID. */
async function waitForCluster(check: () => Promise<string>, state: HealthState, log: Logger, signal: AbortSignal) {
  const isTransient = (error: unknown) => error instanceof UserFacingError && error.isTransient;
  const onProblem = (problem: string) => {
    state.clusterProblem = problem;
    log.warn({ problem }, 'waiting for the API server');
  };
  const clusterUid = await retryTransientErrors(check, { isTransient, onProblem, signal });
  delete state.clusterProblem;
  return clusterUid;
}

async function checkCluster(client: KubernetesClient, config: ControllerConfig): Promise<string> {
  const clusterUid = await readClusterUid(client);
  await checkCrdsInstalled(client);
  await checkLeaderLocks(client, Date.now());
  await checkLeaseAccess(client, config.leaderElectionNamespace);
  return clusterUid;
}
