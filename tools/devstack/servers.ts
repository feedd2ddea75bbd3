/** The command line, dependencies and readiness check of each server that a stack can run. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { request } from 'undici';
import type { ApiCall } from './api.ts';
import type { AuditDetail } from './audit-policy.ts';
import { type BinaryName, hasOldEtcd, type KubernetesVersion } from './binaries.ts';
import { childEnvironment } from './child-environment.ts';
import type { Credentials } from './credentials.ts';
import { frontProxyFlags, writeFrontProxy } from './front-proxy.ts';
import { NODE_LABEL } from './nodes.ts';
import { CONTROL_PLANE_IP, SERVICE_CIDR } from './real-nodes/addresses.ts';

/** In start order. A component may depend on earlier ones. */
export const COMPONENT_NAMES = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kwok',
  'temporal',
  'prometheus',
] as const;
export type ComponentName = (typeof COMPONENT_NAMES)[number];

export const PORT_NAMES = [
  'etcd',
  'etcdPeer',
  'apiserver',
  'kwok',
  'temporal',
  'temporalUi',
  'temporalMetrics',
  'prometheus',
  'registry',
] as const;
export type Ports = Record<(typeof PORT_NAMES)[number], number>;

const DEPENDENCIES: Partial<Record<ComponentName, readonly ComponentName[]>> = {
  'kube-apiserver': ['etcd'],
  'kube-controller-manager': ['kube-apiserver'],
  'kube-scheduler': ['kube-apiserver'],
  kwok: ['kube-apiserver'],
};

/** Returns the `wanted` components and their dependencies, in start order. */
export function withDependencies(wanted: readonly ComponentName[]): ComponentName[] {
  const all = new Set<ComponentName>();
  const add = (name: ComponentName) => {
    for (const needed of DEPENDENCIES[name] ?? []) add(needed);
    all.add(name);
  };
  wanted.forEach(add);
  return COMPONENT_NAMES.filter((name) => all.has(name));
}

export interface ServerContext {
  dir: string;
  ports: Ports;
  binaries: Record<BinaryName, string>;
  credentials: Credentials;
  api: ApiCall;
  audit: AuditDetail;
  components: readonly ComponentName[];
  realNodes: number;
  kvmNodes: number;
  kubernetes: KubernetesVersion;
  withoutDeploymentController?: boolean;
  withoutReplicaSetController?: boolean;
  postgres?: boolean;
  strict?: boolean;
}

/** Such a stack has a private network, a registry and DNS. */
export const hasKubelets = ({ realNodes = 0, kvmNodes = 0 }: { realNodes?: number; kvmNodes?: number }): boolean =>
  realNodes + kvmNodes > 0;

interface ServerCommand {
  args: string[];
  isReady: () => Promise<boolean>;
  beforeStart?: () => Promise<void>;
}

/** The command line and readiness check of one component. */
export function describeServer(name: ComponentName, context: ServerContext): ServerCommand {
  return SERVERS[name](context);
}

const SERVERS: Record<ComponentName, (context: ServerContext) => ServerCommand> = {
  etcd: describeEtcd,
  'kube-apiserver': describeApiserver,
  'kube-controller-manager': describeControllerManager,
  'kube-scheduler': describeScheduler,
  kwok: describeKwok,
  temporal: describeTemporal,
  prometheus: describePrometheus,
};

function describeEtcd({ dir, ports }: ServerContext): ServerCommand {
  const client = `http://127.0.0.1:${ports.etcd}`;
  const peer = `http://127.0.0.1:${ports.etcdPeer}`;
  return {
    args: [
      '--name=devstack',
      `--data-dir=${join(dir, 'etcd')}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=devstack=${peer}`,
      '--unsafe-no-fsync',
      '--log-level=warn',
    ],
    isReady: () => respondsOk(`${client}/health`),
  };
}

