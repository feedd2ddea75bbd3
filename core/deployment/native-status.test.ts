import { describe, expect, it } from 'vitest';
import type { DeploymentCondition } from '../../crds/deployment.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { hasProgressed, isComplete } from './native-status.ts';

const counts = ([replicas, updatedReplicas, readyReplicas, availableReplicas]: number[]) => ({
  replicas,
  updatedReplicas,
  readyReplicas,
  availableReplicas,
});

it.each([
  [5, [5, 5, 5, 4], false],
  [5, [5, 5, 5, 5], true],
  [5, [5, 4, 5, 5], false],
  [1, [2, 1, 1, 1], false],
  [1, [1, 1, 0, 0], false],
])('%i replicas with the counts %j are complete: %s', (desired, status, expected) => {
  expect(isComplete(desired, counts(status))).toBe(expected);
});

it.each([
  [[10, 4, 4, 4], [10, 6, 4, 4], true],
  [[10, 4, 4, 4], [10, 4, 4, 4], false],
  [[10, 4, 6, 6], [8, 4, 6, 6], true],
  [[10, 4, 7, 7], [8, 8, 5, 5], true],
  [[10, 10, 9, 9], [10, 10, 10, 9], true],
  [[10, 10, 10, 9], [10, 10, 10, 10], true],
])('from %j to %j is progress: %s', (before, after, expected) => {
  expect(hasProgressed(counts(before), counts(after))).toBe(expected);
});

describe('the Progressing condition', () => {
  const EARLIER = formatRfc3339(NOW - 3_600_000);
  function stuck(ageSeconds: number, condition: Partial<DeploymentCondition> = {}, progressDeadlineSeconds = 10) {
    const cluster = new SimulatedDeployment({ progressDeadlineSeconds: 10 }, [8, [5, 0]]).run();
    const times = { lastUpdateTime: formatRfc3339(NOW - ageSeconds * 1000), lastTransitionTime: EARLIER };
    Object.assign(cluster.condition('Progressing')!, times, condition);
    return cluster.edit({ progressDeadlineSeconds });
  }
  const progressingOf = (cluster: SimulatedDeployment) => cluster.run().condition('Progressing');
  const TIMED_OUT = { status: 'False', reason: 'ProgressDeadlineExceeded' } as const;

  it('times out after the deadline, once', () => {
    expect(progressingOf(stuck(9))?.status).toBe('True');
    expect(progressingOf(stuck(11))).toMatchObject(TIMED_OUT);
    expect(progressingOf(stuck(11, { reason: 'NewReplicaSetAvailable' }))?.status).toBe('True');
    expect(stuck(11, TIMED_OUT).plan().action?.type).not.toBe('write-status');
  });

  it.each([30, 59, 60])('is checked again a second after a deadline of 60 s, %i s after its last update', (age) => {
    expect(stuck(age, {}, 60).plan().recheckAtMs).toBe(NOW + (61 - age) * 1000);
  });

  it('is removed without a deadline', () => expect(progressingOf(stuck(11, {}, 2 ** 31 - 1))).toBeUndefined());

  it('restarts its clock on progress', () => {
    const renewed = { status: 'True', reason: 'ReplicaSetUpdated', lastUpdateTime: formatRfc3339(NOW) };
    expect(progressingOf(stuck(5).startPods())).toMatchObject({ ...renewed, lastTransitionTime: EARLIER });
    expect(progressingOf(stuck(50, TIMED_OUT).startPods())).toMatchObject({
      ...renewed,
      lastTransitionTime: formatRfc3339(NOW),
    });
  });

  it('restarts its clock on a rollback and on resume', () => {
    const cluster = stuck(9).edit({ paused: true });
    expect(progressingOf(cluster)).toMatchObject({ status: 'Unknown', reason: 'DeploymentPaused' });
    expect(cluster.plan().recheckAtMs).toBeUndefined();
    expect(progressingOf(cluster.edit({ paused: false }))?.reason).toBe('DeploymentResumed');
    expect(progressingOf(stuck(50, TIMED_OUT).setImage(1))?.status).toBe('True');
  });

  it('stays complete when pods fail later', () => {
    const cluster = new SimulatedDeployment({ replicas: 3 }, [3]).run();
    const complete = cluster.condition('Progressing');
    cluster.sets[0]!.status!.availableReplicas = 1;
    cluster.input.nowMs = NOW + 3_600_000;
    expect([progressingOf(cluster), cluster.condition('Available')?.status]).toEqual([complete, 'False']);
  });

  it('is complete with no replicas', () => {
    expect(progressingOf(new SimulatedDeployment({ replicas: 0 }, []))?.reason).toBe('NewReplicaSetAvailable');
  });

  it('reports a rejected ReplicaSet', () => {
    const cluster = new SimulatedDeployment({}, []);
    cluster.input.obstacle = { reason: 'ReplicaSetCreateError', message: 'exceeded quota' };
    expect(progressingOf(cluster)).toMatchObject({ status: 'False', ...cluster.input.obstacle });
  });
});

it('copies ReplicaFailure from a ReplicaSet while it lasts', () => {
  const cluster = new SimulatedDeployment({}, [10]);
  const failure = {
    type: 'ReplicaFailure',
    status: 'True',
    reason: 'FailedCreate',
    message: 'exceeded quota',
  } as const;
  cluster.sets[0]!.status!.conditions = [failure];
  expect(cluster.run().condition('ReplicaFailure')).toMatchObject(failure);
  cluster.sets[0]!.status!.conditions = [];
  expect(cluster.run().condition('ReplicaFailure')).toBeUndefined();
});
