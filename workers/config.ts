/**
 * Controller configuration. Flags take precedence over environment variables, and those over defaults. `SETTINGS`
 * defines each flag with its help text and validation.
 */

import { hostname } from 'node:os';
import { z } from 'zod';
import type { VmConfig } from '../activities/compute-node/ports.ts';
import { UserFacingError } from '../core/errors.ts';
import { MAX_LEASE_SECONDS, MIN_LEASE_SECONDS } from '../core/installation/lease-times.ts';
import type { SdkProgram } from '../core/pods/agones-sdk.ts';
import { DEFAULT_BUSYBOX_IMAGE } from '../core/pods/busybox.ts';
import type { ResticImage } from '../core/restic/pod.ts';
import { MAX_SYNC_SECONDS } from '../core/services/proxy-lag.ts';
import { DEFAULT_LIST_NAME } from '../crds/api.ts';
import { isDnsLabel } from '../crds/primitives.ts';
import {
  ADMISSION_SETTINGS,
  type AdmissionConfig,
  readAdmissionConfig,
  readMaxDrainMs,
  readResultValidMs,
} from './admission/config.ts';
import { readVmConfig, VM_SETTINGS } from './compute-node/config.ts';
import { DEPLOYMENT_SETTINGS, type DeploymentConfig, readDeploymentConfig } from './deployment/config.ts';
import { GUARD_SETTINGS, HOOK_SETTINGS, type HookConfig, readHookConfig } from './hooks/config.ts';
import { METRICS_MODES, type MetricsMode } from './metrics/mode.ts';
import { booleanValue, integerBetween, listenAddress, listOf, type Setting, setting } from './settings.ts';

export interface ControllerConfig {
  /** Defaults to `$KUBECONFIG`, `~/.kube/config` or the pod's service account, in that order. */
  kubeconfigPath?: string;
  context?: string;
  /** The address and namespace default to the environment and the configuration file of the Temporal CLI. */
  temporalAddress?: string;
  temporalNamespace?: string;
  /** Address for /metrics, /healthz and /readyz. Port 0 picks a free port. */
  listen: { host: string; port: number };
  metricsMode: MetricsMode;
  /** Identifies this process in Temporal, events and logs. */
  identity: string;
  /** The hash of this pod's template, which the chart passes. Empty without the chart. */
  podRevision: string;
  /** The only namespaces whose objects are read and written. Absent for the whole cluster, and never empty. */
  namespaces?: readonly string[];
  /** The namespace of the leader's Lease. */
  leaderElectionNamespace: string;
  leaseSeconds: number;
  /** How long Temporal must be unavailable before the leader enters outage mode. */
  outageAfterMs: number;
  /** How long Holdfast may delay a drain. Absent for no limit. */
  maxDrainMs?: number;
  /** 0 to follow the platform. */
  kubeProxySyncSeconds: number;
  resultValidMs: number;
  logLevel: LogLevel;
  /** Client-side rate limit for writes to the API server. */
  writes: { qps: number; burst: number };
  slots: { observe: number; move: number; hooks: number };
  hooks: HookConfig;
  busyboxImage: string;
  /** Absent without an image. */
  agonesSdk?: SdkProgram;
  resticImage?: ResticImage;
  listName: string;
  cachedWorkflows: number;
  registerSearchAttributes: boolean;
  /** The chart runs Temporal, with its Secrets in the namespace of the Lease. */
  hasBuiltInTemporal: boolean;
  /** The Secret in that namespace with the certificate that the chart has generated for the admission server, or empty. */
  admissionSecret: string;
  /** The chart has installed the eviction webhook with its default namespaceSelector. Only the chart sets this, so it has no flag. */
  hasEvictionWebhook: boolean;
  /** The webhooks for evictions and deletions are installed, with the role `holdfast-protection`. Only the chart sets this. */
  hasWebhooks: boolean;
  /** A PodDisruptionBudget selects the servers in use. Only the chart turns this off. */
  hasBudget: boolean;
  /** The size of the trial Temporal's volume, as a quantity. Empty with any other Temporal. Only the chart sets this. */
  trialVolumeSize: string;
  /** The names for the allocator's certificate. If empty, the controller issues none. Only the chart sets this. */
  allocatorHosts: string[];
  /** Each gets a client certificate of its own for the allocator. */
  allocatorNamespaces: string[];
  /** The port of the Service of the allocator's aggregated API, or 0 without one. Only the chart sets this. */
  allocationApiPort: number;
  /** Absent unless VMs are enabled. */
  vms?: VmConfig;
  /** Absent unless Deployments are managed. */
  deployments?: DeploymentConfig;
  /** Absent unless an admission plugin is enabled. */
  admission?: AdmissionConfig;
}

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const;
type LogLevel = (typeof LOG_LEVELS)[number];

