import { expect, test } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { aClaimedPod, aFreePod, aReservedPod } from '../../test/support/fixtures/claims.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { isRunOutdated, withLastClaim } from './outdated-run.ts';

const aRun = (claimAgoMs?: number): HookRun =>
  withLastClaim(
    { metadata: { name: 'run', creationTimestamp: iso(NOW - 10_000) } } as HookRun,
    claimAgoMs === undefined ? undefined : iso(NOW - claimAgoMs),
  );

test.each([
  ['the same claim', aRun(60_000), aClaimedPod('r1', 60_000), false],
  ['the same claim, from a clock that is ahead', aRun(-60_000), aClaimedPod('r1', -60_000), false],
  ['a join between the decision and the creation of the run', aRun(60_000), aClaimedPod('r1', 20_000), true],
  ['an earlier claim that the run has no record of', aRun(), aClaimedPod('r1', 60_000), true],
  ['a claim of a pod that had none', aRun(), aClaimedPod('r1', 5_000), true],
  ['a renewed reservation', aRun(90_000), aReservedPod('r1'), false],
  ['joins that a new offer has hidden', aRun(60_000), aFreePod('r1'), true],
  ['no claim', aRun(), aFreePod('r1'), false],
])('whether a run is outdated by %s', (_, run, pod, expected) => {
  expect(isRunOutdated(run, pod.build())).toBe(expected);
});
