/** Reduces the watch events of all clusters to the changes that can affect a ComputeNode. */

import type { ClusterCache } from '../../activities/compute-node/clusters/cache.ts';
import type { Logger } from '../../activities/ports.ts';
import { choiceOf } from '../../core/compute-node/disks/take-back.ts';
import { drainedAtOf } from '../../core/compute-node/migration/node-hold.ts';
import { hasMigrationBegun, isUndecided, otherSideOf } from '../../core/compute-node/migration/record.ts';
import { NAME_LABEL } from '../../core/compute-node/names.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { isNodeReady, isTerminating } from '../../core/pods/predicates.ts';
import { BACKUP_LABEL } from '../../core/restic/names.ts';
import { REPOSITORY_LABEL, RESTORES_LABEL } from '../../core/restic/protocol.ts';
import { hasReadyCondition } from '../../core/util/conditions.ts';
import type { ComputeBackupRepository } from '../../crds/compute/compute-backup-repository.ts';
import type { ComputeCluster } from '../../crds/compute/compute-cluster.ts';
import type { ComputeDisk } from '../../crds/compute/compute-disk.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { Listeners, type Unsubscribe } from '../../kubernetes/listeners.ts';
import type { ObjectRef } from '../../kubernetes/resource-types.ts';
import type { StoreChange, StoreReader } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';

export type VmChange =
  /** A ComputeNodeBackup or its pod has changed, or is gone. */
  | { kind: 'backup'; backup: ObjectRef }
  /** A ComputeBackupRepository or any of its restic pods has changed, or is gone. */
  | { kind: 'repository'; repository: ObjectRef }
  /** The ComputeNode, its pod or its budget has changed, or the ComputeNode is gone. */
  | { kind: 'modified' | 'pods' | 'deleted'; vm: ObjectRef }
  /** The PodDisruptionBudgets of the namespace may have room now. */
  | { kind: 'budgets'; namespace: string | undefined }
  /** A cluster, a node, a disk or the free capacity has changed, which can affect any VM. */
  | { kind: 'inventory' };

const TOPIC = 'changes';

const describeReplica = (vm: ComputeNode): string =>
  `${hasReadyCondition(vm)} ${hasMigrationBegun(vm)} ${vm.status?.proposedPlacement?.node}`;

export class VmChanges {
  readonly #listeners: Listeners<VmChange>;

  constructor(
    computeNodes: StoreReader<ComputeNode>,
    computeClusters: StoreReader<ComputeCluster>,
    computeDisks: StoreReader<ComputeDisk>,
    log: Logger,
  ) {
    this.#listeners = new Listeners((error) =>
      log.warn({ problem: formatErrorLine(error) }, 'store event handler failed'),
    );
    computeNodes.onChange((change) => {
      this.#listeners.emit(TOPIC, {
        kind: change.kind === 'deleted' ? 'deleted' : 'modified',
        vm: change.object.metadata,
      });
      if (change.kind === 'modified' && choiceOf(change.previous) !== choiceOf(change.object))
        this.#listeners.emit(TOPIC, { kind: 'inventory' });
      if (change.kind === 'deleted') this.#listeners.emit(TOPIC, { kind: 'inventory' });
      if (hasChanged(change, describeReplica)) this.#emitBudgets(change.object);
    });
    // A migration that ends frees a turn, and the resources of its other side.
    this.#followInventory(
      computeNodes,
      ({ status }) => otherSideOf(status?.migration) && isUndecided(status?.migration),
    );
    this.#followInventory(computeClusters, ({ metadata }) => [metadata.generation, metadata.labels]);
    // A new VM may wait for a kept disk of its name.
    computeDisks.onChange(() => this.#listeners.emit(TOPIC, { kind: 'inventory' }));
  }

  followBackups(backups: StoreReader<ComputeNodeBackup>): void {
    backups.onChange(({ object }) => this.#listeners.emit(TOPIC, { kind: 'backup', backup: object.metadata }));
    // A VM that is not placed yet waits for the backup of its spec.image.
    this.#followInventory(backups, ({ status }) => status?.phase);
  }

  followRepositories(repositories: StoreReader<ComputeBackupRepository>): void {
    repositories.onChange(({ object }) =>
      this.#listeners.emit(TOPIC, { kind: 'repository', repository: object.metadata }),
    );
  }

  follow({ nodes, pods, budgets, userBudgets, storage }: ClusterCache): void {
    this.#followInventory(nodes, (node) => [isNodeReady(node), node.spec, node.metadata.labels]);
    this.#followInventory(pods, (pod) => pod.runtime ?? pod.failedNodeAgent ?? drainedAtOf(pod));
    this.#followInventory(storage.claims, ({ metadata, spec, status }) => [
      isTerminating({ metadata }),
      metadata.labels,
      spec,
      status,
    ]);
    pods.onChange((change) => {
      const { kind, object } = change;
      this.#emitForOwner(object);
      if (userBudgets.in(object.metadata.namespace).list().length > 0 && hasChanged(change, hasReadyCondition))
        this.#emitBudgets(object);
      if (kind === 'deleted' && object.mountedDisks?.length) this.#listeners.emit(TOPIC, { kind: 'inventory' });
    });
    budgets.onChange(({ object }) => this.#emitForOwner(object));
    userBudgets.onChange(({ object }) => this.#emitBudgets(object));
  }

  #emitBudgets({ metadata: { namespace } }: KubernetesObject): void {
    this.#listeners.emit(TOPIC, { kind: 'budgets', namespace });
  }

  #emitForOwner({ metadata: { namespace, labels } }: KubernetesObject): void {
    const name = labels?.[NAME_LABEL] ?? labels?.[RESTORES_LABEL];
    if (name !== undefined) this.#listeners.emit(TOPIC, { kind: 'pods', vm: { namespace, name } });
    const backup = labels?.[BACKUP_LABEL];
    if (backup !== undefined) this.#listeners.emit(TOPIC, { kind: 'backup', backup: { namespace, name: backup } });
    const repository = labels?.[REPOSITORY_LABEL];
    if (repository !== undefined)
      this.#listeners.emit(TOPIC, { kind: 'repository', repository: { namespace, name: repository } });
  }

  listen(listener: (change: VmChange) => void): Unsubscribe {
    return this.#listeners.add(TOPIC, listener);
  }

  #followInventory<T>(
    store: { onChange(listener: (change: StoreChange<T>) => void): Unsubscribe },
    project: (object: T) => unknown,
  ): void {
    store.onChange((change) => {
      const before = change.kind === 'modified' ? project(change.previous) : undefined;
      if (JSON.stringify(before) !== JSON.stringify(project(change.object)))
        this.#listeners.emit(TOPIC, { kind: 'inventory' });
    });
  }
}
