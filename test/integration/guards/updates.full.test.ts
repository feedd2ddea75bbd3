/** Updates, rollbacks and scaling of guarded Deployments and StatefulSets. */
import { describe, expect, test } from 'vitest';
import { wasOutlastedByPlayers } from '../../../core/players/wait.ts';
import { GUARD_LABEL, PLAYERS_LABEL } from '../../../crds/api.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import { cluster, createWorld, poll, useGuards } from './fixture.ts';

useGuards();

describe.each(['Deployment', 'StatefulSet'])('a %s', (kind) => {
  const prefix = kind.toLowerCase();

  test.concurrent('restarts once, to the last version, after its player has left and its hook has run again', async () => {
    const world = await createWorld(`${prefix}-update`, { kind, hasHook: true });
    await world.kubectl('rollout', 'restart', world.workload);
    await world.untilWaiting('Update');
    await poll(async () => (await world.runs()).some(wasOutlastedByPlayers)).toEqual(true);
    await world.setImage('game:2');
    await world.setImage('game:3');
    expect([await world.current(), world.hookCalls()]).toEqual([expect.anything(), 1]);
    world.game.players = 0;
    await world.running('game:3');
    expect(world.hookCalls()).toBe(2);
    const isOfPull = (reason: string) => ['ImageLoading', 'ImageLoaded'].includes(reason);
    expect((await world.events()).filter((reason: string) => !isOfPull(reason))).toEqual(['WaitingForPlayers']);
  });

  test.concurrent('keeps its pod through a rollback, and through a scale to zero and back', async () => {
    const world = await createWorld(`${prefix}-revert`, { kind });
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.setImage('game:1');
    await poll(world.runs).toEqual([]);
    await world.kubectl('scale', world.workload, '--replicas=0');
    await world.untilWaiting('ScaleIn');
    await world.kubectl('scale', world.workload, '--replicas=1');
    await poll(world.runs).toEqual([]);
    expect(await world.current()).toBeDefined();

    await world.kubectl('scale', world.workload, '--replicas=0');
    world.game.players = 0;
    await world.untilStatus({ pods: 0, conditions: [{ type: 'Protected', status: 'True', reason: 'ScaledToZero' }] });
  });
});

test.concurrent('maxWaitSeconds runs the hook again, and then cuts the player off with a Warning', async () => {
  const world = await createWorld('limited', { hasHook: true });
  await world.setImage('game:2');
  // If the limit has passed by the wait's first count, the hook has only just run, and is not repeated.
  await poll(async () => (await world.runs()).some(wasOutlastedByPlayers)).toEqual(true);
  await world.kubectl(
    'patch',
    'playerguard/limited',
    '--type=merge',
    '-p',
    '{"spec":{"players":{"maxWaitSeconds":1}}}',
  );
  await world.running('game:2');
  expect(world.hookCalls()).toBe(2);
  await poll(world.events).toEqual(expect.arrayContaining(['PlayersCutOff']));
});

describe('a Deployment with the default strategy and one volume', () => {
  const spec = { strategy: { type: null } };
  type World = Awaited<ReturnType<typeof createWorld>>;
  const untilRefused = (world: World) => world.kubectl('wait', world.workload, '--for=condition=ReplicaFailure');
  const expectAlone = async (world: World) =>
    expect(await world.list()).toMatchObject([{ metadata: { uid: world.pod.metadata.uid } }]);

  test.concurrent('keeps its pod through a rollback and a scale to zero, and restarts once for several versions', async () => {
    const world = await createWorld('rolling-update', { spec });
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.kubectl('rollout', 'undo', world.workload);
    await poll(world.runs).toEqual([]);
    await world.kubectl('scale', world.workload, '--replicas=0');
    await world.untilWaiting('ScaleIn');
    await world.kubectl('scale', world.workload, '--replicas=1');
    await poll(world.runs).toEqual([]);
    await world.setImage('game:2');
    await world.untilWaiting('Update');
    await world.setImage('game:3');
    const sizes = async () =>
      (await cluster.get('replicasets', '--selector=app=rolling-update')).items
        .map((set: ReplicaSet) => `${set.spec.template.spec.containers[0]?.image} ${set.spec.replicas}`)
        .sort();
    await poll(sizes).toEqual(['game:1 0', 'game:2 0', 'game:3 1']);
    await expectAlone(world);
    expect(await world.verdict()).toBeUndefined();
    world.game.players = 0;
    await world.running('game:3');
    expect(await world.list()).toHaveLength(1);
  });

  test.concurrent('waits while it is paused, and scales to two replicas', async () => {
    const world = await createWorld('rolling-paused', { spec });
    await world.kubectl('rollout', 'pause', world.workload);
    await world.setImage('game:2');
    await world.kubectl('scale', world.workload, '--replicas=2');
    await world.untilStatus({ pods: 2 });
    expect([await world.current(), await world.runs()]).toEqual([expect.anything(), []]);
  });

  test.concurrent('loses a replacement that was Pending before the guard, and goes on when the guard is deleted', async () => {
    const world = await createWorld('rolling-pending', { spec });
    await world.kubectl('delete', 'playerguard/rolling-pending');
    await poll(async () => (await world.current())?.metadata.labels?.[GUARD_LABEL]).toEqual(undefined);
    const unscheduled = { spec: { template: { spec: { nodeName: null, schedulerName: 'none' } } } };
    await world.kubectl('patch', world.workload, '-p', JSON.stringify(unscheduled));
    await poll(async () => (await world.list()).length).toEqual(2);
    await world.apply(world.guard);
    await world.untilWaiting('Update');
    await poll(async () => (await world.list()).length).toEqual(1);
    await untilRefused(world);
    await expectAlone(world);
    await world.kubectl('delete', 'playerguard/rolling-pending');
    world.game.players = 0;
    await poll(world.list).toMatchObject([{ spec: { schedulerName: 'none' } }]);
  });
});

test('with StopPending, a server is asked only while a stop waits', async () => {
  const [world, other] = await Promise.all([
    createWorld('asleep', { players: { queryWhen: 'StopPending' } }),
    createWorld('awake'),
  ]);
  const expectAsleep = async () => {
    const [before, reference] = [world.game.queries, other.game.queries];
    await poll(() => other.game.queries > reference + 2).toEqual(true);
    expect(world.game.queries).toBe(before);
  };
  await expectAsleep();
  await world.setImage('game:2');
  await world.untilStatus({ players: 1, waiting: 'Update' });
  await world.setImage('game:1');
  await poll(async () => (await world.current())?.metadata.labels?.[PLAYERS_LABEL]).toEqual(undefined);
  await expectAsleep();
  world.game.players = 0;
  await world.setImage('game:2');
  await world.running('game:2');
});
