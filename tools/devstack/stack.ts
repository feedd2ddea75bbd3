/**
 * Starts real servers on free ports, with their data in one directory, and exposes them for use and fault injection.
 * Used for development, tests and the demo. Holdfast's guarantees depend on what these servers do when they are slow or
 * failing, and a fake would only repeat our assumptions. As plain processes they need no container engine, and start in seconds.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { untilAborted } from '../../kubernetes/deadline.ts';
import { type ApiCall, connectApi } from './api.ts';
import type { AuditDetail } from './audit-policy.ts';
import { type BinaryName, defaultKubernetesVersion, type KubernetesVersion } from './binaries.ts';
import { type Binaries, buildBinaries, type Log } from './build.ts';
import { writeCredentials } from './credentials.ts';
import { describeEnvironment, type Environment } from './environment.ts';
import { buildNodeDisk } from './kvm-nodes/disk.ts';
import { KVM_NODE_PREREQUISITES } from './kvm-nodes/prerequisites.ts';
import { createNodes } from './nodes.ts';
import { findPorts } from './ports.ts';
import { type CrashListener, type ProcessSpec, ServerProcess } from './process.ts';
import { RealCluster } from './real-nodes/cluster.ts';
import { REAL_NODE_BINARIES, REAL_NODE_PREREQUISITES, runtimeBinaries } from './real-nodes/prerequisites.ts';
import {
  auditLogPath,
  COMPONENT_NAMES,
  type ComponentName,
  describeServer,
  hasKubelets,
  PORT_NAMES,
  type Ports,
  type ServerContext,
  withDependencies,
} from './servers.ts';
import { logPathIn, targetsPath, writeConfigurations } from './stack-files.ts';
import type { StrictCluster } from './strict/cluster.ts';
import { describeTemporalOnPostgres, POSTGRES_BINARIES } from './temporal-postgres.ts';
import { startWatchdog, type Watchdog } from './watchdog.ts';

export interface DevstackOptions {
  /** Fake nodes to create when kwok runs; by default 3, or none if there are real nodes. */
  nodes?: number;
  /** Nodes with a real kubelet and containerd. Needs root. */
  realNodes?: number;
  /** Nodes that are virtual machines, with systemd, cgroup v2 and /dev/kvm. Needs root. */
  kvmNodes?: number;
  /** Adds an injector, enforced NetworkPolicies and more admission plugins. Needs `realNodes`. */
  strict?: boolean;
  kubernetes?: KubernetesVersion;
  /** Turns off the native Deployment controller, for `--deployments=replace`. */
  withoutDeploymentController?: boolean;
  withoutReplicaSetController?: boolean;
  /** Runs Temporal's production server on PostgreSQL instead of the development server. */
  postgres?: boolean;
  /** The servers to start, along with their dependencies. Defaults to all. */
  components?: readonly ComponentName[];
  /** Paths of programs that the caller has already. The stack gets only the others. */
  programs?: Partial<Binaries>;
  /** Directory for data and logs. Defaults to a temporary directory that `stop` removes. */
  dir?: string;
  /** Defaults to `bodies`. */
  audit?: AuditDetail;
  /** Receives progress, one line at a time. */
  log?: Log;
  /** Called when a server exits unexpectedly. */
  onCrash?: CrashListener;
  /** Aborts the build and startup. `startDevstack` then stops all servers and throws the abort reason. */
  signal?: AbortSignal;
}

type ProcessName = ComponentName | 'postgres';

export interface Devstack {
  /** Variables for clients of the stack, such as KUBECONFIG, TEMPORAL_ADDRESS and PROMETHEUS_URL. */
  env: Environment;
  dir: string;
  ports: Ports;
  /** One JSON event per line, for the writes that audit-policy.yaml selects. */
  auditLogPath: string;
  /** Prometheus scrapes the targets listed in this file (file_sd format: [{ targets, labels }]). */
  targetsPath: string;
  kubeconfig: string;
  /** Paths of kubectl, temporal and the servers. */
  binaries: Record<BinaryName, string>;
  /** Sends a raw API server request as admin, independently of the client under test. */
  api: ApiCall;
  /** Returns a server to stop, kill, freeze or restart. @throws Error if the stack does not include it. */
  process(name: ProcessName | `real-${number}-${'kubelet' | 'containerd' | 'kube-proxy'}`): ServerProcess;
  running(): ServerProcess[];
  /** Starts one more process, which is watched for crashes and stops with the stack. */
  startProcess(spec: Omit<ProcessSpec, 'logPath'>): Promise<ServerProcess>;
  /** Simulates a power cycle of a real node. It keeps `/var/lib`, `/var/log` and its volumes. */
  rebootNode(name: string): Promise<void>;
  /** The real nodes, with their network and registry. @throws Error if the stack has none. */
  realCluster(): Pick<
    RealCluster,
    'network' | 'sockets' | 'registry' | 'node' | 'kvmNode' | 'addNode' | 'poweredNodes' | 'powerOff' | 'powerOn'
  >;
  /** The rules of a strict stack. @throws Error if the stack is not strict. */
  strict(): Pick<StrictCluster, 'configure' | 'blockControlPlane'>;
  /** Stops every server and removes the temporary directory. */
  stop(): Promise<void>;
}

