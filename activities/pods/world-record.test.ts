import { expect, test } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { anAttempt, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { runMoves } from './moves.ts';

const world = { revision: 'set-r2', unstarted: true };
const creates = ['lobby-0', 'lobby-1'].map(
  (pod): Move => ({ act: 'create', pod, revision: 'set-r2', reason: 'test', world }),
);

function run(fixture: StatefulSetActivityFixture) {
  const request = { ...fixture.moveRequest(creates), key: STATEFUL_SET_KEY, uid: STATEFUL_SET_UID };
  return runMoves(fixture.ports, { ...request, context: fixture.statefulSetContext() }, anAttempt());
}

test('one write stores the worlds of a wave before its first pod, and the next plan waits for it', async () => {
  const fixture = new StatefulSetActivityFixture();
  const { written } = await run(fixture);
  const writes = fixture.cluster.requests.filter((request) => /^(patch gamestatefulsets|create)/.test(request));
  expect(writes).toEqual(['patch gamestatefulsets lobby', 'create pods lobby-0', 'create pods lobby-1']);
  expect(fixture.statefulSet.status?.newerWorlds).toEqual([{ ...world, ordinals: '0-1' }]);
  expect(written.gamestatefulsets).toBe(fixture.statefulSet.metadata.resourceVersion);
});

test('no pod is created if that write fails', async () => {
  const fixture = new StatefulSetActivityFixture();
  fixture.ports.client.patch = () => Promise.reject(apiError('conflict'));
  expect(summaryOf(await run(fixture))).toEqual({ done: 0, moved: 2, unresolved: [] });
});
