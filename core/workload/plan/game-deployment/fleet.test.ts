import { describe, expect, it } from 'vitest';
import { CLAIM_DATA_ANNOTATION } from '../../../../crds/api.ts';
import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import {
  aClaimedPod,
  aFreePod,
  aReleasedPod,
  aReservedPod,
  aStartingPod,
} from '../../../../test/support/fixtures/claims.ts';
import {
  afterFailures,
  createdRevisions,
  deletedRevisions,
  filterMoves,
  plan,
} from '../../../../test/support/fixtures/plans.ts';
import { aPermit, aPod, aWorkload, iso, NOW, planInput, revision } from '../../../../test/support/fixtures/pods.ts';
import { claimExpiresAtMs } from '../../../claims/claim.ts';
import { planDuringOutage } from '../../outage/plan.ts';
import { recoverStable } from '../../stable-revision.ts';
import { waveEvents } from '../../wave-events.ts';
import { isMoveStillValid } from '../revalidate.ts';
import type { Plan, PlanInput } from '../types.ts';
import { planGameDeployment } from './planner.ts';

const times = (count: number, builder: () => { build(): Pod }): Pod[] =>
  Array.from({ length: count }, () => builder().build());
const free = (count: number, revision: string) => times(count, () => aFreePod(revision));
const claimed = (count: number, revision: string, agoMs?: number) => times(count, () => aClaimedPod(revision, agoMs));
const starting = (count: number, revision: string) => times(count, () => aStartingPod(revision));
const specOf = (replicas: number, maxPods = 100) => ({
  replicas,
  fleet: { maxPods },
  updateStrategy: { maxUnavailable: 2 },
});
const SETTLED = { stableRevision: 'r2' };
const at = (partition: string) => ({ allowance: { revision: 'r2', partition, paused: false } });
const reasonsOf = ({ blockers }: Plan) => blockers.map(({ reason }) => reason);

function withIndexes(workload: GameDeployment, count: number): GameDeployment {
  workload.metadata.annotations = {
    'tkex.bkbcs.tencent.com/gamedeployment-index-on': 'true',
    'tkex.bkbcs.tencent.com/gamedeployment-index-range': `{"podStartIndex":0,"podEndIndex":${count}}`,
  };
  return workload;
}

describe('the buffer', () => {
  it('is refilled for each claim, up to maxPods', () => {
    const pods = [...free(1, 'r2'), ...claimed(4, 'r2')];
    expect(createdRevisions(plan({ ...SETTLED, spec: specOf(5), pods }))).toHaveLength(4);
    const full = plan({ ...SETTLED, spec: specOf(5, 7), pods });
    expect(createdRevisions(full)).toHaveLength(2);
    expect(reasonsOf(full)).toEqual(['FleetFull']);
  });

  it('is all that a scale to 0 or a lower maxPods takes', () => {
    const pods = [...free(2, 'r2'), ...claimed(3, 'r1')];
    for (const spec of [specOf(0), specOf(2, 1)])
      expect(deletedRevisions(plan({ ...SETTLED, spec, pods }), pods)).toEqual(['r2', 'r2']);
  });

  it('does not wait for the backoff of failures when matches end', () => {
    const ended = [aClaimedPod('r2').phase('Succeeded').build(), aClaimedPod('r2').phase('Failed').build()];
    const result = plan({ ...SETTLED, spec: specOf(1), pods: ended, ...afterFailures('r2') });
    expect(result).toMatchObject({
      moves: [{ act: 'delete' }, { act: 'delete' }, { act: 'create' }],
      ...afterFailures('r2'),
    });
  });

  it('needs an index for each of maxPods', () => {
    const workload = withIndexes(aWorkload(specOf(2)), 10);
    expect(plan({ workload }).blockers[0]?.message).toContain('less than fleet.maxPods (100)');
  });
});

