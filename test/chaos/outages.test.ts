/** Temporal outages, API server outages and concurrent commands must not skip or repeat a rollout step. */
import { expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { variants } from '../support/tier.ts';
import { assertRestartedOnce, assertWalked, resumeWhenPaused, storyOf, walkCanary } from './canary.ts';
import { isOf, staffScene } from './fixture.ts';
import type { Game } from './workload.ts';

const chaos = staffScene();

/** Two consecutive indefinite pauses. */
const TWO_PAUSES = {
  strategy: { canary: { steps: [{ partition: 3 }, { pause: {} }, { pause: {} }, { partition: 1 }] } },
};

/**
 * Resumes without a step are deduplicated only within one second. CLI processes can start further apart than that on a
 * busy machine, so these resumes use the open client connection.
 */
const rolloutOf = (workload: Game) => chaos.scene.client.workflow.getHandle(workload.rolloutId);
const signal = (workload: Game) => rolloutOf(workload).signal('resume', { by: 'chaos' });
const update = (workload: Game) => rolloutOf(workload).executeUpdate('resume', { args: [{ by: 'chaos' }] });

const CONCURRENT_RESUMES: Record<string, (workload: Game) => Promise<unknown>[]> = {
  'two signals that name the step': (workload) => [workload.resume(1), workload.resume(1)],
  'two signals that name no step': (workload) => [signal(workload), signal(workload)],
  'two updates that name the step': (workload) => [workload.askToResume(1), workload.askToResume(1)],
  'two updates that name no step': (workload) => [update(workload), update(workload)],
};

test.each(variants(Object.entries(CONCURRENT_RESUMES)))(
  'two concurrent resumes end only one pause: %s',
  async (_, send) => {
    const workload = await chaos.scene.startGame(TWO_PAUSES, 'twice');
    await workload.setImage(2);
    await workload.isPausedAt(1);
    const responses = await Promise.allSettled(send(workload));
    await workload.isPausedAt(2);
    const rejected = responses.filter(({ status }) => status === 'rejected');
    await workload.resume(2);
    const result = await workload.result();
    const pauses = storyOf(result).filter((line) => line.startsWith('pause'));
    expect(pauses).toEqual(['pause until resumed: resumed', 'pause until resumed: resumed']);
    expect(rejected.length).toBeLessThanOrEqual(1);
    await assertRestartedOnce(workload);
  },
  240_000,
);

const isPodWrite = (write: WriteRecord) => write.resource.startsWith('pods');

/** Runs `act` once, after the workload's first pod write commits. */
function runDuringWave(workload: Game, act: () => Promise<unknown>): void {
  chaos.operator.proxy.afterCommit(
    (write) => isOf(write, workload) && isPodWrite(write),
    async () => void (await act()),
  );
}

test('completes a canary when Temporal is killed and restarted during a pause', async () => {
  const workload = await chaos.scene.startGame({}, 'temporal-pause');
  const before = await workload.pods();
  await workload.setImage(2);
  await workload.isPausedAt(1);
  await chaos.scene.stack.process('temporal').restart('SIGKILL');
  await resumeWhenPaused(workload);
  await assertWalked(workload, before);
  await chaos.scene.assertKept();
  await chaos.scene.keepHistory(workload.workloadId, 'workload-temporal-restarted');
  await chaos.scene.keepHistory(workload.rolloutId, 'rollout-temporal-restarted');
}, 600_000);

test('completes a canary when Temporal is killed and restarted during a wave', async () => {
  const workload = await chaos.scene.startGame({}, 'temporal-wave');
  runDuringWave(workload, () => chaos.scene.stack.process('temporal').restart('SIGKILL'));
  await walkCanary(workload);
  await chaos.scene.assertKept();
}, 600_000);

test('completes a canary when the API server is killed and restarted during a wave', async () => {
  const workload = await chaos.scene.startGame({}, 'apiserver-wave');
  runDuringWave(workload, () => chaos.scene.stack.process('kube-apiserver').restart('SIGKILL'));
  await walkCanary(workload);
  await chaos.scene.assertKept();
  await chaos.scene.keepHistory(workload.workloadId, 'workload-apiserver-restarted');
}, 600_000);

test('the replacement for an evicted pod becomes ready while Temporal is down', async () => {
  const workload = await chaos.scene.startGame({}, 'evicted');
  const temporal = chaos.scene.stack.process('temporal');
  const isReplacement = (write: WriteRecord) => write.method === 'POST' && isOf(write, workload);
  chaos.operator.proxy.afterCommit(isReplacement, () => temporal.kill());
  await workload.evict((await workload.pods())[0]!);
  await eventually('the replacement is ready', () => workload.readyPods(), {
    ...{ timeoutMs: 120_000, until: (pods) => pods.length === workload.replicas },
  });
  expect(temporal.isRunning).toBe(false);
  await temporal.start();
  await workload.isUp(1);
  await walkCanary(workload);
  await chaos.scene.assertKept();
}, 600_000);
