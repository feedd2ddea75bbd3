import { expect, it } from 'vitest';
import { withLoader } from '../../../core/pods/hot-patch/loader-pod.ts';
import { LOAD_ANNOTATION, LOADER_CONTAINER } from '../../../core/pods/hot-patch/loader-status.ts';
import { PINS_ANNOTATION } from '../../../core/pods/pinned-images.ts';
import { revisionOf } from '../../../core/pods/predicates.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aPod, revision } from '../../../test/support/fixtures/pods.ts';
import { describeOtherImages, findOtherImages } from './other-images.ts';

const WANTED = 'studio/game:2';

function podWith(image: string, { name = 'p', digest = 'two', annotations = {} } = {}): Pod {
  const pod = aPod('r2', name).build();
  pod.metadata.annotations = annotations;
  pod.spec.containers[0]!.image = image;
  pod.status!.containerStatuses![0]!.imageID = `studio/game@sha256:${digest}`;
  return pod;
}

const linesOf = (pods: Pod[], wanted = WANTED): string[] =>
  describeOtherImages(findOtherImages(pods, [revision('r2', 2, wanted)], revisionOf));

it.each(['studio/game:3', 'studio/debug:2', 'mirror.example/studio/game:3@sha256:three'])(
  'names a pod with %s',
  (image) => {
    expect(linesOf([podWith(image)])).toEqual([`p: container game has ${image} instead of studio/game:2`]);
  },
);

const REWRITES = [
  'mirror.example/studio/game:2',
  'mirror.example/studio-game:2',
  'studio/game@sha256:x',
  'studio/game:2@sha256:x',
];

it.each(REWRITES)(
  'takes %s for the work of a webhook, unless it runs another digest than the plain reference',
  (image) => {
    const plain = podWith(WANTED, { name: 'plain' });
    expect(linesOf([podWith(image)])).toEqual([]);
    expect(linesOf([podWith(image), plain])).toEqual([]);
    expect(linesOf([podWith(image, { digest: 'x' }), plain])).toHaveLength(1);
  },
);

it('goes by the digest if the template has one', () => {
  expect(linesOf([podWith('mirror.example/g@sha256:a')], 'game:2@sha256:a')).toEqual([]);
  expect(linesOf([podWith('game:2@sha256:b')], 'game:2@sha256:a')).toHaveLength(1);
});

it('ignores an injected container, the pin of a restart, and a container whose update is still to come', () => {
  const meshed = podWith(WANTED);
  meshed.spec.containers.unshift({ name: 'proxy', image: 'proxy:1' });
  const pin = 'studio/game:2-restart-1@sha256:two';
  const pinned = podWith(pin, { annotations: { [PINS_ANNOTATION]: JSON.stringify({ [pin]: WANTED }) } });
  const state = JSON.stringify({ revision: 'r2', pending: ['game'] });
  const waiting = podWith('studio/game:1', { annotations: { [IN_PLACE_STATE_ANNOTATION]: state } });
  expect(linesOf([meshed, pinned, waiting])).toEqual([]);
});

it.each([
  ['studio/game:1', WANTED],
  ['studio/game@sha256:one', 'studio/game@sha256:two'],
])('names the program %s of a hot-patched pod', (program, files) => {
  const plain = podWith(program, { digest: 'one', annotations: { [LOAD_ANNOTATION]: '7' } });
  const pod = withLoader(plain, { container: 'game', paths: ['/rules'], signal: 'SIGHUP' }, { script: '' });
  pod.spec.initContainers![1]!.image = files;
  const [game] = pod.status!.containerStatuses!;
  pod.status!.initContainerStatuses = [{ ...game!, name: LOADER_CONTAINER, imageID: 'studio/game@sha256:two' }];
  expect(linesOf([pod])).toEqual([
    `p: container game has the program of ${program} instead of studio/game:2, until Holdfast restarts it`,
  ]);
});

it('stays short for thousands of pods', () => {
  const pods = Array.from({ length: 3_000 }, (_, index) => podWith(`game:v${index % 30}`, { name: `p${index}` }));
  const lines = linesOf(pods);
  expect(lines).toHaveLength(11);
  expect([lines[0], lines[10]]).toEqual([expect.stringContaining(' and 90 more: '), 'and 20 more images']);
});
