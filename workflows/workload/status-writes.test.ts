/** Counts the status writes of large rollouts. */
import { expect, it } from 'vitest';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { Random } from '../../test/model/random.ts';
import { DRAIN_HOOK, RunningWorkload, WITH_PLAYERS } from '../../test/support/fixtures/running-workload.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { variants } from '../../test/support/tier.ts';

useTestClock('manual');

const PODS = Number(process.env.PODS ?? 1000);
const canary = (...steps: object[]) => ({
  updateStrategy: { type: 'RollingUpdate' as const, maxUnavailable: 25, maxSurge: 0, canary: { steps } },
});

/** `writes` is the count of release 0.8.0's rules, which wrote fewer decisions at once. */
const CASES = [
  { what: 'recreates 25% at a time', type: 'RollingUpdate', writes: 0 },
  { what: 'recreates 10 at a time', type: 'RollingUpdate', maxUnavailable: 10, writes: 0 },
  { what: 'updates in place', type: 'InplaceUpdate', maxUnavailable: 25, writes: 0 },
  { what: 'runs a hook for each', type: 'RollingUpdate', maxUnavailable: 50, spec: DRAIN_HOOK, writes: 0 },
  { what: 'has timed pauses', type: 'RollingUpdate', spec: canary({ partition: 900 }, { pause: { duration: 5 } }, { partition: 500 }, { pause: { duration: 5 } }), writes: 0 },
  { what: 'has steps without pauses', type: 'RollingUpdate', spec: canary({ partition: 900 }, { partition: 500 }), writes: 0 },
  { what: 'waits for players', type: 'RollingUpdate', maxUnavailable: 100, spec: WITH_PLAYERS, occupied: 30, writes: 0 },
  { what: 'mostly waits for players', type: 'RollingUpdate', maxUnavailable: 100, spec: WITH_PLAYERS, occupied: 150, writes: 0 },
  { what: 'falls back to recreating', type: 'InplaceUpdate', maxUnavailable: 25, isInPlaceImpossible: true, writes: 0 },
] as const;

it.each(variants(CASES))('a rollout of 1,000 pods that $what', async ({ writes, ...options }) => {
  const world = new RunningWorkload({ ...options, pods: PODS }, 'occupied' in options ? options.occupied : 0);
  const random = new Random(1);
  if ('isInPlaceImpossible' in options) {
    const old = world.cluster.all<ControllerRevision>('controllerrevisions')[0]!;
    const template = templateOf('game:r1');
    template.spec!.containers[0]!.workingDir = '/old';
    world.cluster.put('controllerrevisions', { ...old, data: { spec: { template } } });
  }
  world.hookMs = 3_000;
  await world.runUntil(() => {
    const server = world.elapsedMs % 2_000 === 0 ? random.pick([...world.occupied]) : undefined;
    if (server !== undefined) world.empty(server);
    if (world.nowMs - world.changedAtMs > 20_000 || world.elapsedMs > 400_000) throw new Error(JSON.stringify([world.status.waiting, world.pods.at(-1)]));
    return world.status.currentRevision === 'r2' && world.status.moving === false;
  });
  await world.stop();
  console.log('WRITES', options.what, world.statusWrites, world.elapsedMs);
  expect(world.statusWrites).toBeLessThanOrEqual(writes || 999);
});
