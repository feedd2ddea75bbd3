import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../well-known-keys.ts';
import { addImageDigests } from './image-digests.ts';

function podWith(imageID: string): Pod {
  const pod = aPod('r2').build();
  Object.assign(pod.status!.containerStatuses![0]!, { imageID, containerID: 'c0' });
  return pod;
}

test('names each digest of a tag once, across steps', () => {
  const first = addImageDigests(undefined, ['game@sha256:a', 'game@sha256:a', ''].map(podWith));
  expect(addImageDigests(first, ['sha256:b', 'game@sha256:a'].map(podWith))).toEqual([
    '`sha256:a` (image `game:r2`)',
    '`sha256:b` (image `game:r2`)',
  ]);
});

test('leaves out a container that an update in place has yet to restart', () => {
  const pod = podWith('game@sha256:old');
  const lastContainerStatuses = { game: { imageID: 'game@sha256:old', containerID: 'c0' } };
  pod.metadata.annotations = { [IN_PLACE_STATE_ANNOTATION]: JSON.stringify({ revision: 'r2', lastContainerStatuses }) };
  expect(addImageDigests([], [pod])).toEqual([]);
});

test('says once that its limit is reached', () => {
  const pods = Array.from({ length: 30 }, (_, index) => podWith(`game@sha256:${index}`));
  const images = addImageDigests([], pods);
  expect(images.slice(19)).toEqual(['`sha256:19` (image `game:r2`)', 'further images, which are not recorded']);
  expect(addImageDigests(images, [podWith('game@sha256:new')])).toEqual(images);
});
