/** Maps store events to work queue keys. The work queue decides when each request is sent. */

import { listControlled, NODE_INDEX, type Stores } from '../../activities/ports.ts';
import {
  getCachedOwner,
  listCachedWorkloads,
  listCachedWorkloadsIn,
  ownerKeyOf,
  WORKLOAD_KINDS,
  workloadStoreOf,
} from '../../activities/workload/kinds.ts';
import { isRemovalRun } from '../../core/admission/removal-run.ts';
import { offersPods } from '../../core/claims/offer.ts';
import { countSeatServers, countSeats } from '../../core/claims/seats.ts';
import { isConfigChanging } from '../../core/config-maps/template.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import { describeUnschedulableJob } from '../../core/hooks/unschedulable.ts';
import { isGameStatefulSet, resolveReplicas } from '../../core/kinds.ts';
import { isAffectedByOrphan } from '../../core/pods/adoption.ts';
import { conditionOf } from '../../core/pods/predicates.ts';
import { isVolumeClaimOf } from '../../core/pods/volume-claims.ts';
import { listWorlds } from '../../core/pods/worlds.ts';
import { RECORD_ANNOTATION, readRecord } from '../../core/prewarm/record.ts';
import { readRequest } from '../../core/prewarm/request.ts';
import { isOptedIn } from '../../core/prewarm/settings.ts';
import { describeLock, lockOf } from '../../core/restic/claim-lock.ts';
import { getReferencedRevisionNames } from '../../core/revisions/revisions.ts';
import { controllerOf, hasController } from '../../core/util/ownership.ts';
import { hasOutageCondition } from '../../core/workload/outage/status.ts';
import type { ComputeNodeBackup } from '../../crds/compute/compute-node-backup.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { ControllerRevision, KubernetesObject, Node, Pod } from '../../crds/kubernetes.ts';
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import { hasChanged } from '../dispatch/predicates.ts';
import type { EventClass, EventQueue } from '../dispatch/work-queue.ts';
import { isAwaitedVacancy, isRoutinePlay } from './player-changes.ts';
import { changesMembership } from './pod-membership.ts';
import {
  configProjection,
  hasUnobservedGeneration,
  holdsProjection,
  hookRunProjection,
  nodeProjection,
  pausesProjection,
  podProjection,
  progressProjection,
  standInProjection,
  workloadProjection,
} from './projections.ts';
import { ownerKey, workloadKey } from './queue-keys.ts';

/**
 * Also seeds the queue with the workloads that are already reconciling. `isSettled` tells whether a workload has nothing
 * to do and an accurate status. It then needs no request for deferred events.
 */
export function addWorkloadEventHandlers(
  stores: Stores,
  queue: EventQueue,
  isSettled: (workload: GameWorkload) => boolean,
): Unsubscribe[] {
  for (const workload of listCachedWorkloads(stores))
    queue.setReconciling(workloadKey(workload), isReconciling(workload));
  return [
    ...WORKLOAD_KINDS.map((kind) =>
      workloadStoreOf(stores, kind).onChange((change) => onWorkloadChange(queue, change, isSettled)),
    ),
    stores.pods.onChange((change) => onPodChange(queue, stores, change)),
    stores.controllerRevisions.onChange((change) => onRevisionChange(queue, stores, change)),
    stores.controllerRevisions.onChange((change) => onPrewarmProgress(queue, change)),
    stores.hookRuns.onChange((change) => onHookRunChange(queue, stores, change)),
    stores.hookTemplates.onChange((change) => onTemplateChange(queue, stores, change)),
    stores.persistentVolumeClaims.onChange((change) => onVolumeClaimChange(queue, stores, change)),
    stores.nodes.onChange((change) => onNodeChange(queue, stores, change)),
  ];
}

function onWorkloadChange(
  queue: EventQueue,
  change: StoreChange<GameWorkload>,
  isSettled: (workload: GameWorkload) => boolean,
): void {
  const { object } = change;
  const key = workloadKey(object);
  // A resync also makes the workflow rewrite the pod counts that outage mode has changed.
  if (change.kind === 'modified' && hasOutageCondition(change.previous) && !hasOutageCondition(object))
    queue.enqueue(key, 'resync', 'object');
  // Only a resync validates a rejected template again, and replaces `ConfigChanging` if the revision stays the same.
  if (change.kind === 'modified' && !isConfigChanging(object) && hasChanged(change, configProjection))
    queue.enqueue(key, 'resync', 'object');
  if (
    [workloadProjection, pausesProjection, holdsProjection, standInProjection, isOptedIn].some((project) =>
      hasChanged<GameWorkload>(change, project),
    )
  )
    queue.enqueue(key, change.kind, 'object');
  if (change.kind === 'deleted') {
    queue.forget(key);
    return;
  }
  if (hasChanged(change, progressProjection)) queue.recordProgress(key);
  queue.setReconciling(key, isReconciling(object), () => isSettled(object));
}