function describeApiserver({
  dir,
  ports,
  credentials,
  api,
  audit,
  components,
  realNodes,
  kvmNodes,
  kubernetes,
  strict,
}: ServerContext): ServerCommand {
  // With real nodes it runs in a private network namespace. Otherwise it is on loopback, which is not a valid endpoint.
  // Without an address to advertise it would look for a default route, and exit on a machine that is offline.
  const network = hasKubelets({ realNodes, kvmNodes })
    ? ['--bind-address=0.0.0.0', `--advertise-address=${CONTROL_PLANE_IP}`]
    : ['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', '--endpoint-reconciler-type=none'];
  const args = [
    `--etcd-servers=http://127.0.0.1:${ports.etcd}`,
    ...network,
    `--secure-port=${ports.apiserver}`,
    `--cert-dir=${credentials.certDir}`,
    `--token-auth-file=${credentials.tokenFile}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${credentials.serviceAccountPublicKey}`,
    `--service-account-signing-key-file=${credentials.serviceAccountKey}`,
    '--authorization-mode=RBAC',
    ...frontProxyFlags(dir),
    `--service-cluster-ip-range=${SERVICE_CIDR}`,
    '--allow-privileged',
    // kwok's nodes have only a made-up InternalIP, which a request for a log must not be sent to.
    `--kubelet-preferred-address-types=${hasKubelets({ realNodes, kvmNodes }) ? 'InternalIP' : 'ExternalIP'}`,
    `--audit-policy-file=${auditPolicyPath(dir)}`,
    `--audit-log-path=${auditLogPath(dir)}`,
    // Disable rotation, so that readers tailing the file miss no events.
    '--audit-log-maxsize=0',
  ];
  // The audit checker looks in etcd's history for the outcome of a write that is logged as a timeout.
  if (audit === 'bodies') args.push('--etcd-compaction-interval=6h');
  // Without the controller-manager there is no default ServiceAccount, and admission would reject pods.
  if (!components.includes('kube-controller-manager')) args.push('--disable-admission-plugins=ServiceAccount');
  if (strict) args.push('--enable-admission-plugins=OwnerReferencesPermissionEnforcement,AlwaysPullImages');
  // On conda-forge's old etcd a watch-list fails inside the stream, and kwok does not fall back to a plain watch then.
  if (components.includes('kwok') && hasOldEtcd(kubernetes)) args.push('--feature-gates=WatchList=false');
  return {
    args,
    isReady: async () => (await api('GET', '/readyz')).status === 200,
    async beforeStart() {
      dropUnfinishedLine(auditLogPath(dir));
      await writeFrontProxy(dir);
    },
  };
}

/** SIGKILL can end a write midway. The next server would append to that line, and make its own first event unreadable. */
function dropUnfinishedLine(path: string): void {
  if (existsSync(path)) truncateSync(path, readFileSync(path).lastIndexOf('\n') + 1);
}

export function auditLogPath(dir: string): string {
  return join(dir, 'audit.jsonl');
}

export function auditPolicyPath(dir: string): string {
  return join(dir, 'audit-policy.yaml');
}

function describeControllerManager({
  dir,
  credentials,
  api,
  withoutDeploymentController,
  withoutReplicaSetController,
}: ServerContext): ServerCommand {
  const disabled = ['certificatesigningrequest-approving', 'certificatesigningrequest-cleaner'];
  if (withoutDeploymentController) disabled.push('deployment');
  if (withoutReplicaSetController) disabled.push('replicaset');
  return {
    args: [
      `--kubeconfig=${credentials.kubeconfig}`,
      '--leader-elect=false',
      '--secure-port=0',
      // As in real clusters. Admission policies tell its controllers apart by their user names.
      '--use-service-account-credentials',
      `--service-account-private-key-file=${credentials.serviceAccountKey}`,
      `--root-ca-file=${credentials.caFile}`,
      // It creates this folder, by default below /usr/libexec.
      `--flex-volume-plugin-dir=${join(dir, 'volume-plugins')}`,
      `--controllers=*,${disabled.map((name) => `-${name}-controller`).join()}`,
      '--kube-api-qps=500',
      '--kube-api-burst=1000',
    ],
    isReady: async () => (await api('GET', '/api/v1/namespaces/default/serviceaccounts/default')).status === 200,
  };
}

