import { expect, test } from 'vitest';
import { toMember } from '../../../core/release/member.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import { collectionPath, replicaSets } from '../../../kubernetes/resource-types.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { forAll, ShardNamespace } from './shard-namespace.ts';

const cluster = useSharedOperator('commands');

test('a member whose new pods never start waits for its return, and has not failed', async () => {
  const home = await ShardNamespace.create(cluster, `${cluster.namespace}-shards`);
  const options = { replicas: 2, progressDeadlineSeconds: 5 };
  const shards = await home.addShards({
    lobby: options,
    world: { ...options, kind: 'GameStatefulSet' },
    web: { ...options, kind: 'Deployment' },
  });
  await forAll(shards, async (shard) => {
    const judge = async (): Promise<string> => {
      const { items } = await home.call<{ items: ReplicaSet[] }>('GET', collectionPath(replicaSets, home.name));
      return toMember('local', { object: await shard.read(), replicaSets: items }).state;
    };
    await shard.editAndWait(2, 404);
    await shard.send('admit');
    await shard.waitForTags(shard.kind === 'Deployment' ? '1 1 404?' : '1 404?');
    await expect.poll(judge).toBe('Failed');
    await shard.editAndWait(1);
    expect(await judge(), shard.name).toBe('Waiting');
    await shard.send('admit');
    await shard.waitForTags('1 1');
    await expect.poll(judge).toBe('Current');
  });
});
