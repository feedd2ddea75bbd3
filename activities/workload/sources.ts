/** Reads the objects of one workload, in the same shape from either the stores or a consistent read. */

import { isGameStatefulSet } from '../../core/kinds.ts';
import { isAdoptable, type KnownRevisions, shouldOrphanPod } from '../../core/pods/adoption.ts';
import { hasHostPort } from '../../core/pods/host-ports.ts';
import { ordinalOf } from '../../core/pods/ordinals.ts';
import { mountsVolumeClaims } from '../../core/pods/volume-claims.ts';
import { restoreBarePauses } from '../../core/rollout/bare-pauses.ts';
import { hasController, isControlledBy } from '../../core/util/ownership.ts';
import { summarizeNode } from '../../core/workload/plan/node-summary.ts';
import type { NodeSummary, VolumeClaimSummary } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { ControllerRevision, KubernetesObject, Pod } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { listIfInstalled } from '../../kubernetes/missing-crds.ts';
import { persistentVolumeClaims } from '../../kubernetes/resource-types.ts';
import { listPods } from '../pods/list.ts';
import { HOST_PORT_INDEX, hookRunType, listControlled, ORPHAN_INDEX, type Ports, type Stores } from '../ports.ts';
import { listRevisions } from '../revisions/list.ts';
import { workloadTypeOf } from './kinds.ts';
import type { WorkloadKey } from './types.ts';

/** The pods, revisions and HookRuns of one workload. */
export interface RelatedObjects {
  /** Includes `orphans`, the pods to adopt. */
  pods: Pod[];
  orphans: Pod[];
  /** Pods to orphan, because they no longer match the selector. Not included in `pods`. */
  unselected: Pod[];
  controllerRevisions: ControllerRevision[];
  hookRuns: HookRun[];
  /** Of a consistent read: all claims in the namespace, if the pods mount any. Otherwise the store has them. */
  claims?: KubernetesObject[];
}

/** Consistent read. Returns undefined if the workload does not exist. */
export async function readWorkload(ports: Ports, key: WorkloadKey): Promise<GameWorkload | undefined> {
  const workload = await findObject(ports.client, workloadTypeOf(key.kind), key);
  return workload && restoreBarePauses(workload);
}

/** False if the workload is gone, terminating or recreated with another UID. */
export const isLiveWorkload = (workload: GameWorkload | undefined, uid: string): workload is GameWorkload =>
  workload?.metadata.uid === uid && workload.metadata.deletionTimestamp === undefined;

export function getCachedRelatedObjects(stores: Stores, workload: GameWorkload): RelatedObjects {
  const { namespace } = workload.metadata;
  const controllerRevisions = [...listControlled(stores.controllerRevisions, workload)];
  const { pods: store } = stores;
  const found = {
    controlled: listControlled(store, workload),
    uncontrolled: store.in(namespace).byIndex(ORPHAN_INDEX),
  };
  return {
    ...classifyPods(workload, knownRevisions(stores, workload, controllerRevisions), found),
    controllerRevisions,
    hookRuns: [...listControlled(stores.hookRuns, workload)],
  };
}

interface FoundPods {
  /** Pods that this workload controls. */
  controlled: readonly Pod[];
  /** Pods without a controller. */
  uncontrolled: readonly Pod[];
}

/** Revisions with another owner, or none, are looked up in `listed` and in the store. */
function knownRevisions(
  { controllerRevisions }: Stores,
  { metadata: { namespace } }: GameWorkload,
  own: ControllerRevision[],
  listed: ControllerRevision[] = [],
): KnownRevisions {
  const namesOf = (revisions: ControllerRevision[]) => new Set(revisions.map(({ metadata }) => metadata.name));
  const others = namesOf(listed);
  const isRecorded = (name: string) => others.has(name) || controllerRevisions.get({ namespace, name }) !== undefined;
  return { own: namesOf(own), isRecorded };
}

function classifyPods(
  workload: GameWorkload,
  revisions: KnownRevisions,
  { controlled, uncontrolled }: FoundPods,
): Pick<RelatedObjects, 'pods' | 'orphans' | 'unselected'> {
  const orphans = uncontrolled.filter((pod) => isAdoptable(workload, pod, revisions));
  const unselected = controlled.filter((pod) => shouldOrphanPod(workload, pod));
  const toOrphan = new Set(unselected);
  const own = toOrphan.size === 0 ? controlled : controlled.filter((pod) => !toOrphan.has(pod));
  return { pods: [...own, ...orphans], orphans, unselected };
}

