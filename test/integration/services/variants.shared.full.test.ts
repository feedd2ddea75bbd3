/** The variants of `spec.serviceTemplate` that need a real API server. */
import { expect, test } from 'vitest';
import type { Service } from '../../../crds/gateway.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { attachSidecar } from '../agones-sdk/fixture.ts';
import { ofFleet, useAllocators } from '../allocator/fixture.ts';
import { aManifest, PORTS, sharedBalancer, useServices } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,gamestatefulsets,pods');
const { list, balance, addressOf, conditionOf } = useServices(cluster);
const allocators = useAllocators(cluster);

const aSet = (name: string, serviceTemplate: object | undefined, spec = {}): object =>
  aManifest('GameStatefulSet', name, { replicas: 1, serviceTemplate, ...spec });
const NODE_PORT = { spec: { type: 'NodePort', ports: PORTS } };

test("a fleet's pod is offered only with an address, which the allocator and the SDK then have", async () => {
  const spec = { replicas: 1, fleet: { maxPods: 1, agonesSdk: true, agonesHealth: { disabled: true } } };
  const serviceTemplate = sharedBalancer(7100, 7100);
  await cluster.apply(aManifest('GameDeployment', 'duel', { ...spec, serviceTemplate }, { restartPolicy: 'Never' }));
  await expect.poll(() => cluster.holdfast('get', 'gd/duel')).toMatch(/waits for the address of its\s+Service/);
  const [{ metadata }] = (await allocators.listPods('duel')) as [Pod];
  const { sdk } = await attachSidecar(cluster, metadata.name);
  await using allocator = await allocators.start();
  // It answers 503 until it has listed the pods.
  await expect.poll(() => allocator.allocate(ofFleet('duel'))).toMatchObject({ status: 429 });

  await balance('duel', 1, [{ hostname: 'lb.example' }]);
  const ports = ['game', 'game-tcp'].map((name) => ({ name, port: 7100 }));
  await expect.poll(() => allocator.allocate(ofFleet('duel'))).toMatchObject({ address: 'lb.example', ports });
  await sdk.connect();
  await expect.poll(() => sdk.getGameServer()).toMatchObject({ status: { address: 'lb.example', portsList: ports } });
});

test('an edit keeps the node ports and starts no rollout, and a removed template cuts no server off', async () => {
  await cluster.apply(
    aSet('edge', { metadata: { labels: { tier: 'a' } }, spec: { ...NODE_PORT.spec, externalTrafficPolicy: 'Local' } }),
  );
  await expect.poll(() => addressOf('edge-0')).toBeDefined();
  const [[before], pod] = [(await list('edge')) as [Service], await cluster.get('pod/edge-0')];
  const { addresses } = (await cluster.get(`node/${pod.spec.nodeName}`)).status;
  expect(await addressOf('edge-0')).toMatchObject({ ports: { game: before.spec?.ports?.[0]?.nodePort }, addresses });

  await cluster.apply(aSet('edge', NODE_PORT));
  await expect
    .poll(() => list('edge'))
    .toMatchObject([{ spec: { externalTrafficPolicy: 'Cluster', ports: before.spec?.ports } }]);
  expect((await list('edge'))[0]?.metadata.labels).not.toHaveProperty('tier');

  await cluster.apply(aSet('edge', sharedBalancer(7200, 7209)));
  await expect.poll(() => addressOf('edge-0')).toBeUndefined();
  await balance('edge', 1);
  await expect.poll(() => addressOf('edge-0')).toMatchObject({ ports: { game: 7200 } });
  await cluster.apply(aSet('edge', NODE_PORT));
  await expect.poll(() => addressOf('edge-0')).toMatchObject({ addresses });

  await cluster.apply(aSet('edge', undefined));
  await cluster.holdfast('status', 'gsts/edge');
  expect([(await cluster.get('pod/edge-0')).metadata.uid, (await list('edge')).length]).toEqual([pod.metadata.uid, 1]);
  await cluster.deleteNamedPod('edge-0');
  await expect.poll(() => list('edge')).toEqual([]);
});

