import { describe, expect, it } from 'vitest';
import {
  afterFailures,
  anUnreadyPod,
  aReadyPod,
  createdRevisions,
  plan,
} from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, NOW, planInput, pods } from '../../../test/support/fixtures/pods.ts';
import { isCreatedInFull } from './create-batch.ts';
import { planGameDeployment } from './game-deployment/planner.ts';

const first = { updateRevision: 'r2', stableRevision: 'r2' };

describe('createBatch', () => {
  const countCreates = (createBatch: number | string, given = pods(0, 'r2'), replicas = 10) =>
    createdRevisions(plan({ spec: { replicas, scaleStrategy: { createBatch } }, ...first, pods: given })).length;

  it.each<[createBatch: number | string, count: number]>([
    [3, 3],
    ['25%', 3],
    ['100%', 10],
    ['150%', 10],
    [20, 10],
    [0, 1],
    ['0%', 1],
  ])('createBatch %s with ten replicas creates %i pods first', (createBatch, count) => {
    expect(countCreates(createBatch)).toBe(count);
  });

  it.each([
    { title: 'no pod is available', given: [anUnreadyPod('r2'), anUnreadyPod('r2'), anUnreadyPod('r2')], count: 0 },
    { title: 'two are available', given: [aReadyPod('r2'), aReadyPod('r2'), anUnreadyPod('r2')], count: 0 },
    { title: 'one pod was lost', given: [aReadyPod('r2'), aReadyPod('r2')], count: 1 },
    { title: 'the batch is available', given: pods(3, 'r2'), count: 3 },
    { title: 'three batches are available', given: pods(9, 'r2'), count: 1 },
  ])('starts a batch only when the previous one is available: $title', ({ given, count }) => {
    expect(countCreates(3, given)).toBe(count);
  });

  it('waits for minReadySeconds before the next batch', () => {
    const young = aPod('r2').readyFor(5_000).build();
    const spec = { replicas: 3, minReadySeconds: 30, scaleStrategy: { createBatch: 1 } };
    const result = plan({ spec, ...first, pods: [young] });
    expect([result.moves, result.lookAgainAtMs]).toEqual([[], NOW + 25_000]);
  });

  it('counts issued names and failed pods toward the batch', () => {
    const failed = aPod('r2').phase('Failed').build();
    const spec = { replicas: 10, scaleStrategy: { createBatch: 3 } };
    const result = plan({
      spec,
      ...first,
      pods: [failed],
      ...afterFailures('r2'),
      issued: [{ pod: 'lobby-x', revision: 'r2' }],
    });
    expect(createdRevisions(result)).toHaveLength(1);
  });

  it.each([
    {
      title: 'keeps the partition if an old pod is serving',
      given: [aReadyPod('r1'), aReadyPod('r1')],
      moves: ['create r1', 'create r1'],
    },
    {
      title: 'keeps the partition if the old pod is only briefly unready',
      given: [aPod('r1').notReady(2_000).build()],
      moves: ['create r1'],
    },
    {
      title: 'replaces the old pods if all are broken',
      given: [anUnreadyPod('r1'), anUnreadyPod('r1')],
      moves: ['delete', 'delete'],
    },
  ])('after a template change during creation, with partition 9 of ten, $title', ({ given, moves }) => {
    const spec = { replicas: 10, scaleStrategy: { createBatch: 2 } };
    const result = plan({ spec, allowance: { revision: 'r2', partition: 9, paused: false }, pods: given });
    expect(result.moves.map((move) => (move.act === 'create' ? `create ${move.revision}` : move.act))).toEqual(moves);
  });

  it('does not limit the surge once all pods exist, even if they are broken', () => {
    const spec = { replicas: 4, updateStrategy: { maxSurge: 2 }, scaleStrategy: { createBatch: '100%' } };
    expect(
      createdRevisions(
        plan({ spec, pods: [anUnreadyPod('r1'), anUnreadyPod('r1'), anUnreadyPod('r1'), anUnreadyPod('r1')] }),
      ),
    ).toEqual(['r2', 'r2']);
  });

  it('is ignored if it was set after the initial creation', () => {
    const workload = aWorkload({ replicas: 10, scaleStrategy: { createBatch: 3 } });
    workload.status = { currentRevision: 'r2' };
    expect(
      createdRevisions(planGameDeployment({ ...planInput({ ...first, pods: [aReadyPod('r2')] }), workload })),
    ).toHaveLength(9);
    workload.status = { currentRevision: 'r2', createdInFull: false };
    expect(
      createdRevisions(planGameDeployment({ ...planInput({ ...first, pods: [aReadyPod('r2')] }), workload })),
    ).toHaveLength(2);
  });

  it('is ignored once all replicas have existed', () => {
    const workload = aWorkload({ replicas: 10, scaleStrategy: { createBatch: 3 } });
    expect(isCreatedInFull({ workload }, { replicas: 9 })).toBe(false);
    expect(isCreatedInFull({ workload }, { replicas: 10 })).toBe(true);
    expect(isCreatedInFull({ workload: aWorkload({ replicas: 0 }) }, { replicas: 0 })).toBe(false);
    workload.status = { createdInFull: true };
    expect(
      createdRevisions(planGameDeployment({ ...planInput({ ...first, pods: [aReadyPod('r2')] }), workload })),
    ).toHaveLength(9);
  });

  it('uses the createdInFull flag of the workflow before the status records it', () => {
    const workload = aWorkload({ replicas: 10, scaleStrategy: { createBatch: 3 } });
    workload.status = { createdInFull: false };
    const input = { ...planInput({ ...first, pods: [aReadyPod('r2')] }), workload, createdInFull: true as const };
    expect(createdRevisions(planGameDeployment(input))).toHaveLength(9);
  });
});