/** Consistent read of all related objects. Claims are not filtered, because those that users create lack the labels. */
export async function listRelatedObjects(
  ports: Ports,
  workload: GameWorkload,
  signal: AbortSignal,
): Promise<RelatedObjects> {
  const { client, stores } = ports;
  const { namespace, uid } = workload.metadata;
  const [pods, revisions, runs, claims] = await Promise.all([
    listPods(ports, workload, signal),
    listRevisions(ports, workload, signal),
    listIfInstalled(client, hookRunType, { namespace, signal }),
    mountsVolumeClaims(workload) ? client.list(persistentVolumeClaims, { namespace, signal }) : undefined,
  ]);
  const isOwn = (object: KubernetesObject) => isControlledBy(object, { namespace, uid });
  const ownRevisions = revisions.filter(isOwn);
  const isUncontrolled = (pod: Pod) => !hasController(pod);
  const found = { controlled: pods.filter(isOwn), uncontrolled: pods.filter(isUncontrolled) };
  return {
    ...classifyPods(workload, knownRevisions(stores, workload, ownRevisions, revisions), found),
    controllerRevisions: ownRevisions,
    hookRuns: runs.items.filter(isOwn),
    claims: claims?.items,
  };
}

/**
 * Returns the GameStatefulSet pod names that are held by pods without a controller or by pods to be orphaned. Reads the
 * store, because the workload's own pod list omits them.
 */
export function findTakenNames(stores: Stores, workload: GameWorkload, { pods, unselected }: RelatedObjects): string[] {
  if (!isGameStatefulSet(workload)) return [];
  const { namespace = '', name: workloadName } = workload.metadata;
  const others = [...unselected, ...stores.pods.in(namespace).byIndex(ORPHAN_INDEX)].map(
    ({ metadata }) => metadata.name,
  );
  if (others.length === 0) return [];
  const own = new Set(pods.map(({ metadata }) => metadata.name));
  return others.filter((name) => !own.has(name) && ordinalOf(workloadName, name) !== undefined);
}

/** Another team's annotation takes no number away. Only a host port that its pod really has does, as for the scheduler. */
export function findOtherPortUsers(stores: Stores, { metadata }: GameWorkload, port: number): Pod[] {
  return stores.pods
    .byClusterIndex(HOST_PORT_INDEX, String(port))
    .filter((pod) =>
      pod.metadata.namespace === metadata.namespace ? !isControlledBy(pod, metadata) : hasHostPort(pod, port),
    );
}

/** Summarizes the nodes that the pods run on, and the `others`, by name. Omits nodes that do not exist. */
export function summarizeNodes(
  stores: Stores,
  pods: Pod[],
  others: readonly { name: string }[] = [],
): Record<string, NodeSummary> {
  const nodes: Record<string, NodeSummary> = {};
  for (const name of new Set([...pods.map((pod) => pod.spec.nodeName), ...others.map(({ name }) => name)])) {
    const node = name ? stores.nodes.get({ name }) : undefined;
    if (node !== undefined) nodes[node.metadata.name] = summarizeNode(node);
  }
  return nodes;
}

/** Looks claims up by name, because a large GameStatefulSet has thousands, and a plan needs only a few. */
export function createVolumeClaimFinder(
  { persistentVolumeClaims: store }: Stores,
  namespace: string,
  { claims }: RelatedObjects,
): (name: string) => VolumeClaimSummary | undefined {
  const listed = claims && new Map(claims.map((claim) => [claim.metadata.name, claim]));
  return (name) => {
    const claim = listed ? listed.get(name) : store.get({ namespace, name });
    if (claim === undefined) return undefined;
    const { deletionTimestamp } = claim.metadata;
    return deletionTimestamp === undefined
      ? { isTerminating: false }
      : { isTerminating: true, deletedAtMs: Date.parse(deletionTimestamp) };
  };
}

export function hookTemplatesOf(stores: Stores, namespace: string): Record<string, HookTemplate> {
  const templates = stores.hookTemplates.in(namespace).list();
  return Object.fromEntries(templates.map((template) => [template.metadata.name, template]));
}
