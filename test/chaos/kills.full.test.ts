/** Updates without canary steps, and scale-in, while the controller is killed repeatedly during its writes. */
import { beforeEach, expect, test } from 'vitest';
import { belongsTo, setUpChaos } from './fixture.ts';
import { seededChance } from './seeded.ts';
import { type ChaosWorkload, restartsOf } from './workload.ts';

const chaos = setUpChaos();
beforeEach(() => chaos.operator.proxy.reset());

/** Kills the controller after randomly chosen commits of the workload, at most `maxKills` times. */
function killAtRandom(workload: ChaosWorkload, seed: string, probability: number, maxKills: number): { kills: number } {
  const isChosen = seededChance(seed, probability);
  const count = { kills: 0 };
  const arm = () =>
    chaos.operator.proxy.afterCommit(
      (write) => belongsTo(write, workload) && isChosen(),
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
  const workload = await chaos.fixture.startWorkload({ strategy }, 'rolling');
  const before = await workload.pods();
  const count = killAtRandom(workload, 'rolling', 1 / 6, 4);
  await workload.setImage(2);
  expect((await workload.result()).outcome).toBe('Completed');
  const pods = await workload.waitUntilSettled(2);
  const old = new Set(before.map(({ metadata }) => metadata.uid));
  expect(pods.filter(({ metadata }) => old.has(metadata.uid))).toEqual([]);
  expect(count.kills).toBeGreaterThan(0);
  expect((await chaos.fixture.assertInvariants()).creates).toBeGreaterThanOrEqual(10);
  await chaos.fixture.exportHistory(workload.workloadId, 'workload-rolling-killed');
});

test('scale-in deletes no pod before its pre-delete hook has succeeded', async () => {
  const workload = await chaos.fixture.startWorkload({ hasPreDeleteHook: true, replicas: 6 }, 'scale-in');
  const count = killAtRandom(workload, 'scale-in', 1 / 4, 4);
  await workload.scale(2);
  await workload.waitUntilSettled(1);
  expect(count.kills).toBeGreaterThan(0);
  expect((await chaos.fixture.assertInvariants()).disruptions).toBeGreaterThanOrEqual(4);
});

test('updates 200 pods in place with one restart each', async () => {
  const workload = await chaos.fixture.startWorkload(
    { replicas: 200, strategy: { maxUnavailable: '20%', canary: { steps: [] } } },
    'many',
  );
  const count = killAtRandom(workload, 'many', 1 / 120, 4);
  await workload.setImage(2);
  expect((await workload.result()).outcome).toBe('Completed');
  const pods = await workload.waitUntilSettled(2);
  expect(restartsOf(pods).filter((restarts) => restarts !== 1)).toEqual([]);
  expect(count.kills).toBeGreaterThan(1);
  expect((await chaos.fixture.assertInvariants()).updates).toBeGreaterThanOrEqual(200);
});
