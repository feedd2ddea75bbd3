/**
 * Implements `recordRevision`. Ensures that the spec's template has a ControllerRevision and that it is the newest,
 * truncates the history, and validates the template with a dry run. Changes no pods.
 */

import { implicitContentsOf, recordImplicit, withRevisionTemplate } from '../../core/config-maps/template.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import {
  findEqualRevision,
  getReferencedRevisionNames,
  isRecorded,
  newControllerRevision,
  nextRevisionNumber,
  revisionName,
  toRevisions,
} from '../../core/revisions/revisions.ts';
import { isRevisionName } from '../../core/util/label-syntax.ts';
import { recordedGeneration } from '../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { controllerRevisions } from '../../kubernetes/resource-types.ts';
import type { Attempt } from '../attempt.ts';
import { listControlled, type RecorderPorts } from '../ports.ts';
import { FENCE_WAIT_MS, laterVersion } from '../workload/store-fence.ts';
import { checkTemplates } from './check-templates.ts';
import {
  claimRevisions,
  createOrGetRevision,
  protectedRevisionNames,
  truncateHistory,
  warnRevisionRecreated,
} from './history.ts';
import { restoreMissingRevisions } from './restore-missing.ts';
import type { RevisionSources } from './sources.ts';
import type { RecordRevisionRequest, RecordRevisionResult } from './types.ts';

/** How many name collisions to tolerate in one call. Each collision count gives a different hash. */
const MAX_COLLISIONS = 100;

/** The revision of the spec's template, as the API server returned it. */
interface Recorded {
  object: ControllerRevision;
  /** All revisions of the workload, this one included. */
  all: ControllerRevision[];
  collisions: number;
}

/** State of one call. `namesInUse` are the revisions that the workload's status or workflow refers to. */
interface RecordContext extends RevisionSources {
  ports: RecorderPorts;
  namesInUse: ReadonlySet<string>;
  signal: AbortSignal;
}

/** The result for a workload that is gone, terminating or recreated, which the next observation detects. */
export const NOTHING_RECORDED: RecordRevisionResult = { updateRevision: '', written: {} };

/**
 * Idempotent.
 * @throws ApiError (retryable) if the API server is unreachable or a revision write conflicts.
 */
export async function recordWorkloadRevision(
  ports: RecorderPorts,
  sources: RevisionSources,
  request: RecordRevisionRequest,
  { signal }: Attempt,
): Promise<RecordRevisionResult> {
  const workload = withRevisionTemplate(sources.workload);
  const namesInUse = getReferencedRevisionNames(workload.status, request.stableRevision);
  const context = { ...sources, workload, ports, namesInUse, signal };
  // The revision's name is only a label of the dry-run pod, so the dry run need not wait for the final one.
  const { template } = workload.spec;
  const draft: Revision = { name: revisionName(workload.metadata.name, template, 0), number: 0, template };
  const [recorded, invalid] = await Promise.all([
    ensureRevision(context),
    checkTemplates(ports, workload, draft, signal),
  ]);
  const { name } = recorded.object.metadata;
  const live = protectedRevisionNames(workload.status, [name, request.stableRevision]);
  await truncateHistory(ports, workload, recorded.all, live, signal);
  await awaitStore(context);
  return {
    updateRevision: name,
    written: { [controllerRevisions.plural]: highestVersion(recorded.all) },
    ...(invalid === undefined ? {} : { invalid }),
    ...(recorded.collisions === 0 ? {} : { collisionCount: recorded.collisions }),
  };
}

async function ensureRevision(context: RecordContext): Promise<Recorded> {
  const { workload, namesInUse, signal, ports } = context;
  const found = context.cached ?? (await claimRevisions(ports, workload, signal));
  const owned = [...found, ...(await restoreMissingRevisions(ports, workload, found, signal))];
  const revisions = toRevisions(owned);
  const collisions = workload.status?.collisionCount ?? 0;
  const equal = findEqualRevision(revisions, workload.spec.template, namesInUse, workload.status);
  const existing = owned.find(({ metadata }) => metadata.name === equal?.name);
  if (existing === undefined) return create(context, owned);
  if (isRecorded(revisions, equal, workload.spec.template)) return { object: existing, all: owned, collisions };
  // When the spec returns to an earlier template, its revision keeps its name and becomes the newest.
  const revision = isRecorded(revisions, equal) ? existing.revision : nextRevisionNumber(owned);
  // A revision that stands in for an edit keeps its own contents.
  const contents = [existing, workload.spec.template].flatMap(implicitContentsOf);
  const annotations = recordImplicit(workload.spec.template, contents);
  const patch = mergePatch(existing.metadata, { revision, ...(annotations && { metadata: { annotations } }) });
  const patched = await ports.client.patch(controllerRevisions, existing.metadata, patch, { signal });
  return { object: patched, all: [...owned.filter((other) => other !== existing), patched], collisions };
}

async function create(context: RecordContext, owned: ControllerRevision[]): Promise<Recorded> {
  const { workload } = context;
  const number = nextRevisionNumber(owned);
  for (const { name, collisions } of namesToTry(workload)) {
    const wanted = newControllerRevision(workload, number, name);
    const object = await createOrGetRevision(context.ports, workload, wanted, context.signal);
    if (object === null) continue;
    if (context.namesInUse.has(name)) warnRevisionRecreated(context.ports, workload, name);
    return { object, all: [...owned, object], collisions };
  }
  throw new Error(`No unused name found for a revision of ${workload.kind} ${workload.metadata.name}.`);
}

/**
 * Starts with `status.updateRevision`, if it is a valid name and belongs to this generation. That revision was deleted,
 * and a different name would needlessly update the pods that use it.
 */
function* namesToTry({ metadata, spec, status = {} }: GameWorkload) {
  const { collisionCount: first = 0, updateRevision = '' } = status;
  // With `spec.config`, one generation can have several revisions.
  if (isRevisionName(updateRevision) && recordedGeneration(status) === metadata.generation && !status.config)
    yield { name: updateRevision, collisions: first };
  for (let collisions = first; collisions < first + MAX_COLLISIONS; collisions += 1)
    yield { name: revisionName(metadata.name, spec.template, collisions), collisions };
}

/**
 * Waits up to 10 s for the store to show the template as recorded. Otherwise the next observation would trigger
 * `recordRevision` again, in a hot loop. Does not wait for a stale store, because observations bypass it.
 */
async function awaitStore({ ports, workload, namesInUse, signal }: RecordContext): Promise<void> {
  const { controllerRevisions: store } = ports.stores;
  const isCached = () => {
    const revisions = toRevisions([...listControlled(store, workload)]);
    const { template } = workload.spec;
    return isRecorded(revisions, findEqualRevision(revisions, template, namesInUse, workload.status), template);
  };
  const isDone = () => isCached() || !store.in(workload.metadata.namespace).isFresh();
  await store.waitFor(isDone, { timeoutMs: FENCE_WAIT_MS, signal });
}

const highestVersion = (revisions: ControllerRevision[]): string =>
  revisions.reduce((highest, { metadata }) => laterVersion(highest, metadata.resourceVersion ?? '0'), '0');
