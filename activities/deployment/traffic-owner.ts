/**
 * Writes a route's rules or a selector under the name of the field manager that owns it. Both fields are atomic, so a write
 * under Holdfast's own name would take the whole field, and the user's next server-side apply would conflict.
 */
import { extractFields } from '../../core/util/applied-fields.ts';
import { isApplier, type ManagedFieldsEntry, managedFieldsOf, ownsSpecField } from '../../core/util/managed-fields.ts';
import { type Fields, fieldsOf } from '../../core/util/plain-json.ts';
import { LAST_APPLIED_ANNOTATION } from '../../core/well-known-keys.ts';
import { FIELD_MANAGER } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { JsonPatchOperation } from '../../kubernetes/patches.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import type { SpecWrite } from './traffic-specs.ts';

export const isOwnEntry = ({ manager }: ManagedFieldsEntry): boolean => manager === FIELD_MANAGER;

/** An apply that changes no value gets no time. It has joined the managers that set those values, so it counts as later. */
const timeOf = ({ time }: ManagedFieldsEntry): number => (time ? Date.parse(time) : Number.MAX_SAFE_INTEGER);

/** `hasOtherApplier`: another applier has the field in its manifest too. */
function chooseOwner(live: KubernetesObject, { field, appliedWith }: SpecWrite) {
  const entries = managedFieldsOf(live)
    .filter((entry) => !isOwnEntry(entry) && !entry.subresource)
    .sort((left, right) => timeOf(right) - timeOf(left));
  const owners = entries.filter((entry) => ownsSpecField(entry, field));
  const appliers = entries.filter(
    (entry) => isApplier(entry) && appliedWith.some((name) => ownsSpecField(entry, name)),
  );
  const owner = owners.find(isApplier) ?? owners[0] ?? appliers[0];
  return { owner, hasOtherApplier: [...appliers, ...owners.filter(isApplier)].some((entry) => entry !== owner) };
}

const LAST_APPLIED_PATH = `/metadata/annotations/${LAST_APPLIED_ANNOTATION.replace('/', '~1')}`;

/** Its methods take objects from the API server, because the caches drop `managedFields`. They return the stored object. */
export class OwnerWriter<T extends KubernetesObject> {
  readonly #client: KubernetesClient;
  readonly #type: ResourceType<T>;
  readonly #signal: AbortSignal;

  constructor(client: KubernetesClient, type: ResourceType<T>, signal: AbortSignal) {
    this.#client = client;
    this.#type = type;
    this.#signal = signal;
  }

  /** Without an owner, Holdfast gets an entry, which the caller must remove. @throws ApiError, a conflict if `live` is outdated. */
  async write(live: T, write: SpecWrite): Promise<T> {
    const { owner, hasOtherApplier } = chooseOwner(live, write);
    if (owner === undefined || !isApplier(owner)) {
      const changes = Object.entries(write.values).map(
        ([name, value]): JsonPatchOperation => ({ op: 'add', path: `/spec/${name}`, value }),
      );
      return await this.#patch(live, [isUnchanged(live), ...changes], owner?.manager);
    }
    const applied = await this.#restoreLastApplied(await this.#apply(live, owner, write.values), live);
    return hasOtherApplier ? await this.#disown(applied, owner.manager, write.field) : applied;
  }

  async removeOwnEntry(live: T): Promise<T> {
    const entries = managedFieldsOf(live);
    const others = entries.filter((entry) => !isOwnEntry(entry));
    if (others.length === entries.length) return live;
    // The API server ignores an empty list.
    const value = others.length > 0 ? others : [{}];
    return await this.#patch(live, [isUnchanged(live), { op: 'replace', path: '/metadata/managedFields', value }]);
  }

  /** An apply removes what its manager owns and leaves out, so the body has all of that. The UID prevents a create. */
  #apply(live: T, owner: ManagedFieldsEntry, values: Fields): Promise<T> {
    const { apiVersion, kind } = live;
    const { namespace, name, uid, resourceVersion } = live.metadata;
    const owned = extractFields(live, owner.fieldsV1);
    const metadata = { ...fieldsOf(owned.metadata), namespace, name, uid, resourceVersion };
    const body = { ...owned, apiVersion, kind, metadata, spec: { ...fieldsOf(owned.spec), ...values } };
    const options = { signal: this.#signal, fieldManager: owner.manager };
    return this.#client.patch(this.#type, live.metadata, { kind: 'apply', body, force: true }, options);
  }

  /**
   * The API server copies an apply by the manager `kubectl` into this annotation, if the object has it. A later client-side
   * apply would then try to remove the UID and the resourceVersion.
   */
  async #restoreLastApplied(applied: T, before: T): Promise<T> {
    const [written, value] = [applied, before].map(({ metadata }) => metadata.annotations?.[LAST_APPLIED_ANNOTATION]);
    if (written === value) return applied;
    return await this.#patchIf(applied, [
      { op: 'test', path: LAST_APPLIED_PATH, value: written },
      { op: 'replace', path: LAST_APPLIED_PATH, value },
    ]);
  }

  /** Two appliers can share a field only while they agree on its value. Neither conflicts if nobody owns it. */
  #disown(applied: T, manager: string, field: string): Promise<T> {
    const index = managedFieldsOf(applied).findIndex((entry) => isApplier(entry) && entry.manager === manager);
    return this.#patchIf(applied, [
      { op: 'test', path: `/metadata/managedFields/${index}/manager`, value: manager },
      { op: 'remove', path: `/metadata/managedFields/${index}/fieldsV1/f:spec/f:${field}` },
    ]);
  }

  /** Has a `test` in place of the resourceVersion, which the gateway's answer to a write changes at once. */
  async #patchIf(object: T, operations: JsonPatchOperation[]): Promise<T> {
    try {
      return await this.#patch(object, operations);
    } catch (error) {
      if (isApiError(error, 'invalid')) return object;
      throw error;
    }
  }

  #patch({ metadata }: T, operations: JsonPatchOperation[], fieldManager = FIELD_MANAGER): Promise<T> {
    const options = { signal: this.#signal, fieldManager };
    return this.#client.patch(this.#type, metadata, { kind: 'json', operations }, options);
  }
}

const isUnchanged = ({ metadata }: KubernetesObject): JsonPatchOperation => ({
  op: 'replace',
  path: '/metadata/resourceVersion',
  value: metadata.resourceVersion,
});
