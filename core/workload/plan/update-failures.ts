/** Reports hot patches and resizes that did not have the intended effect. */

import { containerStatusOf } from '../../pods/containers.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, isHotPatchMisplaced } from '../../pods/hot-patch/config.ts';
import { getLoadFailure } from '../../pods/hot-patch/loader-status.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import { getIgnoredPatchBlockers } from './old-formats.ts';
import type { PodView } from './pod-view.ts';
import { isRevertRejected } from './resize.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';
import { createDiffLookup, isRestartedOrRecreated } from './updates.ts';

const MISPLACED: Blocker = {
  reason: 'HotPatchFailed',
  message: `No pod is updated until metadata.annotations["${HOT_PATCH_CONFIG_ANNOTATION}"] is moved to spec.template.metadata.annotations.`,
};

export const getUpdateFailureBlockers = (snapshot: PlanSnapshot): Blocker[] => [
  ...(isHotPatchMisplaced(snapshot.input.workload) ? [MISPLACED] : []),
  ...getLoadFailures(snapshot),
  ...getIgnoredPatchBlockers(snapshot),
  ...snapshot.resizing.filter(isRevertRejected).map(describeRejectedRevert),
  ...getRestartNotice(snapshot),
];

/** Covers new pods too. A failure for an earlier target is left out if the next update replaces that load. */
function getLoadFailures(snapshot: PlanSnapshot): Blocker[] {
  const diffOf = createDiffLookup(snapshot);
  return [...new Set([...snapshot.updating, ...snapshot.unavailable])].flatMap((view): Blocker[] => {
    const failure = getLoadFailure(view.pod);
    if (failure === undefined || isRestartedOrRecreated(snapshot, diffOf(view))) return [];
    const message = `Pod ${view.name} did not load ${view.revision}: ${failure}. Change the image, or delete the pod.`;
    return [{ reason: 'HotPatchFailed', message, pod: view.name }];
  });
}

const describeRejectedRevert = ({ name, revision, resize }: PodView): Blocker => ({
  reason: 'ResizeFailed',
  message: `Pod ${name} cannot return to the resources of ${revision} (${resize?.rejection}); delete it to have it replaced.`,
  pod: name,
});

function wasRestartedByHotPatch({ pod }: PodView): boolean {
  const patch = imagePatchOf(pod);
  if (patch?.isHot !== true) return false;
  return Object.entries(patch.lastContainerStatuses).some(([name, { containerID }]) => {
    const current = containerStatusOf(pod, name)?.containerID;
    return containerID !== undefined && current !== undefined && current !== containerID;
  });
}

/** Only during an update, because a later restart is a crash. The message names no pod, so it is reported once. */
function getRestartNotice({ input, active, old, target, stable }: PlanSnapshot): Blocker[] {
  if (input.workload.spec.updateStrategy?.type !== 'HotPatchUpdate') return [];
  if (target === stable && old.length === 0) return [];
  if (!active.some((view) => view.revision === target && wasRestartedByHotPatch(view))) return [];
  const message = `The hot patch to ${target} restarts containers: on a standard kubelet it needs the pod template annotation ${HOT_PATCH_CONFIG_ANNOTATION}.`;
  return [{ reason: 'HotPatchRestarted', message, isNotice: true }];
}