test('a deleted Service comes back with its port, and outlasts a foreground deletion while its pod terminates', async () => {
  await cluster.apply(aSet('keep', sharedBalancer(7300, 7309)));
  await balance('keep', 1);
  await expect.poll(() => addressOf('keep-0')).toBeDefined();
  await cluster.kubectl('delete', 'service', 'keep-0');
  await expect.poll(() => addressOf('keep-0')).toBeUndefined();
  await balance('keep', 1);
  await expect.poll(() => addressOf('keep-0')).toMatchObject({ ports: { game: 7300 } });

  const setFinalizers = (finalizers: string[]) =>
    cluster.kubectl('patch', 'pod/keep-0', '--type=merge', '-p', JSON.stringify({ metadata: { finalizers } }));
  await setFinalizers(['example.com/players']);
  await cluster.kubectl('scale', 'gamestatefulset/keep', '--replicas=2');
  await expect.poll(() => list('keep')).toHaveLength(2);
  await cluster.kubectl('delete', 'gamestatefulset/keep', '--cascade=foreground', '--wait=false');
  await expect.poll(() => list('keep')).toMatchObject([{ metadata: { name: 'keep-0' } }]);
  await setFinalizers([]);
  await expect.poll(() => list('keep')).toEqual([]);
});

test("the status names a Service that is somebody else's, and one that the API server refuses", async () => {
  await cluster.kubectl('create', 'service', 'clusterip', 'taken-0', '--tcp=80');
  await cluster.apply(aSet('taken', NODE_PORT));
  await expect.poll(() => conditionOf('gamestatefulset/taken')).toMatchObject({ reason: 'ServiceNameTaken' });
  await cluster.apply(aSet('wrong', { spec: { ...NODE_PORT.spec, loadBalancerClass: 'example.com/lb' } }));
  await expect
    .poll(() => conditionOf('gamestatefulset/wrong'))
    .toMatchObject({ reason: 'ServiceRefused', message: expect.stringContaining('spec.loadBalancerClass') });
  await expect.poll(() => cluster.holdfast('get', 'gd,gsts')).toContain('No address');
  await cluster.kubectl('delete', 'service', 'taken-0');
  await expect.poll(() => addressOf('taken-0')).toBeDefined();
});

const withPort = (port: object): object => ({ spec: { type: 'NodePort', ports: [{ name: 'a', port: 1, ...port }] } });

test.each<[string, object]>([
  ['spec.serviceTemplate.spec.externalIPs', aSet('bad', { spec: { ...NODE_PORT.spec, externalIPs: ['203.0.113.1'] } })],
  ['spec.serviceTemplate.spec.ports[0].nodePort', aSet('bad', withPort({ nodePort: 30_000 }))],
  ['no TCP port named "game"', aSet('bad', withPort({ targetPort: 'game' }))],
  ['spec.serviceTemplate.portRange.to', aSet('bad', sharedBalancer(2, 1))],
  ['portRange needs the type LoadBalancer', aSet('bad', { ...sharedBalancer(1, 2), ...NODE_PORT })],
  ['cannot be used with hostPorts', aSet('bad', NODE_PORT, { hostPorts: [{ name: 'game', from: 1, to: 2 }] })],
  ['metadata.name: with spec.serviceTemplate', aSet('1st', NODE_PORT)],
])('an apply is refused with: %s', async (message, manifest) => {
  await expect(cluster.apply(manifest)).rejects.toThrow(message);
});

test('only an author who may create Services can set the template, and others can still edit the workload', async () => {
  for (const role of ['holdfast-view', 'holdfast-edit'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, '--user=ada');
  const tryApply = (manifest: object): Promise<string> =>
    cluster.exec('kubectl', ['apply', '--dry-run=server', '--as=ada', '-f', '-'], manifest).catch(String);
  const manifest = (pod = {}) => aManifest('GameDeployment', 'team', { replicas: 0, serviceTemplate: NODE_PORT }, pod);
  await expect.poll(() => tryApply(manifest())).toContain('spec.serviceTemplate: ada may not create Services');
  await cluster.apply(manifest());
  expect(await tryApply(manifest({ terminationGracePeriodSeconds: 9 }))).toContain('configured');
});
