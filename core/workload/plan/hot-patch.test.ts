import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods, revision } from '../../../test/support/fixtures/pods.ts';
import { buildImagePatch } from '../../pods/in-place/patches.ts';
import {
  HOT_PATCH_ANNOTATION,
  HOT_PATCH_STATE_ANNOTATION,
  IN_PLACE_STATE_ANNOTATION,
  READINESS_GATE,
} from '../../well-known-keys.ts';

const hot = { type: 'HotPatchUpdate' as const, maxUnavailable: 1 };
const [r1, r2] = [revision('r1', 1), revision('r2', 2)];

type Annotations = Record<string, string | null>;
const annotationsOf = (pod: Pod, isHot: boolean, from = r1, to = r2): Annotations =>
  (buildImagePatch(pod, { from: from.template, to, isHot }, NOW) as { metadata: { annotations: Annotations } }).metadata
    .annotations;

/** A pod hot-patched to r2 whose container status still shows r1, unless `change` edits it. */
const patched = (change: (pod: Pod) => void = () => undefined) => {
  const before = aPod('r1').build();
  const state = annotationsOf(before, true)[HOT_PATCH_STATE_ANNOTATION] ?? '';
  return aPod('r2')
    .with((pod) => {
      pod.metadata.generation = 2;
      pod.metadata.annotations = { [HOT_PATCH_STATE_ANNOTATION]: state, [HOT_PATCH_ANNOTATION]: 'true' };
      pod.status!.containerStatuses = structuredClone(before.status!.containerStatuses);
      change(pod);
    })
    .build();
};
const status = (pod: Pod) => pod.status!.containerStatuses![0]!;

