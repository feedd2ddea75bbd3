/**
 * Applies the planner's actions to Kubernetes. Every write has a precondition, and returns only when the cache shows it,
 * so the next plan cannot use the same budget twice.
 */

import { findNewReplicaSet } from '../../core/deployment/find-new-replica-set.ts';
import { ROLLBACK_ANNOTATION } from '../../core/deployment/replica-sets.ts';
import type { DeploymentAction, DeploymentInput, KeyChanges, ReplicaSetUpdate } from '../../core/deployment/types.ts';
import { readDeploymentWaiting } from '../../core/deployment/waiting.ts';
import { annotateRolloutEvent } from '../../core/notifier/event-facts.ts';
import { isTerminal, isTerminating } from '../../core/pods/predicates.ts';
import type { EventNote } from '../../core/util/events.ts';
import { formatLabelSelector } from '../../core/util/label-selector.ts';
import { controllerReferenceTo, hasController, isControlledBy } from '../../core/util/ownership.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import { DEPLOYMENT_LABEL } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { type JsonPatchOperation, mergePatch } from '../../kubernetes/patches.ts';
import {
  deployments,
  hookRuns,
  imageLoaders,
  podDisruptionBudgets,
  pods,
  type ResourceType,
  replicaSets,
  services,
} from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { FENCE_WAIT_MS } from '../workload/store-fence.ts';
import { cachedBudgetsOf, cachedServicesOf, type DeploymentPorts } from './ports.ts';
import { patchStatus } from './status.ts';
import { TrafficWriter } from './traffic.ts';

export type SignalAction = Extract<DeploymentAction, { type: `${string}-rollout` | `send-${string}` }>;
type WriteAction = Exclude<DeploymentAction, SignalAction>;
type ActionOf<T> = Extract<WriteAction, { type: T }>;
type Obstacle = DeploymentInput['obstacle'];

export class DeploymentWriter {
  /** Describes each change of a ReplicaSet's size or a route's weights. */
  readonly changes: string[] = [];
  readonly #ports: DeploymentPorts;
  readonly #signal: AbortSignal;

  constructor(ports: DeploymentPorts, signal: AbortSignal) {
    this.#ports = ports;
    this.#signal = signal;
  }

