/**
 * Finds the objects that Helm, Flux or Argo CD would delete because the input lacks them.
 *
 * An owner is the Helm release, Flux Kustomization or Argo CD Application of an object of the input. Its objects that the
 * input lacks are deleted, unless they are marked to be kept. They become deletions only if the input replaces all of that
 * owner's manifests, and otherwise a note:
 *
 * | `isComplete` | Owner                                        | What the input lacks |
 * | ------------ | -------------------------------------------- | -------------------- |
 * | true         | that of most of the input's workloads        | deletions            |
 * | true         | another, of which the input has half or more | deletions            |
 * | true         | any other                                    | a note               |
 * | undefined    | any                                          | a note               |
 * | false        | any                                          | nothing              |
 *
 * Example: the Helm release `shop` has the Deployments `web` and `cart`. With `--prune`, an input with only `web` deletes `cart`.
 */
import { UserFacingError } from '../../../core/errors.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { type Fields, fieldsOf, itemsOf } from '../../../core/util/plain-json.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { type ClusterReader, FORBIDDEN } from './cluster-reader.ts';
import { type Draft, keyOf, mapLimited, refOf } from './drafts.ts';
import { findKnownType, guessType, NAMESPACED_TYPES, WORKLOAD_TYPES } from './kinds.ts';
import { describeOwner, FLUX_GROUP, findOwner, INSTANCE_LABEL, isKept, type Owner, ownerKey } from './owners.ts';
import { toObject } from './targets.ts';
import type { Deletion } from './types.ts';

const MAX_NAMED_OBJECTS = 3;
const kustomizations = guessType({ apiVersion: `${FLUX_GROUP}/v1`, kind: 'Kustomization' });

export interface DeletionRequest {
  reader: ClusterReader;
  drafts: Draft[];
  /** The objects of the input that are not planned. */
  others: KubernetesObject[];
  /** Whether the input has all manifests of its owners. Undefined if that is unknown. */
  isComplete: boolean | undefined;
}

export interface Deleted {
  object: KubernetesObject;
  owner: Owner;
}

export async function findDeletions(request: DeletionRequest): Promise<Deleted[]> {
  const { reader, drafts, others, isComplete } = request;
  if (isComplete === false) return [];
  const given = [...drafts.flatMap(({ manifest }) => manifest ?? []), ...others];
  // Flux's inventory has no namespace for a cluster-scoped object.
  const keys = new Set(given.flatMap((each) => [keyOf(each), `${each.kind}//${each.metadata.name}`]));
  const namespaces = [...new Set(given.map(({ metadata }) => metadata.namespace ?? ''))];
  const owners = await listOwners(request, given);
  if (owners.length === 0 && isComplete && drafts.every(({ live }) => live === undefined))
    await noteOtherOwners(reader, namespaces);
  const all = await mapLimited(owners, async (owner) => {
    const inventory = await readInventory(reader, owner);
    const owned = inventory ?? (await listByMetadata(reader, owner, namespaces));
    const lacking = owned.filter((each) => !keys.has(keyOf(each)));
    // An object that moves here from another owner does not make the input that owner's.
    const isOwnerOfInput = owner === owners[0] || lacking.length <= owned.length / 2;
    const isReplaced = isComplete === true && isOwnerOfInput;
    const stored =
      inventory && isReplaced ? (await mapLimited(lacking, (each) => readEntry(reader, owner, each))).flat() : lacking;
    const objects = stored.filter((each) => !isKept(owner, each) && !isTerminating(each));
    if (isReplaced || objects.length === 0) return objects.map((object) => ({ object, owner }));
    const advice = isComplete
      ? 'That is most of it, so the plan assumes that they stay. Plan its manifests separately.'
      : 'If the input is complete, pass --prune to plan their deletion.';
    reader.notes.add(
      `The input lacks ${truncateList(objects, MAX_NAMED_OBJECTS, refOf)} of ${describeOwner(owner)}. ${advice}`,
    );
    return [];
  });
  return all.flat();
}

/** The most frequent first. */
const distinct = (owners: (Owner | undefined)[]): Owner[] =>
  [...Map.groupBy(owners, ownerKey).values()].sort((a, b) => b.length - a.length).flatMap(([first]) => first ?? []);