describe('HotPatchUpdate', () => {
  it('applies an image change in one write, without closing the readiness gate', () => {
    const result = plan({ spec: { replicas: 2, updateStrategy: hot }, pods: pods(2, 'r1') });
    expect(result.moves).toMatchObject([{ act: 'patch-images', revision: 'r2', spends: true, isHot: true }]);
  });

  it('reports any other change and recreates the pod, or keeps it with fallback Fail', () => {
    const target = revision('r2', 2);
    Object.assign(target.template.spec.containers[0]!, { env: [{ name: 'MAP', value: 'desert' }] });
    const given = { revisions: [r1, target], pods: pods(2, 'r1') };
    const result = plan({ spec: { replicas: 2, updateStrategy: hot }, ...given });
    expect(result.moves.map(({ act }) => act)).toEqual(['delete']);
    expect(result.blockers[0]?.reason).toBe('InPlaceNotPossible');
    const updateStrategy = { ...hot, inPlaceUpdateStrategy: { fallback: 'Fail' as const } };
    expect(plan({ spec: { replicas: 2, updateStrategy }, ...given }).moves).toEqual([]);
  });

  it('waits for the hook, because a standard kubelet restarts the game', () => {
    const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
    const result = plan({ spec: { replicas: 2, updateStrategy: hot, preDeleteUpdateStrategy }, pods: pods(2, 'r1') });
    expect(result).toMatchObject({ moves: [], blockers: [{ reason: 'HookTemplateMissing' }] });
  });

  it('writes the annotations of the BCS operators and keeps only one state annotation', () => {
    const pod = aPod('r1')
      .annotated({ [IN_PLACE_STATE_ANNOTATION]: '{}' })
      .build();
    const annotations = annotationsOf(pod, true);
    expect(annotations).toMatchObject({ [HOT_PATCH_ANNOTATION]: 'true', [IN_PLACE_STATE_ANNOTATION]: null });
    expect(JSON.parse(annotations[HOT_PATCH_STATE_ANNOTATION]!)).toMatchObject({ revision: 'r2', podGeneration: 2 });
    const inPlace = annotationsOf(patched(), false, r2, revision('r3', 3));
    expect(inPlace).toMatchObject({ [HOT_PATCH_ANNOTATION]: null, [HOT_PATCH_STATE_ANNOTATION]: null });
    expect(Object.keys(annotationsOf(aPod('r1').build(), false))).not.toContain(HOT_PATCH_STATE_ANNOTATION);
  });

  it('keeps a hot-patch annotation that comes from the template', () => {
    const annotated = revision('r2', 2);
    annotated.template.metadata!.annotations = { [HOT_PATCH_ANNOTATION]: 'true' };
    const pod = aPod('r1')
      .annotated({ [HOT_PATCH_ANNOTATION]: 'true' })
      .build();
    expect(annotationsOf(pod, false, r1, annotated)[HOT_PATCH_ANNOTATION]).toBe('true');
  });

  it.each<[title: string, change: (pod: Pod) => void, isDone: boolean]>([
    ['nothing has happened yet', () => undefined, false],
    [
      'the kubelet saw the patch, the old image still runs',
      (pod) => Object.assign(pod.status!, { observedGeneration: 2 }),
      false,
    ],
    [
      'the image was swapped without a restart',
      (pod) => Object.assign(status(pod), { image: 'game:r2', imageID: 'sha256:r2' }),
      true,
    ],
    [
      'a new image runs under a name assigned by the runtime',
      (pod) => Object.assign(status(pod), { image: 'sha256:r2', imageID: 'sha256:r2' }),
      true,
    ],
    [
      'the container was restarted with the new image',
      (pod) =>
        Object.assign(status(pod), { image: 'game:r2', imageID: 'sha256:r2', containerID: 'containerd://other' }),
      true,
    ],
    [
      'it was restarted and is not ready yet',
      (pod) => Object.assign(status(pod), { image: 'game:r2', containerID: 'containerd://other', ready: false }),
      false,
    ],
    [
      'it crashed before the kubelet saw the patch',
      (pod) => Object.assign(status(pod), { containerID: 'containerd://other' }),
      false,
    ],
  ])('detects whether the patch is complete: %s', (_title, change, isDone) => {
    const result = plan({ spec: { replicas: 2, updateStrategy: hot }, pods: [patched(change), aReadyPod('r2')] });
    expect([result.counts.updating, result.reached]).toEqual(isDone ? [0, true] : [1, false]);
    expect(result.moves).toEqual([]);
  });

  it('holds a budget slot until the patch is confirmed, even if all pods are Ready', () => {
    const spec = { replicas: 3, updateStrategy: hot };
    expect(plan({ spec, pods: [patched(), aReadyPod('r1'), aReadyPod('r1')] }).moves).toEqual([]);
    const confirmed = patched((pod) => Object.assign(status(pod), { image: 'game:r2' }));
    Object.assign(confirmed.status!, { observedGeneration: 2 });
    expect(
      filterMoves(plan({ spec, pods: [confirmed, aReadyPod('r1'), aReadyPod('r1')] }), 'patch-images'),
    ).toHaveLength(1);
  });

  it('reuses the slot of an unconfirmed patch for the next target revision', () => {
    const result = plan({
      ...{ spec: { replicas: 3, updateStrategy: hot }, revisions: [r1, r2, revision('r3', 3)], updateRevision: 'r3' },
      allowance: { revision: 'r3', partition: 0, paused: false },
      pods: [aReadyPod('r1'), aReadyPod('r1'), patched()],
    });
    expect(result.moves.map(({ pod }) => pod)).toEqual([expect.stringContaining('lobby-r2')]);
  });

  it('opens a readiness gate that an in-place update left closed', () => {
    const gate = { type: READINESS_GATE, status: 'False' as const, reason: 'StartInPlaceUpdate', message: 'r2' };
    const pod = patched((each) => {
      Object.assign(status(each), { image: 'game:r2', imageID: 'sha256:r2', containerID: 'containerd://other' });
      each.status!.conditions = [{ ...gate, lastTransitionTime: iso(NOW - 60_000) }];
    });
    const result = plan({ spec: { replicas: 2, updateStrategy: hot }, pods: [pod, aReadyPod('r2')] });
    expect(filterMoves(result, 'open-gate').map((move) => move.pod)).toEqual([pod.metadata.name]);
  });
});
