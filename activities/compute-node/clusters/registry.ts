/** Keeps one connection per ComputeCluster, and one to the controller's own cluster. */

import type { Cause } from '../../../core/cause.ts';
import { RESTORE_ANNOTATION } from '../../../core/compute-node/names.ts';
import type { VmObservation } from '../../../core/compute-node/observation.ts';
import type { ClusterInventory } from '../../../core/compute-node/placement/types.ts';
import type { Allocation } from '../../../crds/compute/allocation.ts';
import type { ComputeCluster } from '../../../crds/compute/compute-cluster.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { InvalidKubeconfigError } from '../../../kubernetes/inline-kubeconfig.ts';
import { KubeconfigFollower } from '../../../kubernetes/kubeconfig-follower.ts';
import type { Unsubscribe } from '../../../kubernetes/listeners.ts';
import { namespaces } from '../../../kubernetes/resource-types.ts';
import { MissingSecretError, type SecretKeyRef } from '../../../kubernetes/secret-key.ts';
import type { StoreReader } from '../../../kubernetes/store-reader.ts';
import type { Logger } from '../../ports.ts';
import { describeMissingSecret } from '../secrets.ts';
import { ClusterConnection } from './connection.ts';

interface RegistryOptions {
  client: KubernetesClient;
  computeClusters: StoreReader<ComputeCluster>;
  createClient(kubeconfigText: string): KubernetesClient;
  /** Called for each new connection, before its caches fill. */
  onConnection(connection: ClusterConnection): void;
  unreachableAfterMs: number;
  servedNamespaces: readonly string[] | undefined;
  log: Logger;
}

export type ClusterAccess =
  { kind: 'connected'; connection: ClusterConnection } | Extract<VmObservation, { kind: 'stale' | 'unreachable' }>;

/** A cluster that placement considers, without its nodes. */
export type ClusterEntry = Omit<ClusterInventory, 'uid' | 'isReachable' | 'nodes' | 'storage'> & {
  connection?: ClusterConnection;
};

type Member = KubeconfigFollower<ClusterConnection, Cause>;

export const LOCAL_CLUSTER = 'local';
const FIELD = 'spec.kubeconfigSecretRef';

export class ClusterRegistry {
  readonly #options: RegistryOptions;
  readonly #local: ClusterConnection;
  readonly #members = new Map<string, Member>();
  readonly #unsubscribe: Unsubscribe;
  /** Resolves once every removed member has closed its connection. */
  #closed: Promise<unknown> = Promise.resolve();

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#local = this.#connect(options.client, options.servedNamespaces);
    for (const { metadata, spec } of options.computeClusters.list())
      this.#follow(metadata.name, spec.kubeconfigSecretRef);
    this.#unsubscribe = options.computeClusters.onChange((change) => {
      const { metadata, spec } = change.object;
      if (change.kind === 'modified' && change.previous.metadata.generation === metadata.generation) return;
      this.#follow(metadata.name, change.kind === 'deleted' ? undefined : spec.kubeconfigSecretRef);
    });
  }

  /** Identifies the controller's own cluster. Undefined until that has responded. */
  get localUid(): string | undefined {
    return this.#local.uid;
  }

  async readLocalUid(): Promise<string> {
    return this.localUid ?? (await this.#options.client.get(namespaces, { name: 'kube-system' })).metadata.uid ?? '';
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

  /** Every cluster. The controller's own comes first, even if no ComputeCluster names it. */
  listAccess(): ClusterAccess[] {
    const members = this.#options.computeClusters.list().filter(({ spec }) => spec.kubeconfigSecretRef !== undefined);
    return [this.#access(LOCAL_CLUSTER, this.#local), ...members.map((cluster) => this.accessOf(cluster))];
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

  async stop(): Promise<void> {
    this.#unsubscribe();
    for (const name of this.#members.keys()) this.#follow(name, undefined);
    await Promise.all([this.#local.stop(), this.#closed]);
  }

  #follow(name: string, secret: SecretKeyRef | undefined): void {
    const member = this.#members.get(name);
    if (secret === undefined) {
      this.#members.delete(name);
      if (member !== undefined) this.#closed = Promise.all([this.#closed, member.stop()]);
    } else if (member === undefined) this.#members.set(name, this.#createMember(name, secret));
    else member.follow(secret);
  }

  #createMember(name: string, secret: SecretKeyRef): Member {
    const { client, createClient, log } = this.#options;
    return new KubeconfigFollower(secret, {
      client,
      createClient,
      connect: (remote) => this.#connect(remote),
      classifyError: (error) => {
        // A refusal can be brief, as while a Role is replaced, and says nothing about an open connection.
        const isConnected = this.#members.get(name)?.connection !== undefined;
        const problem = isConnected && isApiError(error) ? undefined : toProblem(error);
        if (problem === undefined)
          log.warn({ cluster: name, problem: String(error) }, 'failed to read a kubeconfig Secret; retrying');
        return problem && { problem };
      },
    });
  }

  #connect(client: KubernetesClient, watched?: readonly string[]): ClusterConnection {
    const connection = new ClusterConnection(client, { served: this.#options.servedNamespaces, watched });
    this.#options.onConnection(connection);
    return connection;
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
  if (error instanceof MissingSecretError) return describeMissingSecret(FIELD, error);
  if (isApiError(error, 'forbidden'))
    return {
      reason: 'SecretNotFound',
      message: `${FIELD}: the controller may not read this Secret. If Holdfast serves a list of namespaces, put it in the controller's namespace`,
    };
  if (!(error instanceof InvalidKubeconfigError)) return undefined;
  return { reason: 'InvalidKubeconfig', message: `${FIELD}: the kubeconfig is refused: ${error.message}` };
}
