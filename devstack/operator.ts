/**
 * Runs the operator on a devstack as a user would: `holdfast install`, then `holdfast controller` as a child process.
 * Used by the demo and the benchmarks.
 */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@temporalio/client';
import { createKubernetesClient, type KubernetesClient } from '../kubernetes/client.ts';
import { connectTemporal } from '../workers/temporal/connection.ts';
import type { Log } from './build.ts';
import { childEnvironment } from './child-environment.ts';
import { findPorts } from './ports.ts';
import { type CrashListener, ServerProcess } from './process.ts';
import { type Devstack, type DevstackOptions, startDevstack } from './stack.ts';
import { startWatchdog } from './watchdog.ts';

const ENTRY = join(dirname(import.meta.dirname), 'cli', 'main.ts');

export interface Operator {
  stack: Devstack;
  controller: ServerProcess;
  cluster: KubernetesClient;
  temporal: Client;
}

interface OperatorOptions extends Pick<DevstackOptions, 'components' | 'nodes' | 'audit'> {
  log: Log;
  /** Identifies the writes of `Operator.cluster` in the audit log. */
  userAgent: string;
  /** Aborts the run. `withOperator` then throws the abort reason. */
  signal: AbortSignal;
}

/**
 * Starts the stack and the controller, calls `use`, and always tears both down.
 * @throws the error from `use`, or an Error with the last log lines of a crashed server.
 */
export async function withOperator(
  { log, userAgent, signal, ...options }: OperatorOptions,
  use: (operator: Operator) => Promise<void>,
): Promise<void> {
  const cleanups: Cleanup[] = [];
  const failure = Promise.withResolvers<never>();
  signal.addEventListener('abort', () => failure.reject(signal.reason));
  failure.promise.catch(() => {});
  const onCrash: CrashListener = (server) =>
    failure.reject(new Error(`${server.name} exited unexpectedly; last log lines:\n${server.tail()}`));
  try {
    const stack = await startDevstack({ ...options, log, onCrash, signal });
    cleanups.unshift(() => stack.stop());
    log('starting the operator');
    const controller = await Promise.race([startController(stack, cleanups, onCrash), failure.promise]);
    const cluster = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, userAgent });
    cleanups.unshift(() => cluster.close());
    const temporal = await connectTemporal({ ...getTemporalOptions(stack), identity: userAgent });
    cleanups.unshift(() => temporal.close());
    await Promise.race([use({ stack, controller, cluster, temporal: temporal.client }), failure.promise]);
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

type Cleanup = () => Promise<void> | void;

/** Connection options that ignore the user's own Temporal configuration. */
const getTemporalOptions = ({ env }: Devstack) => ({
  temporalAddress: env.TEMPORAL_ADDRESS ?? '',
  temporalNamespace: 'default',
  ignoresEnvironment: true,
});

async function startController(stack: Devstack, cleanups: Cleanup[], onCrash: CrashListener): Promise<ServerProcess> {
  const { temporalAddress, temporalNamespace } = getTemporalOptions(stack);
  const temporal = ['--temporal-address', temporalAddress, '--temporal-namespace', temporalNamespace];
  const connection = ['--kubeconfig', stack.kubeconfig, ...temporal];
  const env = childEnvironment(stack.env);
  await promisify(execFile)(process.execPath, ['--', ENTRY, 'install', ...connection], { env });
  const { metrics } = await findPorts(['metrics']);
  const listen = `127.0.0.1:${metrics}`;
  const spec = {
    name: 'controller',
    command: process.execPath,
    env: stack.env,
    args: ['--', ENTRY, 'controller', ...connection, '--listen', listen],
    logPath: join(stack.dir, 'logs', 'controller.log'),
    isReady: async () => (await fetch(`http://${listen}/readyz`)).ok,
  };
  const watchdog = startWatchdog();
  cleanups.unshift(() => watchdog.close());
  const controller = new ServerProcess(spec, watchdog, onCrash);
  cleanups.unshift(() => controller.stop(15_000));
  await controller.start();
  return controller;
}