function describeScheduler({ credentials }: ServerContext): ServerCommand {
  return {
    args: [
      `--kubeconfig=${credentials.kubeconfig}`,
      '--leader-elect=false',
      '--secure-port=0',
      '--kube-api-qps=500',
      '--kube-api-burst=1000',
    ],
    isReady: async () => true,
  };
}

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';

function describeKwok({ dir, ports, credentials, api }: ServerContext): ServerCommand {
  const address = `127.0.0.1:${ports.kwok}`;
  return {
    args: [
      `--kubeconfig=${credentials.kubeconfig}`,
      // kwok releases a node that stops matching a label selector, but not an annotation selector.
      `--manage-nodes-with-label-selector=${NODE_LABEL}`,
      `--config=${stagesPath(dir)}`,
      `--server-address=${address}`,
      '--cidr=10.244.0.0/16',
      '--node-lease-duration-seconds=40',
      '--v=WARN',
    ],
    isReady: () => respondsOk(`http://${address}/healthz`),
    // A previous kwok process may still hold the node leases, which would stall the nodes until they expire.
    beforeStart: async () => void (await api('DELETE', LEASES)),
  };
}

export function stagesPath(dir: string): string {
  return join(dir, 'stages.yaml');
}

/** This file never exists. Pointing TEMPORAL_CONFIG_FILE at it stops programs from reading the user's own config. */
export const temporalConfigPath = (dir: string): string => join(dir, 'no-temporal.toml');

function describeTemporal({ dir, ports, binaries }: ServerContext): ServerCommand {
  const address = `127.0.0.1:${ports.temporal}`;
  return {
    args: [
      'server',
      'start-dev',
      '--ip=127.0.0.1',
      `--port=${ports.temporal}`,
      `--ui-port=${ports.temporalUi}`,
      `--metrics-port=${ports.temporalMetrics}`,
      `--db-filename=${join(dir, 'temporal.db')}`,
      '--log-level=warn',
      // These two pragmas increase throughput 2.7 times.
      '--sqlite-pragma=journal_mode=WAL',
      '--sqlite-pragma=synchronous=NORMAL',
      // On a single server, task queue partitions only add forwarding overhead.
      '--dynamic-config-value=matching.numTaskqueueReadPartitions=1',
      '--dynamic-config-value=matching.numTaskqueueWritePartitions=1',
      // As in the chart: closes the connections of a controller that has gone silent.
      '--dynamic-config-value=frontend.keepAliveTime="3s"',
      '--dynamic-config-value=frontend.keepAliveTimeout="5s"',
    ],
    isReady: () => setRetention(binaries.temporal, address, dir),
  };
}

/** Raises retention from 1 to 30 days, because a rollout may pause for days. Doubles as the readiness check. */
async function setRetention(temporal: string, address: string, dir: string): Promise<boolean> {
  const command = ['operator', 'namespace', 'update', '--namespace=default', '--retention=720h'];
  const options = { timeout: 10_000, env: childEnvironment({ TEMPORAL_CONFIG_FILE: temporalConfigPath(dir) }) };
  await promisify(execFile)(temporal, [...command, `--address=${address}`], options);
  return true;
}

function describePrometheus({ dir, ports }: ServerContext): ServerCommand {
  const address = `127.0.0.1:${ports.prometheus}`;
  return {
    args: [
      `--config.file=${prometheusConfigPath(dir)}`,
      `--storage.tsdb.path=${join(dir, 'prometheus')}`,
      `--web.listen-address=${address}`,
      '--log.level=warn',
    ],
    isReady: () => respondsOk(`http://${address}/-/ready`),
  };
}

export function prometheusConfigPath(dir: string): string {
  return join(dir, 'prometheus.yaml');
}

export async function respondsOk(url: string): Promise<boolean> {
  const response = await request(url, { headersTimeout: 5_000 });
  await response.body.dump();
  return response.statusCode === 200;
}
