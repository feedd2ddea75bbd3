import { expect, test } from 'vitest';
import { aReadyPod } from '../../../test/support/fixtures/plans.ts';
import { planInput, revision } from '../../../test/support/fixtures/pods.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { OmittedPods } from './omitted-pods.ts';

/** Whether the next plan may omit pods, in a canary from r1 to r2 whose other pods have these revisions. */
function isRoutine(...oldRevisions: string[]): boolean {
  const input = planInput({
    spec: { replicas: 10 * oldRevisions.length },
    pods: oldRevisions.flatMap((name) => Array.from({ length: 10 }, () => aReadyPod(name))),
    revisions: [revision('r1', 1), revision('superseded', 2), revision('r2', 3)],
    allowance: { revision: 'r2', partition: 5, paused: false },
    createdInFull: true,
  });
  return planGameDeployment({ ...input, omitted: new OmittedPods() }).routine !== undefined;
}

test('all pods are planned while superseded ones remain, because their order decides what the partition keeps', () => {
  expect(isRoutine('r1', 'r1')).toBe(true);
  expect(isRoutine('r1', 'superseded')).toBe(false);
});