/**
 * Builds missing programs, starts the servers and waits until all are ready. @throws Error with the failed server's
 * log.
 */
export async function startDevstack(options: DevstackOptions = {}): Promise<Devstack> {
  const { realNodes = 0, kvmNodes = 0, kubernetes = defaultKubernetesVersion() } = options;
  const { withoutDeploymentController, withoutReplicaSetController, postgres, strict } = options;
  const { log = () => {}, onCrash = () => {} } = options;
  const components = resolveComponents(options);
  const cached = await buildStack(options);
  const dir = resolve(options.dir ?? mkdtempSync(join(tmpdir(), 'holdfast-devstack-')));
  const binaries = linkBinaries(cached, join(dir, 'bin'));
  const ports = await findPorts(PORT_NAMES);
  // An API server that listens on all addresses has "localhost" in its certificate instead of 127.0.0.1.
  const credentials = writeCredentials(dir, ports.apiserver, hasKubelets(options) ? 'localhost' : '127.0.0.1');
  const api = connectApi(credentials);
  const context: ServerContext = {
    ...{ dir, ports, binaries, credentials, api: api.call, components, realNodes, kvmNodes, kubernetes },
    ...{ withoutDeploymentController, withoutReplicaSetController, postgres, strict, audit: options.audit ?? 'bodies' },
  };
  writeConfigurations(dir, ports, context.audit);
  const watchdog = startWatchdog(options.dir === undefined ? dir : undefined);
  const cluster = hasKubelets(options)
    ? new RealCluster(context, (spec) => new ServerProcess(spec, watchdog, onCrash))
    : undefined;
  const processes = await makeProcesses(context, watchdog, onCrash, cluster);
  const shutDown = async (keepDir: boolean) => {
    if (keepDir) watchdog.keepFolder();
    await stopProcesses(processes);
    await cluster?.stop();
    await api.close();
    // The watchdog would remove it too, but the caller could not wait for that.
    if (!keepDir) await rm(dir, { recursive: true, force: true });
    watchdog.close();
  };
  const start = async () => {
    await cluster?.startNetwork();
    await startInOrder(processes, log);
    await cluster?.startNodes(log);
    if (processes.has('kwok')) await createNodes(api.call, getFakeNodeCount(options));
  };
  try {
    await (options.signal ? untilAborted(start(), options.signal) : start());
  } catch (error) {
    // Keep the logs after a failure, but not after an abort.
    await shutDown(options.dir !== undefined || !options.signal?.aborted);
    throw error;
  }
  return {
    env: describeEnvironment(context),
    dir,
    ports,
    auditLogPath: auditLogPath(dir),
    targetsPath: targetsPath(dir),
    kubeconfig: credentials.kubeconfig,
    binaries,
    api: api.call,
    process: (name) => cluster?.findServer(name) ?? requireProcess(processes, name),
    running: () => [...processes.values()].filter(({ isRunning }) => isRunning),
    async startProcess(spec) {
      const server = new ServerProcess({ ...spec, logPath: logPathIn(dir, spec.name) }, watchdog, onCrash);
      processes.set(spec.name, server);
      await server.start();
      return server;
    },
    rebootNode: async (name) => requireRealCluster(cluster).rebootNode(name),
    realCluster: () => requireRealCluster(cluster),
    strict: () => requireRealCluster(cluster).strict(),
    stop: () => shutDown(options.dir !== undefined),
  };
}

/** Fake nodes would attract the pods that are meant for real ones. */
export const getFakeNodeCount = (options: DevstackOptions): number => options.nodes ?? (hasKubelets(options) ? 0 : 3);

function resolveComponents(options: DevstackOptions): ComponentName[] {
  const { postgres } = options;
  const components = [...(options.components ?? COMPONENT_NAMES), ...(postgres ? (['temporal'] as const) : [])];
  if (!hasKubelets(options)) return withDependencies(components);
  const wanted = components.filter((name) => name !== 'kwok' || getFakeNodeCount(options) > 0);
  return withDependencies([...wanted, 'kube-controller-manager', 'kube-scheduler']);
}

