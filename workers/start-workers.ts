import type { NativeConnection } from '@temporalio/worker';
import type { Logger } from 'pino';
import { expandEndpointRules } from '../activities/hooks/http/endpoints.ts';
import { createHookResources } from '../activities/hooks/resources.ts';
import type { RecorderPorts } from '../activities/ports.ts';
import { startComputeNodes } from './compute-node/feature.ts';
import type { ControllerConfig } from './config.ts';
import type { DeploymentController } from './deployment/feature.ts';
import type { LeaderElection } from './leader/election.ts';
import type { Metrics } from './metrics/registry.ts';
import { withWriteTimer } from './metrics/write-timer.ts';
import { startPrewarming } from './prewarm/feature.ts';
import { reportRejectedStatus } from './rejected-status.ts';
import { claimCluster, ensureDispatcherWorkflow } from './temporal/cluster-identity.ts';
import { connectTemporal, connectWorkers, type TemporalConnections } from './temporal/connection.ts';
import { createRolloutRuns } from './temporal/rollout-runs.ts';
import { checkSearchAttributes, registerSearchAttributesWithJitter } from './temporal/search-attributes.ts';
import { createSignalSender } from './temporal/signal-sender.ts';
import { startTaskWorkers, type TaskWorkers } from './temporal/task-workers.ts';
import { startWorkloadDispatcher } from './workload/controller.ts';

interface Temporal extends TemporalConnections {
  native: NativeConnection;
}

/** Connects to Temporal and runs its startup checks. Closes the connection if any step fails. */
export async function openTemporal(config: ControllerConfig, clusterUid: string): Promise<Temporal> {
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
export async function checkTemporal(temporal: Temporal, clusterUid: string, log: Logger): Promise<void> {
  await temporal.ping();
  if (await ensureDispatcherWorkflow(temporal.client, clusterUid))
    log.warn({}, 'restarted the dispatcher workflow, which was not running');
}

interface WorkerDependencies {
  config: ControllerConfig;
  temporal: Temporal;
  /** Shared with the readiness gate opener and outage mode. */
  basePorts: RecorderPorts & { metrics: Metrics };
  deployments: DeploymentController | undefined;
  election: LeaderElection;
  bundlePath: string;
  undo: (() => unknown)[];
}

export async function startWorkers(dependencies: WorkerDependencies): Promise<TaskWorkers> {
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

function createPorts({ config, temporal, basePorts, undo: cleanups }: WorkerDependencies) {
  const deniedEndpoints = expandEndpointRules(config.hooks.endpointRules, temporal.address);
  const hooks = createHookResources(basePorts.client, { ...config.hooks, deniedEndpoints, env: process.env });
  cleanups.push(() => hooks.agents.close());
  const { client, recorder } = basePorts;
  return {
    ...basePorts,
    ...hooks,
    providerPolicy: config.hooks.providerPolicy,
    defaultDialect: config.hooks.defaultDialect,
    client: withWriteTimer(client, [(write) => reportRejectedStatus(recorder, write)]),
    temporalNamespace: temporal.namespace,
    runs: createRolloutRuns(temporal.client),
    messenger: createSignalSender(temporal.client),
  };
}
