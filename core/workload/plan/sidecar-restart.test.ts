import { expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, revision } from '../../../test/support/fixtures/pods.ts';
import { withLoader } from '../../pods/hot-patch/loader-pod.ts';
import { LOADER_CONTAINER } from '../../pods/hot-patch/loader-status.ts';

const [OLD, NEW] = ['v1.31.4', 'v1.32.0'];
const [r1, r2] = [revision('r1', 1), revision('r2', 2)];
const sidecar = (image: string) => ({ name: 'logs', image, restartPolicy: 'Always' as const });

function planOn(kubeletVersion: string, pod: Pod, updateStrategy: object, revisions = [r1, r2]) {
  const spec = { replicas: 1, updateStrategy: { maxUnavailable: 1, maxSurge: 0, ...updateStrategy } };
  return plan({ spec, revisions, pods: [pod], nodes: { 'node-1': { ready: true, kubeletVersion } } });
}

function loaderPod(needsRestartProbe: boolean): Pod {
  const pod = aPod('r1').build();
  pod.status!.initContainerStatuses = [{ ...pod.status!.containerStatuses![0]!, name: LOADER_CONTAINER }];
  return withLoader(pod, { container: 'game', paths: ['/rules'], signal: 'SIGHUP' }, { script: '', needsRestartProbe });
}

it.each([
  [OLD, 'HotPatchUpdate', true, 'patch-images'],
  [OLD, 'HotPatchUpdate', false, 'delete'],
  [OLD, 'InplaceUpdate', true, 'delete'],
  [NEW, 'HotPatchUpdate', false, 'patch-images'],
  [NEW, 'InplaceUpdate', false, 'close-gate'],
])('kubelet %s, %s, loader with restart probe %s: %s', (version, type, hasProbe, act) => {
  expect(planOn(version, loaderPod(hasProbe), { type }).moves).toMatchObject([{ act }]);
});

it.each([
  [OLD, 'logs:2', 'delete'],
  [OLD, 'logs:1', 'close-gate'],
  [NEW, 'logs:2', 'close-gate'],
])('kubelet %s, sidecar logs:1 becomes %s: %s', (version, image, act) => {
  const [from, to, pod] = structuredClone([r1, r2, aPod('r1').build()] as const);
  from.template.spec.initContainers = [sidecar('logs:1')];
  pod.spec.initContainers = [sidecar('logs:1')];
  to.template.spec.initContainers = [sidecar(image)];
  expect(planOn(version, pod, { type: 'InplaceUpdate' }, [from, to]).moves).toMatchObject([{ act }]);
});

it('keeps the pod with fallback Fail, and names the kubelet', () => {
  const strategy = { type: 'HotPatchUpdate', inPlaceUpdateStrategy: { fallback: 'Fail' } };
  expect(planOn(OLD, loaderPod(false), strategy)).toMatchObject({
    moves: [],
    blockers: [{ reason: 'InPlaceNotPossible', message: expect.stringMatching(/kubelet v1.31.4.*1.32.*is kept/) }],
  });
});
