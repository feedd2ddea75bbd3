/** How pods with a loader are built, patched and planned. test/e2e runs the loader itself. */
import { describe, expect, it } from 'vitest';
import { PLAYERS_LABEL } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { PLAYERS } from '../../../test/support/fixtures/game-pods.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, NOW, planInput, revision } from '../../../test/support/fixtures/pods.ts';
import { merge } from '../../../test/support/strategic-merge.ts';
import { conflictsWithRevision, matchesDryRunPod } from '../../revisions/match-pod-template.ts';
import { planGameDeployment } from '../../workload/plan/game-deployment/planner.ts';
import { getBuiltInHookArguments } from '../../workload/plan/hooks/pod-hooks.ts';
import { STARTUP_WAIT_MS } from '../../workload/plan/hot-patch.ts';
import { diffRevisions, RESTARTED_IN_PLACE_AT } from '../in-place/diff.ts';
import { buildImagePatch, buildMetadataPatch } from '../in-place/patches.ts';
import { HOT_PATCH_CONFIG_ANNOTATION, type HotPatchConfig } from './config.ts';
import { withLoader } from './loader-pod.ts';
import { LOAD_ANNOTATION, LOADER_CONTAINER } from './loader-status.ts';

const CONFIG: HotPatchConfig = { container: 'game', paths: ['/rules'], signal: 'SIGHUP' };
const EVICTABLE = 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes';
const spec = { replicas: 2, updateStrategy: { type: 'HotPatchUpdate' as const, maxUnavailable: 1 } };
const [r1, r2] = [revision('r1', 1), revision('r2', 2)];

function loaderPod(resources?: object): Pod {
  const pod = aPod('r1').build();
  pod.spec.containers[0]!.resources = resources;
  pod.status!.initContainerStatuses = [{ ...pod.status!.containerStatuses![0]!, name: LOADER_CONTAINER }];
  return withLoader(pod, CONFIG, { script: 'echo $(id) $$' });
}

const patch = (pod: Pod, isHot = true) =>
  merge(pod, buildImagePatch(pod, { from: r1.template, to: r2, isHot, isLoadOnly: isHot }, NOW)) as Pod;
const imagesOf = ({ spec }: Pod) => [spec.initContainers![1]!.image, spec.containers[0]!.image];

function restartedLoader(message: string): Pod {
  const pod = patch(loaderPod());
  const restart = { imageID: 'sha256:r2', containerID: 'containerd://new', lastState: { terminated: { message } } };
  Object.assign(pod.status!.initContainerStatuses![0]!, restart);
  return pod;
}

it('protects the script from variable expansion by the kubelet', () => {
  expect(loaderPod().spec.initContainers![1]!.command).toContain('echo $$(id) $$$$');
});

it.each([
  ['BestEffort', undefined, []],
  ['Burstable', { requests: { cpu: 1 } }, ['requests', 'limits']],
  ['Guaranteed', { requests: { cpu: '1000m' }, limits: { cpu: 1, memory: '1Gi' } }, ['requests', 'limits']],
])('keeps the QoS class %s', (_name, resources, lists) => {
  expect(loaderPod(resources).spec.initContainers!.map((each) => Object.keys(each.resources ?? {}))).toEqual([
    lists,
    lists,
  ]);
});

it('patches only the loader, and does not ask a modified kubelet to keep it running', () => {
  const pod = patch(loaderPod());
  expect(imagesOf(pod)).toEqual(['game:r2', 'game:r1']);
  expect(Object.keys(pod.metadata.annotations!).sort()).toEqual([EVICTABLE, LOAD_ANNOTATION, 'inplace-update-state']);
  expect(conflictsWithRevision(planInput({}).workload, r2, pod)).toBe(false);
});

it('patches both in an in-place update, and names only the game to hooks', () => {
  const pod = patch(loaderPod(), false);
  expect(imagesOf(pod)).toEqual(['game:r2', 'game:r2']);
  expect(pod.metadata.annotations![LOAD_ANNOTATION]).toBe('100-unready');
  expect(JSON.stringify(getBuiltInHookArguments(pod, { kind: 'updated' }, []))).not.toContain(LOADER_CONTAINER);
});

