/** Game workloads, rollouts and hooks that a release started finish under this code. */
import { expect, onTestFinished, test } from 'vitest';
import { isAborted } from '../../../core/reasons.ts';
import { hookRunId } from '../../../workflows/ids.ts';
import { rolloutState } from '../../../workflows/rollout/query.ts';
import { assertRestartedOnce, assertUpdatedInPlace, resumeWhenPaused, runCanary } from '../../chaos/canary.ts';
import { belongsTo, ChaosFixture, type Operator } from '../../chaos/fixture.ts';
import type { WorkloadVariant } from '../../chaos/manifests.ts';
import type { ChaosWorkload } from '../../chaos/workload.ts';
import { isReplayed, RELEASES, releaseOf } from '../../replay/releases.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { eventually } from '../../support/eventually.ts';
import { checkOut } from './release.ts';
import { awaitRebuilds, expectRuns, exportHistories, runIdsOf } from './workflows.ts';

const HOOK_STEP = 4;

async function startCanary(fixture: ChaosFixture, name: string, variant: WorkloadVariant = {}) {
  const workload = await fixture.startWorkload(variant, name);
  const pods = await workload.pods();
  await workload.setImage(2);
  return { workload, pods };
}

async function abortCanary(fixture: ChaosFixture) {
  const { workload } = await startCanary(fixture, 'aborted');
  await workload.waitForPause(1);
  await fixture.temporal('workflow', 'signal', '-w', workload.rolloutId, '--name', 'abort');
  await workload.waitForPods(1);
  await workload.waitFor('is aborted', ({ status = {} }) => isAborted(status));
  return workload;
}

/** Returns the ID of the hook's workflow. */
async function waitForHook(workload: ChaosWorkload, phase: 'Running' | 'Successful') {
  const probe = async () => (await workload.hookRuns()).find(({ status }) => status?.phase === phase);
  const run = await eventually(`a hook of ${workload.namespace} is ${phase}`, probe);
  return hookRunId(workload.namespace, run!.metadata.name);
}

/** Runs a whole canary and deletes the workload. Returns the workflows, which have all ended. */
async function runToDeletion(fixture: ChaosFixture) {
  const workload = await fixture.startWorkload({}, 'finished');
  await runCanary(workload);
  const hookId = await waitForHook(workload, 'Successful');
  await workload.delete();
  return {
    'workload-finished': workload.workloadId,
    'rollout-finished': workload.rolloutId,
    'hook-run-finished': hookId,
  };
}

/** Starts a rollout and resolves while its first pod write is waiting in the proxy. */
async function stopInWave({ proxy }: Operator, workload: ChaosWorkload) {
  const isHeld = Promise.withResolvers<void>();
  proxy.holdWrite((write) => {
    const isMatch = write.method === 'PATCH' && write.resource.startsWith('pods') && belongsTo(write, workload);
    if (isMatch) isHeld.resolve();
    return isMatch;
  });
  await workload.setImage(2);
  await isHeld.promise;
}

/** A hook with this metric runs until `letPass` is called. */
function serveMetric({ target }: ChaosFixture) {
  let players = 50;
  target.respond('/players', () => ({ value: players }));
  const web = { url: `${target.origin}/players`, jsonPath: '{$.age}' };
  const metric = { count: 900, interval: '1s', failureLimit: 900, successfulLimit: 1, provider: { web } };
  return { metric, letPass: () => (players = 0) };
}