describe('a reserved pod', () => {
  const reserved = (count: number, revision: string) => times(count, () => aReservedPod(revision));

  it('leaves no place empty in a fleet at maxPods', () => {
    const result = plan({ ...SETTLED, spec: specOf(2, 2), pods: reserved(2, 'r2') });
    expect(result).toMatchObject({ moves: [], blockers: [], counts: { unavailable: 0, fleet: { reserved: 2 } } });
  });

  it('holds its place while it is unready, and proves no revision', () => {
    const pods = [...reserved(4, 'r1'), ...times(2, () => aReservedPod('r2').notReady(0))];
    const result = plan({ ...at('0%'), spec: specOf(4), pods });
    expect([result.moves, reasonsOf(result), result.reached]).toEqual([[], ['PodsNotReady'], false]);
  });

  it('gets no replacement from outage mode, which might give that the stable revision', () => {
    expect(plan({ ...at('0%'), isOutage: true, spec: specOf(2), pods: reserved(2, 'r1') }).moves).toEqual([]);
  });

  it('is a failed start if its game exits, and waits for the backoff', () => {
    const pods = [aReservedPod('r2').phase('Failed').unstarted().build()];
    expect(plan({ ...SETTLED, spec: specOf(1), pods, ...afterFailures('r2', 3) }).moves).toEqual([]);
  });

  it('expires only claimSeconds after the end of its reservation', () => {
    const timed = aReservedPod('r2').annotated({ [CLAIM_DATA_ANNOTATION]: iso(NOW) });
    const expiries = [timed, aReservedPod('r2')].map((pod) =>
      claimExpiresAtMs(pod.build(), { maxPods: 1, claimSeconds: 5 }),
    );
    expect(expiries).toEqual([NOW + 5_000, Number.POSITIVE_INFINITY]);
  });
});

describe('the update of a fleet', () => {
  it('takes free pods within the budget, however many are claimed', () => {
    const pods = [...free(8, 'r1'), ...claimed(20, 'r1')];
    const names = new Set(pods.slice(0, 8).map(({ metadata }) => metadata.name));
    expect(plan({ spec: specOf(8), pods }).moves.map(({ pod }) => names.has(pod))).toEqual([true, true]);
  });

  it('does not count a pod that is not offered yet', () => {
    const pods = [...free(6, 'r1'), aPod('r2').build(), aPod('r2').build()];
    expect(plan({ spec: specOf(8), pods })).toMatchObject({ moves: [], inTransition: true });
  });

  it('goes on while the replacements of claims start, down to half of the protected pods', () => {
    const deleted = (open: number) => {
      const pods = [...free(19 - open, 'r1'), ...free(1, 'r2'), ...starting(open, 'r2'), ...claimed(open, 'r1', 1_000)];
      return filterMoves(plan({ spec: specOf(20), pods }), 'delete').length;
    };
    expect([5, 9, 10, 11].map(deleted)).toEqual([2, 2, 1, 0]);
  });

  it('refills with the stable revision until the new one has served', () => {
    const pods = [...free(2, 'r1'), ...starting(2, 'r2'), ...starting(1, 'r1'), ...claimed(6, 'r1')];
    expect(plan({ spec: specOf(8), pods }).moves).toMatchObject(Array(3).fill({ act: 'create', revision: 'r1' }));
    expect(createdRevisions(plan({ spec: specOf(8), pods: [...pods, ...claimed(1, 'r2')] }))).toEqual([
      'r2',
      'r2',
      'r2',
    ]);
  });

  it('gives a canary no more than its share of the last room', () => {
    const result = plan({ ...at('90%'), spec: specOf(20, 31), pods: [...claimed(29, 'r1'), ...claimed(1, 'r2')] });
    expect(createdRevisions(result)).toEqual(['r1']);
    expect(result.resolved).toMatchObject({ replicas: 20, partition: 18 });
  });

  it('removes all free canary pods on an abort', () => {
    const pods = [...free(2, 'r1'), ...free(6, 'r2'), ...claimed(1, 'r2')];
    const result = plan({ spec: specOf(8), pods, allowance: { revision: 'r1', partition: 0, paused: false } });
    expect(deletedRevisions(result, pods)).toEqual(Array(6).fill('r2'));
    expect(createdRevisions(result)).toEqual(Array(6).fill('r1'));
  });

  it('deletes a released pod of an old revision, which starts no rollout', () => {
    const workload = { ...aWorkload(specOf(1)), status: { currentRevision: 'r2', updateRevision: 'r2' } };
    const pods = [...free(1, 'r2'), aReleasedPod('r1').build(), ...claimed(1, 'r1')];
    const result = plan({ ...SETTLED, workload, pods });
    expect(result.moves).toMatchObject([{ act: 'delete', pod: pods[1]!.metadata.name }]);
    expect(result.counts.perRevision).toEqual({ r2: 1 });
  });

  it('is not retried on a pod that was claimed since', () => {
    const pod = aClaimedPod('r1').notReady().build();
    const item = { pod: pod.metadata.name, uid: pod.metadata.uid!, resourceVersion: '1', reason: '' };
    expect(
      isMoveStillValid(
        pod,
        { act: 'close-gate', permit: aPermit(), ...item, revision: 'r2', thenPatch: true, spends: false },
        NOW,
      ),
    ).toBe(false);
  });
});

