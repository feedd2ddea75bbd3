/** Plans an apply of a set of manifests. It only reads and sends dry runs, and needs no Temporal. */
import pLimit from 'p-limit';
import { UserFacingError } from '../../core/errors.ts';
import { redact } from '../../core/preview/apply/redact.ts';
import { listFieldChanges } from '../../core/preview/field-changes.ts';
import { findAdmission } from '../../core/preview/release.ts';
import type { Findings } from '../../core/preview/types.ts';
import { RELEASE_LABEL } from '../../core/well-known-keys.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import type { Release } from '../../crds/release/release.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { describeApplier } from './applier.ts';
import { ClusterReader } from './cluster-reader.ts';
import type { ManifestDocument } from './documents.ts';
import { type DryRunOptions, dryRunApply, MissingNamespaceError } from './dry-run.ts';
import {
  type Edit,
  findRelease,
  type PreviewContext,
  previewComputeNode,
  previewGame,
  previewPlainDeployment,
  previewStages,
} from './previews.ts';
import { type NamespaceChoice, selectTargets, type Target } from './targets.ts';
import type { ApplyPlan, ObjectPlan } from './types.ts';

const CONCURRENT_OBJECTS = 8;

export interface PlanRequest extends DryRunOptions, NamespaceChoice {
  documents: readonly ManifestDocument[];
  nowMs: number;
}

/** The plan of one object, while it is being filled in. */
interface Draft extends Partial<Edit> {
  target: Target;
  plan: ObjectPlan;
}

/**
 * An object that would be refused gets an `error`, and the others are still planned.
 * @throws UserFacingError if a document has no usable identity, and ApiError if the cluster cannot be reached.
 */
export async function planApply(client: KubernetesClient, request: PlanRequest): Promise<ApplyPlan> {
  const { targets, skipped } = selectTargets(request.documents, request);
  const reader = new ClusterReader(client);
  const drafts = targets.map(newDraft);
  const newNamespaces = new Set(skipped.filter(({ kind }) => kind === 'Namespace').map(({ name }) => name));
  await forEach(drafts, (draft) => addDryRun(draft, reader, request, newNamespaces));
  const applied = drafts.flatMap((draft) => draft.applied ?? []);
  const inputs = Map.groupBy(applied, ({ metadata }) => metadata.namespace);
  const context = { reader, inputs, isClientDryRun: request.dryRun === 'client', nowMs: request.nowMs };
  await forEach(drafts, (draft) => addPreview(draft, context));
  const waiting = new Set(drafts.flatMap((draft) => (draft.plan.admission && draft.applied) ?? []));
  await forEach(drafts, async ({ plan, live, applied }) => {
    if (plan.kind === 'Release')
      plan.release = takeFindings(plan, await previewStages(context, { live, applied } as Edit<Release>, waiting));
  });
  return { objects: drafts.map(withoutSecrets), skipped };
}

function newDraft(target: Target): Draft {
  const { type, manifest, source, warnings } = target;
  const { namespace = '', name } = manifest.metadata;
  return {
    target,
    plan: { kind: type.kind, namespace, name, source, change: 'none', fields: [], blockers: [], warnings },
  };
}

/** Skips the objects that have failed, and records new failures. */
async function forEach(drafts: Draft[], work: (draft: Draft) => Promise<void>): Promise<void> {
  const limit = pLimit(CONCURRENT_OBJECTS);
  const open = drafts.filter(({ plan }) => plan.change !== 'error');
  await limit.map(open, async (draft) => {
    try {
      await work(draft);
    } catch (error) {
      const isGeneral = isApiError(error) && (error.status === undefined || error.reason === 'unauthorized');
      if (!isGeneral && (error instanceof UserFacingError || isApiError(error))) {
        Object.assign(draft.plan, { change: 'error', error: error.message });
        return;
      }
      limit.clearQueue();
      throw error;
    }
  });
}

async function addDryRun(
  draft: Draft,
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
  plan.fields = live === undefined ? [] : listFieldChanges(live, applied);
  plan.change = live === undefined ? 'create' : plan.fields.length > 0 ? 'update' : 'none';
  plan.warnings.push(...warnings);
}

function withReadOnlyHint(cause: unknown): unknown {
  if (!isApiError(cause, 'forbidden') || !/cannot (patch|create) resource/.test(cause.message)) return cause;
  const hint = 'A server dry run needs the permission to write. With read access only, use --dry-run=client';
  return new UserFacingError(`${cause.message}. ${hint}`, { cause });
}

function takeFindings<T extends Findings>(plan: ObjectPlan, preview: T): Omit<T, keyof Findings> {
  const { blockers, warnings, ...details } = preview;
  plan.blockers.push(...blockers);
  plan.warnings.push(...warnings);
  return details;
}

async function addPreview({ plan, live, applied }: Draft, context: PreviewContext): Promise<void> {
  const edit = { live, applied };
  if (plan.kind === 'GameDeployment' || plan.kind === 'GameStatefulSet')
    plan.workload = takeFindings(plan, await previewGame(context, edit as Edit<GameWorkload>));
  else if (plan.kind === 'Deployment')
    plan.workload = takeFindings(plan, await previewPlainDeployment(context, edit as Edit<Deployment>));
  else if (plan.kind === 'ComputeNode')
    plan.vm = takeFindings(plan, previewComputeNode(context, edit as Edit<ComputeNode>));
  const isHeld = plan.workload?.steps.some(({ waitsFor }) => waitsFor?.includes('Release'));
  if (isHeld || plan.vm?.machineChange?.appliesAt === 'release') await addAdmission(plan, applied!, context);
}

async function addAdmission(plan: ObjectPlan, member: KubernetesObject, context: PreviewContext): Promise<void> {
  const release = member.metadata.labels?.[RELEASE_LABEL] ?? '';
  const { stage, blocker } = findAdmission(member, release, await findRelease(context, member));
  plan.admission = { release, stage };
  if (blocker !== undefined) plan.blockers.push(blocker);
}

/** Only these fields quote the API server. */
function withoutSecrets({ plan, target, live }: Draft): ObjectPlan {
  const clean = (message: string): string => redact(message, [target.manifest, live]);
  return { ...plan, error: plan.error && clean(plan.error), warnings: plan.warnings.map(clean) };
}
