/** Types shared by the metric providers. */
import type { Conditions } from '../../../core/hooks/condition.ts';
import type { Value } from '../../../core/hooks/expression/syntax.ts';
import type { ProviderPolicy } from '../../../core/hooks/provider-policy.ts';
import type { SecretKey } from '../../../crds/credentials.ts';
import type { KubernetesObject, ObjectMeta } from '../../../crds/kubernetes.ts';
import type { Dialect } from '../../../crds/metric.ts';
import type { JobProvider } from '../../../crds/provider.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import type { GuardReader } from '../../guards/read.ts';
import type { QueryPlayers } from '../../players/types.ts';
import type { Logger, Stores } from '../../ports.ts';
import type { HookAgents } from '../http/agents.ts';
import type { Logins } from '../logins.ts';
import type { PodHistories } from '../pod-histories.ts';

/**
 * - `value`: evaluated by the conditions. `displayValue` replaces it in the status; `note` extends the message.
 * - `phase`: decided by the provider. Conditions are not evaluated.
 * - `pending`: still running externally, so poll after `againInMs`. `startedAt` is set once it has started.
 */
export type ProviderResult =
  | { value: Value; displayValue?: string; note?: string }
  | {
      phase: 'Successful' | 'Failed' | 'Inconclusive' | 'Error';
      message?: string;
      displayValue?: string;
      exitCode?: number;
      startedAt?: string;
    }
  | { pending: string; againInMs: number; startedAt?: string; unschedulable?: true };

/** A measurement could not be taken. `field` is the path of the responsible field, relative to the metric. */
export class ProviderError extends Error {
  override readonly name = 'ProviderError';
  readonly field: string;

  constructor(field: string, message: string) {
    super(message);
    this.field = field;
  }

  /** The message of the measurement. */
  describe(): string {
    return `${this.field}: ${this.message}`;
  }
}

export interface MeasuredRun {
  namespace: string;
  name: string;
  uid: string;
  /** Set if the run is a lifecycle hook of a pod. */
  podUid: string | undefined;
  /** Set if the run precedes a stop of that pod: since when the stop has been waiting. */
  waitingSinceMs?: number;
  /** The addresses and namespaces that the editor of a workload has set. */
  unverifiedArguments?: readonly string[];
  /** Leads to the canary's pods, if the run belongs to a rollout. */
  metadata?: ObjectMeta;
}

/** Reads Secrets in the run's namespace and redacts their values from the measurement's output. */
export interface SecretValues {
  /** @throws ProviderError that names `field` and the Secret, but never its content. */
  read(field: string, key: SecretKey): Promise<string>;
  /** Like `read`, but prefers the value from before a rotation: the Secret's, or else the one with which the game started. */
  readPrevious(field: string, key: SecretKey): Promise<string>;
  /** Registers all values of a Secret for redaction. Skips a Secret that cannot be read. */
  maskAll(secretName: string): Promise<void>;
  /** Registers a derived value for redaction, such as encoded Basic credentials. */
  mask(text: string): void;
  /** Masks all registered values in `text`. Call this before truncating. */
  readonly redact: (text: string) => string;
}

/** Dependencies shared by all providers in the process. */
export interface ProviderPorts extends Pick<GuardReader, 'guards'> {
  /** Epoch milliseconds. */
  nowMs: () => number;
  log: Pick<Logger, 'warn'>;
  agents: HookAgents;
  logins: Logins;
  /** OAuth 2.0 access tokens, by namespace and credentials. */
  tokens: Map<string, { untilMs: number; token: Promise<{ access_token: string }> }>;
  players: { query: QueryPlayers };
  /** Without them, no pod has a workload. */
  stores?: Pick<Stores, 'pods' | 'gameDeployments' | 'gameStatefulSets'> &
    Partial<Pick<Stores, 'controllerRevisions' | 'hookRuns'>>;
  /** Without them, a canary has only the pods that exist. */
  podHistories?: Pick<PodHistories, 'read'>;
  client: Pick<KubernetesClient, 'get' | 'list' | 'create' | 'patch' | 'delete' | 'readLog' | 'exec'>;
  /** Kinds other than Pod that the `kubernetes` provider may read and patch, keyed by `group/version/Kind`. */
  kinds: ReadonlyMap<string, ResourceType>;
  providerPolicy?: ProviderPolicy;
  /** For metrics that do not set one. */
  defaultDialect?: Dialect;
}

export interface ProviderContext {
  ports: ProviderPorts;
  run: MeasuredRun;
  args: ReadonlyMap<string, string>;
  metricName: string;
  dialect?: Dialect;
  conditions?: Conditions;
  /** The 1-based sequence number of this measurement within its metric. */
  number: number;
  /** Start time from the HookRun status, if this measurement is already running externally. */
  begunAt: string | undefined;
  secrets: SecretValues;
  /** An aborted measurement is not counted. */
  signal: AbortSignal;
}

/**
 * Takes or polls one measurement.
 * @throws ProviderError if it cannot be taken, or the abort reason.
 */
export type MeasureProvider<P> = (provider: P, context: ProviderContext) => Promise<ProviderResult>;

/** The fields of a batch/v1 Job that the `job` provider uses. */
export interface Job extends KubernetesObject {
  spec: JobProvider['spec'];
  status?: {
    startTime?: string;
    active?: number;
    failed?: number;
    conditions?: { type: string; status: string; reason?: string; message?: string }[];
  };
}
