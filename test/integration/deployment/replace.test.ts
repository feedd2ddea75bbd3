/** `--deployments=replace`, without the native controller. `npm run test:conformance` covers more. */
import { describe, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, RECREATE } from '../../support/fixtures/deployments.ts';
import { IS_FULL } from '../../support/tier.ts';
import { testCanaries, testCrash } from './canaries.ts';
import { imageOf, observe, useDeployments } from './fixture.ts';

describe('replace mode', () => {
  const cluster = useDeployments('replace');
  async function deploy(name: string, spec = {}, namespace = 'default') {
    const manifest = aDeployment(name, 'web:1', { replicas: 2, ...spec });
    await cluster.apply({ ...manifest, metadata: { name, namespace } });
    const app = observe(cluster.cluster, name, namespace);
    await app.isDone();
    return app;
  }

  test.concurrent('serves every kubectl rollout command, and keeps no workflow afterwards', async () => {
    const app = await deploy('web', { revisionHistoryLimit: 1 });
    const rollout = (...args: string[]) => cluster.kubectl('rollout', ...args, 'deployment/web');
    await rollout('pause');
    await cluster.kubectl('set', 'image', 'deployment/web', 'web=web:2');
    await cluster.kubectl('annotate', 'deployment/web', 'kubernetes.io/change-cause=second');
    await cluster.kubectl('scale', 'deployment/web', '--replicas=3');
    await app.hasPods('web:1=3/3');
    await rollout('resume');
    await rollout('status');
    await rollout('undo');
    await rollout('status');
    await app.hasPods('web:1=3/3');
    expect(await rollout('history')).toMatch(/2 +second\n3 +<none>/);
    await rollout('restart');
    await rollout('status');
    const { metadata } = await app.isDone();
    expect(metadata.annotations).toHaveProperty(['kubectl.kubernetes.io/last-applied-configuration']);
    expect(
      (await app.sets()).map((set) => [imageOf(set), set.metadata.annotations?.['deployment.kubernetes.io/revision']]),
    ).toEqual([
      ['web:1', '3'],
      ['web:1', '4'],
    ]);
    const { workflow } = cluster.temporal;
    expect(await workflow.getHandle('deployment/default/web/rollout').result()).toMatchObject({ outcome: 'Completed' });
    expect(await workflow.getHandle('deployment/default/web').result()).toHaveProperty('changes');
  });

  test.concurrent('holdfast doctor finds no problem', async () => {
    await expect.poll(() => cluster.holdfast('doctor')).toContain('Problems: 0.');
  });

  if (!IS_FULL) return;

  test.concurrent('with Recreate, waits for a terminating pod', async () => {
    const app = await deploy('recreate', RECREATE);
    const pod = (await app.podNames())[0]!;
    await cluster.kubectl('annotate', 'pod', pod, 'holdfast.dev/kwok-stop-delay=1h');
    await cluster.kubectl('set', 'image', 'deployment/recreate', 'web=web:2');
    await eventually('the status shows no pod', async () => (await app.read()).status?.replicas === undefined);
    expect(await app.sets()).toHaveLength(1);
    await cluster.kubectl('delete', 'pod', pod, '--force');
    await app.hasPods('web:2=2/2');
  });

  test.concurrent('reports the progress deadline, and follows the rollback annotation', async () => {
    const app = await deploy('late', { progressDeadlineSeconds: 3 });
    await cluster.kubectl('set', 'image', 'deployment/late', 'web=web:404');
    await expect(cluster.kubectl('rollout', 'status', 'deployment/late')).rejects.toThrow(
      'exceeded its progress deadline',
    );
    await cluster.kubectl('annotate', 'deployment/late', 'deprecated.deployment.rollback.to=0');
    await app.hasEvent('DeploymentRollback');
    expect(imageOf(await app.isDone())).toBe('web:1');
  });

  test.concurrent('reports a ReplicaSet that a quota rejects, and creates it later', async () => {
    await cluster.kubectl('create', 'namespace', 'quota');
    const app = await deploy('quota', {}, 'quota');
    await cluster.kubectl('create', 'quota', 'sets', '--namespace=quota', '--hard=count/replicasets.apps=1');
    await eventually(
      'the quota is in force',
      async () => (await cluster.get('quota/sets', '--namespace=quota')).status.used,
    );
    await cluster.kubectl('set', 'image', 'deployment/quota', 'web=web:2', '--namespace=quota');
    expect((await app.hasCondition('Progressing', 'ReplicaSetCreateError')).message).toContain('exceeded quota');
    await cluster.kubectl('delete', 'quota', 'sets', '--namespace=quota');
    await app.hasPods('web:2=2/2');
  });

  test.concurrent('takes another name if that of the new ReplicaSet is in use', async () => {
    const app = await deploy('collision');
    const [set] = await app.sets();
    await cluster.kubectl(
      'patch',
      'replicaset',
      set!.metadata.name,
      '--patch={"spec":{"template":{"metadata":{"annotations":{"a":"b"}}}}}',
    );
    await eventually('there is a second ReplicaSet', async () => (await app.sets()).length === 2);
    expect((await app.isDone()).status?.collisionCount).toBe(1);
  });

  testCanaries(cluster);
  testCrash(cluster);
});
