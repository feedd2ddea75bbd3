/** Plans an apply of a set of manifests. It only reads and sends dry runs, and needs no Temporal. */

import type { ForecastDrains } from '../../../core/compute-node/migration/drain-forecast.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { redact } from '../../../core/preview/apply/redact.ts';
import { toStoredForm } from '../../../core/preview/apply/stored-template.ts';
import { listFieldChanges } from '../../../core/preview/field-changes.ts';
import { findIgnoredAnnotation } from '../../../core/rollout/ignored-annotation.ts';
import { CANARY_ANNOTATION_POLICY, CANARY_POLICY, TEMPLATE_FIELDS_POLICY } from '../../../crds/api.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { describeApplier } from './applier.ts';
import { ClusterReader } from './cluster-reader.ts';
import { findDeletions, toDeletion } from './deletions.ts';
import { type Draft, forEach, keyOf, mapLimited, newPlan } from './drafts.ts';
import { type DryRunOptions, dryRunApply, MissingNamespaceError } from './dry-run.ts';
import { addEffects } from './effects.ts';
import { addGuards, isGuardedSet } from './guards.ts';
import { addMissingNeeds, findRemovedNeeds } from './needs.ts';
import { addPitfalls } from './pitfalls.ts';
import { noteOtherConfigUsers } from './shared-config.ts';
import {
  listStatefulSets,
  type ManifestDocument,
  type NamespaceChoice,
  selectTargets,
  type Target,
} from './targets.ts';
import type { ApplyPlan, ObjectPlan } from './types.ts';
import { addDrainWarnings } from './vm-drains.ts';

export interface PlanRequest extends DryRunOptions, NamespaceChoice {
  documents: readonly ManifestDocument[];
  /** Whether the input has all manifests of its chart or kustomization. Absent if that is unknown. */
  isComplete?: boolean;
  nowMs: number;
  /** Without it, the plan says nothing about drains. */
  forecastDrains?: ForecastDrains;
}

interface InputDraft extends Draft {
  target: Target;
}

/**
 * An object that would be refused gets an `error`, and the others are still planned.
 * @throws UserFacingError if a document has no usable identity, and ApiError if the cluster cannot be reached.
 */
export async function planApply(client: KubernetesClient, request: PlanRequest): Promise<ApplyPlan> {
  const { targets, skipped, others } = selectTargets(request.documents, request);
  const reader = new ClusterReader(client);
  const drafts = targets.map(newDraft);
  const newNamespaces = new Set(skipped.filter(({ kind }) => kind === 'Namespace').map(({ name }) => name));
  await forEach(drafts, (draft) => addDryRun(draft, reader, request, newNamespaces));
  const applied = drafts.flatMap((draft) => draft.applied ?? []);
  const inputs = Map.groupBy(applied, ({ metadata }) => metadata.namespace);
  const deletions = await findDeletions({ reader, drafts, others, isComplete: request.isComplete });
  const deleted = new Map(deletions.map(({ object }) => [keyOf(object), object]));
  const isClientDryRun = request.dryRun === 'client';
  const context = { reader, inputs, skipped, others, deleted, isClientDryRun, nowMs: request.nowMs };
  const { drafts: all, blockers } = await addEffects(drafts, context);
  await addMissingNeeds(all, context);
  await addPitfalls(all, context);
  await noteOtherConfigUsers(all, context);
  blockers.push(...(await findRemovedNeeds(all, context)));
  const drainNotes = request.forecastDrains ? await addDrainWarnings(all, request.forecastDrains) : [];
  const sets = await mapLimited(listStatefulSets(request.documents, request), async (target) =>
    (await isGuardedSet(context, target.manifest)) ? [newDraft(target)] : [],
  );
  const guarded = new Map(sets.flat().map((draft) => [keyOf(draft.target.manifest), draft]));
  await forEach([...guarded.values()], (draft) => addDryRun(draft, reader, request, newNamespaces));
  all.push(...guarded.values());
  await addGuards(all, context);
  await addMissingNeeds([...guarded.values()], context);
  const notes = [
    ...reader.listNotes(),
    ...drainNotes,
    ...request.documents.flatMap(noteParseError),
    ...others.flatMap(noteAnnotation),
  ];
  const objects = all.map(withoutSecrets);
  const unplanned = skipped.filter((_, index) => !guarded.has(keyOf(others[index]!)));
  return { objects, skipped: unplanned, deletions: deletions.map(toDeletion), blockers, notes };
}

