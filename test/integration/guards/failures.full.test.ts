/** Guarded servers through silent games, drains, an outage of Holdfast and its removal. */
import { expect, test } from 'vitest';
import { GUARD_LABEL, HELD_LABEL } from '../../../crds/api.ts';
import { eventually } from '../../support/eventually.ts';
import { cluster, createWorld, NODE, node, poll, startHoldfast, stopHoldfast, target, useGuards } from './fixture.ts';

useGuards();

test('a version that never answers is kept until the named command, and so is one that falls silent', async () => {
  const world = await createWorld('broken', { kind: 'StatefulSet', hasHook: true });
  await world.untilStatus({ players: 1 });
  // The next pod may get any address.
  const idle = node.servers.filter((each) => each.players === 0);
  for (const each of idle) each.isSilent = true;
  await world.kubectl('annotate', 'pod', world.pod.metadata.name, 'holdfast.dev/allow-removal-without-hook=true');
  world.game.isSilent = true;
  await world.setImage('game:hangs');
  const hung = await world.running('game:hangs');
  node.serverOf(hung).isSilent = true;
  await world.untilStatus({ servers: [{ state: 'starting' }] });
  target.respond('/broken', () => ({ status: 500 }));
  await world.setImage('game:3');
  const command = `holdfast restart --pod ${hung.metadata.name} -n ${hung.metadata.namespace} --force`;
  await poll(world.verdict).toMatchObject({ message: expect.stringContaining(command) });
  await world.untilStatus({ conditions: [{ type: 'Protected', status: 'True' }, { type: 'NeedsAttention' }] });
  expect((await world.running('game:hangs')).metadata.uid).toBe(hung.metadata.uid);
  await cluster.holdfast(...command.split(' ').slice(1));
  const game = node.serverOf(await world.running('game:3'));
  for (const each of [...idle, game]) Object.assign(each, { isSilent: false, players: 0 });

  await world.untilStatus({ servers: [{ state: 'empty' }] });
  target.respond('/broken', () => ({ value: 0 }));
  game.isSilent = true;
  await world.setImage('game:4');
  await poll(world.verdict).toMatchObject({ message: expect.stringContaining('cannot be seen') });
  await world.untilWaiting('Update');
  game.isSilent = false;
  await world.running('game:4');
});

test('a drain waits, an uncordon ends the wait, and the budget does not outlast the player', async () => {
  const world = await createWorld('drained', { hasHook: true });
  const drain = (...flags: string[]) => cluster.kubectl('drain', NODE, '--pod-selector=app=drained', ...flags);
  await cluster.kubectl('cordon', NODE);
  expect(await world.evict()).toMatchObject({ status: 429 });
  await poll(world.runs).toMatchObject([{}]);
  await cluster.kubectl('uncordon', NODE);
  await poll(world.runs).toEqual([]);
  await expect(drain('--disable-eviction')).rejects.toThrow('has 1 player');
  const draining = drain();
  await world.untilWaiting('Drain');
  world.game.players = 0;
  expect(await draining).toContain('evicted');
  await cluster.kubectl('uncordon', NODE);
});

test('an outage cuts nobody off and blocks no other pod or namespace, and one annotation lets a pod go', async () => {
  await cluster.kubectl('create', 'namespace', 'doomed');
  const spec = { strategy: { type: 'RollingUpdate' } };
  const [world, later, rolling, unguarded] = await Promise.all([
    createWorld('outage'),
    createWorld('later'),
    createWorld('rolling', { spec }),
    createWorld('unguarded'),
    createWorld('doomed', { namespace: 'doomed' }),
  ]);
  await unguarded.kubectl('delete', 'playerguard/unguarded');
  await poll(async () => (await unguarded.current())?.metadata.labels?.[GUARD_LABEL]).toEqual(undefined);
  await poll(async () => (await world.current())?.metadata.labels?.[HELD_LABEL]).toEqual('true');
  await eventually('the budget has counted the pods', () => cluster.get('pdb/holdfast-in-use'), {
    until: ({ metadata, status }) =>
      status.observedGeneration === metadata.generation && status.disruptionsAllowed === 0,
  });
  await eventually('the webhooks no longer name it', () => cluster.get('validatingwebhookconfiguration/holdfast'), {
    until: ({ webhooks }) => !JSON.stringify(webhooks).includes('unguarded'),
  });
  await stopHoldfast();

  await Promise.all([world, later, rolling, unguarded].map((each) => each.setImage('game:2')));
  await unguarded.running('game:2');
  await rolling.kubectl('wait', rolling.workload, '--for=condition=ReplicaFailure');
  expect(await rolling.list()).toMatchObject([{ metadata: { uid: rolling.pod.metadata.uid } }]);
  await rolling.kubectl('annotate', 'pod', rolling.pod.metadata.name, 'holdfast.dev/allow-removal-without-hook=true');
  await rolling.kubectl('delete', 'pod', rolling.pod.metadata.name);
  await rolling.running('game:2');
  await world.kubectl('wait', world.workload, '--for=condition=ReplicaFailure');
  expect(await world.evict()).toMatchObject({ status: 500 });
  expect(await world.current()).toBeDefined();
  await world.kubectl('annotate', 'pod', world.pod.metadata.name, 'holdfast.dev/allow-removal-without-hook=true');
  await world.running('game:2');
  await cluster.kubectl('delete', 'namespace', 'doomed');

  // Where all controllers have one name, only that of namespaces passes.
  const shared = 'system:kube-controller-manager';
  await cluster.kubectl('create', 'clusterrolebinding', 'shared', '--clusterrole=cluster-admin', `--user=${shared}`);
  const remove = (path: string, options: object) =>
    cluster.exec('kubectl', ['delete', `--as=${shared}`, `--raw=/api/v1/namespaces/default/pods${path}`, '-f', '-'], {
      dryRun: ['All'],
      ...options,
    });
  for (const options of [{}, { propagationPolicy: 'Background' }])
    await expect(remove(`/${later.pod.metadata.name}`, options)).rejects.toThrow('pod-deletion.holdfast.dev');
  await remove('?labelSelector=app=later', {});

  later.game.players = 0;
  await startHoldfast();
  await later.running('game:2');
});

test('without the webhooks and the role, nothing holds a pod', async () => {
  const world = await createWorld('uninstalled');
  await poll(async () => (await world.current())?.metadata.labels?.[HELD_LABEL]).toEqual('true');
  await stopHoldfast();
  await cluster.kubectl('delete', 'validatingwebhookconfiguration/holdfast', 'clusterrole/holdfast-protection');
  await cluster.kubectl('wait', 'pdb/holdfast-in-use', '--for=delete');
  await poll(world.evict).toMatchObject({ status: 201 });
});
