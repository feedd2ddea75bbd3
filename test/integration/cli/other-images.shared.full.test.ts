/** A pod whose image a user has changed, as `holdfast get` and the dashboard show it. */
import { expect, test } from 'vitest';
import { PageSources } from '../../../apps/dashboard/pages/sources.ts';
import { buildWorkloadPage } from '../../../apps/dashboard/pages/workload/page.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aManifest, refOf, untilSettled } from '../plan/fixture.ts';

const cluster = useSharedOperator('gamestatefulsets,deployments,pods');

const withProxy = (image: string) => ({
  containers: [
    { name: 'game', image: 'game:1' },
    { name: 'proxy', image },
  ],
});

test('an edited pod is named, also after a rollout of its other container', async ({ onTestFinished }) => {
  const spec = { replicas: 2, updateStrategy: { type: 'InplaceUpdate' } };
  const shard = (proxy: string) => aManifest('shard', { kind: 'GameStatefulSet', spec, podSpec: withProxy(proxy) });
  await cluster.apply(shard('proxy:1'));
  await untilSettled(cluster, shard('proxy:1'));
  expect(await cluster.holdfast('get', 'gsts/shard')).not.toContain('Other images');
  await cluster.kubectl('set', 'image', 'pod/shard-1', 'game=game:event');
  await cluster.apply(shard('proxy:2'));
  await cluster.holdfast('status', 'gsts/shard');
  expect(await cluster.holdfast('get', 'gsts/shard')).toContain(
    'Other images:\n  shard-1: container game has game:event instead of game:1\n\n',
  );

  const client = createKubernetesClient({ kubeconfigPath: cluster.stack.kubeconfig });
  const sources = new PageSources(client, () => {});
  onTestFinished(() => {
    sources.close();
    return client.close();
  });
  const target = { kind: 'GameStatefulSet', namespace: cluster.namespace, name: 'shard' } as const;
  const fact = { label: 'Other images', value: 'shard-1: container game has game:event instead of game:1' };
  await expect
    .poll(() => sources.build((each) => buildWorkloadPage(each, target, {} as never)))
    .toMatchObject({ facts: expect.arrayContaining([fact]) });
});

test('so is that of a Deployment', async () => {
  const web = aManifest('web', { kind: 'Deployment' });
  await cluster.apply(web);
  await cluster.kubectl('rollout', 'status', refOf(web));
  await cluster.kubectl('set', 'image', 'pods', '--selector=app=web', 'game=game:event');
  expect(JSON.parse(await cluster.holdfast('get', refOf(web), '-o', 'json')).otherImages).toEqual([
    { container: 'game', image: 'game:event', revisionImage: 'game:1', pods: [expect.stringMatching(/^web-/)] },
  ]);
});