/**
 * True if the workflow is reconciling or about to. It then observes the pods itself, and always writes a status
 * afterwards.
 */
const isReconciling = (workload: GameWorkload): boolean =>
  workload.status?.moving === true || hasUnobservedGeneration(workload);

/** A pod without a controller concerns every workload that could adopt it or needs its name. */
function onPodChange(queue: EventQueue, stores: Stores, change: StoreChange<Pod>): void {
  onSeatChange(queue, stores, change);
  if (!hasChanged(change, podProjection) || isRoutinePlay(stores, change)) return;
  const { object } = change;
  const previousOwner = change.kind === 'modified' ? ownerKey(change.previous) : undefined;
  const concerned = hasController(object)
    ? []
    : listCachedWorkloadsIn(stores, object.metadata.namespace).filter((each) => isAffectedByOrphan(each, object));
  const owners = new Set([ownerKey(object), previousOwner, ...concerned.map(workloadKey)]);
  const eventClass = classifyPodChange(stores, change);
  for (const key of owners) if (key !== undefined) queue.enqueue(key, 'pods', eventClass);
}

/** Seats change all the time, and only those that change the buffer are worth a request. */
function onSeatChange(queue: EventQueue, stores: Stores, change: StoreChange<Pod>): void {
  const { object } = change;
  const owner = getCachedOwner(stores, object);
  if (change.kind !== 'modified' || !offersPods(owner) || owner.spec.fleet?.freeSeats === undefined) return;
  if (!hasChanged(change, (pod) => countSeats(pod, owner.spec.fleet!))) return;
  const others = listControlled(stores.pods, owner).filter(({ metadata }) => metadata.uid !== object.metadata.uid);
  const countWith = (pod: Pod): number =>
    Math.max(resolveReplicas(owner.spec) - 1, countSeatServers(owner, [...others, pod]));
  const growth = countWith(object) - countWith(change.previous);
  if (growth !== 0)
    queue.enqueue(workloadKey(owner), 'pods', growth > 0 ? classifyNewWork(stores, object) : 'recurring');
}

/** The status does not always show that the workflow backs off, so an eviction wakes it in any case. Its own deletions are no evictions. */
function classifyPodChange(stores: Stores, change: StoreChange<Pod>): EventClass {
  const isMembership = changesMembership(stores, change);
  if (isMembership && conditionOf(change.object, 'DisruptionTarget')?.status === 'True') return 'object';
  return isMembership || isAwaitedVacancy(stores, change) ? classifyNewWork(stores, change.object) : 'recurring';
}

/** After waves without effect, a workflow sleeps for up to 30 s and observes nothing. */
function classifyNewWork(stores: Stores, object: KubernetesObject): EventClass {
  const conditions = getCachedOwner(stores, object)?.status?.conditions ?? [];
  return conditions.some(({ reason }) => reason === 'MoveRefused') ? 'object' : 'related';
}

/** A deleted revision must be recreated if the workload status refers to it. Other revisions are ignored. */
function onRevisionChange(queue: EventQueue, stores: Stores, change: StoreChange<ControllerRevision>): void {
  const { metadata } = change.object;
  const startedTerminating =
    metadata.deletionTimestamp !== undefined && hasChanged(change, ({ metadata: m }) => `${m.deletionTimestamp}`);
  const owner = ownerKeyOf(change.object);
  if (owner === undefined || !(startedTerminating || change.kind === 'deleted')) return;
  const workload = workloadStoreOf(stores, owner.kind).get(owner);
  if (workload !== undefined && getReferencedRevisionNames(workload.status).has(metadata.name))
    queue.enqueue(workloadKey(workload), 'revision', 'related');
}

