/** An API server in memory: preconditions, finalizers, graceful deletion of pods, and stores that never lag. */
import { randomUUID } from 'node:crypto';
import { isTerminal, isTerminating } from '../../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import type { DeleteOptions, KubernetesClient, Selection } from '../../../kubernetes/client.ts';
import { ApiError, type ApiErrorReason } from '../../../kubernetes/errors.ts';
import type { Patch, PatchBody } from '../../../kubernetes/patches.ts';
import {
  apiVersionOf,
  namespaces,
  type ObjectRef,
  pods,
  type ResourceType,
} from '../../../kubernetes/resource-types.ts';
import type { ObjectStore } from '../../../kubernetes/store.ts';
import { merge } from '../../support/strategic-merge.ts';

const STATUS_CODES = { notFound: 404, conflict: 409, alreadyExists: 409, forbidden: 403 };
const refuse = (reason: ApiErrorReason & keyof typeof STATUS_CODES, { name }: ObjectRef) =>
  new ApiError(`${name}: ${reason}`, { reason, status: STATUS_CODES[reason], sent: true });
const keyOf = ({ namespace, name }: ObjectRef) => `${namespace}/${name}`;

export class ApiServer {
  version = 0;
  readonly #objects = new Map<ResourceType, Map<string, KubernetesObject>>();
  readonly #stores = new Map<ResourceType, ObjectStore<KubernetesObject>>();

  /** Must be called before the first object of the type is created. */
  fill<T extends KubernetesObject>(type: ResourceType<T>, store: ObjectStore<T>) {
    store.replace([], '0');
    store.isFresh = () => true;
    this.#stores.set(type, store as unknown as ObjectStore<KubernetesObject>);
    return store;
  }

  find<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef) {
    return this.#objects.get(type)?.get(keyOf(ref)) as T | undefined;
  }

  get<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, { uid, resourceVersion }: DeleteOptions = {}) {
    const object = this.find(type, ref);
    if (object === undefined) throw refuse('notFound', ref);
    const { metadata } = object;
    if ((uid ?? metadata.uid) !== metadata.uid) throw refuse('conflict', ref);
    if ((resourceVersion ?? metadata.resourceVersion) !== metadata.resourceVersion) throw refuse('conflict', ref);
    return object;
  }

  list<T extends KubernetesObject>(type: ResourceType<T>, { namespace, labelSelector }: Selection = {}) {
    const [key, value] = labelSelector?.split('=') ?? [];
    return [...(this.#objects.get(type)?.values() ?? [])].filter(
      ({ metadata }) =>
        (namespace ?? metadata.namespace) === metadata.namespace && (!key || metadata.labels?.[key] === value),
    ) as T[];
  }

  create<T extends KubernetesObject>(type: ResourceType<T>, object: T, { dryRun = false } = {}) {
    const { metadata } = object;
    if (type.namespaced && isTerminating(this.get(namespaces, { name: metadata.namespace! })))
      throw refuse('forbidden', metadata);
    if (this.find(type, metadata)) throw refuse('alreadyExists', metadata);
    if (dryRun) return object;
    const added = { uid: randomUUID(), generation: 1, creationTimestamp: formatRfc3339(Date.now()) };
    const typeMeta = { apiVersion: apiVersionOf(type), kind: type.kind };
    return this.#put(type, { ...object, ...typeMeta, metadata: { ...metadata, ...added } });
  }

  update<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, body: PatchBody) {
    const before = this.get(type, ref, body.metadata);
    const after = merge(before, JSON.parse(JSON.stringify(body))) as T;
    return JSON.stringify(after) === JSON.stringify(before) ? before : this.#put(type, after);
  }

  patch<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, patch: Patch) {
    if (patch.kind !== 'json') return this.update(type, ref, patch.body as PatchBody);
    const spec = patch.operations.find(({ path }) => path === '/spec') as { value: unknown };
    return this.#put(type, { ...this.get(type, ref), spec: spec.value });
  }

  replaceStatus<T extends KubernetesObject>(type: ResourceType<T>, { metadata, status }: T & { status?: unknown }) {
    return this.#put(type, { ...this.get(type, metadata, metadata), status });
  }

  delete<T extends KubernetesObject>(type: ResourceType<T>, ref: ObjectRef, options: DeleteOptions = {}) {
    const object = this.get(type, ref, options);
    const pod = (type as ResourceType) === pods ? (object as unknown as Pod) : undefined;
    const deletionGracePeriodSeconds = pod?.spec.nodeName && !isTerminal(pod) ? (options.gracePeriodSeconds ?? 30) : 0;
    const { deletionTimestamp = formatRfc3339(Date.now()) } = object.metadata;
    return this.update(type, ref, { metadata: { deletionTimestamp, deletionGracePeriodSeconds } });
  }

  /** A client whose calls fail unless `isOpen`. `onWrite` runs once a write has taken effect. */
  connect(isOpen = () => true, onWrite = () => {}) {
    const call =
      (method: 'get' | 'list' | 'create' | 'patch' | 'replaceStatus' | 'delete') =>
      (type: ResourceType, ...args: unknown[]) =>
        Promise.resolve().then(() => {
          if (!isOpen()) throw new Error('the process has ended');
          const result = Reflect.apply(this[method], this, [type, ...args]);
          if (method === 'list') return { items: result };
          if (method !== 'get') onWrite();
          return result;
        });
    const methods = ['get', 'list', 'create', 'patch', 'replaceStatus', 'delete'] as const;
    return Object.fromEntries(methods.map((method) => [method, call(method)])) as unknown as KubernetesClient;
  }

  #put<T extends KubernetesObject>(type: ResourceType<T>, written: T) {
    const metadata = { ...written.metadata, resourceVersion: String(++this.version) };
    const object: T = JSON.parse(JSON.stringify({ ...written, metadata }));
    const isGone = isTerminating(object) && !metadata.finalizers?.length && !metadata.deletionGracePeriodSeconds;
    const objects = this.#objects.get(type) ?? new Map();
    this.#objects.set(type, objects.set(keyOf(metadata), object));
    if (isGone) objects.delete(keyOf(metadata));
    this.#stores.get(type)?.apply(isGone ? 'DELETED' : 'MODIFIED', object);
    return object;
  }
}
