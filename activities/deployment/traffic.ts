/** Writes the weights of routes and the selectors of Services. Each write returns once the cache shows it. */
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { isPinnedTo } from '../../core/deployment/traffic/selectors.ts';
import { listAbandonedServices } from '../../core/deployment/traffic/writes.ts';
import type { DeploymentInput, TrafficAction } from '../../core/deployment/types.ts';
import { type ManagedFieldsEntry, managedFieldsOf } from '../../core/util/managed-fields.ts';
import { isControlledBy } from '../../core/util/ownership.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { Route, Service } from '../../crds/gateway.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { FIELD_MANAGER } from '../../kubernetes/client.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import type { JsonPatchOperation } from '../../kubernetes/patches.ts';
import { deployments, type ResourceType, routeTypes, services } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { DeploymentPorts } from './ports.ts';

type Target = Service | Route;

interface CacheWaiter {
  waitForCache<T extends KubernetesObject>(store: StoreReader<T>, object: KubernetesObject): Promise<void>;
}

export const isOwnEntry = ({ manager }: ManagedFieldsEntry): boolean => manager === FIELD_MANAGER;

const isRoute = (object: Target): object is Route => object.kind === 'HTTPRoute' || object.kind === 'GRPCRoute';

export class TrafficWriter {
  readonly #ports: DeploymentPorts;
  readonly #caches: CacheWaiter;
  readonly #signal: AbortSignal;

  constructor(ports: DeploymentPorts, caches: CacheWaiter, signal: AbortSignal) {
    this.#ports = ports;
    this.#caches = caches;
    this.#signal = signal;
  }

  /** Returns a line for the audit trail, if a weight was written. @throws ApiError. */
  async apply(deployment: Deployment, action: TrafficAction): Promise<string | undefined> {
    if (action.type === 'disown') {
      const object = action.object as Target;
      await this.#disown(await this.#ports.client.get(this.#typeOf(object), object.metadata, { signal: this.#signal }));
      return undefined;
    }
    // A lower weight is safe at any time, and must be quick.
    const needsCheck = action.type === 'set-selectors' || !action.isLowering;
    if (needsCheck && !(await this.#isCurrent(deployment))) return undefined;
    if (action.type === 'set-weights') {
      const writes = [action, ...action.others].map((write) => this.#setWeights(deployment, { ...action, ...write }));
      await Promise.allSettled(writes);
      return (await Promise.all(writes)).join('; ');
    }
    for (const { object, selector: value } of action.selections)
      await this.#disown(await this.#patch(object as Service, [{ op: 'add', path: '/spec/selector', value }]));
    return undefined;
  }

  /** Unpins the Services that `listAbandonedServices` names, if they select a revision of this Deployment. */
  async unpinAbandoned(input: DeploymentInput): Promise<void> {
    const { namespace, uid } = input.deployment.metadata;
    for (const name of listAbandonedServices(input)) {
      const service = await findObject(this.#ports.client, services, { namespace, name }, { signal: this.#signal });
      const isOurs = input.replicaSets.some((set) => isControlledBy(set, uid) && isPinnedTo(service, set));
      if (service === undefined || !isOurs) continue;
      await this.#removeOwnEntry(await this.#patch(service, [{ op: 'remove', path: `/spec/selector/${HASH_LABEL}` }]));
    }
  }

  /** The leader and an activity both write, and one of them may not have seen an abort or a new rollout yet. */
  async #isCurrent({ metadata }: Deployment): Promise<boolean> {
    const current = await this.#ports.client.get(deployments, metadata, { signal: this.#signal });
    await this.#caches.waitForCache(this.#ports.deployments, current);
    return current.metadata.resourceVersion === metadata.resourceVersion;
  }

  async #setWeights(deployment: Deployment, action: Extract<TrafficAction, { type: 'set-weights' }>): Promise<string> {
    const { route, changes, percent, isReset } = action;
    const operations = changes.map(
      ({ rule, backend, weight: value }): JsonPatchOperation => ({
        op: 'add',
        path: `/spec/rules/${rule}/backendRefs/${backend}/weight`,
        value,
      }),
    );
    const patched = await this.#patch(route, operations);
    const message = `Set the canary's weight in ${route.kind} ${route.metadata.name} to ${percent}%`;
    const event = isReset
      ? ({
          type: 'Warning',
          reason: 'WeightsReset',
          message: `${message} again, because something else had changed it`,
        } as const)
      : ({ type: 'Normal', reason: 'WeightSet', message } as const);
    recordEvent(this.#ports.recorder, deployment, 'Sync', event);
    await this.#disown(patched);
    return message;
  }

  async #disown(object: Target): Promise<void> {
    const store = isRoute(object) ? this.#ports.routes[object.kind] : this.#ports.services;
    await this.#caches.waitForCache(store as StoreReader<Target>, await this.#removeOwnEntry(object));
  }

  /** `object` comes from the API server, and so has its `managedFields`. */
  async #removeOwnEntry(object: Target): Promise<Target> {
    const entries = managedFieldsOf(object);
    const others = entries.filter((entry) => !isOwnEntry(entry));
    if (others.length === entries.length) return object;
    // The API server ignores an empty list.
    const value = others.length > 0 ? others : [{}];
    return await this.#patch(object, [{ op: 'replace', path: '/metadata/managedFields', value }]);
  }

  #typeOf(object: Target): ResourceType<Target> {
    return isRoute(object) ? routeTypes[object.kind] : services;
  }

  #patch(object: Target, changes: JsonPatchOperation[]): Promise<Target> {
    const { metadata } = object;
    const operations = [
      { op: 'replace', path: '/metadata/resourceVersion', value: metadata.resourceVersion } as const,
      ...changes,
    ];
    const options = { signal: this.#signal, fieldManager: FIELD_MANAGER };
    return this.#ports.client.patch(this.#typeOf(object), metadata, { kind: 'json', operations }, options);
  }
}
