import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aPod, NOW, revision } from '../../../test/support/fixtures/pods.ts';
import { UPDATED_ANNOTATION } from '../../well-known-keys.ts';
import { buildImagePatch } from './patches.ts';
import { isPatchPending } from './state.ts';

const [r1, r2] = [revision('r1', 1), revision('r2', 2)];

/** Returns the record of the `game` container from the image patch's state annotation. */
function getContainerRecord(pod: Pod, from = r1, to = r2): unknown {
  const patch = buildImagePatch(pod, { from: from.template, to }, NOW) as {
    metadata: { annotations: Record<string, string> };
  };
  const state = JSON.parse(patch.metadata.annotations['inplace-update-state'] ?? '') as Record<string, unknown>;
  return (state.lastContainerStatuses as Record<string, unknown>).game;
}

const withStatus = (name: string, change: object, state?: object) =>
  aPod(name, 'lobby-a')
    .with((pod) => {
      Object.assign(pod.status!.containerStatuses![0]!, change);
      if (state !== undefined) pod.metadata.annotations!['inplace-update-state'] = JSON.stringify(state);
    })
    .build();

/** A pod that was patched to r2 but still runs the r1 container. */
const podWithPendingPatch = (containerID: string) =>
  withStatus(
    'r2',
    { image: 'game:r1', imageID: 'sha256:r1', containerID },
    { revision: 'r2', lastContainerStatuses: { game: { containerID, imageID: 'sha256:r1', specImage: 'game:r1' } } },
  );

describe('the container record of an image patch', () => {
  const fullRecord = {
    imageID: 'sha256:r1',
    containerID: 'containerd://lobby-a-0',
    restartCount: 0,
    specImage: 'game:r1',
    statusImage: 'game:r1',
  };

  it('contains the running container and its image', () => {
    expect(getContainerRecord(withStatus('r1', {}))).toEqual(fullRecord);
  });

  it('is complete even if the runtime already reports the new tag, since the kubelet still restarts the container', () => {
    expect(getContainerRecord(withStatus('r1', { image: 'docker.io/library/game:r2' }))).toEqual({
      ...fullRecord,
      statusImage: 'docker.io/library/game:r2',
    });
  });

  it.each([r1, revision('r3', 3)])('keeps the original spec image when $name replaces a pending patch', (to) => {
    expect(getContainerRecord(podWithPendingPatch(fullRecord.containerID), r2, to)).toEqual({
      ...fullRecord,
      replacesPatch: true,
    });
  });
});

it('patches images and labels in one write, so that a single restart picks up both', () => {
  const gold = { ...r2, template: { ...r2.template, metadata: { labels: { app: 'lobby', tier: 'gold' } } } };
  expect(buildImagePatch(withStatus('r1', {}), { from: r1.template, to: gold }, NOW)).toMatchObject({
    metadata: { labels: { tier: 'gold' } },
    spec: { containers: [{ name: 'game', image: 'game:r2' }] },
  });
});

it('lets a hot-patched container keep its ID if an in-place update starts before the hot patch is confirmed', () => {
  const side = { name: 'side', image: 'side:1', imageID: 'sha256:1', containerID: 'containerd://s', ready: true };
  const running = { ...side, restartCount: 0, state: { running: {} } };
  const hot = {
    revision: 'r2',
    lastContainerStatuses: { side: { imageID: 'sha256:1', containerID: 'containerd://s' } },
  };
  const pod = aPod('r2', 'lobby-a')
    .annotated({ 'hotpatch-update-state': JSON.stringify(hot) })
    .with(({ spec, status }) => {
      spec.containers.push({ name: 'side', image: 'side:2' });
      status!.containerStatuses!.push(running);
    })
    .build();
  const r3 = revision('r3', 3);
  const { metadata } = buildImagePatch(pod, { from: r2.template, to: r3 }, NOW) as { metadata: Pod['metadata'] };
  const updated = (sidecarStatus: object) =>
    aPod('r3', 'lobby-a')
      .annotated({ 'inplace-update-state': metadata.annotations!['inplace-update-state']! })
      .with(({ spec, status }) => {
        spec.containers.push({ name: 'side', image: 'side:2' });
        Object.assign(status!.containerStatuses![0]!, { containerID: 'containerd://next', restartCount: 1 });
        status!.containerStatuses!.push({ ...running, ...sidecarStatus });
      })
      .build();
  expect(isPatchPending(updated({}), NOW)).toBe(true);
  expect(isPatchPending(updated({ image: 'side:2', imageID: 'sha256:2' }), NOW)).toBe(false);
});

describe('the post-update hook mark', () => {
  const getPatchedMark = (pod: Pod, change: { hookAfter?: string; isHot?: boolean }): unknown => {
    const patch = buildImagePatch(pod, { from: r1.template, to: r2, ...change }, NOW) as {
      metadata: { annotations: Record<string, string | null> };
    };
    return patch.metadata.annotations[UPDATED_ANNOTATION];
  };
  const podWithPendingHook = aPod('r1', 'lobby-a')
    .annotated({ [UPDATED_ANNOTATION]: '{}' })
    .build();

  it('is written by the image patch, with the resourceVersion as its attempt', () => {
    expect(JSON.parse(String(getPatchedMark(aPod('r1', 'lobby-a').build(), { hookAfter: 'join' })))).toEqual({
      kind: 'updated',
      attempt: '100',
      hookRun: 'postinplace-r2-a-join-100',
    });
  });

  it('is omitted without a hook, and a stale mark is removed', () => {
    expect(getPatchedMark(aPod('r1', 'lobby-a').build(), {})).toBeUndefined();
    expect(getPatchedMark(podWithPendingHook, {})).toBeNull();
  });

  it('is removed by a hot patch, which runs no hooks', () => {
    expect(getPatchedMark(podWithPendingHook, { hookAfter: 'join', isHot: true })).toBeNull();
  });

  it('is unchanged by later container patches of the same update', () => {
    expect(getPatchedMark(podWithPendingPatch('containerd://x'), { hookAfter: 'join' })).toBeUndefined();
  });
});
