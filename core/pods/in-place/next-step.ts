/** Decides what one patch of an in-place update writes, and what it leaves to later ones. */
import type { Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import type { InPlaceUpdateStrategy } from '../../../crds/update-strategy.ts';
import { formatRfc3339 } from '../../util/timestamps.ts';
import { containerStatusOf, runningContainers } from '../containers.ts';
import { type Images, routeToLoader } from '../hot-patch/load-request.ts';
import { hasLoader, loadedContainerOf } from '../hot-patch/loader-status.ts';
import { buildPinsAnnotation, unpin } from '../pinned-images.ts';
import { getReadinessGateState, revisionOf } from '../predicates.ts';
import { type RecordedContainer, recordContainer } from './completion.ts';
import { type ContainerWrite, getPendingPatch, isInBcsGracePeriod, listContainerWrites } from './container-writes.ts';
import { advanceDelivery, isDelivering, startDelivery, wouldReportSync } from './delivery.ts';
import { diffRevisions, isReload, type RevisionDiff } from './diff.ts';
import { type ImagePatch, type InPlaceState, identifyClosedGate, imagePatchOf, revisionTimestampOf } from './state.ts';

export type InPlacePolicy = NonNullable<InPlaceUpdateStrategy['policy']>;

/** An in-place update from one template to the revision `to`. */
export interface ImageChange {
  from: PodTemplateSpec;
  to: { name: string; template: PodTemplateSpec };
  /** The order in which containers are updated. By default, all at once. */
  policy?: InPlacePolicy;
  /** A hot patch or a reload: all images are replaced at once, and a hook follows only new files of a ConfigMap. */
  isHot?: boolean;
  /** A container that has a loader gets the new image's files, and is not restarted. */
  isLoadOnly?: boolean;
  /** The HookTemplate name of the post-update hook, if any. */
  hookAfter?: string;
  mayCutOff?: true;
  leavesGateOpen?: true;
  /** The patch closes the readiness gate too. Only one that delivers files can, because it changes no image. */
  closesGate?: boolean;
}

interface Step {
  images: Images;
  annotations: Record<string, string>;
  state: InPlaceState;
  /** A kubelet with hot patch support may replace the images without a restart. */
  isLeftToKubelet: boolean;
}

/** What all patches of one update have in common, as of this one. */
type Progress = Pick<InPlaceState, 'operation' | 'delivery' | 'reloads'> & { policy?: InPlacePolicy };

/** For a hot patch or a reload. Without a loader, a standard kubelet restarts a container that gets a new image. */
export const keepsContainersRunning = (pod: Pod, diff: RevisionDiff): boolean => hasLoader(pod) || isReload(diff);

/** Undefined if the update waits for no files. With no copy to write, a restart still waits for those of a rotated Secret. */
export function listSlotsToDeliver(from: PodTemplateSpec, to: PodTemplateSpec): number[] | undefined {
  const diff = diffRevisions(from, to);
  const { slots, restarts } = 'images' in diff ? diff : {};
  return slots ?? (restarts !== undefined && to.spec.volumes !== undefined ? [] : undefined);
}

function startProgress(pod: Pod, change: ImageChange, unfinished: ImagePatch | undefined, nowMs: number): Progress {
  const { from, to, isHot = false, closesGate = false, policy } = change;
  const diff = diffRevisions(from, to.template);
  const { reloads = [] } = 'images' in diff ? diff : {};
  const hasPendingRestart = unfinished?.pending !== undefined && !unfinished.delivery?.staysInService;
  const traits = {
    staysInService: isHot && keepsContainersRunning(pod, diff) && !hasPendingRestart,
    awaitsSync: closesGate && wouldReportSync(pod),
  };
  const delivery = startDelivery(listSlotsToDeliver(from, to.template), unfinished?.delivery, traits, nowMs);
  const all = [...new Set([...reloads, ...(unfinished?.reloads ?? [])])];
  return {
    delivery,
    reloads: all.length > 0 ? all : undefined,
    policy: isHot ? undefined : policy,
  };
}

/** An update in progress keeps its policy. */
function findProgress(pod: Pod, change: ImageChange, unfinished: ImagePatch | undefined, nowMs: number): Progress {
  if (unfinished?.revision !== change.to.name || !(unfinished.pending ?? unfinished.delivery))
    return startProgress(pod, change, unfinished, nowMs);
  return { ...unfinished, delivery: advanceDelivery(unfinished.delivery, unfinished.reloads !== undefined, nowMs) };
}

/** Carries over the records of an incomplete earlier patch, so that completion also waits for its containers. */
function carryOverRecords(unfinished: ImagePatch | undefined): Record<string, RecordedContainer> {
  const { isHot, updateTimestamp, lastContainerStatuses = {} } = unfinished ?? {};
  const records = Object.entries(lastContainerStatuses);
  return Object.fromEntries(
    records.map(([name, record]) => [name, { updateTimestamp, ...record, ...(isHot && { isHot }) }]),
  );
}

/** A container that must restart is recorded even if it gets no new reference, so that the update cannot pass without it. */
function recordContainers(
  pod: Pod,
  images: Images,
  now: ContainerWrite[],
  nowMs: number,
): Record<string, RecordedContainer> {
  // During its grace period BCS has written the state annotation, but no images.
  const previous = isInBcsGracePeriod(pod) ? undefined : imagePatchOf(pod);
  const restarting = now.filter(({ mustRestart }) => mustRestart).map(({ name }) => name);
  const record = (name: string): RecordedContainer => ({
    ...recordContainer(pod, name, previous, nowMs),
    ...(restarting.includes(name) && {
      mustRestart: containerStatusOf(pod, name)?.state?.running ? 'running' : 'down',
    }),
  });
  return Object.fromEntries([...images.map(([name]) => name), ...restarting].map((name) => [name, record(name)]));
}

export function buildImages(
  pod: Pod,
  now: ContainerWrite[],
  isLoadOnly: boolean,
): Pick<Step, 'images' | 'annotations'> {
  const changed = now.flatMap(({ name, image }): Images => (image === undefined ? [] : [[name, image]]));
  const restartsLoaded = now.some(({ name, mustRestart }) => mustRestart && name === loadedContainerOf(pod));
  const { images, annotations = {} } = routeToLoader(pod, changed, isLoadOnly && !restartsLoaded);
  const pins = now.flatMap(({ name, pin }): Images => (pin === undefined ? [] : [[name, pin]]));
  if (pins.length === 0) return { images, annotations };
  const [unpinned, written] = [new Map(images), new Map([...images, ...pins])];
  const originals = runningContainers(pod.spec)
    .map(({ name, image = '' }) => [written.get(name) ?? image, unpinned.get(name) ?? unpin(pod, image)])
    .filter(([reference, original]) => reference !== original);
  return {
    images: [...written],
    annotations: { ...annotations, ...buildPinsAnnotation(originals) },
  };
}

function describeRest(
  later: ContainerWrite[],
  { policy }: Progress,
  { mayCutOff }: ImageChange,
): Partial<InPlaceState> {
  if (later.length === 0) return {};
  const restarts = later
    .filter(({ mustRestart }) => mustRestart)
    .map(({ name, image, pin }) => [name, (!image && pin) || '']);
  return {
    pending: later.map(({ name }) => name),
    policy: policy === 'DisOrdered' ? undefined : policy,
    restarts: restarts.length > 0 ? Object.fromEntries(restarts) : undefined,
    mayCutOff,
  };
}

/** Ordered policies patch one container at a time, in template order. */
export function planNextStep(pod: Pod, change: ImageChange, nowMs: number): Step {
  const { from, to, isHot = false, isLoadOnly = false } = change;
  const unfinished = getPendingPatch(pod, nowMs);
  const progress = findProgress(pod, change, unfinished, nowMs);
  const { delivery, reloads, policy = 'DisOrdered' } = progress;
  const writes = listContainerWrites(pod, from, to.template, nowMs);
  const now = isDelivering(delivery) ? [] : writes.slice(0, policy === 'DisOrdered' ? undefined : 1);
  const { images, annotations } = buildImages(pod, now, isLoadOnly);
  const podGeneration = (pod.metadata.generation ?? 0) + (images.length > 0 ? 1 : 0);
  const isClosed = change.closesGate || getReadinessGateState(pod) === 'closed';
  const state: InPlaceState = {
    revision: to.name,
    updateTimestamp: formatRfc3339(nowMs),
    revisionTimestamp: to.name === revisionOf(pod) ? revisionTimestampOf(pod) : undefined,
    operation: progress.operation ?? `${to.name}/${podGeneration}`,
    lastContainerStatuses: { ...carryOverRecords(unfinished), ...recordContainers(pod, images, now, nowMs) },
    podGeneration,
    ...describeRest(writes.slice(now.length), progress, change),
    reloads,
    delivery,
    // A gate that is closed now opens before the restart is confirmed.
    leavesGateOpen: change.leavesGateOpen ?? unfinished?.leavesGateOpen ?? ((isClosed && !isHot) || undefined),
    earlierGate: identifyClosedGate(pod, to.name),
  };
  // A loader must restart, even on a kubelet that could replace its image without that.
  const needsNewProcess = hasLoader(pod) || writes.some(({ mustRestart }) => mustRestart);
  return { images, annotations, state, isLeftToKubelet: isHot && !needsNewProcess && delivery === undefined };
}
