/** Wires up the operator process: runs the startup checks, starts the components in order and stops them in reverse. */
import { randomBytes } from 'node:crypto';
import type { NativeConnection } from '@temporalio/worker';
import type { Logger } from 'pino';
import { expandEndpointRules } from '../activities/hooks/http/endpoints.ts';
import { createHookResources } from '../activities/hooks/resources.ts';
import { startGateOpener } from '../activities/pods/readiness-gate-opener.ts';
import { WriteLimiter } from '../activities/pods/write-limiter.ts';
import type { Ports } from '../activities/ports.ts';
import { createKubernetesClient, type KubernetesClient } from '../kubernetes/client.ts';
import { createEventRecorder, type EventRecorder } from '../kubernetes/event-recorder.ts';
import { startAdmission } from './admission/start.ts';
import { checkCrdsInstalled, checkLeaderLocks, readClusterUid } from './cluster-checks.ts';
import { startComputeNodes } from './compute-node/feature.ts';
import type { ControllerConfig } from './config.ts';
import { type DeploymentController, startDeployments } from './deployment/feature.ts';
import { formatErrorLine, UserFacingError } from './errors.ts';
import { createHealthSource, type HealthState } from './health.ts';
import { startHealthServer } from './health-server.ts';
import type { LeaderElection } from './leader/election.ts';
import { checkLeaseAccess } from './leader/lease.ts';
import { startLeaderElection } from './leader/start.ts';
import { temporalLogger } from './log.ts';
import { createMetrics, exposeTemporal, type Metrics } from './metrics/registry.ts';
import { withWriteTimer } from './metrics/write-timer.ts';
import { startPrewarming } from './prewarm/feature.ts';
import { reportRejectedStatus } from './rejected-status.ts';
import { retryTransientErrors } from './startup-retry.ts';
import { startWatching, type WatchedStores } from './stores.ts';
import { claimCluster, ensureDispatcherWorkflow } from './temporal/cluster-identity.ts';
import { connectTemporal, connectWorkers, type TemporalConnections } from './temporal/connection.ts';
import { TemporalHealthCheck } from './temporal/health-check.ts';
import { createRolloutRuns } from './temporal/rollout-runs.ts';
import { checkSearchAttributes, registerSearchAttributesWithJitter } from './temporal/search-attributes.ts';
import { createSignalSender } from './temporal/signal-sender.ts';
import { startTaskWorkers, type TaskWorkers } from './temporal/task-workers.ts';
import { prepareWorkflowBundle } from './temporal/workflow-bundle.ts';
import { readVersion } from './version.ts';
import { startWorkloadDispatcher } from './watchers/workload-dispatcher.ts';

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
  const clock = { nowMs: Date.now, monotonicMs: () => performance.now() };
  const isTemporalDown = () => temporalHealth.problem !== undefined;
  const shared = { limiter: new WriteLimiter(), claimedGates: new Set<string>() };
  const gateOpener = startGateOpener({
    ...clock,
    ...shared,
    client,
    log,
    stores: watching.stores,
    isTemporalUnavailable: isTemporalDown,
  });
  cleanups.push(() => gateOpener.stop());
  const recorder = openRecorder(client, config, log, cleanups);
  const base = { client, log, metrics, recorder, nowMs: Date.now, stores: watching.stores, isTemporalDown };
  const election = startLeaderElection(openCluster(config, cleanups), config, { ...base, temporalHealth });
  cleanups.push(() => election.stop());
  const deployments = config.deployments && (await startDeployments(base, config.deployments));
  cleanups.push(() => deployments?.stop());
  const [temporal, bundlePath] = await Promise.all([
    temporalHealth.connect(() => openTemporal(config, clusterUid)),
    prepareWorkflowBundle(process.env, temporalLogger(log, 'warn')),
    watching.whenSynced(shutdown.signal),
  ]);
  cleanups.push(() => temporal.close());
  temporalHealth.monitor(() => checkTemporal(temporal, clusterUid, log));
  const dependencies = {
    ...base,
    config,
    temporal,
    watching,
    shared,
    bundlePath,
    deployments,
    election,
    undo: cleanups,
  };
  const workers = await startWorkers(dependencies);
  await serveAdmission(dependencies, isTemporalDown);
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

