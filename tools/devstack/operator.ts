/**
 * Runs the operator on a devstack as a user would: `holdfast install`, then `holdfast controller` as a child process.
 * Used by the demo, the benchmarks and the tests on real nodes.
 */
import { copyFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@temporalio/client';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { connectTemporal } from '../../workers/temporal/connection.ts';
import type { Log } from './build.ts';
import { childEnvironment } from './child-environment.ts';
import { MEMORY_ENV, NODE_FLAGS } from './images/memory-settings.ts';
import { findPorts } from './ports.ts';
import { type CrashListener, type ProcessSpec, ServerProcess } from './process.ts';
import { run } from './run.ts';
import { type Devstack, type DevstackOptions, startDevstack } from './stack.ts';
import { startWatchdog } from './watchdog.ts';
import { shareWorkflowBundle } from './workflow-bundle.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** Finds a source file in the checkout of any release. Up to 0.7.0, the folders of `apps/` and `tools/` were at the top. */
export const findSource = (checkout: string, path: string): string =>
  join(checkout, existsSync(join(checkout, 'apps')) ? path : path.replace(/^(apps|tools)\//, ''));

export const entryOf = (checkout: string): string => findSource(checkout, 'apps/cli/main.ts');

export interface Operator {
  stack: Devstack;
  controller: ServerProcess;
  cluster: KubernetesClient;
  temporal: Client;
}

export const metricsAddressOf = ({ spec: { args } }: ServerProcess): string => args[args.indexOf('--listen') + 1] ?? '';

/** Additional flags of the two commands. */
export interface OperatorFlags {
  install?: readonly string[];
  controller?: readonly string[];
  /** Flags of the Node process that runs the controller. */
  node?: readonly string[];
}

export interface OperatorOptions
  extends Pick<
    DevstackOptions,
    | 'components'
    | 'programs'
    | 'nodes'
    | 'realNodes'
    | 'strict'
    | 'kubernetes'
    | 'audit'
    | 'withoutDeploymentController'
    | 'withoutReplicaSetController'
  > {
  /** The sources that both commands run from. Defaults to this checkout. */
  checkout?: string;
  /** The script that the controller runs from instead, such as a compiled `apps/cli/main.js`. */
  controllerEntry?: string;
  /** Runs before `holdfast install`. */
  prepare?: (stack: Devstack) => Promise<OperatorFlags>;
  /** Runs the controller with the permissions that `holdfast install` grants, instead of as admin. */
  useServiceAccount?: boolean;
  /** Runs the controller in the network of the real nodes, where its hooks reach pods and the API server reaches it. */
  useClusterNetwork?: boolean;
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
export async function withOperator<T>(options: OperatorOptions, use: (operator: Operator) => Promise<T>): Promise<T> {
  const { log, userAgent, signal } = options;
  const cleanups: Cleanup[] = [];
  const failure = Promise.withResolvers<never>();
  signal.addEventListener('abort', () => failure.reject(signal.reason));
  failure.promise.catch(() => {});
  const onCrash: CrashListener = (server) =>
    failure.reject(new Error(`${server.name} exited unexpectedly; last log lines:\n${server.tail()}`));
  try {
    const stack = await startDevstack({ ...options, onCrash });
    cleanups.unshift(() => stack.stop());
    log('starting the operator');
    const controller = await Promise.race([startController(stack, options, cleanups, onCrash), failure.promise]);
    const cluster = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, userAgent });
    cleanups.unshift(() => cluster.close());
    const temporal = await connectTemporal({ ...getTemporalOptions(stack), identity: userAgent });
    cleanups.unshift(() => temporal.close());
    return await Promise.race([use({ stack, controller, cluster, temporal: temporal.client }), failure.promise]);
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

async function startController(
  stack: Devstack,
  {
    checkout = ROOT,
    controllerEntry = entryOf(checkout),
    prepare,
    useServiceAccount,
    useClusterNetwork,
    signal,
  }: OperatorOptions,
  cleanups: Cleanup[],
  onCrash: CrashListener,
): Promise<ServerProcess> {
  const { temporalAddress, temporalNamespace } = getTemporalOptions(stack);
  const temporal = ['--temporal-address', temporalAddress, '--temporal-namespace', temporalNamespace];
  const flags = await prepare?.(stack);
  const install = ['install', '--kubeconfig', stack.kubeconfig, ...temporal, ...(flags?.install ?? [])];
  const env = childEnvironment(stack.env);
  await run(process.execPath, ['--', entryOf(checkout), ...install], { env, signal });
  if (controllerEntry === entryOf(ROOT)) await shareWorkflowBundle(signal);
  const kubeconfig = useServiceAccount ? await writeControllerKubeconfig(stack) : stack.kubeconfig;
  const connection = ['--kubeconfig', kubeconfig, ...temporal];
  const { metrics } = await findPorts(['metrics']);
  const listen = `127.0.0.1:${metrics}`;
  // As in the image, where the user's own variables win too.
  const memoryEnv = Object.fromEntries(Object.entries(MEMORY_ENV).filter(([name]) => !(name in process.env)));
  const spec = {
    name: 'controller',
    command: process.execPath,
    env: { ...stack.env, ...memoryEnv },
    args: [
      ...NODE_FLAGS,
      ...(flags?.node ?? []),
      '--',
      controllerEntry,
      'controller',
      ...connection,
      '--listen',
      listen,
      ...(flags?.controller ?? []),
    ],
    logPath: join(stack.dir, 'logs', 'controller.log'),
    isReady: async () => (await fetch(`http://${listen}/readyz`)).ok,
  };
  const watchdog = startWatchdog();
  cleanups.unshift(() => watchdog.close());
  const placed = useClusterNetwork ? await moveToClusterNetwork(stack, spec, metrics) : spec;
  const controller = new ServerProcess(placed, watchdog, onCrash);
  cleanups.unshift(() => controller.stop(15_000));
  await controller.start();
  return controller;
}

async function moveToClusterNetwork(stack: Devstack, spec: ProcessSpec, metricsPort: number): Promise<ProcessSpec> {
  const { network, sockets } = stack.realCluster();
  await sockets.exposeToNamespace(stack.ports.temporal);
  await sockets.exposeToHost(metricsPort);
  return network.wrapNetwork(spec);
}

export async function writeControllerKubeconfig({ binaries, dir, env, kubeconfig }: Devstack): Promise<string> {
  const path = join(dir, 'controller.kubeconfig');
  copyFileSync(kubeconfig, path);
  const kubectl = (...args: string[]) =>
    run(binaries.kubectl, ['--kubeconfig', path, ...args], { env: childEnvironment(env) });
  const token = await kubectl('create', 'token', 'holdfast', '--namespace=holdfast-system', '--duration=24h');
  await kubectl('config', 'set-credentials', 'devstack', `--token=${token.trim()}`);
  return path;
}