  /** Waits for the caches to show what earlier attempts, other replicas and the native controller have written. */
  async catchUp(ref: { namespace?: string; name: string }): Promise<Deployment | undefined> {
    const { client } = this.#ports;
    const signal = this.#signal;
    const deployment = await findObject(client, deployments, ref, { signal });
    if (deployment === undefined) return undefined;
    const labelSelector = formatLabelSelector(deployment.spec.selector);
    const { items } = await client.list(replicaSets, { namespace: ref.namespace, labelSelector, signal });
    await this.waitForCache(this.#ports.deployments, deployment);
    for (const set of items) await this.waitForCache(this.#ports.replicaSets, set);
    const labeled = { namespace: ref.namespace, labelSelector: `${DEPLOYMENT_LABEL}=${ref.name}`, signal };
    if (cachedServicesOf(this.#ports, deployment).length > 0)
      for (const service of (await client.list(services, labeled)).items)
        await this.waitForCache(this.#ports.services, service);
    if (cachedBudgetsOf(this.#ports, deployment).length > 0)
      for (const budget of (await client.list(podDisruptionBudgets, labeled)).items)
        await this.waitForCache(this.#ports.budgets, budget);
    return deployment;
  }

  /** @throws Error (retryable) if the watch has stalled. */
  async waitForCache<T extends KubernetesObject>(
    store: StoreReader<T>,
    { kind, metadata }: KubernetesObject,
  ): Promise<void> {
    const options = { timeoutMs: FENCE_WAIT_MS, signal: this.#signal };
    if (!(await store.in(metadata.namespace).whenReached(metadata.resourceVersion ?? '0', options)))
      throw new Error(`the cache does not show ${kind} ${metadata.name} yet`);
  }

  /** Returns what prevents the action, if anything. @throws ApiError if it is out of date, or on a transient error. */
  async apply(deployment: Deployment, action: WriteAction): Promise<Obstacle> {
    if ('afterOldPods' in action && (await this.#hasRunningPods(deployment, action.afterOldPods ?? [])))
      return { reason: 'OldPodsRunning', message: 'Pods of the previous revision are still running' };
    try {
      await this.#write(deployment, action);
      return undefined;
    } catch (error) {
      if (action.type === 'write-status' || !isApiError(error, 'forbidden', 'invalid', 'badRequest')) throw error;
      return action.type === 'create'
        ? {
            reason: 'ReplicaSetCreateError',
            message: `Failed to create ReplicaSet ${action.set.metadata.name}: ${error.message}`,
          }
        : { reason: 'WriteRejected', message: error.message };
    }
  }

  async #write(deployment: Deployment, action: WriteAction): Promise<void> {
    const ports = this.#ports;
    switch (action.type) {
      case 'adopt':
      case 'orphan':
        return await this.#claim(deployment, action.set);
      case 'create':
        return await this.#create(deployment, action.set);
      case 'update':
        for (const update of action.updates) if (!(await this.#update(deployment, update))) break;
        return;
      case 'delete':
        return await this.#delete(replicaSets, ports.replicaSets, action.set);
      case 'roll-back':
        return await this.#rollBack(deployment, action);
      case 'write-status':
        await this.waitForCache(ports.deployments, await patchStatus(ports, deployment, action, this.#signal));
        for (const event of action.events) this.#recordTransition({ ...deployment, status: action.status }, event);
        return;
      case 'create-image-loader':
        return await this.waitForCache(
          ports.imageLoaders,
          await ports.client.create(imageLoaders, action.loader, { signal: this.#signal }),
        );
      case 'set-weights':
      case 'set-selectors':
      case 'disown': {
        const change = await new TrafficWriter(ports, this, this.#signal).apply(deployment, action);
        if (change !== undefined) this.changes.push(change);
        return;
      }
      case 'delete-dependent':
        return action.object.kind === hookRuns.kind
          ? await this.#delete(hookRuns, ports.hookRuns, action.object)
          : await this.#delete(imageLoaders, ports.imageLoaders, action.object);
    }
  }

  /** Terminating pods count, because the point of Recreate is that two revisions never run at once. */
  async #hasRunningPods({ metadata: { namespace }, spec }: Deployment, sets: ReplicaSet[]): Promise<boolean> {
    if (sets.length === 0) return false;
    const labelSelector = formatLabelSelector(spec.selector);
    const { items } = await this.#ports.client.list(pods, { namespace, labelSelector, signal: this.#signal });
    return items.some((pod) => !isTerminal(pod) && sets.some(({ metadata }) => isControlledBy(pod, metadata)));
  }

  /** The cache may have missed the Deployment's deletion, and adopting would then get the ReplicaSet deleted too. */
  async #claim(deployment: Deployment, set: ReplicaSet): Promise<void> {
    const { client } = this.#ports;
    const signal = this.#signal;
    const { uid } = deployment.metadata;
    const current = await client.get(deployments, deployment.metadata, { signal });
    if (current.metadata.uid !== uid || isTerminating(current))
      return await this.waitForCache(this.#ports.deployments, current);
    const others = (set.metadata.ownerReferences ?? []).filter((owner) => owner.uid !== uid);
    const ownerReferences = hasController(set) ? others : [...others, controllerReferenceTo(deployment)];
    const patch = mergePatch(set.metadata, { metadata: { ownerReferences } });
    await this.waitForCache(this.#ports.replicaSets, await client.patch(replicaSets, set.metadata, patch, { signal }));
  }

  async #create(deployment: Deployment, set: ReplicaSet): Promise<void> {
    const ports = this.#ports;
    const signal = this.#signal;
    try {
      const created = await ports.client.create(replicaSets, set, { signal });
      this.#recordScaling(deployment, set, 0, set.spec.replicas);
      return await this.waitForCache(ports.replicaSets, created);
    } catch (error) {
      if (!isApiError(error, 'alreadyExists')) throw error;
    }
    const found = await ports.client.get(replicaSets, set.metadata, { signal });
    if (isControlledBy(found, deployment.metadata) && findNewReplicaSet(deployment, [found]))
      return await this.waitForCache(ports.replicaSets, found);
    const status = { ...deployment.status, collisionCount: (deployment.status?.collisionCount ?? 0) + 1 };
    await this.waitForCache(ports.deployments, await patchStatus(ports, deployment, { status }, signal));
  }

  /**
   * Returns false if the ReplicaSet's spec has changed. The precondition is the generation, because the resourceVersion
   * changes with every pod.
   */
  async #update(deployment: Deployment, { set, annotations, labels, ...spec }: ReplicaSetUpdate): Promise<boolean> {
    const { client, replicaSets: store } = this.#ports;
    const signal = this.#signal;
    const { uid, generation } = set.metadata;
    const operations: JsonPatchOperation[] = [
      { op: 'test', path: '/metadata/uid', value: uid },
      { op: 'test', path: '/metadata/generation', value: generation },
      ...keyOperations(set, 'annotations', annotations),
      ...keyOperations(set, 'labels', labels),
      ...Object.entries(spec).map(([field, value]) => ({ op: 'add', path: `/spec/${field}`, value }) as const),
    ];
    try {
      const updated = await client.patch(replicaSets, set.metadata, { kind: 'json', operations }, { signal });
      this.#recordScaling(deployment, set, set.spec.replicas, updated.spec.replicas);
      await this.waitForCache(store, updated);
      return true;
    } catch (error) {
      // A failed test looks like any other invalid patch.
      const current = isApiError(error, 'invalid') ? await client.get(replicaSets, set.metadata, { signal }) : set;
      if (current.metadata.resourceVersion === set.metadata.resourceVersion) throw error;
      await this.waitForCache(store, current);
      return false;
    }
  }

  async #delete<T extends KubernetesObject>(
    type: ResourceType<T>,
    store: StoreReader<T>,
    { metadata }: KubernetesObject,
  ): Promise<void> {
    const { uid = '', resourceVersion } = metadata;
    const signal = this.#signal;
    await this.#ports.client.delete(type, metadata, { uid, resourceVersion, signal });
    const hasChanged = (): boolean =>
      store.in(metadata.namespace).getByUid(uid)?.metadata.resourceVersion !== resourceVersion;
    await store.waitFor(hasChanged, { timeoutMs: FENCE_WAIT_MS, signal });
  }

  async #rollBack(deployment: Deployment, { template, annotations, event }: ActionOf<'roll-back'>): Promise<void> {
    const operations: JsonPatchOperation[] = [
      { op: 'replace', path: '/metadata/resourceVersion', value: deployment.metadata.resourceVersion },
      ...keyOperations(deployment, 'annotations', { ...annotations, [ROLLBACK_ANNOTATION]: null }),
      ...(template ? [{ op: 'replace', path: '/spec/template', value: template } as const] : []),
    ];
    const patch = { kind: 'json', operations } as const;
    const patched = await this.#ports.client.patch(deployments, deployment.metadata, patch, { signal: this.#signal });
    this.#record(deployment, event);
    await this.waitForCache(this.#ports.deployments, patched);
  }

  #recordScaling(deployment: Deployment, { metadata }: ReplicaSet, from: number, to: number): void {
    if (from === to) return;
    const message = `Scaled ${to > from ? 'up' : 'down'} replica set ${metadata.name} from ${from} to ${to}`;
    this.changes.push(message);
    this.#record(deployment, { type: 'Normal', reason: 'ScalingReplicaSet', message });
  }

  #recordTransition(deployment: Deployment, event: EventNote): void {
    const annotations = annotateRolloutEvent(
      { ...deployment.status, ...readDeploymentWaiting(deployment) },
      event.message,
    );
    recordEvent(this.#ports.recorder, deployment, 'Sync', { ...event, annotations });
  }

  #record(deployment: Deployment, event: EventNote): void {
    recordEvent(this.#ports.recorder, deployment, 'Sync', event);
  }
}

function keyOperations(
  { metadata }: KubernetesObject,
  field: 'annotations' | 'labels',
  changes: KeyChanges = {},
): JsonPatchOperation[] {
  const operations = Object.entries(changes).flatMap(([key, value]): JsonPatchOperation[] => {
    // Keys cannot contain a tilde.
    const path = `/metadata/${field}/${key.replace('/', '~1')}`;
    if (value !== null) return [{ op: 'add', path, value }];
    return metadata[field]?.[key] === undefined ? [] : [{ op: 'remove', path }];
  });
  return metadata[field] === undefined && operations.length > 0
    ? [{ op: 'add', path: `/metadata/${field}`, value: {} }, ...operations]
    : operations;
}
