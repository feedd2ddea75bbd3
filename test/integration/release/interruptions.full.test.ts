/** What interrupts a member or a stage must neither leave a bad version in place nor let the next one through. */
import { expect, test } from 'vitest';
import { useOperator } from '../../support/operator.ts';
import { forAll, ring, ShardNamespace } from './shard-namespace.ts';

const flags = ['--deployments=opt-in'];
const servers = useOperator(
  {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    prepare: async () => ({ install: flags, controller: flags }),
  },
  'releases,commands',
);

test('an abort finishes although the next version arrives during it', async () => {
  const home = await ShardNamespace.create(servers, 'returning');
  const shards = await home.addShards({ lobby: { replicas: 4 }, web: { kind: 'Deployment', replicas: 4 } });
  await forAll(shards, async (shard) => {
    // Slows the return down, so that the edit overtakes it.
    await shard.patch({ spec: { minReadySeconds: 6 } });
    await shard.editAndWait(2);
    await shard.send('admit');
    await shard.waitForGate('Updated');
    await shard.send('abort');
    await shard.waitForCondition('Stalled', 'RolloutAborted');
    await shard.editAndWait(3);
    const images = (await shard.pods()).map(({ spec }) => spec.containers[0]?.image);
    expect(images, shard.name).toContain('game:2');
    await shard.waitForTags('1 1 1 1');
    await shard.churn(1);
    await shard.send('admit');
    await shard.waitForTags('3 3');
  });
});

test('a member without pods keeps its stable revision when its workflow is lost', async () => {
  const home = await ShardNamespace.create(servers, 'lost');
  const shards = await home.addShards({ lobby: { replicas: 0 }, world: { kind: 'GameStatefulSet', replicas: 0 } });
  await forAll(shards, async (shard) => {
    await shard.editAndWait(2);
    await home.terminate(shard.workloadId);
    await shard.scale(2);
    expect(await shard.waitForPods(2), shard.name).toBe('1 1');
    await shard.waitForGate('Waiting');
  });
});

test('a HookRun that is refused halts the release, which still takes commands', async () => {
  const home = await ShardNamespace.create(servers, 'refused');
  const [shard] = await home.addShards({ lobby: { ring: 'one' } });
  await home.addHookTemplate('http://127.0.0.1:1/');
  // The quota controller does not run here, so the test reports the usage.
  const hard = { 'count/hookruns.tkex.tencent.com': '0' };
  const quotas = `/api/v1/namespaces/${home.name}/resourcequotas`;
  await home.call('POST', quotas, { metadata: { name: 'none' }, spec: { hard } });
  await home.call('PATCH', `${quotas}/none/status`, { status: { hard, used: hard } });
  await shard!.editAndWait(2);
  await home.createRelease(2, [ring('one', { hook: { templateName: 'check' } })]);
  const { stages } = await home.waitForRelease('HookFailed');
  expect(stages?.[0]?.hookFailure).toMatch(/could not be created: .*quota/);
  await home.commandRelease('abort');
  await shard!.waitForTags('1');
});
