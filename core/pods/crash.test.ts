import { expect, test } from 'vitest';
import { TEMPLATE_CONTAINERS_ANNOTATION } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { HOT_PATCH_STATE_ANNOTATION, IN_PLACE_STATE_ANNOTATION, REVISION_LABEL } from '../well-known-keys.ts';
import { findCrash } from './crash.ts';
import { RELABELED_ANNOTATION } from './in-place/running-since.ts';

const at = (second: number) => `2030-01-01T00:00:${String(second).padStart(2, '0')}Z`;

function aPod(exit: object, { name = 'game', metadata = {}, annotations = {}, conditions = [] as object[] } = {}) {
  const terminated = { exitCode: 1, startedAt: at(10), finishedAt: at(20), containerID: 'new', ...exit };
  return {
    metadata: {
      name: 'lobby-a',
      labels: { [REVISION_LABEL]: 'r2' },
      annotations: { [TEMPLATE_CONTAINERS_ANNOTATION]: 'game', ...annotations },
      ...metadata,
    },
    spec: { containers: [{ name: 'game' }, { name: 'proxy' }] },
    status: { conditions, containerStatuses: [{ name, state: { running: {} }, lastState: { terminated } }] },
  } as unknown as Pod;
}

const updatedAt = (second: number, annotation = IN_PLACE_STATE_ANNOTATION) => ({
  annotations: {
    [annotation]: JSON.stringify({
      revision: 'r2',
      updateTimestamp: at(second),
      lastContainerStatuses: { game: { containerID: 'old' } },
    }),
  },
});
const deletedAt = (second: number) => ({
  metadata: { deletionTimestamp: at(second + 30), deletionGracePeriodSeconds: 30 },
});
const evicted = { conditions: [{ type: 'DisruptionTarget', status: 'True', lastTransitionTime: at(15) }] };

test('names the container, the pod and the exit', () => {
  expect(findCrash(aPod({ exitCode: 137, reason: 'OOMKilled' }))).toEqual({
    message: 'container game of pod lobby-a crashed with exit code 137 (OOMKilled)',
    endedAtMs: Date.parse(at(20)),
  });
});

test.each([
  ['a process that started in the second of its update', aPod({}, updatedAt(10)), true],
  ['an exit before the pod was deleted', aPod({}, deletedAt(21)), true],
  ['the process that an update stopped', aPod({ containerID: 'old' }, updatedAt(15)), false],
  ['that process, if it started in the same second', aPod({ containerID: 'old' }, updatedAt(10)), false],
  [
    'the process that a hot patch stopped',
    aPod({ containerID: 'old', exitCode: 143 }, updatedAt(15, HOT_PATCH_STATE_ANNOTATION)),
    false,
  ],
  [
    'one that outlasted it',
    aPod(
      { containerID: 'old', exitCode: 143, finishedAt: '2030-01-01T00:05:00Z' },
      updatedAt(15, HOT_PATCH_STATE_ANNOTATION),
    ),
    true,
  ],
  ['an exit before a resize', aPod({}, { annotations: { [RELABELED_ANNOTATION]: at(25) } }), false],
  ['an exit after it', aPod({}, { annotations: { [RELABELED_ANNOTATION]: at(15) } }), true],
  ['the end of a match', aPod({ exitCode: 0 }), false],
  ['an injected sidecar', aPod({}, { name: 'proxy' }), false],
  ['a reboot of the node', aPod({ exitCode: 255, reason: 'Unknown' }), false],
  ['a deletion', aPod({ exitCode: 143 }, deletedAt(20)), false],
  ['an eviction', aPod({ exitCode: 137 }, evicted), false],
])('%s', (_, pod, isCrash) => {
  expect(findCrash(pod) !== undefined).toBe(isCrash);
});

test('the last request of a deletion does not turn a stopped container into a crash', () => {
  const pod = aPod({ exitCode: 143 }, { metadata: { deletionTimestamp: at(22), deletionGracePeriodSeconds: 0 } });
  expect(findCrash(pod), 'a container that has restarted since').toBeDefined();
  const [status] = pod.status!.containerStatuses!;
  Object.assign(status!, { state: status!.lastState, lastState: {} });
  expect(findCrash(pod)).toBeUndefined();
});