describe('a canary step', () => {
  const shareAt = (split: object, spec = specOf(4)) =>
    plan({ spec, allowance: { revision: 'r2', partition: 0, paused: false, ...split } }).counts.fleet?.canaryShare;

  it('is a share of the matches while it is below 100%', () => {
    const splits = [{ partition: '90%' }, { partition: '100%', canaryPods: 9 }, { partition: '100%' }];
    expect(splits.map((split) => shareAt(split))).toEqual(['10%', 9, '0%']);
    const manual = { ...specOf(4), updateStrategy: { maxUnavailable: 2, partition: '75%' } };
    expect(shareAt({ partition: 'spec' }, manual)).toBe('25%');
    for (const split of [{}, { partition: '0%' }, { revision: 'r1' }]) expect(shareAt(split)).toBeUndefined();
  });

  it.each([
    [9, 10, '10%'],
    [2, 3, '33%'],
    [1, 200, '99%'],
    [199, 200, '1%'],
    [10, 10, '0%'],
    [9, 0, '0%'],
  ])('with a partition of %i in %i replicas has the share %s', (partition, replicas, share) => {
    const spec = specOf(replicas, 500);
    const updateStrategy = { maxUnavailable: 2, partition };
    expect(shareAt({ partition }, spec)).toBe(share);
    expect(shareAt({ partition: 'spec' }, { ...spec, updateStrategy })).toBe(share);
  });

  it('keeps a free pod of each revision, even in a buffer of one', () => {
    const given = { ...at('90%'), spec: specOf(1) };
    expect(plan({ ...given, pods: free(1, 'r1') }).moves).toMatchObject([{ act: 'create', revision: 'r2' }]);
    expect(createdRevisions(plan({ ...given, pods: [...free(1, 'r2'), ...claimed(1, 'r1')] }))).toEqual(['r1']);
    const pods = [...free(1, 'r1'), ...free(1, 'r2')];
    expect(plan({ ...given, pods })).toMatchObject({ moves: [], reached: true, resolved: { partition: 1 } });
    expect(deletedRevisions(plan({ ...given, ...at('0%'), pods }), pods)).toEqual(['r1']);
  });

  it('adds no pod beyond maxPods, or to an empty buffer', () => {
    const full = plan({ ...at('90%'), spec: specOf(1, 2), pods: [...free(1, 'r2'), ...claimed(1, 'r1')] });
    expect(full).toMatchObject({ moves: [], blockers: [], reached: true });
    expect(plan({ ...at('90%'), spec: specOf(0) }).moves).toEqual([]);
  });

  it('keeps its share and both free pods without Temporal', () => {
    const fleet = { free: 2, claimed: 0, canaryShare: '10%' };
    const status = { currentRevision: 'r1', updateRevision: 'r2', updateStrategy: { partition: 1 }, fleet };
    const spec = { ...specOf(1), updateStrategy: { partition: '90%' } };
    const workload = { ...aWorkload(spec), status } as GameDeployment;
    const input = planInput({ workload, isOutage: true, pods: [...claimed(1, 'r1'), ...claimed(1, 'r2')] });
    const result = planDuringOutage(input, (each) => planGameDeployment(each as PlanInput));
    expect([createdRevisions(result), result.counts.fleet?.canaryShare]).toEqual([['r1', 'r2'], '10%']);
  });
});

describe('an allowance', () => {
  it.each([
    ['with old matches', '0%', [...free(4, 'r2'), ...claimed(9, 'r1')], true],
    ['while claimed pods are replaced', '0%', [...free(1, 'r2'), ...starting(1, 'r2'), ...claimed(3, 'r2')], true],
    ['with pods that are not offered', '0%', times(4, () => aPod('r2')), false],
    ['with too many old free pods', '50%', [...free(3, 'r1'), ...free(1, 'r2'), ...claimed(9, 'r2')], false],
    ['in a full fleet that never ran the revision', '0%', claimed(100, 'r1'), false],
  ])('%s (%s)', (_, partition, pods, isReached) => {
    expect(plan({ ...at(partition), spec: specOf(4), pods }).reached).toBe(isReached);
  });
});

describe('a busy fleet', () => {
  const busy = (...others: Pod[]) =>
    plan({ ...SETTLED, spec: specOf(2), pods: [...free(1, 'r2'), ...claimed(1, 'r2', 1_000), ...others] });

  it('is healthy while a replacement starts, but not if that cannot be scheduled', () => {
    expect(busy(...starting(1, 'r2'))).toMatchObject({ blockers: [], counts: { isRefilling: true } });
    const stuck = aStartingPod('r2').node(undefined).condition({ type: 'PodScheduled', status: 'False' }).build();
    expect(reasonsOf(busy(stuck))).toEqual(['PodsNotReady']);
  });

  it('keeps its activity waiting for the next claim', () => {
    expect(busy(...free(1, 'r2'))).toMatchObject({ inTransition: true, lookAgainAtMs: NOW + 14_000 });
    expect(plan({ ...SETTLED, spec: specOf(0), pods: claimed(1, 'r2') }).inTransition).toBe(false);
  });
});

