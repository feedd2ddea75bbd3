import { expect, it } from 'vitest';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aClaimedPod, aStartingPod } from '../../../../test/support/fixtures/claims.ts';
import { filterMoves, plan } from '../../../../test/support/fixtures/plans.ts';
import { iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import { SILENT_ANNOTATION } from '../../../pods/silent-game.ts';
import type { Plan, PlanInput } from '../types.ts';

const FLEET = { stableRevision: 'r2', spec: { fleet: { maxPods: 9 } } };
const OVERDUE = { [SILENT_ANNOTATION]: 'overdue' };
const MINUTE = 60_000;

function startedAt(base: ReturnType<typeof aStartingPod>, atMs: number, pullMs = 0): Pod {
  const pod = base.phase('Running').build();
  pod.metadata.creationTimestamp = iso(atMs - pullMs);
  pod.status!.containerStatuses![0]!.state = { running: { startedAt: iso(atMs) } };
  return pod;
}
const hung = (annotations = {}, atMs = NOW): Pod =>
  startedAt(aStartingPod('r2').annotated(annotations), atMs, 5 * MINUTE);
const servedAfter = (minutes: number, atMs = NOW - 60 * MINUTE): Pod =>
  startedAt(aClaimedPod('r2').readyFor(NOW - atMs - minutes * MINUTE), atMs);

/** The first plan that deletes a pod, within two hours. */
function giveUp(pods: Pod[], given: Partial<PlanInput> = {}, fromMs = NOW): (Plan & { minutes: number }) | undefined {
  for (let minutes = 0; minutes <= 120; minutes++) {
    const result = plan({ ...FLEET, ...given, pods, nowMs: fromMs + minutes * MINUTE });
    if (filterMoves(result, 'delete').length > 0) return { ...result, minutes };
  }
  return undefined;
}

it.each([{}, { isOutage: true, allowance: null }] as Partial<PlanInput>[])(
  'gives a game two minutes for its first ping, and any other start ten (%o)',
  (given) => {
    expect([hung(OVERDUE), hung()].map((pod) => giveUp([pod], given)?.minutes)).toEqual([2, 10]);
  },
);

it('replaces a pod of a revision that has never served only for an overdue ping, and names the field to raise', () => {
  const given = { hasNeverServed: true as const };
  expect([hung(OVERDUE), hung()].map((pod) => giveUp([pod], given)?.minutes)).toEqual([2, undefined]);
  const { trouble } = plan({ ...FLEET, ...given, pods: [hung(OVERDUE)], nowMs: NOW + 2 * MINUTE });
  expect(trouble?.message).toContain('raise spec.fleet.agonesHealth.initialDelaySeconds');
});

it('keeps a pod that waits for its image', () => {
  const pod = aStartingPod('r2').build();
  pod.status!.containerStatuses![0]!.state = { waiting: { reason: 'ContainerCreating' } };
  expect(giveUp([pod])).toBeUndefined();
});

it('allows twice the time of the latest start, even if that pod is gone', () => {
  const { startFailures } = plan({ ...FLEET, pods: [servedAfter(7)] });
  expect([hung(OVERDUE), hung()].map((pod) => giveUp([pod], { startFailures })?.minutes)).toEqual([14, 14]);
  expect(plan({ ...FLEET, startFailures, pods: [servedAfter(1, NOW - 9 * MINUTE)] }).startFailures).toBeUndefined();
});

it('doubles the time with each pod that it gives up, and reports those as failing', () => {
  const attempts: number[] = [];
  let [nowMs, startFailures] = [NOW, undefined as Plan['startFailures']];
  while (attempts.length < 6) {
    const result = giveUp([hung(OVERDUE, nowMs)], { startFailures }, nowMs)!;
    attempts.push(result.minutes);
    [nowMs, startFailures] = [nowMs + result.minutes * MINUTE, result.startFailures];
    if (attempts.length === 2)
      expect(plan({ ...FLEET, startFailures, nowMs }).trouble).toMatchObject({
        reason: 'PodsFailing',
        message: expect.stringContaining('initialDelaySeconds'),
      });
  }
  expect(attempts).toEqual([2, 4, 8, 16, 32, 64]);
});