describe('a restart in place', () => {
  function restart(pod: Pod, from = r2, isLoadOnly = true): Pod {
    const metadata = { ...from.template.metadata, annotations: { [RESTARTED_IN_PLACE_AT]: '2026-11-30T12:00:00Z' } };
    const to = { name: 'r3', template: { ...from.template, metadata } };
    pod.metadata.resourceVersion = '101';
    pod.status!.containerStatuses![0]!.imageID = 'game@sha256:r1';
    return merge(pod, buildImagePatch(pod, { from: from.template, to, isLoadOnly }, NOW)) as Pod;
  }

  it.each([true, false])('after a hot patch starts the image of the template (HotPatchUpdate: %s)', (isLoadOnly) => {
    const pod = restart(restartedLoader(''), r2, isLoadOnly);
    expect(imagesOf(pod)).toEqual(['game:r2', 'game:r2']);
    expect(pod.metadata.annotations![LOAD_ANNOTATION]).toBe('100');
  });

  it('does so while the loader is still restarting, too', () => {
    expect(imagesOf(restart(patch(loaderPod())))).toEqual(['game:r2', 'game:r2']);
  });

  it('keeps the digest of a pod that has had no hot patch', () => {
    expect(imagesOf(restart(loaderPod(), r1))).toEqual(['game:r1', 'game:r1-restart-1@sha256:r1']);
  });
});

it('stops at a failed load, but not for the failure of an earlier load', () => {
  const failed = plan({ spec, pods: [restartedLoader('load 100 failed: no space\n'), loaderPod()] });
  expect(failed).toMatchObject({
    moves: [],
    blockers: [{ reason: 'HotPatchFailed', message: expect.stringContaining(': no space.') }],
  });
  const passed = plan({ spec, pods: [restartedLoader('load 10 failed: no space'), loaderPod()] });
  expect(passed).toMatchObject({ moves: [{ isHot: true }], blockers: [] });
});

it('takes the pod out of service if another container must restart', () => {
  const revisions = structuredClone([r1, r2]);
  for (const { name, template } of revisions) template.spec.containers.push({ name: 'proxy', image: `proxy:${name}` });
  expect(plan({ spec, revisions, pods: [loaderPod(), loaderPod()] }).moves).toMatchObject([{ act: 'close-gate' }]);
});

it('needs new pods if the meaning of the annotation changes', () => {
  const annotated = (config: object, indent = 0) => ({
    ...r1.template,
    metadata: { annotations: { [HOT_PATCH_CONFIG_ANNOTATION]: JSON.stringify(config, null, indent) } },
  });
  const targets = [r1.template, annotated({ ...CONFIG, paths: ['/maps'] }), annotated(CONFIG, 2)];
  expect(targets.map((to) => diffRevisions(annotated(CONFIG), to).kind)).toEqual(['other', 'other', 'metadata']);
});

it('updates no pod while the annotation is on the workload instead of its template', () => {
  const input = planInput({ spec, pods: [aPod('r1').build(), aPod('r1').build()] });
  input.workload.metadata.annotations = { [HOT_PATCH_CONFIG_ANNOTATION]: JSON.stringify(CONFIG) };
  expect(planGameDeployment(input)).toMatchObject({
    moves: [],
    blockers: [{ message: expect.stringContaining('spec.template.metadata') }],
  });
});

it('warns without a loader only if the container has restarted', () => {
  const reasonsAfter = (status: object) => {
    const pod = patch(aPod('r1').build());
    Object.assign(pod.status!.containerStatuses![0]!, { imageID: 'sha256:r2' }, status);
    return plan({ spec, pods: [pod, aPod('r1').build()] }).blockers.map(({ reason }) => reason);
  };
  expect(reasonsAfter({})).toEqual([]);
  expect(reasonsAfter({ containerID: 'containerd://new' })).toEqual(['HotPatchRestarted']);
});

function withGame(status: object): Pod {
  const pod = loaderPod();
  pod.status!.conditions!.find(({ type }) => type === 'Ready')!.status = 'False';
  Object.assign(pod.status!.containerStatuses![0]!, { ready: false }, status);
  return pod;
}

