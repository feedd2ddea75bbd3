/** 0.2.0 patched the image of a sidecar even where the kubelet ignores that. Such a rollout has been waiting since. */
import { containerStatusOf } from '../../pods/containers.ts';
import { hasRestartProbe, LOADER_CONTAINER } from '../../pods/hot-patch/loader-status.ts';
import { appliedAtMs, NOT_APPLIED } from '../../pods/in-place/completion.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import type { PodView } from './pod-view.ts';
import { describeOldKubelet, isSidecarOf } from './sidecar-restart.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

function findIgnoredSidecar(view: PodView): string | undefined {
  const { pod } = view;
  const patch = imagePatchOf(pod);
  if (patch === undefined) return undefined;
  return Object.keys(patch.lastContainerStatuses).find((name) => {
    if (!isSidecarOf(view, name) || (name === LOADER_CONTAINER && hasRestartProbe(pod))) return false;
    return containerStatusOf(pod, name)?.state?.running !== undefined && appliedAtMs(pod, name, patch) === NOT_APPLIED;
  });
}

/** The user did not ask for new pods, so an upgrade of Holdfast must not start to replace them. */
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
