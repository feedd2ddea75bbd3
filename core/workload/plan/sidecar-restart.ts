/** Plans around kubelets that keep a native sidecar running when its image changes. */

import { containerStatusOf, findContainer, isSidecar } from '../../pods/containers.ts';
import { hasRestartProbe, LOADER_CONTAINER, loadedContainerOf } from '../../pods/hot-patch/loader-status.ts';
import { appliedAtMs, NOT_APPLIED } from '../../pods/in-place/completion.ts';
import { listPatchedContainers, type RevisionDiff } from '../../pods/in-place/diff.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import { restartsSidecars, SIDECAR_RESTART } from '../../pods/kubelet-features.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

/** Undefined unless the pod's node has such a kubelet. */
function describeOldKubelet({ input }: PlanSnapshot, { pod }: PodView): string | undefined {
  const { nodeName = '' } = pod.spec;
  const version = input.nodes[nodeName]?.kubeletVersion;
  if (restartsSidecars(version)) return undefined;
  return `node ${nodeName} has kubelet ${version}, and restarting a sidecar for a new image needs ${SIDECAR_RESTART.since}`;
}

function isSidecarOf({ pod }: PodView, name: string): boolean {
  const container = findContainer(pod.spec, name);
  return container !== undefined && isSidecar(container) && !pod.spec.containers.includes(container);
}

/**
 * The restart probe serves only a container that keeps running. One that restarts too would start before the loader,
 * read the old files, and possibly miss the reload.
 */
function isLoadedByProbe({ input }: PlanSnapshot, { pod }: PodView, name: string): boolean {
  const isRunning = containerStatusOf(pod, name)?.state?.running !== undefined;
  return input.workload.spec.updateStrategy?.type === 'HotPatchUpdate' && isRunning && hasRestartProbe(pod);
}

/** An image that the pod's kubelet would never start needs a new pod. */
export function withSidecarRequirement(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images') return diff;
  const cause = describeOldKubelet(snapshot, view);
  if (cause === undefined) return diff;
  const loaded = loadedContainerOf(view.pod);
  const ignored = listPatchedContainers(diff).find((name) =>
    name === loaded && name in diff.images
      ? diff.restarts?.[name] !== undefined || !isLoadedByProbe(snapshot, view, name)
      : isSidecarOf(view, name),
  );
  if (ignored === undefined) return diff;
  const sidecar = ignored === loaded ? LOADER_CONTAINER : ignored;
  return {
    kind: 'other',
    where: `${ignored in diff.images ? 'the image' : diff.restarts?.[ignored]} of sidecar ${sidecar}`,
    cause,
  };
}

function findIgnoredSidecar(view: PodView): string | undefined {
  const { pod } = view;
  const patch = imagePatchOf(pod);
  if (patch === undefined) return undefined;
  return Object.keys(patch.lastContainerStatuses).find((name) => {
    if (!isSidecarOf(view, name) || (name === LOADER_CONTAINER && hasRestartProbe(pod))) return false;
    return containerStatusOf(pod, name)?.state?.running !== undefined && appliedAtMs(pod, name, patch) === NOT_APPLIED;
  });
}

/**
 * Earlier releases sent such patches, and their rollouts have been waiting since. The user did not ask for new pods, so
 * an upgrade of Holdfast must not start to replace them.
 */
export const getIgnoredPatchBlockers = (snapshot: PlanSnapshot): Blocker[] =>
  snapshot.updating.flatMap((view): Blocker[] => {
    const { stage, name, revision } = view;
    if (stage.stage !== 'restarting' || revision !== snapshot.target) return [];
    const cause = describeOldKubelet(snapshot, view);
    const sidecar = cause && findIgnoredSidecar(view);
    if (sidecar === undefined) return [];
    const remedy = 'delete it to let the update continue, which recreates the pods on such nodes';
    const message = `Pod ${name} still runs the old image of sidecar ${sidecar} (${cause}); ${remedy}.`;
    return [{ reason: 'InPlaceNotPossible', message, pod: name }];
  });
