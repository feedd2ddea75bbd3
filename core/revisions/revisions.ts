/**
 * A workload's template history, stored as ControllerRevisions. A revision's name is generated once and never
 * recomputed. Templates are matched to revisions by content, using the running version's comparison.
 */

import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { ControllerRevision, KubernetesObject, PodTemplateSpec } from '../../crds/kubernetes.ts';
import type { PlayersSpec } from '../../crds/players.ts';
import type { Cause } from '../cause.ts';
import {
  implicitContentsOf,
  isConfigUnread,
  recordImplicit,
  revisionTemplateOf,
  withAnnotations,
  withoutImplicit,
} from '../config-maps/template.ts';
import { queryAnnotation } from '../players/recorded-query.ts';
import type { Revision } from '../pods/new-pod.ts';
import { comparableTemplate, equalTemplates } from '../pods/normalize-template.ts';
import { equalGameTemplates } from '../pods/variable-order.ts';
import { versionOf } from '../rollout/skip-steps.ts';
import { readSummaries } from '../rollout/summary.ts';
import { shortHash } from '../util/hash.ts';
import { validLabels } from '../util/label-syntax.ts';
import { type Fields, fieldsOf, isFields } from '../util/plain-json.ts';
import { LAST_APPLIED_ANNOTATION, REVISION_HASH_LABEL, REVISION_KIND_ANNOTATION } from '../well-known-keys.ts';
import { findStandIn, type StandInStatus } from './stand-in.ts';

/** A revision name must fit in a pod's label value. */
const MAX_NAME_LENGTH = 63;
/** These annotations describe the workload itself, so they are not copied to its revisions. */
const HOLDFAST_PREFIX = 'holdfast.dev/';

/** A revision with the creation and deletion state of its ControllerRevision. */
export interface RecordedRevision extends Revision {
  /** RFC 3339, whole seconds. */
  createdAt: string;
  /** Whether one of its last rollouts has completed. Absent if none has ended. */
  hasCompleted?: boolean;
  /**
   * Set while the revision is being deleted. It stays readable until its finalizers are removed, but the deletion
   * cannot be undone.
   */
  terminating?: { finalizers: string[] };
}

/** An object with a pod template. */
export interface Templated extends KubernetesObject {
  spec: { template: PodTemplateSpec; players?: PlayersSpec };
}

/** Returning the same object for the same revision lets comparisons of templates be cached too. */
const templateCache = new WeakMap<ControllerRevision, PodTemplateSpec | null>();

/**
 * Reads a ControllerRevision's template, without the `$patch` directive. Accepts Holdfast and BCS data, as an object or
 * as a JSON string. Returns null if there is no readable template.
 */
export function templateOf(revision: ControllerRevision): PodTemplateSpec | null {
  const template = templateCache.get(revision) ?? readTemplate(revision);
  templateCache.set(revision, template);
  return template;
}

function readTemplate(revision: ControllerRevision): PodTemplateSpec | null {
  const template = fieldsOf(fieldsOf(parseData(revision.data)).spec).template;
  if (!isFields(template) || !isFields(template.spec) || !Array.isArray(template.spec.containers)) return null;
  const { $patch: _directive, ...rest } = template;
  const recorded = rest as Fields & PodTemplateSpec;
  const implicit = recordImplicit(recorded, implicitContentsOf(revision));
  return implicit ? withAnnotations(recorded, implicit) : recorded;
}

function parseData(data: unknown): unknown {
  if (typeof data !== 'string') return data;
  try {
    return JSON.parse(data);
  } catch {
    return null;
  }
}

const outcomeCache = new WeakMap<ControllerRevision, Pick<RecordedRevision, 'hasCompleted'>>();

const readOutcome = (revision: ControllerRevision): Pick<RecordedRevision, 'hasCompleted'> =>
  outcomeCache.getOrInsertComputed(revision, () => {
    const outcomes = readSummaries(revision).map(({ outcome }) => outcome);
    return outcomes.length === 0 ? {} : { hasCompleted: outcomes.includes('Completed') };
  });

/** Parses the objects, skips unreadable ones and sorts by ascending revision number. */
export function toRevisions(objects: ControllerRevision[]): RecordedRevision[] {
  const revisions = objects.flatMap((object) => {
    const template = templateOf(object);
    if (template === null) return [];
    const { name, creationTimestamp: createdAt = '', deletionTimestamp, finalizers = [] } = object.metadata;
    const deletion: Partial<RecordedRevision> = deletionTimestamp === undefined ? {} : { terminating: { finalizers } };
    return [{ name, number: object.revision, template, createdAt, ...readOutcome(object), ...deletion }];
  });
  return revisions.sort(byNumber);
}

/** The name breaks ties, so that the order is the same in every process. */
const byNumber = (left: Revision, right: Revision) => left.number - right.number || (left.name < right.name ? -1 : 1);

