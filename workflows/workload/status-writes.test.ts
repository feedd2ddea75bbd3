/** Counts the status writes of large rollouts. */
import { expect, it } from 'vitest';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { Random } from '../../test/model/random.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import type { LargeRolloutOptions } from '../../test/support/fixtures/large-rollout.ts';
import { templateOf } from '../../test/support/fixtures/pods.ts';
import { DRAIN_HOOK, RunningWorkload, WITH_PLAYERS } from '../../test/support/fixtures/running-workload.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { variants } from '../../test/support/tier.ts';

useTestClock('manual');

interface Case extends Partial<LargeRolloutOptions> {
  what: string;
  writes: number;
  occupied?: number;
  isInPlaceImpossible?: true;
}

const PAUSE = { pause: { duration: 5 } };
const canary = (...steps: object[]) => ({
  updateStrategy: { type: 'RollingUpdate' as const, maxUnavailable: 25, maxSurge: 0, canary: { steps } },
});

/** `writes` is the count from before decisions were written at once. */
const CASES: Case[] = [
  { what: 'recreates 25% at a time', writes: 3 },
  { what: 'recreates 10 at a time', maxUnavailable: 10, writes: 5 },
  { what: 'updates in place', type: 'InplaceUpdate', maxUnavailable: 25, writes: 5 },
  { what: 'falls back to recreating', type: 'InplaceUpdate', maxUnavailable: 25, isInPlaceImpossible: true, writes: 4 },
  { what: 'runs a hook for each', maxUnavailable: 50, spec: DRAIN_HOOK, writes: 6 },
  { what: 'has timed pauses', spec: canary({ partition: 900 }, PAUSE, { partition: 500 }, PAUSE), writes: 10 },
  { what: 'has steps without pauses', spec: canary({ partition: 900 }, { partition: 500 }), writes: 4 },
  { what: 'waits for 30 servers', maxUnavailable: 100, spec: WITH_PLAYERS, occupied: 30, writes: 5 },
  { what: 'waits for 150 servers', maxUnavailable: 100, spec: WITH_PLAYERS, occupied: 150, writes: 9 },
];

it.each(variants(CASES))(
  'a rollout of 1,000 pods that $what',
  async ({ writes, occupied, isInPlaceImpossible, ...options }) => {
    const world = new RunningWorkload({ type: 'RollingUpdate', ...options, pods: 1_000 }, occupied);
    const random = new Random(1);
    if (isInPlaceImpossible) {
      const old = world.cluster.all<ControllerRevision>('controllerrevisions')[0]!;
      const template = templateOf('game:r1');
      template.spec!.containers[0]!.workingDir = '/old';
      world.cluster.put('controllerrevisions', { ...old, data: { spec: { template } } });
    }
    world.hookMs = 3_000;
    await world.runUntil(() => {
      const server = world.elapsedMs % 2_000 === 0 ? random.pick([...world.occupied]) : undefined;
      if (server !== undefined) world.empty(server);
      if (world.elapsedMs > 400_000) throw new Error(`the rollout is stuck: ${JSON.stringify(world.status.waiting)}`);
      return world.status.currentRevision === 'r2' && world.status.moving === false;
    });
    await world.stop();
    expect(world.statusWrites).toBeLessThanOrEqual(writes);
  },
);

it('a decision that the API server refuses is sent less and less often', async () => {
  const world = new RunningWorkload({ type: 'RollingUpdate', pods: 6, maxUnavailable: 3, spec: WITH_PLAYERS }, 6);
  const error = apiError('forbidden');
  world.cluster.fail({ verb: 'replaceStatus', plural: 'gamedeployments', error, times: Number.POSITIVE_INFINITY });
  await world.runUntil(() => world.elapsedMs >= 50_000);
  await world.stop();
  expect(world.statusWrites).toBeLessThan(15);
});
