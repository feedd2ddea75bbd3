/** Keeps one connection per ComputeCluster, and one to the controller's own cluster. */
import { RESTORE_ANNOTATION } from '../../../core/compute-node/names.ts';
import type { Cause, Observation } from '../../../core/compute-node/observation.ts';
import type { ClusterInventory } from '../../../core/compute-node/placement/types.ts';
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeCluster } from '../../../crds/compute/compute-cluster.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { InvalidKubeconfigError, sanitizeKubeconfig } from '../../../kubernetes/inline-kubeconfig.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import type { Logger } from '../../ports.ts';
import { StepError } from '../provider.ts';
import { readSecretValue } from '../secrets.ts';
import { ClusterConnection } from './connection.ts';

export interface RegistryOptions {
  client: KubernetesClient;
  computeClusters: StoreReader<ComputeCluster>;
  createClient(kubeconfigText: string): KubernetesClient;
  /** Called for each new connection, before its caches fill. */
  onConnection(connection: ClusterConnection): void;
  unreachableAfterMs: number;
  log: Logger;
}

export type ClusterAccess =
  | { kind: 'connected'; connection: ClusterConnection }
  | Extract<Observation, { kind: 'stale' | 'unreachable' }>;

/** A cluster that placement considers, without its nodes. */
export type ClusterEntry = Omit<ClusterInventory, 'uid' | 'isReachable' | 'nodes' | 'storage'> & {
  connection?: ClusterConnection;
};

type Member =
  | { kubeconfig: string; client: KubernetesClient; connection: ClusterConnection; problem?: undefined }
  | { problem: Cause; connection?: undefined };

const LOCAL_CLUSTER = 'local';
const FIELD = 'spec.kubeconfigSecretRef';
/** Secrets are polled, because watching them would need permission to list every Secret. */
const REFRESH_INTERVAL_MS = 10_000;

export class ClusterRegistry {
  readonly #options: RegistryOptions;
  readonly #local: ClusterConnection;
  readonly #members = new Map<string, Member>();
  readonly #running: Promise<void>;
  #changed = new AbortController();
  #isStopped = false;

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#local = this.#connect(options.client);
    this.#running = this.#run();
  }

  list(): ClusterEntry[] {
    const clusters = this.#options.computeClusters.list();
    if (clusters.length === 0)
      return [{ name: LOCAL_CLUSTER, labels: {}, cordoned: false, weight: 0, connection: this.#local }];
    return clusters.map((cluster) => {
      const { name, labels = {} } = cluster.metadata;
      return { ...cluster.spec, name, labels, connection: this.connectionOf(cluster) };
    });
  }

  connectionOf({ metadata, spec }: ComputeCluster): ClusterConnection | undefined {
    return spec.kubeconfigSecretRef === undefined ? this.#local : this.#members.get(metadata.name)?.connection;
  }

  accessOf(cluster: ComputeCluster): ClusterAccess {
    const problem = this.#members.get(cluster.metadata.name)?.problem;
    return problem === undefined
      ? this.#access(cluster.metadata.name, this.connectionOf(cluster))
      : { kind: 'unreachable', ...problem };
  }

  /** Matches by UID, so that a VM is never looked for, or created again, in another cluster that took the name. */
  find({ cluster: name, clusterUid }: Pick<Allocation, 'cluster' | 'clusterUid'>): ClusterAccess {
    const matches = [this.#local, ...[...this.#members.values()].map(({ connection }) => connection)].filter(
      (each) => each?.uid === clusterUid,
    );
    if (matches.length > 0) return this.#access(name, matches.find((each) => each?.isFresh()) ?? matches[0]);
    if (this.#local.uid === undefined) return { kind: 'stale' };
    const cluster = this.#options.computeClusters.get({ name });
    if (cluster === undefined && name === LOCAL_CLUSTER) return replaced(name, this.#local.uid);
    if (cluster === undefined)
      return { kind: 'unreachable', reason: 'ClusterNotFound', message: `ComputeCluster ${name} does not exist` };
    const access = this.accessOf(cluster);
    if (access.kind !== 'connected') return access.kind === 'stale' ? access : unreachable(name);
    return replaced(name, access.connection.uid);
  }

  #access(name: string, connection: ClusterConnection | undefined): ClusterAccess {
    if (connection?.isFresh()) return { kind: 'connected', connection };
    return (connection?.msSinceFresh() ?? 0) > this.#options.unreachableAfterMs ? unreachable(name) : { kind: 'stale' };
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#changed.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { computeClusters } = this.#options;
    const unsubscribe = computeClusters.onChange((change) => {
      if (change.kind !== 'modified' || change.previous.metadata.generation !== change.object.metadata.generation)
        this.#changed.abort();
    });
    while (!this.#isStopped) {
      this.#changed = new AbortController();
      const names = new Set([...this.#members.keys(), ...computeClusters.list().map(({ metadata }) => metadata.name)]);
      await Promise.all([...names].map((name) => this.#refresh(name)));
      await pause(REFRESH_INTERVAL_MS, this.#changed.signal);
    }
    unsubscribe();
    await Promise.all([this.#local.stop(), ...[...this.#members.keys()].map((name) => this.#replace(name, undefined))]);
  }

  async #refresh(name: string): Promise<void> {
    const { computeClusters, createClient, log } = this.#options;
    const ref = computeClusters.get({ name })?.spec.kubeconfigSecretRef;
    if (ref === undefined) return await this.#replace(name, undefined);
    try {
      const kubeconfig = sanitizeKubeconfig(await readSecretValue(this.#options.client, FIELD, ref));
      const current = this.#members.get(name);
      if (current?.connection !== undefined && current.kubeconfig === kubeconfig) return;
      const client = createClient(kubeconfig);
      await this.#replace(name, { kubeconfig, client, connection: this.#connect(client) });
    } catch (error) {
      const problem = toProblem(error);
      if (problem !== undefined) await this.#replace(name, { problem });
      else log.warn({ cluster: name, problem: String(error) }, 'failed to read a kubeconfig Secret; retrying');
    }
  }

  #connect(client: KubernetesClient): ClusterConnection {
    const connection = new ClusterConnection(client);
    this.#options.onConnection(connection);
    return connection;
  }

  async #replace(name: string, member: Member | undefined): Promise<void> {
    const old = this.#members.get(name);
    if (member === undefined) this.#members.delete(name);
    else this.#members.set(name, member);
    if (old?.connection === undefined) return;
    await old.connection.stop();
    await old.client.close();
  }
}

/** The message omits the error, which differs between replicas and is not for the VM's owner to read. */
const unreachable = (name: string): ClusterAccess => ({
  kind: 'unreachable',
  reason: 'ClusterUnreachable',
  message: `Cluster ${name} is unreachable`,
});

const replaced = (name: string, successorUid: string | undefined): ClusterAccess => ({
  kind: 'unreachable',
  reason: 'ClusterNotFound',
  message: `The name ${name} now refers to a different cluster. If that replaces the old one, which no longer runs the VM, annotate the ComputeNode with ${RESTORE_ANNOTATION}=${successorUid}`,
  successorUid,
});

function toProblem(error: unknown): Cause | undefined {
  if (error instanceof StepError) return { reason: error.reason, message: error.message };
  if (!(error instanceof InvalidKubeconfigError)) return undefined;
  return { reason: 'InvalidKubeconfig', message: `${FIELD}: the kubeconfig is refused: ${error.message}` };
}
