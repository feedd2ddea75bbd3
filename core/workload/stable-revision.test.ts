import { expect, test } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Revision } from '../pods/new-pod.ts';
import { recoverStable } from './stable-revision.ts';

const REVISIONS = [{ name: 'r1' }, { name: 'r2' }] as Revision[];

test.each([
  ['is aborted', { conditions: [{ type: 'Progressing', reason: 'RolloutAborted' }] }, 'r1'],
  ['is paused', { pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }] }, 'r1'],
  ['was not stopped', {}, 'r2'],
])('a workload without pods whose rollout %s recovers its stable revision', (_, fields, expected) => {
  const status = { currentRevision: 'r1', updateRevision: 'r2', ...fields };
  const workload = { metadata: {}, spec: { replicas: 1 }, status } as GameWorkload;
  expect(recoverStable(workload, [], REVISIONS, 'r2', 0)).toBe(expected);
});