const byAge = (left: RecordedRevision, right: RecordedRevision) =>
  left.createdAt === right.createdAt ? (left.name < right.name ? -1 : 1) : left.createdAt < right.createdAt ? -1 : 1;

/** Whether `other` has each implicit content of `template`. */
const isCoveredBy = (template: PodTemplateSpec, other: PodTemplateSpec): boolean =>
  implicitContentsOf(template).every(({ configMap, hash }) =>
    implicitContentsOf(other).some((each) => each.configMap === configMap && each.hash === hash),
  );

/**
 * Finds the revision whose template equals `template`, or else has its variables in another order. If several do, the order of preference is:
 * 1. The newest revision, so that no pod is updated when a new version starts to treat two revisions as equal.
 * 2. The earliest created, regardless of its current number.
 * 3. A terminating revision in `referenced`. Pods keep its name, and it is recreated under that name later.
 *    A finalizer can keep it for days, and a new name would start a rollout.
 * While a restart or an edit has to wait for the rollout in `status`, the result is that of `findStandIn`.
 * A revision that only lacks implicit contents is equal, and then adopts them. So neither an upgrade nor new canary steps
 * start a rollout. An old one adopts nothing if its template has had contents, or an edit could pass for a rollback.
 * Observing and recording must both use this function, or they could disagree and loop.
 */
export function findEqualRevision<R extends RecordedRevision>(
  revisions: R[],
  template: PodTemplateSpec,
  referenced: ReadonlySet<string>,
  status: StandInStatus | undefined,
): R | null {
  const newest = findNewestActive(revisions);
  const find = (isEqual: typeof equalTemplates): R | undefined => {
    const same = revisions.filter((revision) => isEqual(withoutImplicit(revision.template), withoutImplicit(template)));
    const isFirst = same.every((revision) => implicitContentsOf(revision.template).length === 0);
    const equal = same.filter(
      (revision) =>
        isCoveredBy(revision.template, template) &&
        (revision === newest || isFirst || isCoveredBy(template, revision.template)),
    );
    const [oldest] = equal.filter(isActive).sort(byAge);
    return equal.find((revision) => revision === newest) ?? oldest ?? equal.find(({ name }) => referenced.has(name));
  };
  // A history may have a revision for each order, and a revert must return to the one that it names.
  const equal = find(equalTemplates) ?? find(equalGameTemplates) ?? null;
  return findStandIn(revisions, template, equal?.name, status) ?? equal;
}

/** Until the ConfigMaps have been read for an edited spec, the workload stays with the revision that it had. */
export const findUpdateRevision = (
  revisions: RecordedRevision[],
  workload: GameWorkload,
  referenced: ReadonlySet<string>,
): RecordedRevision | null =>
  isConfigUnread(workload)
    ? (findNewestActive(revisions) ?? null)
    : findEqualRevision(revisions, revisionTemplateOf(workload), referenced, workload.status);

const isActive = ({ terminating }: RecordedRevision): boolean => terminating === undefined;

/** The highest-numbered revision that is not being deleted. */
const findNewestActive = <R extends RecordedRevision>(revisions: R[]): R | undefined =>
  revisions.filter(isActive).sort(byNumber).at(-1);

/**
 * Whether the revision exists, is the newest, and has a content for each implicit ConfigMap of `template`.
 * An older revision that is reused must be renumbered first. A
 * terminating revision counts as recorded: it cannot become the newest, so waiting for that would never end.
 */
export const isRecorded = (
  revisions: RecordedRevision[],
  revision: RecordedRevision | null,
  template?: PodTemplateSpec,
): boolean =>
  revision !== null &&
  (!isActive(revision) ||
    (findNewestActive(revisions)?.name === revision.name &&
      implicitContentsOf(template ?? {}).every(({ configMap }) =>
        implicitContentsOf(revision.template).some((each) => each.configMap === configMap),
      )));

/** The names of the revisions that the workload references: the stable revision and those in its status. */
export function getReferencedRevisionNames(
  status: GameWorkloadStatus | undefined,
  stableRevision?: string,
): Set<string> {
  const { currentRevision, updateRevision, canary } = status ?? {};
  const names = [stableRevision, currentRevision, updateRevision, canary?.revision];
  return new Set(names.filter((name) => name !== undefined));
}

/**
 * Blocks pod updates while the update revision is being deleted. A terminating stable revision does not block, because
 * replacement pods would use its template in any case.
 */
export function getTerminatingRevisionBlocker(
  update: RecordedRevision | null,
  stableRevision: string,
): Cause<'RevisionMissing'> | null {
  if (update?.terminating === undefined || update.name === stableRevision) return null;
  const { finalizers } = update.terminating;
  const held = finalizers.length === 0 ? '' : ` and held by ${finalizers.join(', ')}`;
  // Keep the wording: blocker messages are part of the status key that workflows store and compare.
  const message = `Revision ${update.name} is being deleted${held}: no more pods move to it until it is gone and recorded again.`;
  return { reason: 'RevisionMissing', message };
}