/** Checks the prerequisites of a stack and builds the programs that it needs. */
export async function buildStack(options: DevstackOptions): Promise<Binaries> {
  const { realNodes, kvmNodes, kubernetes, signal, log = () => {} } = options;
  if (options.strict && (!realNodes || kvmNodes)) throw new Error('--strict needs --real-nodes, and no --kvm-nodes');
  const wanted: BinaryName[] = [...resolveComponents(options), ...(hasKubelets(options) ? REAL_NODE_BINARIES : [])];
  if (wanted.includes('kube-apiserver')) wanted.push('kubectl');
  if (realNodes) wanted.push(...runtimeBinaries(kubernetes));
  if (options.postgres) wanted.push(...POSTGRES_BINARIES);
  const prerequisites = [...(realNodes ? REAL_NODE_PREREQUISITES : []), ...(kvmNodes ? KVM_NODE_PREREQUISITES : [])];
  const missing = wanted.filter((name) => options.programs?.[name] === undefined);
  const binaries = await buildBinaries(missing, log, { kubernetes, signal, prerequisites });
  if (kvmNodes) await buildNodeDisk(log, signal);
  return { ...binaries, ...options.programs };
}

/** Links the cached programs under their plain names, in a folder that can be put on PATH. */
function linkBinaries(cached: Binaries, folder: string): Binaries {
  mkdirSync(folder, { recursive: true });
  const links = Object.entries(cached).map(([name, target]) => {
    const link = join(folder, name);
    rmSync(link, { force: true });
    if (existsSync(target)) symlinkSync(target, link);
    return [name, link];
  });
  return Object.fromEntries(links) as Binaries;
}

type Processes = Map<string, ServerProcess>;

async function makeProcesses(
  context: ServerContext,
  watchdog: Watchdog,
  onCrash: CrashListener,
  cluster?: RealCluster,
): Promise<Processes> {
  const processes: Processes = new Map();
  const logPathOf = (name: string): string => logPathIn(context.dir, name);
  for (const name of context.components) {
    const onHost = {
      name,
      command: context.binaries[name],
      logPath: logPathOf(name),
      ...describeServer(name, context),
    };
    // The API server must reach kubelets and be reached by pods.
    const spec = cluster && (name === 'kube-apiserver' || name === 'etcd') ? cluster.network.wrap(onHost) : onHost;
    // Unlike a kubelet, kwok neither retries a failed write nor resyncs, so restart it after an API server outage.
    const afterRestart = async () => {
      const isApiRestored =
        name === 'kube-apiserver' || (name === 'etcd' && processes.get('kube-apiserver')?.isRunning);
      if (isApiRestored) await restartIfRunning(processes.get('kwok'));
    };
    processes.set(name, new ServerProcess({ ...spec, afterRestart }, watchdog, onCrash));
  }
  if (context.postgres) {
    const servers = await describeTemporalOnPostgres(context);
    for (const name of ['postgres', 'temporal'] as const)
      processes.set(name, new ServerProcess({ name, logPath: logPathOf(name), ...servers[name] }, watchdog, onCrash));
  }
  return processes;
}

async function restartIfRunning(server: ServerProcess | undefined): Promise<void> {
  if (server?.isRunning) await server.restart('SIGKILL');
}

function requireRealCluster(cluster: RealCluster | undefined): RealCluster {
  if (cluster === undefined) throw new Error('this devstack has no real nodes');
  return cluster;
}

function requireProcess(processes: ReadonlyMap<string, ServerProcess>, name: string): ServerProcess {
  const server = processes.get(name);
  if (server === undefined)
    throw new Error(`this devstack does not run ${name}, only ${[...processes.keys()].join(', ')}`);
  return server;
}

/** Starts the Kubernetes components in dependency order, in parallel with Temporal and Prometheus. */
async function startInOrder(processes: Processes, log: Log): Promise<void> {
  const start = async (name: ProcessName) => {
    const server = processes.get(name);
    if (server === undefined) return;
    const started = performance.now();
    await server.start();
    log(`${name} is ready after ${((performance.now() - started) / 1000).toFixed(1)} s`);
  };
  const cluster = async () => {
    await start('etcd');
    await start('kube-apiserver');
    await Promise.all([start('kube-controller-manager'), start('kube-scheduler'), start('kwok')]);
  };
  const temporal = start('postgres').then(() => start('temporal'));
  const outcomes = await Promise.allSettled([cluster(), temporal, start('prometheus')]);
  const failed = outcomes.find((outcome) => outcome.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

/** The API server and the databases stop last, with a short grace period because their clients are gone. */
async function stopProcesses(processes: Processes): Promise<void> {
  const last = ['kube-apiserver', 'etcd', 'postgres'];
  const others = [...processes].filter(([name]) => !last.includes(name));
  await Promise.all(others.map(([, server]) => server.stop(3_000)));
  for (const name of last) await processes.get(name)?.stop(1_000);
}