export const LISTEN = setting(
  '--listen',
  'host:port',
  '0.0.0.0:10251',
  listenAddress,
  'address that serves /healthz and /readyz, and over HTTPS /metrics; an empty host means all IPv4 and IPv6 addresses, and port 0 any free port',
);
const METRICS_MODE = setting(
  '--metrics-mode',
  'mode',
  'full',
  z.enum(METRICS_MODES, { error: `must be ${METRICS_MODES.join(' or ')}` }),
  'full exports series for each object; small exports totals, and names only the objects that are waiting or in trouble',
);
const IDENTITY = setting(
  '--identity',
  'name',
  '',
  z.string().max(200),
  'name of this process in Temporal, events and logs; defaults to $POD_NAME, or to the host name and process ID',
);
const NAMESPACES = setting(
  '--namespaces',
  'names',
  '',
  listOf((name) => (isDnsLabel(name) ? name : undefined), 'is not a namespace name'),
  'comma-separated namespaces to serve; objects elsewhere are left alone; if empty, all namespaces are served',
);
const LEADER_ELECTION_NAMESPACE = setting(
  '--leader-election-namespace',
  'namespace',
  'holdfast-system',
  z.string().refine(isDnsLabel, { error: 'must be a namespace name' }),
  'namespace of the Lease that elects the leader; it must be the same for all controllers of a cluster',
);
const LEASE_SECONDS = setting(
  '--lease-seconds',
  'n',
  `${MIN_LEASE_SECONDS}`,
  integerBetween(MIN_LEASE_SECONDS, MAX_LEASE_SECONDS),
  "shortest duration of the leader's Lease; a longer one outlasts longer stalls of the API server, and delays the failover after a crash",
);
const OUTAGE_AFTER = setting(
  '--outage-after-seconds',
  'n',
  '30',
  integerBetween(5, 3_600),
  'how long Temporal may be unavailable before the leader replaces missing pods without it',
);
const KUBE_PROXY_SYNC = setting(
  '--kube-proxy-sync-seconds',
  'n',
  '0',
  integerBetween(0, MAX_SYNC_SECONDS),
  "kube-proxy's minSyncPeriod, which a restart behind a Service waits for; 0 means 10 on GKE, and 1 elsewhere",
);
export const LOG_LEVEL = setting(
  '--log-level',
  'level',
  'info',
  z.enum(LOG_LEVELS, { error: `must be one of ${LOG_LEVELS.join(', ')}` }),
  `minimum log level: ${LOG_LEVELS.join(', ')}`,
);
const WRITE_QPS = setting(
  '--write-qps',
  'n',
  '500',
  integerBetween(1, 100_000),
  'maximum sustained rate of writes to the Kubernetes API server, per second',
);
const WRITE_BURST = setting(
  '--write-burst',
  'n',
  '1000',
  integerBetween(1, 100_000),
  'maximum burst of writes to the Kubernetes API server',
);
const OBSERVE_SLOTS = setting(
  '--observe-slots',
  'n',
  '1000',
  integerBetween(1, 100_000),
  'maximum number of concurrent observe activities; a workload uses one after a failed read, or until its workflow is upgraded',
);
const MOVE_SLOTS = setting(
  '--move-slots',
  'n',
  '100',
  integerBetween(1, 10_000),
  'maximum number of concurrent write activities, such as status writes and step hooks',
);
const HOOK_SLOTS = setting(
  '--hook-slots',
  'n',
  '625',
  integerBetween(1, 10_000),
  'maximum number of HookRuns measured concurrently; a namespace gets at most 80% of the slots that others leave free',
);
const BUSYBOX_IMAGE = setting(
  '--busybox-image',
  'image',
  DEFAULT_BUSYBOX_IMAGE,
  z.string().regex(/^\S+$/, { error: 'must be an image reference' }),
  'image with a statically linked /bin/busybox, for hot patches',
);
const AGONES_SDK_IMAGE = setting(
  '--agones-sdk-image',
  'image',
  '',
  z.string().regex(/^\S*$/, { error: 'must be an image reference' }),
  "Holdfast's own image, for the sidecar of fleet.agonesSdk in new pods; the chart sets this",
);
const RESTIC_IMAGE = setting(
  '--restic-image',
  'image',
  '',
  z.string().regex(/^\S*$/, { error: 'must be an image reference' }),
  "Holdfast's own image, for the pods that back up and restore claims; the chart sets this",
);
const RESTIC_PULL_SECRETS = setting(
  '--restic-pull-secrets',
  'names',
  '',
  z.string().transform((names) => names.split(',').filter(Boolean)),
  'comma-separated Secrets for that image, in the namespace of each repository',
);
const AGONES_SDK_LIST_NAME = setting(
  '--agones-sdk-list-name',
  'name',
  DEFAULT_LIST_NAME,
  z.string().min(1, { error: 'must not be empty' }),
  "name of the Agones list in which that sidecar shows a pod's claims, and which fleet.lists cannot have; it should equal the allocator's --list-name",
);
const CACHED = setting(
  '--cached-workflows',
  'n',
  // Room for the largest Release, whose 1,000 members have two open workflows each.
  '2500',
  integerBetween(1, 10_000),
  'maximum number of workflows cached in memory; a workload has one, and two during a rollout',
);
const REGISTER = setting(
  '--register-search-attributes',
  undefined,
  'false',
  booleanValue,
  'register missing Temporal search attributes at startup, as `holdfast install` does',
);
const BUILT_IN_TEMPORAL = setting(
  '--built-in-temporal',
  undefined,
  'false',
  booleanValue,
  "make and renew the certificates of the chart's Temporal, connect with one, and create the Temporal namespace; the chart sets this",
);
const ADMISSION_SECRET = setting(
  '--admission-secret',
  'name',
  '',
  z.string(),
  "replace the admission server's certificate if this Secret is lost; the chart sets this",
);

