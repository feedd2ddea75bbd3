/** Kills the controller just before or after it writes a canary pause to `spec.updateStrategy.paused`. */
import { beforeEach, expect, test } from 'vitest';
import { PAUSED_AT_ANNOTATION, WRITE_PAUSED_ANNOTATION } from '../../core/well-known-keys.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { eventually } from '../support/eventually.ts';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { summarizeRollout } from './canary.ts';
import { belongsTo, setUpChaos } from './fixture.ts';
import type { ChaosWorkload } from './workload.ts';

const chaos = setUpChaos();
beforeEach(() => chaos.operator.proxy.reset());

const isPauseWrite = (workload: ChaosWorkload) => (write: WriteRecord) =>
  /^game(deployments|statefulsets)$/.test(write.resource) && belongsTo(write, workload);

const start = (kind: GameWorkload['kind'], label: string) =>
  chaos.fixture.startWorkload({ kind, annotations: { [WRITE_PAUSED_ANNOTATION]: 'true' } }, label);

const isPaused = ({ spec }: GameWorkload) => spec.updateStrategy?.paused === true;

/** Asserts that each pause ran once and set `paused` to true and to false once each, so retries added no writes. */
async function assertPausesWrittenOnce(workload: ChaosWorkload): Promise<void> {
  const summary = summarizeRollout(await workload.result());
  expect(summary.filter((line) => line.includes('pause'))).toEqual([
    'pause until resumed: resumed',
    'pause 2 s: elapsed',
  ]);
  const isPauseCleared = ({ spec, metadata }: GameWorkload) =>
    spec.updateStrategy?.paused === false && metadata.annotations?.[PAUSED_AT_ANNOTATION] === undefined;
  const { metadata } = await workload.waitFor('has no pause left in its spec', isPauseCleared);
  expect(metadata.generation).toBe(6);
  await workload.waitUntilSettled(2);
  await chaos.fixture.assertInvariants();
}

test.each(['GameDeployment', 'GameStatefulSet'] as const)(
  '%s: writes the pause once when killed between the commit and the response',
  async (kind) => {
    const workload = await start(kind, 'pause-committed');
    const killed = Promise.withResolvers<void>();
    chaos.operator.proxy.afterCommit(isPauseWrite(workload), async () => {
      await chaos.operator.controller.current.kill();
      killed.resolve();
    });
    await workload.setImage(2);
    await killed.promise;
    await workload.waitForPause(1);
    expect(isPaused(await workload.read())).toBe(true);
    await workload.unpause();
    await assertPausesWrittenOnce(workload);
    if (kind === 'GameDeployment') await chaos.fixture.exportHistory(workload.workloadId, 'workload-write-paused');
  },
);

test('keeps a pause that the user set while the controller was down, after the canary pause ends', async () => {
  const workload = await start('GameDeployment', 'pause-own');
  await workload.setImage(2);
  await workload.waitForPause(1);
  await chaos.operator.controller.current.kill();
  // The controller is down and does not observe the state between these two patches.
  await workload.unpause();
  await workload.pause();
  await workload.resume(1);
  const isPausedByUser = ({ spec, metadata, status }: GameWorkload) =>
    spec.updateStrategy?.paused === true &&
    metadata.annotations?.[PAUSED_AT_ANNOTATION] === undefined &&
    status?.conditions?.some(({ reason, status: value }) => value === 'True' && reason === 'PausedByUser') === true;
  await workload.waitFor('is paused by the user', isPausedByUser);
  await workload.unpause();
  await workload.result();
  await workload.waitUntilSettled(2);
  await chaos.fixture.assertInvariants();
});

test('a pause write that arrives late from a killed controller changes nothing', async () => {
  const workload = await start('GameDeployment', 'pause-held');
  const held = chaos.operator.proxy.holdWrite(isPauseWrite(workload));
  await workload.setImage(2);
  await eventually('the write is held', () => held.write !== undefined);
  expect((await workload.read()).status?.pauseConditions ?? []).toEqual([]);
  await chaos.operator.controller.current.kill();
  await workload.waitForPause(1);
  expect(isPaused(await workload.read())).toBe(true);
  await workload.unpause();
  held.release();
  await eventually('the late write is rejected with a conflict', () => held.write?.status === 409);
  await assertPausesWrittenOnce(workload);
});

test('leaves no pause in the spec when killed before the write and resumed by signal', async () => {
  const workload = await start('GameDeployment', 'pause-resumed');
  const held = chaos.operator.proxy.holdWrite(isPauseWrite(workload));
  await workload.setImage(2);
  await eventually('the write is held', () => held.write !== undefined);
  await chaos.operator.controller.current.kill();
  await workload.resume(1);
  expect(summarizeRollout(await workload.result())).toContain('pause until resumed: resumed');
  await workload.waitUntilSettled(2);
  held.release();
  await eventually('the late write is rejected with a conflict', () => held.write?.status === 409);
  const isPauseCleared = (current: GameWorkload) =>
    !isPaused(current) && current.metadata.annotations?.[PAUSED_AT_ANNOTATION] === undefined;
  await workload.waitFor('has no pause left in its spec', isPauseCleared);
  await chaos.fixture.assertInvariants();
});