it('replaces the program of a crashed container, but not of one that is only unready', () => {
  expect(imagesOf(patch(withGame({ state: { waiting: { reason: 'CrashLoopBackOff' } } })))).toEqual([
    'game:r2',
    'game:r2',
  ]);
  expect(imagesOf(patch(withGame({})))).toEqual(['game:r2', 'game:r1']);
});

it('waits for a server that is starting', () => {
  const planAfter = (runningMs: number, started = true) => {
    const state = { running: { startedAt: new Date(NOW - runningMs).toISOString() } };
    return plan({ spec: { ...spec, replicas: 1 }, pods: [withGame({ state, started })] });
  };
  expect(planAfter(STARTUP_WAIT_MS - 1000)).toMatchObject({ moves: [], lookAgainAtMs: NOW + 1000 });
  expect(planAfter(STARTUP_WAIT_MS, false).moves).toEqual([]);
  expect(planAfter(STARTUP_WAIT_MS).moves).toMatchObject([{ isHot: true }]);
});

it.each([0, 1])('creates no surge pod, and patches one pod at a time with maxUnavailable %i', (maxUnavailable) => {
  const surging = { ...spec, updateStrategy: { ...spec.updateStrategy, maxUnavailable, maxSurge: 2 } };
  expect(plan({ spec: surging, pods: [loaderPod(), loaderPod()] }).moves).toMatchObject([{ isHot: true }]);
  expect(plan({ spec: surging, pods: [patch(loaderPod()), loaderPod()] }).moves).toEqual([]);
});

it('keeps reporting a failed load if the next template has the same image', () => {
  const r3 = revision('r3', 3, 'game:r2');
  r3.template.metadata = { ...r3.template.metadata, annotations: { note: 'new' } };
  const next = {
    revisions: [r1, r2, r3],
    updateRevision: 'r3',
    allowance: { revision: 'r3', partition: 0, paused: false },
  };
  const { blockers } = plan({ spec, ...next, pods: [restartedLoader('load 100 failed: no space'), loaderPod()] });
  expect(blockers).toMatchObject([{ reason: 'HotPatchFailed' }]);
});

it("declares only its own volumes safe to evict, and keeps them when the user's list changes", () => {
  const listing = (list: string) => ({
    ...r1,
    template: { ...r1.template, metadata: { ...r1.template.metadata, annotations: { [EVICTABLE]: list } } },
  });
  const plain = aPod('r1').build();
  plain.metadata.annotations = { [EVICTABLE]: 'cache' };
  const pod = withLoader(plain, CONFIG, { script: '' });
  expect(pod.metadata.annotations).toEqual({ [EVICTABLE]: 'cache,holdfast-busybox,holdfast-hot-patch' });
  expect(conflictsWithRevision(planInput({}).workload, listing('cache'), pod)).toBe(false);
  const listAfter = (to: typeof r1) =>
    (merge(pod, buildMetadataPatch(pod, listing('cache').template, to, NOW)) as Pod).metadata.annotations![EVICTABLE];
  expect(listAfter(listing('tmp'))).toBe('tmp,holdfast-busybox,holdfast-hot-patch');
  expect(listAfter(r1)).toBe('holdfast-busybox,holdfast-hot-patch');
});

it('recognizes a pod whose loader has another busybox image, script or probe', () => {
  const pod = aPod('r1').build();
  const { workload } = planInput({});
  const stored = withLoader(pod, CONFIG, { script: 'old', busyboxImage: 'busybox:1.37.0-musl' });
  const dryRun = withLoader(pod, CONFIG, { script: 'new', needsRestartProbe: true });
  expect([stored, pod].map((each) => matchesDryRunPod(workload, dryRun, each))).toEqual([true, false]);
});

it('a patch through the loader does not wait for players', () => {
  const pod = merge(loaderPod(), { metadata: { labels: { [PLAYERS_LABEL]: 'occupied' } } }) as Pod;
  const { moves } = plan({ spec: { ...spec, replicas: 1, players: PLAYERS }, pods: [pod] });
  expect(moves).toMatchObject([{ act: 'patch-images', isHot: true, permit: 'none' }]);
});