/** Progress backs off, unless pods may be waiting for it: the end of the pulls, or a node that the planner has asked for. */
function onPrewarmProgress(queue: EventQueue, change: StoreChange<ControllerRevision>): void {
  if (change.kind !== 'modified' || !hasChanged(change, ({ metadata }) => metadata.annotations?.[RECORD_ANNOTATION]))
    return;
  const key = ownerKey(change.object);
  const isAwaited = readRequest(change.object) !== undefined || readRecord(change.object).active.length === 0;
  if (key !== undefined) queue.enqueue(key, 'prewarm', isAwaited ? 'object' : 'recurring');
}

/** A workload waits for a result, or for the deletion of a HookRun that has not succeeded. */
function onHookRunChange(queue: EventQueue, stores: Stores, change: StoreChange<HookRun>): void {
  const owner = ownerKey(change.object) ?? findWorkloadOfStuckRemoval(stores, change);
  if (owner === undefined || !hasChanged(change, hookRunProjection)) return;
  const phase = change.object.status?.phase;
  const isAwaited = change.kind === 'deleted' ? phase !== 'Successful' : isTerminal(phase);
  queue.enqueue(owner, 'hook', isAwaited ? classifyNewWork(stores, change.object) : 'recurring');
}

/** The HookRun of an eviction or a deletion belongs to its pod. The workload only reports its Job. */
function findWorkloadOfStuckRemoval(stores: Stores, change: StoreChange<HookRun>): ReturnType<typeof ownerKey> {
  const { object: run } = change;
  const before = change.kind === 'modified' ? describeUnschedulableJob(change.previous) : undefined;
  if (!isRemovalRun(run) || describeUnschedulableJob(run) === before) return undefined;
  const pod = stores.pods.get({ namespace: run.metadata.namespace, name: controllerOf(run)?.name ?? '' });
  return pod && ownerKey(pod);
}

/** A workload may be waiting for a HookTemplate to be created or fixed. */
function onTemplateChange(queue: EventQueue, stores: Stores, change: StoreChange<HookTemplate>): void {
  if (!hasChanged(change, workloadProjection)) return;
  const { namespace, name } = change.object.metadata;
  for (const workload of listCachedWorkloadsIn(stores, namespace)) {
    if (JSON.stringify(workload.spec).includes(`"templateName":${JSON.stringify(name)}`))
      queue.enqueue(workloadKey(workload), 'hook-template', 'related');
  }
}

/** A pod may be waiting for a claim's deletion, or may have lost its claim. Pod events already cover new claims. */
function onVolumeClaimChange(
  queue: EventQueue,
  { gameStatefulSets }: Stores,
  change: StoreChange<KubernetesObject>,
): void {
  if (change.kind !== 'deleted') return;
  const { namespace = '', name } = change.object.metadata;
  for (const statefulSet of gameStatefulSets.in(namespace).list())
    if (isVolumeClaimOf(statefulSet, name)) queue.enqueue(workloadKey(statefulSet), 'claim', 'related');
}

/** A pod may be waiting for the lock of its claim, and the status says why. */
export function onLockChange(queue: EventQueue, stores: Stores, change: StoreChange<ComputeNodeBackup>): void {
  const { metadata, spec } = change.object;
  const isConcerned = lockOf(change.object) ?? (change.kind === 'modified' ? lockOf(change.previous) : undefined);
  if (!isConcerned || !hasChanged(change, (backup) => lockOf(backup) && describeLock(backup).message)) return;
  const mounts = (workload: GameWorkload): boolean =>
    (isGameStatefulSet(workload) && isVolumeClaimOf(workload, spec.claim ?? '')) ||
    listWorlds(workload.spec.template?.spec).some(({ name }) => name === spec.claim);
  for (const workload of listCachedWorkloadsIn(stores, metadata.namespace).filter(mounts))
    queue.enqueue(workloadKey(workload), 'claim', 'object');
}

function onNodeChange(queue: EventQueue, stores: Stores, change: StoreChange<Node>): void {
  if (!hasChanged(change, nodeProjection)) return;
  for (const [key, [pod]] of Map.groupBy(
    stores.pods.byClusterIndex(NODE_INDEX, change.object.metadata.name),
    ownerKey,
  )) {
    const owner = pod && getCachedOwner(stores, pod);
    // A fleet's buffer cannot wait for a workflow that is backing off.
    if (key !== undefined) queue.enqueue(key, 'node', offersPods(owner) ? 'object' : 'related');
  }
}