function openRecorder(
  client: KubernetesClient,
  { identity }: ControllerConfig,
  log: Logger,
  cleanups: Cleanup[],
): EventRecorder {
  const onWriteError = (error: unknown): void =>
    log.warn({ problem: formatErrorLine(error) }, 'failed to write an event');
  const recorder = createEventRecorder({ client, controller: 'holdfast', instance: identity, onWriteError });
  cleanups.push(() => recorder.flush());
  return recorder;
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

interface Temporal extends TemporalConnections {
  native: NativeConnection;
}

/** Connects to Temporal and runs its startup checks. Closes the connection if any step fails. */
async function openTemporal(config: ControllerConfig, clusterUid: string): Promise<Temporal> {
  const temporal = await connectTemporal(config);
  try {
    if (config.registerSearchAttributes) await registerSearchAttributesWithJitter(temporal);
    else await checkSearchAttributes(temporal);
    await claimCluster(temporal.client, clusterUid);
    const native = await connectWorkers(config);
    const close = () => Promise.all([native.close(), temporal.close()]).then(() => undefined);
    return { ...temporal, native, close };
  } catch (error) {
    await temporal.close();
    throw error;
  }
}

/** Also restarts the dispatcher workflow if needed, because it records the cluster's identity. */
async function checkTemporal(temporal: Temporal, clusterUid: string, log: Logger): Promise<void> {
  await temporal.ping();
  if (await ensureDispatcherWorkflow(temporal.client, clusterUid))
    log.warn({}, 'restarted the dispatcher workflow, which was not running');
}

interface WorkerDependencies {
  config: ControllerConfig;
  log: Logger;
  client: KubernetesClient;
  temporal: Temporal;
  watching: WatchedStores;
  metrics: Metrics;
  /** Shared by the activities and the readiness gate opener. */
  shared: Pick<Ports, 'limiter' | 'claimedGates'>;
  recorder: EventRecorder;
  deployments: DeploymentController | undefined;
  election: LeaderElection;
  bundlePath: string;
  undo: Cleanup[];
}

async function startWorkers(dependencies: WorkerDependencies): Promise<TaskWorkers> {
  const { config, temporal, bundlePath, deployments, election, undo: cleanups } = dependencies;
  const ports = createPorts(dependencies);
  const started =
    config.vms === undefined ? [] : [await startComputeNodes({ ...ports, temporal: temporal.client }, config.vms)];
  started.push(startPrewarming({ ...ports, temporal: temporal.client }));
  cleanups.push(...started.map((feature) => () => feature.stop()));
  const features = deployments ? [...started, deployments.withTemporal(temporal.client)] : started;
  const { namespace, native: connection } = temporal;
  const workers = await startTaskWorkers({ connection, namespace, bundlePath, config, ports, features });
  cleanups.push(() => workers.stop());
  election.whileLeading(() => {
    const dispatchers = [
      startWorkloadDispatcher(ports, temporal.client),
      ...features.map((each) => each.startDispatcher()),
    ];
    // Requests in flight are not awaited: they are harmless, and hang while Temporal does.
    return () => {
      for (const dispatcher of dispatchers) void dispatcher.stop();
    };
  });
  // Runs before the workers drain, so that another replica leads in the meantime.
  cleanups.push(() => election.stop());
  return workers;
}

async function serveAdmission(dependencies: WorkerDependencies, isTemporalDown: () => boolean): Promise<void> {
  const { config, log, temporal, watching, metrics, undo: cleanups } = dependencies;
  if (config.admission === undefined) return;
  // A separate client, so that reviews do not time out behind the writes of a large rollout.
  const client = openCluster(config, cleanups);
  const { stores } = watching;
  const ports = { client, stores, log, isTemporalDown, nowMs: Date.now, temporalNamespace: temporal.namespace };
  const server = await startAdmission(config.admission, ports, metrics.registry);
  cleanups.push(() => server.stop());
}

function createPorts(dependencies: WorkerDependencies) {
  const { config, log, client, temporal, watching, metrics, recorder, shared, undo: cleanups } = dependencies;
  const deniedEndpoints = expandEndpointRules(config.hooks.endpointRules, temporal.address);
  const hooks = createHookResources(client, { ...config.hooks, deniedEndpoints, env: process.env });
  cleanups.push(() => hooks.agents.close());
  return {
    log,
    metrics,
    recorder,
    ...hooks,
    providerPolicy: config.hooks.providerPolicy,
    defaultDialect: config.hooks.defaultDialect,
    busyboxImage: config.busyboxImage,
    stores: watching.stores,
    client: withWriteTimer(client, [(write) => reportRejectedStatus(recorder, write)]),
    temporalNamespace: temporal.namespace,
    nowMs: Date.now,
    monotonicMs: () => performance.now(),
    newSeed: () => randomBytes(8).toString('hex'),
    ...shared,
    runs: createRolloutRuns(temporal.client),
    messenger: createSignalSender(temporal.client),
  };
}
