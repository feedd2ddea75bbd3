/** The main path of `allocator.kubernetesApi`. apps/allocator/kubernetes-api has the object's details. */
import { expect, onTestFinished, test } from 'vitest';
import { GAME_SERVER_API } from '../../../core/installation/allocator.ts';
import { startDevstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';
import {
  anAllocation,
  applyAllocatorObjects,
  createFreePod,
  runAllocationApi,
  SYSTEM,
  untilAvailable,
} from './kubernetes-api.ts';

test('a claimant allocates with kubectl create and finds its GameServer, and a stranger cannot', async () => {
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  onTestFinished(() => stack.stop());
  const cluster = commandsFor(stack.env);
  await stack.api('POST', '/api/v1/namespaces', { metadata: { name: SYSTEM } });
  await applyAllocatorObjects(cluster);
  await using api = await runAllocationApi(stack, { 'id-key': 'match' });
  await Promise.all([
    api.start(),
    createFreePod(stack, 'arena-a', { 'holdfast.dev/values': '{"counters":{"rooms":{"count":0,"capacity":1}}}' }),
    cluster.kubectl('create', 'rolebinding', 'maker', '--clusterrole=holdfast-claimant', '--user=maker'),
  ]);
  await Promise.all([untilAvailable(stack), untilAvailable(stack, 'True', GAME_SERVER_API)]);

  const create = async (object: object, ...flags: string[]) =>
    JSON.parse(await cluster.exec('kubectl', ['create', '-f', '-', '-o', 'json', '--as=maker', ...flags], object));
  const selectors = [{ matchLabels: { 'agones.dev/fleet': 'arena' }, gameServerState: 'Ready' }];
  const counters = { rooms: { action: 'Increment', amount: 1 } };
  const match = (id: string, metadata?: object) =>
    anAllocation({ selectors, counters, metadata: { labels: { match: id } } }, metadata);
  await expect.poll(() => create(match('dry'), '--dry-run=server')).not.toHaveProperty('status');
  await expect(create(match('one'), '--as=stranger')).rejects.toThrow('cannot create resource "gameserverallocations"');
  await expect(create(anAllocation({ selector: {} }))).rejects.toThrow('spec.selector: unknown field');

  const allocated = {
    metadata: { name: 'arena-a', namespace: 'default' },
    status: {
      state: 'Allocated',
      gameServerName: 'arena-a',
      address: '10.0.0.7',
      nodeName: 'node',
      source: 'local',
      counters: { rooms: { count: 1, capacity: 1 } },
    },
  };
  expect(await create(match('one'))).toMatchObject(allocated);
  expect(await create(match('one', { generateName: 'retry-' }))).toMatchObject(allocated);
  await expect
    .poll(() => create(match('two', { name: 'arena-a' })))
    .toMatchObject({ status: { state: 'UnAllocated' } });

  const find = (user: string) => cluster.kubectl('get', 'gameservers', '-l', 'match=one', `--as=${user}`);
  await expect
    .poll(() => find('maker'))
    .toMatch(/^NAME +STATE +ADDRESS +PORT +NODE +AGE\narena-a +Allocated +10.0.0.7 +node /);
  await expect(find('stranger')).rejects.toThrow('cannot list resource "gameservers"');
  await cluster.kubectl('delete', 'gs', 'arena-a', '--wait=false');
  expect(await cluster.get('gs/arena-a')).toMatchObject({
    status: { state: 'Shutdown', counters: allocated.status.counters },
  });
});
