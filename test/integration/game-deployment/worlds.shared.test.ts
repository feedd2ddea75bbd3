/** The takeover from a pod that no store has. test/model/worlds has the variants, and test/e2e a real save. */
import { expect, test } from 'vitest';
import { findCondition } from '../../../core/util/conditions.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';

const cluster = useSharedOperator('gamedeployments,pods');

const labels = { app: 'world' };
const spec = {
  // The scheduler would wait for the claim.
  nodeName: 'node-1',
  volumes: [{ name: 'world', persistentVolumeClaim: { claimName: 'world' } }],
  containers: [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'world', mountPath: '/data' }] }],
};

const podNames = async () => (await cluster.get('pods')).items.map(({ metadata }: Pod) => metadata.name);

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
