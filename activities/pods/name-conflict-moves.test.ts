import { describe, expect, it } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import { toIssuedPod } from '../../core/workload/plan/unresolved-writes.ts';
import { newWorkloadState } from '../../core/workload/state.ts';
import { increaseBackoffs, recordWaveResults } from '../../core/workload/state-updates.ts';
import type { OwnerReference, Pod } from '../../crds/kubernetes.ts';
import { anAttempt, summaryOf } from '../../test/support/fixtures/pod-activities.ts';
import { aPod, iso, NOW } from '../../test/support/fixtures/pods.ts';
import {
  STATEFUL_SET_KEY,
  STATEFUL_SET_UID,
  StatefulSetActivityFixture,
} from '../../test/support/fixtures/stateful-set-activities.ts';
import { aStatefulPod } from '../../test/support/fixtures/stateful-sets.ts';
import { planWithBlockers, readObservedState } from '../workload/plan-input.ts';
import type { PlanContext } from '../workload/types.ts';
import { runMoves } from './moves.ts';

const create = { act: 'create', pod: 'lobby-0', revision: 'set-r2', reason: 'test' } as const satisfies Move;
const OWN = { kind: 'GameStatefulSet', name: 'lobby', uid: STATEFUL_SET_UID };
const REJECTED = { done: 0, moved: 0, unresolved: ['create lobby-0 refused'] };
const ABANDONED = { done: 0, moved: 1, unresolved: [] };

const ownedBy = (pod: Pod, owner: { kind: string; name: string; uid: string }): Pod => {
  const ownerReferences: OwnerReference[] = [{ apiVersion: 'v1', ...owner, controller: true }];
  return { ...pod, metadata: { ...pod.metadata, ownerReferences } };
};

const withoutLabels = (pod: Pod): Pod => ({ ...pod, metadata: { ...pod.metadata, labels: undefined } });

const run = (fixture: StatefulSetActivityFixture, context: PlanContext = fixture.statefulSetContext()) =>
  runMoves(
    fixture.ports,
    fixture.moveRequest([create], { key: STATEFUL_SET_KEY, uid: STATEFUL_SET_UID, context }),
    anAttempt(),
  );

const lobby0 = aStatefulPod(0, 'set-r1').build();
const terminating = { ...lobby0, metadata: { ...lobby0.metadata, deletionTimestamp: iso(NOW) } };

describe('creating an ordinal whose name is taken', () => {
  it.each<[string, Pod, string]>([
    ['has no controller', withoutLabels(lobby0), 'exists and has no controller'],
    [
      'has another controller',
      ownedBy(lobby0, { kind: 'ReplicaSet', name: 'lobby-7', uid: 'other' }),
      'exists and is controlled by ReplicaSet lobby-7',
    ],
    [
      'belongs to an earlier GameStatefulSet with the same name',
      ownedBy(terminating, { ...OWN, uid: 'before' }),
      'exists, is being deleted and is controlled by GameStatefulSet lobby',
    ],
    [
      'belongs to the workload but lost its revision label',
      withoutLabels(ownedBy(lobby0, OWN)),
      'exists and is controlled by GameStatefulSet lobby, but lacks the label controller-revision-hash',
    ],
  ])('is rejected with an explanation if the existing pod %s', async (_title, pod, why) => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.put('pods', pod);
    const result = await run(fixture);
    expect(summaryOf(result)).toEqual(REJECTED);
    expect(result.refusal).toBe(`Creating pod lobby-0 was rejected: Pod lobby-0 ${why}`);
  });

  it('is left to the next plan if the workload owns the pod and the store is behind', async () => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.isWatchPaused = true;
    fixture.cluster.put('pods', ownedBy(lobby0, OWN));
    const result = await run(fixture);
    expect([summaryOf(result), result.quorum]).toEqual([ABANDONED, true]);
  });

  it('reports a blocker during the backoff, then retries until the name is free', async () => {
    const fixture = new StatefulSetActivityFixture();
    fixture.cluster.put('pods', withoutLabels(lobby0));
    fixture.cluster.stores.pods.replace([], '200');
    const result = await run(fixture);
    const state = newWorkloadState();
    recordWaveResults(state, [create], [result]);
    increaseBackoffs(state, [result], fixture.nowMs);
    const context = { ...fixture.statefulSetContext(), unresolved: state.unresolved, issued: [toIssuedPod(create)] };
    const plan = async () => {
      const request = {
        key: STATEFUL_SET_KEY,
        uid: STATEFUL_SET_UID,
        context,
        fence: { written: {}, gone: [] },
        quorum: true,
      };
      const stateResult = await readObservedState(fixture.ports, request, anAttempt().signal);
      if (stateResult.state !== 'live') throw new Error('GameStatefulSet not found');
      return planWithBlockers(stateResult.observed);
    };
    const waiting = await plan();
    expect(waiting.moves).toEqual([]);
    expect(waiting.blockers).toContainEqual(expect.objectContaining({ reason: 'PodCreateFailed', pod: 'lobby-0' }));
    expect(waiting.lookAgainAtMs).toBe(state.backOff.untilMs);
    fixture.nowMs = state.backOff.untilMs;
    expect((await plan()).moves).toMatchObject([{ act: 'create', pod: 'lobby-0' }]);
    fixture.cluster.remove('pods', 'lobby-0');
    expect(summaryOf(await run(fixture, context))).toEqual({ done: 1, moved: 0, unresolved: [] });
  });
});

it('a GameDeployment abandons a name that is taken', async () => {
  const fixture = new StatefulSetActivityFixture();
  fixture.cluster.put('pods', withoutLabels(aPod('r2', 'lobby-abc').build()));
  const item: Move = { act: 'create', pod: 'lobby-abc', revision: 'r2', reason: 'test' };
  expect(summaryOf(await runMoves(fixture.ports, fixture.moveRequest([item]), anAttempt()))).toEqual(ABANDONED);
});
