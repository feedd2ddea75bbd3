/**
 * Builds the planner's input for one workload. Reads the stores if they have reached the fence, and otherwise the API
 * server (docs/write-protocol.md). Used by `observe`, by `report` and when moves are replanned.
 */

import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { isConfigUnread, revisionTemplateOf } from '../../core/config-maps/template.ts';
import { shouldOrphanPod } from '../../core/pods/adoption.ts';
import { isTerminating, revisionOf } from '../../core/pods/predicates.ts';
import {
  findUpdateRevision,
  getReferencedRevisionNames,
  getTerminatingRevisionBlocker,
  isRecorded,
  toRevisions,
} from '../../core/revisions/revisions.ts';
import { nonDefaultNamespace } from '../../core/rollout/command-text.ts';
import { withoutUndefined } from '../../core/util/plain-json.ts';
import { findOlderSide } from '../../core/workload/behind.ts';
import type { Blocker, IssuedPod, Plan, PlanInput, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from '../../core/workload/plan/unresolved-writes.ts';
import { advanceStable, recoverStable } from '../../core/workload/stable-revision.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ControllerRevision, KubernetesObject } from '../../crds/kubernetes.ts';
import { listLocks } from '../backups/indexes.ts';
import { NotYetError } from '../not-yet-error.ts';
import { listControlled, type Ports } from '../ports.ts';
import { planByKind, workloadStoreOf, workloadTypeOf } from './kinds.ts';
import { readOtherPods } from './other-pods.ts';
import { createReaderLister } from './ready-readers.ts';
import {
  createVolumeClaimFinder,
  findOtherPortUsers,
  findTakenNames,
  getCachedRelatedObjects,
  hookTemplatesOf,
  listRelatedObjects,
  type RelatedObjects,
  readWorkload,
  summarizeNodes,
} from './sources.ts';
import { getStoreVersions, joinFences, laterVersion, resetFenceIfRestored, waitForFence } from './store-fence.ts';
import type { Fence, PlanContext, WorkloadKey } from './types.ts';

interface ObservedStateRequest {
  key: WorkloadKey;
  /** If absent, any UID is accepted. */
  uid?: string;
  context: PlanContext;
  fence: Fence;
  /** Bypasses the stores and makes a consistent read. */
  quorum: boolean;
  /** The newest generation observed so far. A store with an older one is behind. */
  minGeneration?: number;
  /** A wave is in progress. Issued names whose pods are not visible yet are kept, whichever batch they belong to. */
  isWithinWave?: boolean;
}

/** A workload and its related objects at one point in time. */
export interface ObservedState {
  workload: GameWorkload;
  /** `updateRevision` is empty if no revision equals the template. `stableRevision` is empty if there is none yet. */
  input: PlanInput<GameWorkload>;
  /** The spec's template is recorded as the newest revision, so pods may move to it. */
  isRecorded: boolean;
  /** Blockers that the planner cannot derive from `input`. */
  blockers: Blocker[];
  controllerRevisions: ControllerRevision[];
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
  /** The request's fence, raised to the observed versions. Stores in any process must reach it before the next read. */
  fence: Fence;
  asOfMs: number;
}

export type ObservedStateResult =
  /** A consistent read found no such object. */
  | { state: 'gone' }
  /** The workload is terminating or was recreated with another UID. Nothing is planned. */
  | { state: 'inactive'; workload: GameWorkload; asOfMs: number }
  | { state: 'live'; observed: ObservedState };

interface ReadOptions {
  /** Is called in the tick in which the whole state is read from the stores, so a listener that it adds misses no change. */
  onStoresRead?: (workload: GameWorkload) => void;
  /** A caller that plans the result anyway can save making that plan twice. */
  planOf?: (observed: ObservedState) => Plan;
}

/**
 * Waits up to 10 s for the stores, then falls back to the API server.
 * @throws ApiError if the fallback fails.
 * @throws NotYetError if the workflow is behind the object. Every pod write and status write begins with this read.
 * @throws the signal's reason on cancellation.
 */
export async function readObservedState(
  ports: Ports,
  request: ObservedStateRequest,
  signal: AbortSignal,
  { onStoresRead, planOf = ({ input }) => planByKind(input) }: ReadOptions = {},
): Promise<ObservedStateResult> {
  const result = await readUnchecked(ports, request, signal, onStoresRead);
  if (result.state !== 'live') return result;
  const { key, context } = request;
  const { workload, input } = result.observed;
  const hasRevision = (name: string): boolean =>
    input.revisions.some((revision) => revision.name === name) || input.pods.some((pod) => revisionOf(pod) === name);
  if (findOlderSide(context.memory, workload, hasRevision) === undefined) {
    const otherPods = await readOtherPods(ports, input, signal, () => planOf(result.observed));
    if (otherPods.length === 0) return result;
    return { state: 'live', observed: { ...result.observed, input: { ...input, otherPods } } };
  }
  ports.onBehind?.(key, 'workload');
  throw new NotYetError(
    `the state of this workflow does not match the status of ${key.kind} ${key.namespace}/${key.name}`,
  );
}

async function readUnchecked(
  ports: Ports,
  request: ObservedStateRequest,
  signal: AbortSignal,
  onStoresRead: ReadOptions['onStoresRead'],
): Promise<ObservedStateResult> {
  const { key, uid, fence } = request;
  const isReached = !request.quorum && (await waitForFence(ports.stores, request, signal));
  const cached = isReached ? workloadStoreOf(ports.stores, key.kind).get(key) : undefined;
  const isFromStores = isReached && !isBehind(cached, request);
  const isCached = cached !== undefined && isSameUid(cached, uid) && isFromStores;
  const workload = isCached ? cached : await readWorkload(ports, key);
  if (workload === undefined) return { state: 'gone' };
  // Backdate the observation by the lag of the pod store.
  const asOfMs = ports.nowMs() - (isFromStores ? ports.stores.pods.in(key.namespace).behindMs() : 0);
  if (!isSameUid(workload, uid) || workload.metadata.deletionTimestamp !== undefined) {
    return { state: 'inactive', workload, asOfMs };
  }
  if (isFromStores) {
    // The stores already reflect the deletions in `gone`, so their versions replace that list. A refill can show one
    // before the store has its version.
    const storeFence = joinFences(
      {
        ...fence,
        gone: fence.gone.filter((podUid) => ports.stores.pods.in(key.namespace).refill?.hasDelivered(podUid) === false),
      },
      { written: getStoreVersions(ports.stores, key), gone: [] },
    );
    if (isCached) onStoresRead?.(workload);
    const related = getCachedRelatedObjects(ports.stores, workload);
    return {
      state: 'live',
      observed: buildObservedState(ports, request, { workload, related, asOfMs, fence: storeFence }),
    };
  }
  const [related, validFence] = await Promise.all([
    listRelatedObjects(ports, workload, signal),
    resetFenceIfRestored(ports, key, fence, signal),
  ]);
  const alive = getAlivePodUids(related);
  const isStillGone = (uid: string) => !isUnselected(ports, workload, uid) && !alive.has(uid);
  const gone = [...fence.gone, ...findDeletedPodUids(related, request)].filter(isStillGone);
  const raised = joinFences({ ...validFence, gone }, { written: highestVersions(workload, related), gone: [] });
  return {
    state: 'live',
    observed: buildObservedState(ports, request, { workload, related, asOfMs, fence: raised }),
  };
}

/**
 * Reads the stores without checking the fence, so the result must not be used for planning. Returns undefined unless
 * they have the workload with this UID.
 */
export function getCachedState(ports: Ports, request: Omit<ObservedStateRequest, 'quorum'>): ObservedState | undefined {
  const { key, uid, fence } = request;
  const workload = workloadStoreOf(ports.stores, key.kind).get(key);
  if (workload === undefined || !isSameUid(workload, uid)) return undefined;
  const related = getCachedRelatedObjects(ports.stores, workload);
  return buildObservedState(
    ports,
    { ...request, quorum: false, isWithinWave: true },
    { workload, related, asOfMs: ports.nowMs(), fence },
  );
}

/** What a move needs besides its pod. */
export interface MoveSources extends Pick<ObservedState, 'workload' | 'fence'> {
  input: Pick<ObservedState['input'], 'revisions' | 'hookRuns' | 'hookTemplates' | 'allowance'> & {
    stableRevision?: string;
  };
}

/** Like `getCachedState`, without the cost of reading every pod. */
export function getCachedMoveSources(
  { stores }: Ports,
  { key, uid, fence, context }: Pick<ObservedStateRequest, 'key' | 'fence' | 'context'> & { uid: string },
): MoveSources | undefined {
  const workload = workloadStoreOf(stores, key.kind).get(key);
  if (workload === undefined || !isSameUid(workload, uid)) return undefined;
  const input = {
    revisions: toRevisions([...listControlled(stores.controllerRevisions, workload)]),
    hookRuns: [...listControlled(stores.hookRuns, workload)],
    hookTemplates: hookTemplatesOf(stores, key.namespace),
    allowance: context.allowance,
    stableRevision: context.stableRevision ?? workload.status?.currentRevision,
  };
  return { workload, fence, input };
}

type ReadinessInput = Pick<
  PlanInput<GameWorkload>,
  'listReadyReaders' | 'findDeparture' | 'proxyLagMs' | 'findUnreadySinceMs'
>;

const readReadiness = ({ readers }: Ports, namespace: string): ReadinessInput => ({
  listReadyReaders: createReaderLister(readers, namespace),
  findDeparture: readers?.endpoints.findDeparture,
  proxyLagMs: readers?.getProxyLagMs(),
  findUnreadySinceMs: readers?.findUnreadySinceMs,
});

interface StateSources {
  workload: GameWorkload;
  related: RelatedObjects;
  asOfMs: number;
  fence: Fence;
}

function buildObservedState(
  ports: Ports,
  { context, key, isWithinWave }: ObservedStateRequest,
  sources: StateSources,
): ObservedState {
  const { workload, related, asOfMs, fence } = sources;
  const { pods, orphans, unselected, controllerRevisions, hookRuns } = related;
  const revisions = toRevisions(controllerRevisions);
  const namesInUse = getReferencedRevisionNames(workload.status, context.stableRevision);
  const update = findUpdateRevision(revisions, workload, namesInUse);
  const updateRevision = update?.name ?? '';
  const stableRevision =
    context.stableRevision === undefined
      ? recoverStable(workload, pods, revisions, updateRevision, asOfMs)
      : advanceStable(context.stableRevision, context.passed, { workload, pods, updateRevision, nowMs: asOfMs });
  const terminating = getTerminatingRevisionBlocker(update, stableRevision);
  const unresolved = pruneUnresolvedWrites(context.unresolved, pods);
  // A store that has reached the fence includes every acknowledged create, so a missing pod has since been deleted.
  const issued = pruneIssuedPods(context.issued, pods, { unresolved, isQuorum: isWithinWave !== true });
  const input: PlanInput<GameWorkload> = {
    workload,
    revisions,
    controllerRevisions,
    updateRevision,
    stableRevision,
    allowance: context.allowance,
    pods,
    ...{ orphans, unselected },
    locks: ports.backups && listLocks(ports.backups, key.namespace),
    takenNames: findTakenNames(ports.stores, workload, related),
    nodes: summarizeNodes(ports.stores, pods, context.startFailures?.nodes),
    ...(ports.stores.nodes.isFresh() ? {} : { areNodesStale: true as const }),
    findVolumeClaim: createVolumeClaimFinder(ports.stores, key.namespace, related),
    ...(workload.spec.hostPorts && { findOtherPortUsers: (port) => findOtherPortUsers(ports.stores, workload, port) }),
    ...readReadiness(ports, key.namespace),
    seesEndsSinceMs: ports.endedPods?.sinceMs,
    listEndedPods: () => ports.endedPods?.list(key.namespace) ?? [],
    hookRuns,
    listRemovalRuns: (pod) => listControlled(ports.stores.hookRuns, pod).filter(isRemovalRun),
    hookTemplates: hookTemplatesOf(ports.stores, key.namespace),
    unresolved,
    issued,
    backOff: context.backOff,
    startFailures: context.startFailures,
    gates: context.gates,
    ...(context.createdInFull === true ? { createdInFull: true as const } : {}),
    ...(context.hasNeverServed === true ? { hasNeverServed: true as const } : {}),
    ...(ports.isClaimPolicyMissing?.() ? { isClaimPolicyMissing: true as const } : {}),
    ...withoutUndefined({ isAbortAutomatic: context.isAbortAutomatic, hasStepsAhead: context.hasStepsAhead }),
    ...(context.isOutage === true ? { isOutage: true as const } : {}),
    ...nonDefaultNamespace(ports.temporalNamespace),
    // A terminating revision is treated as invalid, so that no pod moves to it.
    invalidRevision: terminating === null ? context.invalid?.revision : updateRevision,
    nowMs: asOfMs,
    seed: ports.newSeed(),
  };
  return {
    workload,
    input,
    controllerRevisions,
    unresolved,
    issued,
    fence,
    asOfMs,
    isRecorded: isRecorded(revisions, update, isConfigUnread(workload) ? undefined : revisionTemplateOf(workload)),
    blockers: terminating === null ? [] : [terminating],
  };
}

/** Runs the planner and prepends the blockers that were found outside it. */
export function planWithBlockers({ input, blockers }: Pick<ObservedState, 'input' | 'blockers'>): Plan {
  const plan = planByKind(input);
  return { ...plan, blockers: [...blockers, ...plan.blockers] };
}

const isBehind = (cached: GameWorkload | undefined, { uid, minGeneration = 0 }: ObservedStateRequest): boolean =>
  cached !== undefined && isSameUid(cached, uid) && (cached.metadata.generation ?? 0) < minGeneration;

const isSameUid = (object: KubernetesObject, uid: string | undefined): boolean =>
  uid === undefined || object.metadata.uid === uid;

/**
 * UIDs of pods that have an unresolved write but are missing from a consistent read. A store that has them is behind.
 */
function findDeletedPodUids({ pods }: RelatedObjects, { context }: ObservedStateRequest): string[] {
  const present = new Set(pods.map(({ metadata }) => metadata.uid));
  return context.unresolved.flatMap(({ uid }) => (uid === undefined || present.has(uid) ? [] : [uid]));
}

/** A deleted pod can reappear after an etcd restore. */
const getAlivePodUids = ({ pods }: RelatedObjects): Set<string | undefined> =>
  new Set(pods.filter((pod) => !isTerminating(pod)).map(({ metadata }) => metadata.uid));

/** A pod that no longer matches the selector is missing from `pods` too, but no store will ever show it as deleted. */
function isUnselected({ stores }: Ports, workload: GameWorkload, uid: string): boolean {
  const pod = stores.pods.in(workload.metadata.namespace).getByUid(uid);
  return pod !== undefined && shouldOrphanPod(workload, pod);
}

function highestVersions(workload: GameWorkload, related: RelatedObjects): Record<string, string> {
  const highest: Record<string, string> = {};
  const include = (plural: string, objects: KubernetesObject[]) => {
    for (const { metadata } of objects)
      highest[plural] = laterVersion(highest[plural], metadata.resourceVersion ?? '0');
  };
  include(workloadTypeOf(workload.kind).plural, [workload]);
  include('pods', related.pods);
  include('controllerrevisions', related.controllerRevisions);
  include('hookruns', related.hookRuns);
  include('persistentvolumeclaims', related.claims ?? []);
  return highest;
}