const noteParseError = ({ parseError }: ManifestDocument): string[] =>
  parseError === undefined ? [] : [`${parseError}. The plan does not need this object, but the apply may fail.`];

function noteAnnotation(object: KubernetesObject): string[] {
  const { apiVersion, kind = '', metadata } = object;
  const message = apiVersion === 'apps/v1' ? findIgnoredAnnotation(kind, object) : undefined;
  return message === undefined ? [] : [`${kind.toLowerCase()}/${metadata.name}: ${message}`];
}

function newDraft(target: Target): InputDraft {
  const { manifest, source, warnings } = target;
  return { target, manifest, plan: { ...newPlan(manifest, source), warnings } };
}

async function addDryRun(
  draft: InputDraft,
  reader: ClusterReader,
  options: DryRunOptions,
  newNamespaces: ReadonlySet<string>,
): Promise<void> {
  const { target, plan } = draft;
  const live = await findObject(reader.client, target.type, target.manifest.metadata);
  draft.live = live;
  if (live?.metadata.deletionTimestamp !== undefined)
    throw new UserFacingError('it is being deleted, and an apply does not stop that');
  const request = { ...options, reader, target };
  const { applied, applier, warnings } = await dryRunApply(request, live).catch((error: unknown) => {
    // The API server cannot try out an object in a namespace that the same apply creates.
    if (error instanceof MissingNamespaceError && newNamespaces.has(plan.namespace))
      return dryRunApply({ ...request, dryRun: 'client' }, live);
    throw withReadOnlyHint(error);
  });
  draft.applied = applied;
  plan.appliedAs = applier && describeApplier(applier);
  const isRaw = options.dryRun === 'client' && target.type.group === 'apps';
  const comparable = (object: KubernetesObject): KubernetesObject => (isRaw ? inStoredForm(object) : object);
  plan.fields = live === undefined ? [] : listFieldChanges(comparable(live), comparable(applied));
  plan.change = live === undefined ? 'create' : plan.fields.length > 0 ? 'update' : 'none';
  // The plan has the same warnings, also without a server-side dry run.
  const ignored = findIgnoredAnnotation(plan.kind, applied);
  const known = [CANARY_POLICY, TEMPLATE_FIELDS_POLICY, ...(ignored ? [CANARY_ANNOTATION_POLICY] : [])];
  plan.warnings.push(...warnings.filter((text) => !known.some((name) => text.includes(`'${name}'`))));
  if (ignored !== undefined) plan.warnings.push(ignored);
}

/** The API server rewrites the template of its own kinds, as `cpu: 0.5` to `500m`. A client dry run does not. */
function inStoredForm(object: KubernetesObject): KubernetesObject {
  const { spec } = object as Deployment;
  return { ...object, spec: { ...spec, template: toStoredForm(spec.template) } } as KubernetesObject;
}

function withReadOnlyHint(cause: unknown): unknown {
  if (!isApiError(cause, 'forbidden') || !/cannot (patch|create) resource/.test(cause.message)) return cause;
  const hint = 'A server dry run needs the permission to write. With read access only, use --dry-run=client';
  return new UserFacingError(`${cause.message}. ${hint}`, { cause });
}

/** Only these fields quote the API server. */
function withoutSecrets({ plan, manifest, live }: Draft): ObjectPlan {
  const clean = (message: string): string => redact(message, [manifest, live]);
  return {
    ...plan,
    error: plan.error && clean(plan.error),
    // In the plan's own words, a name may equal a value by chance.
    blockers: plan.blockers.map(({ message, quotesServer }) => (quotesServer ? clean(message) : message)),
    warnings: plan.warnings.map(clean),
  };
}
