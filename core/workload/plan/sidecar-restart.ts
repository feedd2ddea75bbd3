/** Plans around kubelets that keep a native sidecar running when its image changes. */

import { containerStatusOf, findContainer, isSidecar } from '../../pods/containers.ts';
import { hasRestartProbe, LOADER_CONTAINER, loadedContainerOf } from '../../pods/hot-patch/loader-status.ts';
import { listPatchedContainers, type RevisionDiff } from '../../pods/in-place/diff.ts';
import { restartsSidecars, SIDECAR_RESTART } from '../../pods/kubelet-features.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

/** Undefined unless the pod's node has such a kubelet. */
export function describeOldKubelet({ input }: PlanSnapshot, { pod }: PodView): string | undefined {
  const { nodeName = '' } = pod.spec;
  const version = input.nodes[nodeName]?.kubeletVersion;
  if (restartsSidecars(version)) return undefined;
  return `node ${nodeName} has kubelet ${version}, and restarting a sidecar for a new image needs ${SIDECAR_RESTART.since}`;
}

export function isSidecarOf({ pod }: PodView, name: string): boolean {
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
