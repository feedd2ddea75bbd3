/**
 * Workflows that the last release started finish under this code. With EXPORT_HISTORIES=1 the test also saves their
 * histories, as the release left them, for test/replay.
 */
import { expect, onTestFinished, test } from 'vitest';
import { assertWalked, resumeWhenPaused, walkCanary } from '../../chaos/canary.ts';
import { ChaosScene, isOf, type Operator } from '../../chaos/fixture.ts';
import type { GameVariant } from '../../chaos/manifests.ts';
import type { Game } from '../../chaos/workload.ts';
import { eventually } from '../../support/eventually.ts';
import { checkOutRelease, RELEASE } from './release.ts';

const WAIT = { timeoutMs: 120_000 };

async function startCanary(fixture: ChaosScene, name: string, variant: GameVariant = {}) {
  const workload = await fixture.startGame(variant, name);
  const pods = await workload.pods();
  await workload.setImage(2);
  return { workload, pods };
}

/** Signals count toward a run's continue-as-new threshold, even if they change nothing. */
async function forceContinueAsNew({ client }: ChaosScene, workflowId: string, signal: string) {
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
async function stopInWave({ proxy }: Operator, workload: Game) {
  const isHeld = Promise.withResolvers<void>();
  proxy.holdWrite((write) => {
    const isMatch = write.method === 'PATCH' && write.resource.startsWith('pods') && isOf(write, workload);
    if (isMatch) isHeld.resolve();
    return isMatch;
  });
  await workload.setImage(2);
  await isHeld.promise;
}

test(`rollouts started by ${RELEASE} finish with each step and each restart done once`, async () => {
  const release = await checkOutRelease();
  const fixture = await ChaosScene.open(release);
  onTestFinished(() => fixture.close());
  const oldOperator = await fixture.hire(release);
  let players = 50;
  fixture.target.answer('/players', () => ({ value: players }));
  const web = { url: `${fixture.target.origin}/players`, jsonPath: '{$.age}' };
  const metric = { count: 900, interval: '1s', failureLimit: 900, successfulLimit: 1, provider: { web } };

  const [settled, midWave, paused, continued, stepHook, podHook] = await Promise.all([
    fixture.startGame({}, 'settled'),
    fixture.startGame({}, 'mid-wave'),
    startCanary(fixture, 'paused'),
    startCanary(fixture, 'continued', { kind: 'GameStatefulSet' }),
    startCanary(fixture, 'step-hook', { metric }),
    startCanary(fixture, 'pod-hook', { metric, gated: true }),
  ]);
  await paused.workload.isPausedAt(1);
  await continued.workload.isPausedAt(1);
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
  await fixture.keepHistory(settled.workloadId, 'workload-settled');
  for (const { workload } of open) {
    const name = workload.namespace.replace(/-\d+$/, '');
    await fixture.keepHistory(workload.workloadId, `workload-open-${name}`);
    await fixture.keepHistory(workload.rolloutId, `rollout-open-${name}`);
  }
  const rolloutRunIds = () =>
    Promise.all(
      open.map(async ({ workload }) => (await fixture.client.workflow.getHandle(workload.rolloutId).describe()).runId),
    );
  const runIds = await rolloutRunIds();

  await fixture.dismiss(oldOperator);
  await fixture.install();
  await fixture.hire();
  players = 0;

  await Promise.all([
    walkCanary(settled),
    ...open.map(async ({ workload, pods }) => {
      if (workload !== stepHook.workload) await resumeWhenPaused(workload);
      await assertWalked(workload, pods);
    }),
  ]);
  expect(await rolloutRunIds()).toEqual(runIds);
  await fixture.assertKept();
}, 600_000);