export const nextRevisionNumber = (revisions: { revision: number }[]): number =>
  revisions.reduce((highest, { revision }) => Math.max(highest, revision), 0) + 1;

/** The lowest-numbered revision that a pod runs. */
export const oldestLiveRevision = <R extends Revision>(revisions: R[], inUse: ReadonlySet<string>): R | undefined =>
  [...revisions].sort(byNumber).find((revision) => inUse.has(revision.name));

/**
 * Returns the revisions of the versions beyond the history limit, oldest first, and then those of past restarts. Live
 * revisions (stable, update or used by a pod) are always kept, and their versions do not count against the limit. A
 * version keeps its first revision, which tells its age, its latest, and those that are needed.
 */
export function revisionsToDelete(
  revisions: readonly ControllerRevision[],
  live: ReadonlySet<string>,
  historyLimit: number,
  isNeeded: (name: string) => boolean,
): ControllerRevision[] {
  const isLive = ({ metadata }: ControllerRevision): boolean => live.has(metadata.name);
  const createdAt = ({ metadata }: ControllerRevision): string => metadata.creationTimestamp ?? '';
  const active = revisions.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const latestFirst = active.sort((a, b) => b.revision - a.revision);
  const versions = [...Map.groupBy(latestFirst, (each) => versionKeyOf(templateOf(each)) ?? each).values()];
  const expired = versions.filter((version) => !version.some(isLive)).slice(historyLimit);
  const restarts = versions.flatMap((version) => {
    const first = version.reduce((oldest, each) => (createdAt(each) <= createdAt(oldest) ? each : oldest));
    return expired.includes(version) ? [] : version.slice(1).filter((each) => each !== first && !isLive(each));
  });
  return [...expired.flat().reverse(), ...restarts.filter(({ metadata }) => !isNeeded(metadata.name))];
}

/** Equal for templates that differ only in a restart. */
export const versionKeyOf = (template: PodTemplateSpec | null): string | undefined =>
  template === null ? undefined : comparableTemplate(versionOf(template));

/**
 * Generates `<workload>-<hash>`, truncated to fit a label value. `collisions` is the number of name collisions so far.
 * It is part of the hash, so that each retry gets a new name.
 */
export function revisionName(workload: string, template: PodTemplateSpec, collisions: number): string {
  const seed = collisions === 0 ? '' : String(collisions);
  const hash = shortHash(`${workload}\n${comparableTemplate(template)}${seed}`);
  const prefix = workload.slice(0, MAX_NAME_LENGTH - hash.length - 1).replace(/[-.]+$/, '');
  return `${prefix}-${hash}`;
}

/**
 * Builds the ControllerRevision for the workload's template.
 *
 * It has the template's labels, so that the selector finds it after an orphaning delete. Invalid labels are dropped, so
 * that an invalid template can still be recorded, validated and reported.
 *
 * `data` is a patch that replaces the template, as BCS operators and rollback tools expect. Its keys must be sorted,
 * and the template's keys stay in the API server's order. Otherwise the API server would see every later patch of the
 * revision as a change to immutable data (see kubernetes/json-text.ts).
 */
export function newControllerRevision(workload: Templated, number: number, name: string): ControllerRevision {
  const { template } = workload.spec;
  const { namespace, name: owner, uid = '' } = workload.metadata;
  return {
    apiVersion: 'apps/v1',
    kind: 'ControllerRevision',
    metadata: {
      namespace,
      name,
      labels: {
        ...validLabels(template.metadata?.labels),
        [REVISION_HASH_LABEL]: name.slice(name.lastIndexOf('-') + 1),
      },
      annotations: {
        ...revisionAnnotations(workload.metadata.annotations),
        [REVISION_KIND_ANNOTATION]: workload.kind ?? '',
        ...queryAnnotation(workload.spec.players),
        ...recordImplicit(template, implicitContentsOf(template)),
      },
      ownerReferences: [buildOwnerReference(workload, owner, uid)],
    },
    revision: number,
    data: { spec: { template: { $patch: 'replace', ...withoutImplicit(template) } } },
  };
}

/** Revisions created by BCS operators have no kind annotation and match every kind. */
export const isRevisionOfKind = ({ metadata }: ControllerRevision, kind: string): boolean =>
  (metadata.annotations?.[REVISION_KIND_ANNOTATION] ?? kind) === kind;

const buildOwnerReference = ({ apiVersion = '', kind = '' }: KubernetesObject, name: string, uid: string) => ({
  apiVersion,
  kind,
  name,
  uid,
  controller: true,
  blockOwnerDeletion: true,
});

const revisionAnnotations = (annotations: Record<string, string> = {}): Record<string, string> =>
  Object.fromEntries(
    Object.entries(annotations).filter(([key]) => key !== LAST_APPLIED_ANNOTATION && !key.startsWith(HOLDFAST_PREFIX)),
  );
