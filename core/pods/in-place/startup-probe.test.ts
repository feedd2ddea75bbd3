import { expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { IN_PLACE_STATE_ANNOTATION, REVISION_LABEL } from '../../well-known-keys.ts';
import { completionDeadlineMs, inPlaceStageOf } from './state.ts';

const START_MS = Date.UTC(2027, 0, 1);
const at = (seconds: number) => new Date(START_MS + seconds * 1000).toISOString();

/** The kubelet's first report of the new container, which is ready in it. */
function restartedPod({ probes = {}, readySince = -60, observedGeneration = 2 }): Pod {
  const lastContainerStatuses = { game: { imageID: 'old', containerID: 'old' } };
  const state = JSON.stringify({ revision: 'r2', updateTimestamp: at(-1), lastContainerStatuses });
  const game = { name: 'game', image: 'game:2' };
  const status = { ...game, imageID: 'new', containerID: 'new', restartCount: 1, ready: true };
  return {
    metadata: { name: 'a', labels: { [REVISION_LABEL]: 'r2' }, annotations: { [IN_PLACE_STATE_ANNOTATION]: state } },
    spec: { containers: [{ ...game, startupProbe: {}, ...probes }] },
    status: {
      observedGeneration,
      conditions: [{ type: 'ContainersReady', status: 'True', lastTransitionTime: at(readySince) }],
      containerStatuses: [{ ...status, state: { running: { startedAt: at(0) } } }],
    },
  };
}

it.each([
  ['has never been unready', 15, {}],
  ['has a short period', 6, { probes: { startupProbe: { periodSeconds: 1 } } }],
  ['may have passed only its readiness probe', 15, { readySince: 1, probes: { readinessProbe: {} } }],
  ['has passed its startup probe', 0, { readySince: 1 }],
  ['has no startup probe', 0, { probes: { startupProbe: undefined } }],
  ['has an older kubelet', 0, { observedGeneration: 0 }],
])('the update of a container that %s waits %i s', (_title, seconds, options) => {
  const pod = restartedPod(options);
  expect(completionDeadlineMs(inPlaceStageOf(pod, START_MS)) ?? START_MS).toBe(START_MS + seconds * 1000);
  expect(inPlaceStageOf(pod, START_MS + seconds * 1000).stage).toBe('none');
});