/** The settings that have a flag and a `HOLDFAST_*` variable, in `--help` order. */
export const SETTINGS: readonly Setting[] = [
  ...[
    LISTEN,
    METRICS_MODE,
    IDENTITY,
    NAMESPACES,
    LEADER_ELECTION_NAMESPACE,
    LEASE_SECONDS,
    OUTAGE_AFTER,
    KUBE_PROXY_SYNC,
    LOG_LEVEL,
    WRITE_QPS,
    WRITE_BURST,
  ],
  ...[OBSERVE_SLOTS, MOVE_SLOTS, HOOK_SLOTS, CACHED, REGISTER, BUILT_IN_TEMPORAL, ADMISSION_SECRET],
  ...HOOK_SETTINGS,
  ...[BUSYBOX_IMAGE, AGONES_SDK_IMAGE, AGONES_SDK_LIST_NAME, RESTIC_IMAGE, RESTIC_PULL_SECRETS],
  ...DEPLOYMENT_SETTINGS,
  ...ADMISSION_SETTINGS,
  ...VM_SETTINGS,
];

/** Raw flag values, keyed by name without the leading dashes: `write-qps`. */
export type Flags = Readonly<Record<string, string | boolean | undefined>>;
export type Environment = Readonly<Record<string, string | undefined>>;

