/** Game workloads, rollouts and hooks that a release started finish under this code. */
import { expect, onTestFinished, test } from 'vitest';
import { isAborted } from '../../../core/reasons.ts';
import { hookRunId } from '../../../workflows/ids.ts';
import { assertRestartedOnce, assertUpdatedInPlace, resumeWhenPaused, runCanary } from '../../chaos/canary.ts';
import { belongsTo, ChaosFixture, type Operator } from '../../chaos/fixture.ts';
import type { WorkloadVariant } from '../../chaos/manifests.ts';
import type { ChaosWorkload } from '../../chaos/workload.ts';
import { isReplayed, RELEASES } from '../../replay/releases.ts';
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

// The release gate too starts this one from every release.
test.each(RELEASES)('rollouts of $version finish with each step and restart done once', async (release) => {
  const checkout = await checkOut(release);
  const fixture = await ChaosFixture.open(checkout);
  onTestFinished(() => fixture.close());
  const oldOperator = await fixture.startOperator(checkout);
  let players = 50;
  fixture.target.respond('/players', () => ({ value: players }));
  const web = { url: `${fixture.target.origin}/players`, jsonPath: '{$.age}' };
  const metric = { count: 900, interval: '1s', failureLimit: 900, successfulLimit: 1, provider: { web } };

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
  players = 0;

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
