/** The process's connection to Temporal, from the start-up checks to the workers. */
import type { Channel } from '@grpc/grpc-js';
import { IllegalStateError, type NativeConnection } from '@temporalio/worker';
import type { Logger } from 'pino';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { repeatCertificateCheck } from '../certificate-check.ts';
import type { ControllerConfig } from '../config.ts';
import type { Feature, FeaturePorts, Temporal } from '../feature.ts';
import { temporalLogger } from '../log.ts';
import type { Shutdown } from '../shutdown.ts';
import { claimCluster, ensureIdentityWorkflow } from './cluster-identity.ts';
import { connectTemporal, connectWorkers, type TemporalTarget } from './connection.ts';
import { DatabaseError, explainMissingNamespace } from './errors.ts';
import type { PeriodicCheck, TemporalHealthCheck, TemporalNeed } from './health-check.ts';
import { FRONTEND_TIMEOUT_MS, pingFrontend, pingOverWorkerConnection, pingTemporal } from './ping.ts';
import { createReconnector, type Reconnectable } from './reconnect.ts';
import { type Rotatable, rotateCredentials } from './rotation.ts';
import { checkSearchAttributes, registerSearchAttributesWithJitter } from './search-attributes.ts';
import { readTemporalOptions } from './settings.ts';
import { createTaskWorkers, type TaskWorkers } from './task-workers.ts';
import { loadWorkflowBundle } from './workflow-bundle.ts';
import { WriteCheck } from './write-check.ts';

/** Generous, because this call waits behind the workflows of a busy server. */
const IDENTITY_CHECK_TIMEOUT_MS = 15_000;

export interface TemporalSession extends Temporal {
  /** Also starts the periodic health check. @throws if a worker cannot be created. */
  createWorkers(listQueues: Feature['workers']): Promise<TaskWorkers>;
}

interface Connections extends Rotatable {
  writeCheck: WriteCheck;
}

interface SessionOptions {
  config: ControllerConfig;
  clusterUid: string;
  ports: FeaturePorts;
  temporalHealth: TemporalHealthCheck;
  getNeed: () => TemporalNeed;
  shutdown: Shutdown;
}

/** Stays pending while Temporal is unavailable. @throws permanent errors, such as a missing namespace. */
export async function openSession(options: SessionOptions): Promise<TemporalSession> {
  const { config, clusterUid, ports, temporalHealth, getNeed, shutdown } = options;
  const open = config.hasBuiltInTemporal ? await prepareBuiltIn(options) : () => openConnections(config, clusterUid);
  const [connections, workflowBundle] = await Promise.all([
    temporalHealth.connect(async () => {
      const opened = await open();
      shutdown.add(() => opened.close());
      return opened;
    }),
    loadWorkflowBundle(process.env, temporalLogger(ports.log, 'warn')),
  ]);
  const { client, namespace, address } = connections;
  const temporal = { client, namespace, address };
  return {
    ...temporal,
    async createWorkers(listQueues) {
      const connection = connections.native;
      const workers = await createTaskWorkers({ temporal, connection, workflowBundle, config, ports, listQueues });
      const reconnectors = [
        createReconnector(describeClient(connections), ports.log),
        createReconnector(describeWorkers(connections, workers), ports.log),
      ];
      const check: PeriodicCheck = (onAnswer, scope) =>
        checkTemporal(connections, clusterUid, ports.log, onAnswer, scope).catch((error: unknown) => {
          if (!(error instanceof DatabaseError || shutdown.signal.aborted)) for (const start of reconnectors) start();
          throw error;
        });
      temporalHealth.monitor(check, getNeed);
      // The kubelet updates a Secret volume by swapping a symlink, which file watches miss.
      const rotate = (): Promise<void> => rotateCredentials(connections, workers, ports.log);
      repeatCertificateCheck(rotate, 'keeping the previous credentials for Temporal', ports.log, shutdown);
      return workers;
    },
  };
}

const describeClient = ({ connection, channel }: Connections): Reconnectable<Channel> => ({
  name: 'client',
  ping: () => pingFrontend(connection),
  open: () => channel.openAnother(FRONTEND_TIMEOUT_MS),
  replaceWith: (opened) => channel.replaceWith(opened),
  discard: (opened) => opened.close(),
});

const describeWorkers = (connections: Connections, workers: TaskWorkers): Reconnectable<NativeConnection> => ({
  name: 'workers',
  ping: () => pingOverWorkerConnection(connections.native),
  open: () => connectWorkers(connections.target),
  replaceWith(opened) {
    const previous = connections.native;
    connections.native = opened;
    void workers
      .moveTo(opened)
      .then(() => previous.close())
      .catch(() => {});
  },
  discard: (opened) => opened.close(),
});

/**
 * No error is final here. The same upgrade may still be turning on Temporal's TLS, and a new Temporal namespace takes
 * seconds to reach every server.
 */
async function prepareBuiltIn({
  config,
  clusterUid,
  ports,
  shutdown,
}: SessionOptions): Promise<() => Promise<Connections>> {
  const { startBuiltInTemporal } = await import('./built-in/start.ts');
  const prepare = startBuiltInTemporal(ports, config.leaderElectionNamespace, shutdown);
  return async () => {
    try {
      return await openConnections({ ...config, builtIn: await prepare() }, clusterUid);
    } catch (cause) {
      if (cause instanceof DatabaseError) throw cause;
      throw new UserFacingError(formatErrorLine(cause), { cause, isTransient: true });
    }
  };
}

/** Connects to Temporal and runs its startup checks. Closes the connection if any step fails. */
async function openConnections(config: ControllerConfig & TemporalTarget, clusterUid: string): Promise<Connections> {
  const target = { ...config, settings: readTemporalOptions(config) };
  const temporal = await connectTemporal(target);
  try {
    const writeCheck = new WriteCheck(temporal);
    await writeCheck.run();
    if (config.registerSearchAttributes) await registerSearchAttributesWithJitter(temporal);
    else await checkSearchAttributes(temporal);
    await claimCluster(temporal.client, clusterUid);
    const native = await connectWorkers(target);
    const close = () => Promise.all([closeUnlessInUse(connections.native), temporal.close()]).then(() => undefined);
    const connections: Connections = { ...temporal, target, native, writeCheck, close };
    return connections;
  } catch (error) {
    await temporal.close();
    throw explainMissingNamespace(error);
  }
}

/** A standby's workers have never run, and hold the connection until the process exits. */
async function closeUnlessInUse(native: NativeConnection): Promise<void> {
  try {
    await native.close();
  } catch (error) {
    if (!(error instanceof IllegalStateError)) throw error;
  }
}

/** Also restarts the cluster identity workflow if it is not running. */
export async function checkTemporal(
  temporal: Connections,
  clusterUid: string,
  log: Logger,
  onAnswer: () => void,
  { writes } = { writes: true },
): Promise<void> {
  const { connection, client, namespace } = temporal;
  await pingTemporal(connection, namespace);
  await pingOverWorkerConnection(temporal.native);
  onAnswer();
  if (writes) await temporal.writeCheck.run();
  const deadline = Date.now() + IDENTITY_CHECK_TIMEOUT_MS;
  if (await connection.withDeadline(deadline, () => ensureIdentityWorkflow(client, clusterUid)))
    log.warn({}, 'restarted the dispatcher workflow, which was not running');
}
