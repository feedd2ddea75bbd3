/** The takeover from a pod that no store has. test/model/game-stop has the variants, and test/e2e a real save. */
import { expect, test } from 'vitest';
import { findCondition } from '../../../core/util/conditions.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,pods');

const labels = { app: 'world' };
const spec = {
  // The scheduler would wait for the claim.
  nodeName: 'node-1',
  volumes: [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }],
  containers: [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'world', mountPath: '/data' }] }],
};

const listNames = async (...flags: string[]) =>
  (await cluster.get('pods', ...flags)).items.map(({ metadata }: Pod) => metadata.name);
const podNames = () => listNames();

test("a server is created or replaced only after another owner's pod has left its volume", async () => {
  await cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'old-server', labels }, spec });
  await cluster.apply({
    apiVersion: API_VERSION,
    kind: 'GameDeployment',
    metadata: { name: 'world' },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  const getConditions = async () => (await cluster.get('gamedeployment/world')).status?.conditions;
  await expect
    .poll(async () => findCondition(await getConditions(), 'Ready'))
    .toMatchObject({ reason: 'WaitsForVolume', message: expect.stringContaining('Pod old-server mounts it') });
  expect(await podNames()).toEqual(['old-server']);

  await cluster.kubectl('delete', 'pod', 'old-server');
  await expect.poll(podNames).toEqual([expect.stringMatching(/^world-/)]);
  await cluster.waitFor('gamedeployment/world', 'Ready');
  const [server] = await podNames();

  await cluster.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'browser', labels }, spec });
  const edit = { spec: { template: { spec: { containers: [{ ...spec.containers[0], args: ['--hard'] }] } } } };
  await cluster.kubectl('patch', 'gamedeployment/world', '--type=merge', '-p', JSON.stringify(edit));
  await expect
    .poll(async () => findCondition(await getConditions(), 'Ready'))
    .toMatchObject({ reason: 'WaitsForVolume', message: expect.stringContaining('Pod browser mounts it') });
  expect((await cluster.get(`pod/${server}`)).metadata.deletionTimestamp).toBeUndefined();

  await cluster.kubectl('label', 'pod/browser', 'app=browser', '--overwrite');
  await expect.poll(podNames).not.toContain(server);
});

if (IS_FULL)
  test("one of several ordinals waits for a Deployment's pod on its claim", async () => {
    const selector = { matchLabels: { app: 'shard' } };
    const template = { metadata: { labels: selector.matchLabels }, spec };
    const volumes = [{ name: 'world', persistentVolumeClaim: { claimName: 'world-shard-0' } }];
    const old = { selector, template: { ...template, spec: { ...spec, volumes } } };
    const listShards = () => listNames('--selector=app=shard');
    await cluster.apply({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'old' }, spec: old });
    await expect.poll(listShards).toHaveLength(1);
    const [server] = await listShards();

    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    const volumeClaimTemplates = [{ metadata: { name: 'world' }, spec: claim }];
    await cluster.apply({
      apiVersion: API_VERSION,
      kind: 'GameStatefulSet',
      metadata: { name: 'shard' },
      spec: {
        replicas: 2,
        serviceName: 'shard',
        podManagementPolicy: 'Parallel',
        selector,
        template,
        volumeClaimTemplates,
      },
    });
    await expect
      .poll(async () => findCondition((await cluster.get('gamestatefulset/shard')).status?.conditions, 'Ready'))
      .toMatchObject({ reason: 'WaitsForVolume', message: expect.stringContaining(`Pod ${server} mounts it`) });
    await expect.poll(listShards).toEqual([server, 'shard-1']);

    await cluster.kubectl('delete', 'deployment/old');
    await expect.poll(listShards).toEqual(['shard-0', 'shard-1']);
  });
