import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aMarkedPod, DRAINED, UPDATED } from '../../../test/support/fixtures/hooked-pods.ts';
import { anUnreadyPod, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, NOW, pods } from '../../../test/support/fixtures/pods.ts';
import { terminating } from '../../../test/support/fixtures/stateful-sets.ts';
import { getPlanIntervalMs, MAX_PLAN_INTERVAL_MS } from './pace.ts';

function deletedAgo(ms: number): Pod {
  const pod = terminating(aPod('r1').build(), NOW - ms + 600_000);
  return { ...pod, metadata: { ...pod.metadata, deletionGracePeriodSeconds: 600 } };
}

describe('podsInFlight', () => {
  it.each<[string, Pod, number]>([
    ['an available pod', aPod('r2').build(), 0],
    ['a pod that is not ready', anUnreadyPod('r2'), 1],
    ['a pod that is not scheduled', aPod('r2').notReady().node(undefined).build(), 1],
    ['a pod that has just been deleted', deletedAgo(10_000), 1],
    ['a pod that drains during a long grace period', deletedAgo(11_000), 0],
    ['a pod that waits for its pre-update hook', aMarkedPod(0, 'r1', DRAINED), 1],
    ['a pod that waits for its post-update hook', aMarkedPod(0, 'r2', UPDATED), 1],
    ['a Failed pod', aPod('r2').notReady().phase('Failed').build(), 0],
    ['a pod on an unreachable node', aPod('r2').notReady().node('lost').build(), 0],
  ])('for %s', (_, pod, expected) => {
    expect(plan({ pods: [pod] }).podsInFlight).toBe(expected);
  });
});

describe('getPlanIntervalMs', () => {
  function intervalOf({ starting = 0, available = 0, missing = 0, planMs = 0 }): number {
    const all = [...Array.from({ length: starting }, () => anUnreadyPod('r2')), ...pods(available, 'r2')];
    return getPlanIntervalMs(plan({ pods: all, spec: { replicas: all.length + missing } }), planMs);
  }

  it('grows with the pods in flight, up to a limit', () => {
    expect([100, 1_000, 5_000].map((starting) => intervalOf({ starting }))).toEqual([100, 1_000, MAX_PLAN_INTERVAL_MS]);
  });

  it('is zero with few pods in flight, however large the workload is', () => {
    expect(intervalOf({ starting: 49, available: 1_000 })).toBe(0);
  });

  it('grows with the time that the plan took, up to a limit', () => {
    expect([8, 900].map((planMs) => intervalOf({ starting: 1, planMs }))).toEqual([80, 250]);
  });

  it('is zero after a full wave', () => {
    expect([199, 200].map((missing) => intervalOf({ starting: 100, missing, planMs: 8 }))).toEqual([100, 0]);
  });
});
