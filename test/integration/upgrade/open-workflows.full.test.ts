/**
 * Workflows that the last release started finish under this code. With EXPORT_HISTORIES=1 the test also saves their
 * histories, as the release left them, for test/replay.
 */
import { expect, onTestFinished, test } from 'vitest';
import { assertUpdatedInPlace, resumeWhenPaused, runCanary } from '../../chaos/canary.ts';
import { belongsTo, ChaosFixture, type Operator } from '../../chaos/fixture.ts';
import type { WorkloadVariant } from '../../chaos/manifests.ts';
import type { ChaosWorkload } from '../../chaos/workload.ts';
import { eventually } from '../../support/eventually.ts';
import { checkOutRelease, RELEASE } from './release.ts';

const WAIT = { timeoutMs: 120_000 };

async function startCanary(fixture: ChaosFixture, name: string, variant: WorkloadVariant = {}) {
  const workload = await fixture.startWorkload(variant, name);
  const pods = await workload.pods();
  await workload.setImage(2);
  return { workload, pods };
}

/** Signals count toward a run's continue-as-new threshold, even if they change nothing. */
async function forceContinueAsNew({ client }: ChaosFixture, workflowId: string, signal: string) {
  const handle = client.workflow.getHandle(workflowId);
  const { runId } = await handle.describe();
  const probe = async () => {
    if ((await handle.describe()).runId !== runId) return true;
    await Promise.all(Array.from({ length: 100 }, () => handle.signal(signal)));
    return false;
  };
  await eventually(`${workflowId} continues as new`, probe, WAIT);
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

test(`rollouts started by ${RELEASE} finish with each step and each restart done once`, async () => {
  const release = await checkOutRelease();
  const fixture = await ChaosFixture.open(release);
  onTestFinished(() => fixture.close());
  const oldOperator = await fixture.startOperator(release);
  let players = 50;
  fixture.target.respond('/players', () => ({ value: players }));
  const web = { url: `${fixture.target.origin}/players`, jsonPath: '{$.age}' };
  const metric = { count: 900, interval: '1s', failureLimit: 900, successfulLimit: 1, provider: { web } };

  const [settled, midWave, paused, continued, stepHook, podHook] = await Promise.all([
    fixture.startWorkload({}, 'settled'),
    fixture.startWorkload({}, 'mid-wave'),
    startCanary(fixture, 'paused'),
    startCanary(fixture, 'continued', { kind: 'GameStatefulSet' }),
    startCanary(fixture, 'step-hook', { metric }),
    startCanary(fixture, 'pod-hook', { metric, hasPreDeleteHook: true }),
  ]);
  await paused.workload.waitForPause(1);
  await continued.workload.waitForPause(1);
  await resumeWhenPaused(stepHook.workload);
  await forceContinueAsNew(fixture, continued.workload.workloadId, 'wake');
  await forceContinueAsNew(fixture, continued.workload.rolloutId, 'reached');
  for (const { workload } of [stepHook, podHook]) {
    const isMeasuring = async () => (await workload.hookRuns()).some(({ status }) => status?.phase === 'Running');
    await eventually(`a hook of ${workload.namespace} runs`, isMeasuring, WAIT);
  }
  const midWavePods = await midWave.pods();
  await stopInWave(oldOperator, midWave);

  const open = [{ workload: midWave, pods: midWavePods }, paused, continued, stepHook, podHook];
  await fixture.exportHistory(settled.workloadId, 'workload-settled');
  for (const { workload } of open) {
    const name = workload.namespace.replace(/-\d+$/, '');
    await fixture.exportHistory(workload.workloadId, `workload-open-${name}`);
    await fixture.exportHistory(workload.rolloutId, `rollout-open-${name}`);
  }
  const rolloutRunIds = () =>
    Promise.all(
      open.map(async ({ workload }) => (await fixture.client.workflow.getHandle(workload.rolloutId).describe()).runId),
    );
  const runIds = await rolloutRunIds();

  await fixture.stopOperator(oldOperator);
  await fixture.install();
  await fixture.startOperator();
  players = 0;

  await Promise.all([
    runCanary(settled),
    ...open.map(async ({ workload, pods }) => {
      if (workload !== stepHook.workload) await resumeWhenPaused(workload);
      await assertUpdatedInPlace(workload, pods);
    }),
  ]);
  expect(await rolloutRunIds()).toEqual(runIds);
  await fixture.assertInvariants();
}, 600_000);
