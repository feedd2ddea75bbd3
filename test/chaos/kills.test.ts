/** Updates without canary steps, and scale-in, while the controller is killed repeatedly at seeded random writes. */
import { beforeEach, expect, test } from 'vitest';
import { IS_FULL } from '../support/tier.ts';
import { isOf, staffScene } from './fixture.ts';
import { seeded } from './seeded.ts';
import { type Game, restartsOf } from './workload.ts';

const chaos = staffScene();
beforeEach(() => chaos.operator.proxy.reset());

/** Kills the controller after randomly chosen commits of the workload, at most `maxKills` times. */
function killAtRandom(workload: Game, seed: string, probability: number, maxKills: number): { kills: number } {
  const isChosen = seeded(seed, probability);
  const count = { kills: 0 };
  const arm = () =>
    chaos.operator.proxy.afterCommit(
      (write) => isOf(write, workload) && isChosen(),
      async () => {
        count.kills += 1;
        if (count.kills < maxKills) arm();
        await chaos.operator.controller.current.kill();
      },
    );
  arm();
  return count;
}

test('completes a rolling update with surge', async () => {
  const strategy = { type: 'RollingUpdate' as const, maxSurge: 2, maxUnavailable: 1, canary: { steps: [] } };
  const workload = await chaos.scene.startGame({ strategy }, 'rolling');
  const before = await workload.pods();
  const count = killAtRandom(workload, 'rolling', 1 / 6, 4);
  await workload.setImage(2);
  expect((await workload.result()).outcome).toBe('Completed');
  const pods = await workload.isUp(2);
  const old = new Set(before.map(({ metadata }) => metadata.uid));
  expect(pods.filter(({ metadata }) => old.has(metadata.uid))).toEqual([]);
  expect(count.kills).toBeGreaterThan(0);
  expect((await chaos.scene.assertKept()).creates).toBeGreaterThanOrEqual(10);
  await chaos.scene.keepHistory(workload.workloadId, 'workload-rolling-killed');
}, 600_000);

if (IS_FULL) {
  test('scale-in deletes no pod before its pre-delete hook has succeeded', async () => {
    const workload = await chaos.scene.startGame({ gated: true, replicas: 6 }, 'scale-in');
    const count = killAtRandom(workload, 'scale-in', 1 / 4, 4);
    await workload.scale(2);
    await workload.isUp(1);
    expect(count.kills).toBeGreaterThan(0);
    expect((await chaos.scene.assertKept()).disruptions).toBeGreaterThanOrEqual(4);
  }, 600_000);

  test('updates 200 pods in place with one restart each', async () => {
    const workload = await chaos.scene.startGame(
      { replicas: 200, strategy: { maxUnavailable: '20%', canary: { steps: [] } } },
      'many',
    );
    const count = killAtRandom(workload, 'many', 1 / 120, 4);
    await workload.setImage(2);
    expect((await workload.result()).outcome).toBe('Completed');
    const pods = await workload.isUp(2);
    expect(restartsOf(pods).filter((restarts) => restarts !== 1)).toEqual([]);
    expect(count.kills).toBeGreaterThan(1);
    expect((await chaos.scene.assertKept()).updates).toBeGreaterThanOrEqual(200);
  }, 600_000);
}