// The release gate too starts this one from every release.
test.each(RELEASES)('rollouts of $version finish with each step and restart done once', async (release) => {
  const checkout = await checkOut(release);
  const fixture = await ChaosFixture.open(checkout);
  onTestFinished(() => fixture.close());
  const oldOperator = await fixture.startOperator(checkout);
  const { metric, letPass } = serveMetric(fixture);

  const [finishedRuns, settled, midWave, paused, continued, stepHook, podHook, aborted] = await Promise.all([
    runToDeletion(fixture),
    fixture.startWorkload({}, 'settled'),
    fixture.startWorkload({}, 'mid-wave'),
    startCanary(fixture, 'paused'),
    startCanary(fixture, 'continued', { kind: 'GameStatefulSet' }),
    startCanary(fixture, 'step-hook', { metric }),
    startCanary(fixture, 'pod-hook', { metric, hasPreDeleteHook: true }),
    abortCanary(fixture),
  ]);
  await paused.workload.waitForPause(1);
  await continued.workload.waitForPause(1);
  await resumeWhenPaused(stepHook.workload);
  const runs = {
    ...finishedRuns,
    'workload-settled': settled.workloadId,
    'workload-continued': await forceContinueAsNew(
      fixture.client.workflow.getHandle(continued.workload.workloadId),
      'wake',
    ),
    'rollout-continued': await forceContinueAsNew(
      fixture.client.workflow.getHandle(continued.workload.rolloutId),
      'podsReady',
    ),
    'hook-run-open-step': await waitForHook(stepHook.workload, 'Running'),
    'hook-run-open-pod': await waitForHook(podHook.workload, 'Running'),
  };
  await stepHook.workload.waitFor('is at its hook', ({ status }) => status?.currentStepIndex === HOOK_STEP);
  const midWavePods = await midWave.pods();
  await stopInWave(oldOperator, midWave);

  const open = [{ workload: midWave, pods: midWavePods }, paused, continued, stepHook, podHook];
  for (const { workload } of open) {
    const name = workload.namespace.replace(/-\d+$/, '');
    const ids = { [`workload-open-${name}`]: workload.workloadId, [`rollout-open-${name}`]: workload.rolloutId };
    await exportHistories(release, fixture.stack, ids);
  }
  await exportHistories(release, fixture.stack, runs);
  const rolloutIds = open.map(({ workload }) => workload.rolloutId);
  const runIds = await runIdsOf(fixture.client, rolloutIds);

  await fixture.stopOperator(oldOperator);
  await fixture.install();
  await awaitRebuilds(fixture.client, () => fixture.startOperator());
  letPass();

  await Promise.all([
    runCanary(settled),
    ...open.map(async ({ workload, pods }) => {
      if (workload !== stepHook.workload) await resumeWhenPaused(workload);
      if (isReplayed(release)) return await assertUpdatedInPlace(workload, pods);
      // A rebuilt run begins at the step in the status, so its log lacks the earlier ones.
      const { outcome, steps } = await workload.result();
      expect({ outcome, last: steps.slice(-2) }).toMatchObject({
        outcome: 'Completed',
        last: [{ what: 'hook test', outcome: 'done' }, { what: 'all pods' }],
      });
      await assertRestartedOnce(workload);
    }),
  ]);
  expect((await aborted.read()).status).toSatisfy(isAborted);
  await aborted.waitForPods(1);
  await expectRuns(release, fixture.client, rolloutIds, runIds);
  await fixture.assertInvariants();
});

test('rollouts that 0.8.0 began and 0.9.0 continued are rebuilt with their pauses and their abort', async () => {
  const [first, second] = [await checkOut(releaseOf('0.8.0')), await checkOut(releaseOf('0.9.0'))];
  const fixture = await ChaosFixture.open(first);
  onTestFinished(() => fixture.close());
  const firstOperator = await fixture.startOperator(first);
  const { metric, letPass } = serveMetric(fixture);
  const [{ workload: paused }, { workload: held }, aborted] = await Promise.all([
    startCanary(fixture, 'paused'),
    startCanary(fixture, 'held', { metric }),
    abortCanary(fixture),
  ]);
  await Promise.all([paused.waitForPause(1), resumeWhenPaused(held)]);
  await held.waitFor('is at its hook', ({ status }) => status?.currentStepIndex === HOOK_STEP);
  const workloads = [paused, held, aborted];
  const rolloutIds = workloads.map(({ rolloutId }) => rolloutId);
  const runIds = await runIdsOf(fixture.client, rolloutIds);

  await fixture.stopOperator(firstOperator);
  await fixture.install(second);
  const secondOperator = await fixture.startOperator(second);
  const { workflow } = fixture.client;
  await workflow.getHandle(held.rolloutId).executeUpdate('pause');
  await held.waitFor('is paused by a command', ({ status }) => JSON.stringify(status).includes('PausedByUser'));
  // The next run of a workload has the format, so only its rollout is rebuilt.
  for (const { workloadId } of [held, aborted]) await forceContinueAsNew(workflow.getHandle(workloadId), 'wake');
  const keptIds = [held.workloadId, aborted.workloadId];
  const keptRunIds = await runIdsOf(fixture.client, keptIds);
  expect(await runIdsOf(fixture.client, rolloutIds)).toEqual(runIds);

  await fixture.stopOperator(secondOperator);
  await fixture.install();
  await awaitRebuilds(fixture.client, () => fixture.startOperator());

  await expectRuns(releaseOf('0.8.0'), fixture.client, rolloutIds, runIds);
  await expectRuns(releaseOf('0.9.0'), fixture.client, keptIds, keptRunIds);
  const readView = async ({ rolloutId }: ChaosWorkload) =>
    (await workflow.getHandle(rolloutId).query(rolloutState)).view;
  await expect
    .poll(() => Promise.all(workloads.map(readView)))
    .toMatchObject([
      { stepIndex: 1, pause: { reason: 'PausedByCanaryPauseStep' } },
      { stepIndex: HOOK_STEP, pause: { reason: 'PausedByUser' } },
      { phase: 'Aborted' },
    ]);
  letPass();
  await Promise.all([resumeWhenPaused(paused), workflow.getHandle(held.rolloutId).executeUpdate('resume')]);
  for (const workload of [paused, held]) {
    expect(await workload.result()).toMatchObject({ outcome: 'Completed' });
    await assertRestartedOnce(workload);
  }
  expect((await aborted.read()).status).toSatisfy(isAborted);
  await aborted.waitForPods(1);
  await fixture.assertInvariants();
});
