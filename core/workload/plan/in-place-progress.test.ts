import { describe, expect, it } from 'vitest';
import { aReadyPod, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { GATE_CLOSED_REASON, READINESS_GATE } from '../../well-known-keys.ts';

describe('a grace period of 5 s', () => {
  const updateStrategy = { type: 'InplaceUpdate', inPlaceUpdateStrategy: { gracePeriodSeconds: 5 } } as const;
  const closed = { type: READINESS_GATE, status: 'False', reason: GATE_CLOSED_REASON, message: 'r2' } as const;

  it.each([
    ['is not shortened by the truncation of its start', 0, 6_000],
    ['starts at Ready=False if the patch was delayed', 2_000, 8_000],
    ['is not stalled by a node whose clock is ahead', 3_600_000, 11_000],
  ])('%s', (_title, unreadyAfterMs, endsAfterMs) => {
    const pod = aPod('r1')
      .condition({ ...closed, lastTransitionTime: iso(NOW + 999) })
      .notReady(-unreadyAfterMs)
      .build();
    const planAt = (nowMs: number) =>
      plan({ spec: { replicas: 2, updateStrategy }, pods: [pod, aReadyPod('r1')], nowMs });
    expect(planAt(NOW + endsAfterMs - 1)).toMatchObject({ moves: [], lookAgainAtMs: NOW + endsAfterMs });
    expect(planAt(NOW + endsAfterMs).moves).toMatchObject([{ act: 'patch-images' }]);
  });
});
