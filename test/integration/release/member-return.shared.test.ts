/** Members wait for hand-made Commands here. No Release exists. members.full.test.ts has the variants. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { forAll, ShardNamespace } from './shard-namespace.ts';

const cluster = useSharedOperator('commands');

test('neither the first pods nor a revert get past the gate', async () => {
  const home = await ShardNamespace.create(cluster, `${cluster.namespace}-shards`);
  const shards = await home.addShards({
    lobby: { replicas: 0 },
    world: { replicas: 0, kind: 'GameStatefulSet' },
    web: { replicas: 0, kind: 'Deployment' },
  });
  await forAll(shards, async (shard) => {
    const containers = [{ name: 'game', image: 'game:2' }];
    await shard.patch({ spec: { replicas: 2, template: { spec: { containers } } } });
    expect(await shard.waitForPods(2), shard.name).toBe('1 1');
    await shard.updateUnconfirmed(2);

    await shard.editAndWait(1);
    await shard.scale(3);
    expect(await shard.waitForPods(3), shard.name).toBe('1 2 2');
    const page = await cluster.holdfast('get', `${shard.kind}/${shard.name}`, '-n', home.name);
    expect(page).toContain('Waiting for release/shards to admit the return to');
    await shard.send('admit');
    await shard.waitUntilDone();
    expect(await shard.waitForPods(3), shard.name).toBe('1 1 1');
  });
});
