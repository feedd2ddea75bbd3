import { expect, it } from 'vitest';
import type { ContainerState, Pod } from '../../crds/kubernetes.ts';
import { hasImage, imageKeysOf, lacksImage } from './node-images.ts';
import type { PullImage } from './types.ts';

const names = ['docker.io/library/game@sha256:aa', 'docker.io/library/game:2', 'docker.io/library/game:latest'];
const imageKeys = imageKeysOf({ status: { images: [{ names }, { names: null }] } });

it.each<[PullImage, boolean]>([
  [{ image: 'game:2' }, true],
  [{ image: 'game:3' }, false],
  [{ image: 'other.example/game:2' }, false],
  [{ image: 'game:2', imagePullPolicy: 'Never' }, true],
  [{ image: 'game:3', imagePullPolicy: 'Never' }, false],
  [{ image: 'game:2', imagePullPolicy: 'Always' }, false],
  [{ image: 'game:9@sha256:aa', imagePullPolicy: 'Always' }, true],
  [{ image: 'game' }, false],
  [{ image: 'game', imagePullPolicy: 'IfNotPresent' }, true],
  [{ image: 'game:2', directories: ['/maps'] }, false],
])('a node that lists game:2 and game:latest has %j: %s', (image, expected) => {
  expect(hasImage({ imageKeys }, image)).toBe(expected);
});

it.each([
  [49, true],
  [50, false],
])('a list of %i images with two names each is complete: %s', (length, expected) => {
  const images = Array.from({ length }, (_, index) => ({ names: [`other:${index}`, `other@sha256:${index}`] }));
  expect(lacksImage({ imageKeys: imageKeysOf({ status: { images } }) }, { image: 'game:1' })).toBe(expected);
});

it('counts the image of a running container, and not that of the spec', () => {
  const podOf = (image: string, state: ContainerState): Pod => ({
    metadata: { name: 'a' },
    spec: { containers: [{ name: 'game', image: 'game:2' }] },
    status: { containerStatuses: [{ name: 'game', image, imageID: '', ready: true, restartCount: 0, state }] },
  });
  const pods = [
    podOf('docker.io/library/game:2', { running: {} }),
    podOf('game:1', { running: {} }),
    podOf('game:2', { waiting: { reason: 'ErrImagePull' } }),
  ];
  expect(pods.map((pod) => hasImage({ pods: [pod] }, { image: 'game:2' }))).toEqual([true, false, false]);
});
