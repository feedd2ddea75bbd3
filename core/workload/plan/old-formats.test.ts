import { expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { withLoader } from '../../pods/hot-patch/loader-pod.ts';
import { LOADER_CONTAINER } from '../../pods/hot-patch/loader-status.ts';

const [OLD, NEW] = ['v1.31.4', 'v1.32.0'];

function loaderPod(revision: string, needsRestartProbe = false): Pod {
  const pod = aPod(revision).build();
  pod.status!.initContainerStatuses = [
    { ...pod.status!.containerStatuses![0]!, name: LOADER_CONTAINER, image: 'game:r1' },
  ];
  return withLoader(pod, { container: 'game', paths: ['/rules'], signal: 'SIGHUP' }, { script: '', needsRestartProbe });
}

/** As 0.2.0 has left it: the loader has a new image in the spec, and still runs the one before. */
function patchedPod(hasRestartProbe = false): Pod {
  const pod = loaderPod('r2', hasRestartProbe);
  const { imageID, containerID, restartCount } = pod.status!.initContainerStatuses![0]!;
  const record = { imageID, containerID, restartCount, statusImage: 'game:r1', specImage: 'game:r1' };
  const state = { revision: 'r2', updateTimestamp: iso(NOW), lastContainerStatuses: { [LOADER_CONTAINER]: record } };
  pod.metadata.annotations = { ...pod.metadata.annotations, 'inplace-update-state': JSON.stringify(state) };
  return pod;
}

const planOn = (kubeletVersion: string, pods: Pod[], replicas: number, maxSurge: number) =>
  plan({
    spec: { replicas, updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: replicas, maxSurge } },
    pods,
    nodes: { 'node-1': { ready: true, kubeletVersion } },
  });

it.each([
  [OLD, false, ['InPlaceNotPossible']],
  [OLD, true, []],
  [NEW, false, []],
])('kubelet %s, restart probe %s: a patch that was already sent reports %j', (version, hasProbe, reasons) => {
  const { moves, blockers } = planOn(version, [patchedPod(hasProbe)], 1, 0);
  expect([moves, blockers.map(({ reason }) => reason)]).toEqual([[], reasons]);
});

it('replaces no pod of a rollout that 0.2.0 left waiting, even with a ready surge pod', () => {
  expect(planOn(OLD, [patchedPod(), loaderPod('r1'), aPod('r2').build()], 2, 1).moves).toEqual([]);
});