async function listOwners(request: DeletionRequest, given: KubernetesObject[]): Promise<Owner[]> {
  const { reader, drafts, others, isComplete } = request;
  const stored = drafts.flatMap(({ live }) => live ?? []);
  if (stored.length > 0 || !isComplete) return distinct(stored.map(findOwner));
  // Every workload is new or renamed, so only a Service, a ConfigMap or a label can tell.
  const owners = await mapLimited(others, async (object) => {
    const type = findKnownType(object);
    const live = type && (await reader.find(type, object.metadata));
    return live === undefined || live === FORBIDDEN ? undefined : findOwner(live);
  });
  const labeled = await mapLimited(given, async ({ metadata: { labels, namespace = '' } }) => {
    const owner: Owner = { tool: 'Helm', name: labels?.[INSTANCE_LABEL] ?? '', namespace };
    const isName = /^[a-z0-9](?:[-.a-z0-9]{0,51}[a-z0-9])?$/.test(owner.name);
    return isName && (await readInventory(reader, owner)) ? owner : undefined;
  });
  return distinct([...owners, ...labeled]);
}

async function noteOtherOwners(reader: ClusterReader, namespaces: string[]): Promise<void> {
  const stored = await mapLimited(namespaces, (namespace) => reader.listPermitted(WORKLOAD_TYPES, namespace));
  const owners = distinct(stored.flat().map(findOwner));
  if (owners.length === 0) return;
  reader.notes.add(
    `All workloads of the input are new. If it replaces the manifests of ${truncateList(owners, MAX_NAMED_OBJECTS, describeOwner)}, their workloads are deleted.`,
  );
}

/** The owner's own list of what it would delete. Undefined if it cannot be read. Argo CD goes by metadata alone. */
async function readInventory(reader: ClusterReader, owner: Owner): Promise<KubernetesObject[] | undefined> {
  if (owner.tool === 'Argo CD') return undefined;
  if (owner.tool === 'Helm') {
    // Helm accepts YAML that the plan cannot parse.
    const documents = await reader.helmManifests(owner).catch((error: unknown) => {
      if (error instanceof UserFacingError) return [];
      throw error;
    });
    return documents.length === 0 ? undefined : documents.map((each) => toObject(each, owner.namespace));
  }
  const { spec, status } = fieldsOf(await reader.find(kustomizations, owner));
  if (fieldsOf(spec).prune === false) return [];
  const { entries } = fieldsOf(fieldsOf(status).inventory);
  return entries === undefined ? undefined : itemsOf(entries).map(fieldsOf).map(parseFluxEntry);
}

/** An ID is `namespace_name_group_kind`, with two underscores for a colon in the name. */
function parseFluxEntry({ id, v: version }: Fields): KubernetesObject {
  const [, namespace = '', name = '', group, kind] = /^([^_]*)_(.+)_([^_]*)_([^_]+)$/.exec(String(id)) ?? [];
  const apiVersion = [group, version].filter(Boolean).join('/');
  return { apiVersion, kind, metadata: { namespace, name: name.replaceAll('__', ':') } };
}

/** The tools go by the annotations of the live object. Where that cannot be read, the entry stands in for it. */
async function readEntry(reader: ClusterReader, owner: Owner, entry: KubernetesObject): Promise<KubernetesObject[]> {
  const known = findKnownType(entry);
  const live = await reader.find(known ?? guessType(entry, entry.metadata.namespace !== ''), entry.metadata);
  if (live === undefined) return known ? [] : [entry];
  if (live === FORBIDDEN) return [entry];
  return owner.tool === 'Flux' && ownerKey(findOwner(live)) !== ownerKey(owner) ? [] : [live];
}

/** An object with an owner reference has only inherited its metadata. */
async function listByMetadata(reader: ClusterReader, owner: Owner, namespaces: string[]): Promise<KubernetesObject[]> {
  if (owner.tool !== 'Argo CD')
    reader.notes.add(
      `${describeOwner(owner)} cannot be read. The plan assumes that it prunes, and looks only at common kinds in the input's namespaces.`,
    );
  const stored = await mapLimited(namespaces, (namespace) => reader.listPermitted(NAMESPACED_TYPES, namespace));
  return stored
    .flat()
    .filter((each) => ownerKey(findOwner(each)) === ownerKey(owner) && !each.metadata.ownerReferences?.length);
}

export function toDeletion({ object, owner }: Deleted): Deletion {
  const { kind = '', metadata } = object;
  const [spec, status] = [fieldsOf(fieldsOf(object).spec), fieldsOf(fieldsOf(object).status)];
  const count = status.replicas ?? status.currentNumberScheduled ?? status.active ?? spec.replicas;
  const pods = kind === 'Pod' ? 1 : 'template' in spec && typeof count === 'number' ? count : undefined;
  const deletion = { kind, namespace: metadata.namespace ?? '', name: metadata.name, by: describeOwner(owner), pods };
  const claimed = kind === 'GameDeployment' ? (object as GameDeployment).status?.fleet?.claimed : undefined;
  // `status.replicas` leaves out claimed pods.
  return claimed ? { ...deletion, pods: (pods ?? 0) + claimed, claimed } : deletion;
}
