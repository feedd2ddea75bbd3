/** Caches what a Release needs to know about the workloads beside its members. Each is judged once, as it arrives. */
import { isTerminating } from '../../../core/pods/predicates.ts';
import { findMisconfiguration, type Misconfiguration, toUnknownRelease } from '../../../core/release/misconfigured.ts';
import type { NamespaceSurvey, SurveyedMisconfiguration } from '../../../core/release/types.ts';
import { hasReleaseLabel, releaseOf } from '../../../core/release-label.ts';
import { MEMBER_VERSION_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { KubernetesObject, ObjectMeta } from '../../../crds/kubernetes.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import { ObjectStore } from '../../../kubernetes/store.ts';
import type { NamespaceReader, StoreReader } from '../../../kubernetes/store-reader.ts';

export const RELEASE_INDEX = 'release';
const MEMBER_INDEX = 'member';
const MISCONFIGURED_INDEX = 'misconfigured';

type ManagedMetadata = ObjectMeta & { managedFields?: { time?: string; subresource?: string; fieldsV1?: object }[] };
type WorkloadStore = StoreReader<KubernetesObject>;

/** What was read from each cached object before it was trimmed. */
const notes = new WeakMap<KubernetesObject, { misconfiguration: Misconfiguration | undefined; editedAtMs: number }>();

/** The members of all Releases. */
export const listMembersIn = <T extends KubernetesObject>(store: StoreReader<T>, namespace: string): readonly T[] =>
  store.in(namespace).byIndex(MEMBER_INDEX);

/** Only objects with the release label stay whole, and only those are in `RELEASE_INDEX`. */
export const createWorkloadStore = <T extends KubernetesObject>(): ObjectStore<T> =>
  new ObjectStore<T>({
    trim: trimWorkload,
    indexes: {
      [RELEASE_INDEX]: (object) => (hasReleaseLabel(object) ? [releaseOf(object)] : []),
      [MEMBER_INDEX]: (object) => (hasReleaseLabel(object) ? [''] : []),
      [MISCONFIGURED_INDEX]: (object) => (notes.get(object)?.misconfiguration ? [''] : []),
    },
  });

function trimWorkload<T extends KubernetesObject>(object: T): T {
  if (notes.has(object)) return object;
  const { name, namespace, uid, resourceVersion, deletionTimestamp } = object.metadata;
  const identity = { kind: object.kind, metadata: { name, namespace, uid, resourceVersion, deletionTimestamp } };
  const kept = hasReleaseLabel(object) ? object : (identity as T);
  const misconfiguration = isTerminating(object) ? undefined : findMisconfiguration(object);
  notes.set(kept, { misconfiguration, editedAtMs: findEditTime(object.metadata) });
  return kept;
}

/** The last write by a manager of labels or annotations. Unlike the time of a watch event, it is the same on all replicas. */
function findEditTime({ creationTimestamp, managedFields = [] }: ManagedMetadata): number {
  const edits = managedFields.filter(({ subresource, fieldsV1 = {} }) => !subresource && 'f:metadata' in fieldsV1);
  return Math.max(...[creationTimestamp, ...edits.map(({ time }) => time)].map((time) => Date.parse(time ?? '') || 0));
}

const idOf = ({ kind = '', metadata }: KubernetesObject): string => `${kind.toLowerCase()}/${metadata.name}`;
const editTimeOf = (object: KubernetesObject): number => notes.get(object)?.editedAtMs ?? 0;

/** Reads only indexes, so unrelated workloads cost nothing. The stores are from `createWorkloadStore`. */
export function surveyNamespace(
  namespace: string,
  sources: { type: ResourceType; store: WorkloadStore }[],
  releases: string[] | undefined,
): NamespaceSurvey {
  const stores = sources.map(({ store }) => store.in(namespace));
  const byKind = new Map(sources.map(({ type, store }) => [type.kind.toLowerCase(), store]));
  const names = new Set(stores.flatMap((store) => store.byIndex(MEMBER_INDEX)).map(releaseOf));
  const unknown = [...names].filter((name) => releases?.includes(name) === false);
  const mistaken = stores
    .flatMap((store) => store.byIndex(MISCONFIGURED_INDEX, ''))
    .map((object) => ({ ...notes.get(object)!.misconfiguration!, id: idOf(object), editedAtMs: editTimeOf(object) }));
  return {
    releases,
    misconfigured: [...mistaken, ...unknown.flatMap((name) => listWithoutRelease(stores, name))],
    find(id) {
      const [kind = '', name = ''] = id.split('/');
      const object = byKind.get(kind)?.get({ namespace, name });
      if (object === undefined || isTerminating(object)) return undefined;
      return { hasLabel: hasReleaseLabel(object), editedAtMs: editTimeOf(object) };
    },
  };
}

/** They share the time of the latest edit, because their Release may be the last object of a long apply. */
function listWithoutRelease(stores: NamespaceReader<KubernetesObject>[], release: string): SurveyedMisconfiguration[] {
  const objects = stores.flatMap((store) => store.byIndex(RELEASE_INDEX, release));
  const editedAtMs = objects.reduce((latest, object) => Math.max(latest, editTimeOf(object)), 0);
  return objects
    .filter((object) => !isTerminating(object) && notes.get(object)?.misconfiguration === undefined)
    .map((object) => ({
      ...toUnknownRelease(release, object.metadata.annotations?.[MEMBER_VERSION_ANNOTATION]),
      id: idOf(object),
      editedAtMs,
    }));
}