/** @throws UserFacingError with exit code 2 that names the invalid flag or variable. */
export function readConfig(flags: Flags, env: Environment): ControllerConfig {
  const read = <T>(definition: Setting) => readSetting<T>(definition, flags, env);
  const restic = { agentImage: read<string>(RESTIC_IMAGE), imagePullSecrets: read<string[]>(RESTIC_PULL_SECRETS) };
  const agonesSdk = { image: read<string>(AGONES_SDK_IMAGE), listName: read<string>(AGONES_SDK_LIST_NAME) };
  const namespaces = [...new Set(read<string[]>(NAMESPACES))];
  const deployments = readDeploymentConfig(read);
  if (namespaces.length > 0 && deployments?.mode === 'replace')
    throw new UserFacingError(
      '--deployments replace cannot be combined with --namespaces, because nothing would run the Deployments of other namespaces: use opt-in',
      { exitCode: 2 },
    );
  return {
    kubeconfigPath: text(flags.kubeconfig),
    context: text(flags.context),
    temporalAddress: text(flags['temporal-address']),
    temporalNamespace: text(flags['temporal-namespace']),
    listen: read<ControllerConfig['listen']>(LISTEN),
    metricsMode: read<MetricsMode>(METRICS_MODE),
    identity: read<string>(IDENTITY) || env.POD_NAME || `${hostname()}-${process.pid}`,
    podRevision: env.POD_REVISION ?? '',
    namespaces: namespaces.length > 0 ? namespaces : undefined,
    leaderElectionNamespace: read<string>(LEADER_ELECTION_NAMESPACE),
    leaseSeconds: read<number>(LEASE_SECONDS),
    outageAfterMs: read<number>(OUTAGE_AFTER) * 1_000,
    maxDrainMs: readMaxDrainMs(read),
    kubeProxySyncSeconds: read<number>(KUBE_PROXY_SYNC),
    resultValidMs: readResultValidMs(read),
    logLevel: read<LogLevel>(LOG_LEVEL),
    writes: { qps: read<number>(WRITE_QPS), burst: read<number>(WRITE_BURST) },
    slots: { observe: read<number>(OBSERVE_SLOTS), move: read<number>(MOVE_SLOTS), hooks: read<number>(HOOK_SLOTS) },
    hooks: readHookConfig(read),
    busyboxImage: read<string>(BUSYBOX_IMAGE),
    agonesSdk: agonesSdk.image === '' ? undefined : agonesSdk,
    listName: agonesSdk.listName,
    resticImage: restic.agentImage === '' ? undefined : { ...restic, isOwn: true },
    cachedWorkflows: read<number>(CACHED),
    registerSearchAttributes: read<boolean>(REGISTER),
    hasBuiltInTemporal: read<boolean>(BUILT_IN_TEMPORAL),
    admissionSecret: read<string>(ADMISSION_SECRET),
    hasWebhooks: env.HOLDFAST_WEBHOOKS === 'true',
    hasBudget: env.HOLDFAST_DISRUPTION_BUDGET !== 'false',
    hasEvictionWebhook: env.HOLDFAST_EVICTION_WEBHOOK === 'true',
    trialVolumeSize: env.HOLDFAST_TRIAL_VOLUME_SIZE ?? '',
    allocatorNamespaces: (env.HOLDFAST_ALLOCATOR_CLIENTS ?? '').split(',').filter(Boolean),
    allocatorHosts: (env.HOLDFAST_ALLOCATOR_HOSTS ?? '').split(',').filter(Boolean),
    allocationApiPort: Number(env.HOLDFAST_ALLOCATION_API_PORT ?? 0),
    vms: readVmConfig(read),
    deployments,
    admission: readAdmissionConfig(read),
  };
}

export interface AdmissionProcessConfig
  extends Pick<
    ControllerConfig,
    | 'kubeconfigPath'
    | 'context'
    | 'temporalNamespace'
    | 'listen'
    | 'identity'
    | 'logLevel'
    | 'namespaces'
    | 'leaderElectionNamespace'
    | 'hooks'
  > {
  admission: AdmissionConfig;
}

export const ADMISSION_PROCESS_SETTINGS: readonly Setting[] = [
  LISTEN,
  NAMESPACES,
  LEADER_ELECTION_NAMESPACE,
  LOG_LEVEL,
  ...ADMISSION_SETTINGS,
  ...GUARD_SETTINGS,
];

/** @throws UserFacingError with exit code 2 that names the invalid or missing flag. */
export function readAdmissionProcessConfig(flags: Flags, env: Environment): AdmissionProcessConfig {
  const { admission, temporalNamespace = env.TEMPORAL_NAMESPACE, ...config } = readConfig(flags, env);
  if (admission === undefined) throw new UserFacingError('--admission-plugins is required', { exitCode: 2 });
  return { ...config, admission, temporalNamespace };
}

export function readSetting<T>({ flag, env: variable, fallback, schema }: Setting, flags: Flags, env: Environment): T {
  const fromFlag = flags[flag.slice(2)];
  const isFromFlag = fromFlag !== undefined;
  const value = isFromFlag ? String(fromFlag) : env[variable] || fallback;
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data as T;
  const reason = parsed.error.issues[0]?.message ?? 'is invalid';
  throw new UserFacingError(`${isFromFlag ? flag : variable} is "${value}": ${reason}`, { exitCode: 2 });
}

const text = (value: string | boolean | undefined) => (typeof value === 'string' && value !== '' ? value : undefined);
