/** Drives a canary from image 1 to image 2 as a user would, and checks the result. */
import { expect } from 'vitest';
import type { RolloutResult } from '../../core/rollout/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type ChaosWorkload, restartsOf, revisionsOf } from './workload.ts';

/** The rollout's step log for the default strategy in manifests.ts. */
const EXPECTED_STEPS = [
  'partition 3: done',
  'pause until resumed: resumed',
  'partition 1: done',
  'pause 2 s: elapsed',
  'hook test: done',
  'all pods: done',
];

/** Changes the image, resumes at the indefinite pause, and waits for the rollout to finish. */
export async function runCanary(workload: ChaosWorkload, assertEnd = assertUpdatedInPlace): Promise<void> {
  const before = await workload.waitUntilSettled(1);
  await workload.setImage(2);
  await resumeWhenPaused(workload);
  await assertEnd(workload, before);
}

export async function resumeWhenPaused(workload: ChaosWorkload): Promise<void> {
  const paused = await workload.waitForPause(1);
  expect(paused.status?.updatedReplicas, `updated replicas of ${workload.namespace} at the pause`).toBe(2);
  await workload.resume(1);
}

/** Asserts that every step, every container restart and the step hook happened exactly once. */
export async function assertUpdatedInPlace(workload: ChaosWorkload, before: readonly Pod[]): Promise<void> {
  const pods = await assertStepsOnce(workload);
  expect(uidsOf(pods), `${workload.namespace} keeps its pods`).toEqual(uidsOf(before));
  expect(restartsOf(pods), `${workload.namespace} restarts each pod once`).toEqual(before.map(() => 1));
}

/** Asserts that every step and the step hook ran exactly once, and that every pod was recreated. */
export async function assertRecreated(workload: ChaosWorkload, before: readonly Pod[]): Promise<void> {
  const old = uidsOf(before);
  const pods = await assertStepsOnce(workload);
  expect(uidsOf(pods).filter((uid) => old.includes(uid))).toEqual([]);
}

async function assertStepsOnce(workload: ChaosWorkload): Promise<Pod[]> {
  expect({ namespace: workload.namespace, summary: summarizeRollout(await workload.result()) }).toEqual({
    namespace: workload.namespace,
    summary: ['Completed', ...EXPECTED_STEPS],
  });
  const pods = await workload.waitUntilSettled(2);
  expect(revisionsOf(pods), `${workload.namespace} is at one revision`).toHaveLength(1);
  const runs = (await workload.hookRuns()).filter(
    ({ metadata }) => metadata.labels?.['hookrun-type'] === 'canary-step',
  );
  expect(
    runs.map(({ status }) => status?.phase),
    `${workload.namespace} runs its step hook once`,
  ).toEqual(['Successful']);
  return pods;
}

/** Asserts that every pod runs image 2 and restarted exactly once. */
export async function assertRestartedOnce(workload: ChaosWorkload): Promise<void> {
  expect(restartsOf(await workload.waitUntilSettled(2))).toEqual(Array.from({ length: workload.replicas }, () => 1));
}

const uidsOf = (pods: readonly Pod[]) => pods.map(({ metadata }) => metadata.uid).sort();

export const summarizeRollout = ({ outcome, steps }: RolloutResult): string[] => [
  outcome,
  ...steps.map(({ what, outcome: end }) => `${what}: ${end}`),
];