describe('an unproven revision', () => {
  it('is tried on surge pods, so that it cannot take the place of free ones', () => {
    const spec = { ...specOf(2), updateStrategy: { maxUnavailable: 0, maxSurge: 2 } };
    const pods = [...free(1, 'r1'), ...starting(1, 'r2'), ...claimed(1, 'r1')];
    expect(createdRevisions(plan({ spec, pods }))).toEqual(['r1']);
  });

  it('gets the whole buffer at once if the stable revision does not start', () => {
    const given = { spec: specOf(4), pods: claimed(1, 'r1') };
    expect(createdRevisions(plan(given))).toEqual(['r1', 'r1', 'r2', 'r2']);
    expect(createdRevisions(plan({ ...given, ...afterFailures('r1', 2) }))).toEqual(Array(4).fill('r2'));
    const pods = [...free(1, 'r1'), ...given.pods];
    expect(createdRevisions(plan({ ...given, ...afterFailures('r1', 2), pods }))).toEqual(['r1', 'r2', 'r2']);
  });

  it('does not replace the pods of a superseded revision either', () => {
    const pods = [...free(2, 'r0'), ...starting(2, 'r2'), ...claimed(4, 'r0')];
    expect(createdRevisions(plan({ spec: specOf(8), pods }))).toEqual(Array(4).fill('r1'));
  });

  it.each([
    ['PausedByUser', 'r1'],
    ['PausedByStepBasedHook', 'r1'],
    ['PausedByCanaryPauseStep', 'r2'],
  ])('is replaced after a claim, when %s, by %s', (reason, expected) => {
    const status: GameDeployment['status'] = { conditions: [{ type: 'Paused', status: 'True', reason }] };
    const allowance = { revision: 'r2', partition: '0%', paused: true };
    const result = plan({ workload: { ...aWorkload(specOf(2)), status }, allowance, pods: free(1, 'r2') });
    expect(createdRevisions(result)).toEqual([expected]);
  });

  it('spreads no further while a post-update hook cannot pass', () => {
    const spec = { ...specOf(2), postInplaceUpdateStrategy: { hook: { templateName: 'missing' } } };
    const updated = aPod('r2').annotated({ 'holdfast.dev/updated': '{"kind":"updated","attempt":"1","hookRun":"a"}' });
    expect(createdRevisions(plan({ spec, pods: [updated.build()] }))).toEqual(['r1']);
  });

  it('passes no step on a match that has crashed', () => {
    const crashed = aClaimedPod('r2').with(({ status }) => {
      status!.containerStatuses![0]!.state = { terminated: { exitCode: 139 } };
    });
    const pods = [...free(1, 'r1'), ...starting(1, 'r2'), crashed.build()];
    expect(plan({ ...at('50%'), spec: specOf(2), pods }).reached).toBe(false);
  });

  it('leaves no failed pod in the buffer after an abort', () => {
    const allowance = { revision: 'r1', partition: 0, paused: false };
    const { moves } = plan({
      spec: specOf(1),
      allowance,
      ...afterFailures('r2', 6),
      pods: [aPod('r2').phase('Failed').build()],
    });
    expect(moves).toMatchObject([{ act: 'delete' }]);
  });

  it('gets one canary pod in a nearly full fleet', () => {
    expect(createdRevisions(plan({ ...at('90%'), spec: specOf(20, 32), pods: claimed(30, 'r1') }))).toEqual([
      'r1',
      'r2',
    ]);
  });
});

describe('a fleet', () => {
  it('warns of a match that failed', () => {
    const { moves } = plan({ ...SETTLED, spec: specOf(0), pods: [aClaimedPod('r2').phase('Failed').build()] });
    expect(waveEvents(moves, [{ done: 1, unresolved: [] }])).toMatchObject([
      { type: 'Warning', reason: 'MatchFailed' },
    ]);
  });

  it('waits for the index of a match that has ended', () => {
    const workload = withIndexes(aWorkload(specOf(1, 1)), 1);
    const ended = aClaimedPod('r2')
      .phase('Succeeded')
      .annotated({ 'tkex.bkbcs.tencent.com/gamedeployment-index-id': '0' });
    expect(plan({ ...SETTLED, workload, pods: [ended.build()] }).moves).toMatchObject([{ act: 'delete' }]);
  });

  it('does not take the revision of an old match for the stable one when its status is lost', () => {
    const revisions = [revision('r1', 1), revision('r2', 2)];
    expect(recoverStable(aWorkload(specOf(1)), [...claimed(1, 'r1'), ...free(1, 'r2')], revisions, 'r2', 0)).toBe('r2');
  });
});
