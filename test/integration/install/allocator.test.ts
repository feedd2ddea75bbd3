/** The allocator's part of the chart. test/e2e runs its pods. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { releaseOf } from '../../replay/releases.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { IS_FULL } from '../../support/tier.ts';
import { checkOut } from '../upgrade/release.ts';
import { IMAGE, renderChart } from './render-chart.ts';

const SYSTEM = '--namespace=holdfast-system';

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  // Only the full tier installs the chart, which needs an empty cluster.
  stack = await (IS_FULL ? startDevstack({ components: ['kube-apiserver'] }) : startTestCluster());
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

const render = (allocator: object, values: object = {}) =>
  renderChart(cluster, { crds: { install: false }, allocator: { namespaces: ['games'], ...allocator }, ...values });

describe('rendering', () => {
  test('two renders without lookup are equal, and hold no certificate', async () => {
    const [first, second] = await Promise.all([render({}), render({})]);
    expect(second).toEqual(first);
    expect(Object.keys(first).join()).not.toContain('Secret/');
  });

  const [SERVER, OFF] = ['holdfast-allocator-server', { enabled: false }];
  test.each([
    [{}, [SERVER, SERVER], true],
    [{ tls: { secretName: 'own' } }, ['own', SERVER], true],
    [{ clientAuth: { secretName: 'trusted' } }, [SERVER, 'trusted'], true],
    [{ tls: { secretName: 'own' }, clientAuth: { secretName: 'trusted' } }, ['own', 'trusted'], false],
    [{ clientAuth: OFF }, [SERVER], true],
    [{ tls: OFF, clientAuth: OFF }, [], false],
  ])('%j mounts %j; the controller issues certificates: %s', async (values, secrets, isIssued) => {
    const objects = await render(values);
    const { volumes = [], containers } = objects['Deployment/holdfast-allocator'].spec.template.spec;
    expect(volumes).toMatchObject(secrets.map((secretName) => ({ secret: { secretName } })));
    expect(containers[0].args).toEqual(
      expect.arrayContaining([`--tls=${secrets.length > 0}`, `--client-auth=${secrets.length > 1}`]),
    );
    expect(JSON.stringify(objects['Deployment/holdfast']).includes('HOLDFAST_ALLOCATOR_HOSTS')).toBe(isIssued);
    expect('Role/holdfast-allocator-certificates' in objects).toBe(isIssued);
  });

  test('the controller may issue a certificate for each namespace', async () => {
    const objects = await render({ namespaces: ['eu', 'us', 'eu'] });
    const { env } = objects['Deployment/holdfast'].spec.template.spec.containers[0];
    expect(env).toContainEqual({ name: 'HOLDFAST_ALLOCATOR_CLIENTS', value: 'eu,us' });
    expect(objects['Role/holdfast-allocator-certificates'].rules[1].resourceNames.slice(3)).toEqual([
      'holdfast-allocator-client-eu',
      'holdfast-allocator-client-us',
    ]);
  });

  test('a load balancer publishes only the endpoint, and Prometheus finds the metrics', async () => {
    const allocatorFrom = [{ ipBlock: { cidr: '203.0.113.0/24' } }];
    const objects = await render(
      { service: { type: 'LoadBalancer' }, tls: { extraHosts: ['match.example.com'] } },
      { serviceMonitor: { enabled: true }, networkPolicy: { enabled: true, allocatorFrom } },
    );
    expect(objects['Service/holdfast-allocator'].spec).toMatchObject({ type: 'LoadBalancer', ports: [{ port: 443 }] });
    expect(JSON.stringify(objects['Deployment/holdfast'])).toContain('localhost,127.0.0.1,match.example.com');
    expect(objects['NetworkPolicy/holdfast-allocator'].spec.ingress).toMatchObject([{}, { from: allocatorFrom }]);
    const [{ key, values }] = objects['ServiceMonitor/holdfast'].spec.selector.matchExpressions;
    expect(values).toContain(objects['Service/holdfast-allocator-metrics'].metadata.labels[key]);
  });

  test.each([
    [1, 1],
    [2, 1],
    [4, 3],
  ])('of %i replicas, a drain may evict %i', async (replicas, maxUnavailable) => {
    expect((await render({ replicas }))['PodDisruptionBudget/holdfast-allocator'].spec).toMatchObject({
      maxUnavailable,
    });
  });

  test.each([
    [{ tls: OFF }, 'also set allocator.clientAuth.enabled=false'],
    [{ namespaces: ['holdfast-allocator'] }, "only for the allocator's Leases"],
    [{ namespaces: [], kubernetesApi: true }, 'kubernetesApi needs allocator.namespaces'],
    [{ namespaces: ['eu,us'] }, '/allocator/namespaces/0'],
  ])('%j is rejected', async (values, message) => {
    await expect(render(values)).rejects.toThrow(message);
  });

  test("the Kubernetes API has a port and a certificate of its own, and only it adds rights to Agones' kind", async () => {
    const admissionFrom = [{ ipBlock: { cidr: '203.0.113.0/24' } }];
    const [without, objects] = await Promise.all([
      render({}),
      render(
        { kubernetesApi: true, tls: OFF, clientAuth: OFF },
        { admission: { port: 10250 }, networkPolicy: { enabled: true, admissionFrom } },
      ),
    ]);
    expect(JSON.stringify(without)).not.toMatch(/allocation.agones.dev|"apiGroups":\["agones.dev/);
    const { metadata, spec } = objects['Deployment/holdfast-allocator'].spec.template;
    expect(spec.volumes).toMatchObject([{ secret: { secretName: 'holdfast-allocator-api' } }]);
    expect(spec.containers[0].args).toContain('--kubernetes-api-listen=:10250');
    expect(metadata.annotations['config.linkerd.io/skip-inbound-ports']).toBe('10251,10250');
    expect(objects['NetworkPolicy/holdfast-allocator'].spec.ingress.at(-1)).toMatchObject({
      ports: [{ port: 10250 }],
      from: admissionFrom,
    });
  });

  test('the Kubernetes API is refused beside Agones, also without lookup', async () => {
    const values = { allocator: { namespaces: ['games'], kubernetesApi: true } };
    const renderWith = (kind: string) =>
      renderChart(cluster, values, `--api-versions=agones.dev/v1,agones.dev/v1/${kind}`);
    await Promise.all([
      expect(renderWith('Fleet')).rejects.toThrow('Agones is installed'),
      expect(renderWith('GameServer')).resolves.toHaveProperty('ClusterRole/holdfast-gameservers-api'),
    ]);
  });
});

if (IS_FULL)
  describe('a release of 0.8.0', () => {
    const upgrade = (...namespaces: string[]) =>
      cluster.helm(['upgrade', 'holdfast', 'deploy/chart', SYSTEM, '--reuse-values'], { allocator: { namespaces } });
    const ACCOUNT = '--as=system:serviceaccount:holdfast-system:holdfast-allocator';
    const may = (verb: string, resource: string, namespace: string) =>
      cluster.kubectl('auth', 'can-i', verb, resource, `--namespace=${namespace}`, ACCOUNT).then(
        () => true,
        () => false,
      );

    beforeAll(async () => {
      const chart = join(await checkOut(releaseOf('0.8.0')), 'deploy/chart');
      await cluster.helm(['install', 'holdfast', chart, SYSTEM, '--create-namespace'], { image: IMAGE });
    });

    test('refuses a namespace that does not exist, before it changes anything', async () => {
      await expect(upgrade('default', 'games')).rejects.toThrow('the namespace games does not exist');
      expect(await cluster.kubectl('get', 'deployments', SYSTEM)).not.toContain('allocator');
    });

    test('gains an allocator that may claim only in its namespaces, and touches no leader election', async () => {
      await cluster.kubectl('create', 'namespace', 'games');
      expect(await upgrade('games')).toContain('secret/holdfast-allocator-client');
      expect((await cluster.get('deployment/holdfast-allocator', SYSTEM)).spec.replicas).toBe(2);
      await expect.poll(() => may('patch', 'pods', 'games')).toBe(true);
      await expect.poll(() => may('delete', 'leases', 'holdfast-allocator')).toBe(true);
      expect(await may('patch', 'pods', 'default')).toBe(false);
      expect(await may('patch', 'leases', 'holdfast-system')).toBe(false);
      expect(await may('get', 'secrets', 'holdfast-system')).toBe(false);
    });

    test('restores a lost RoleBinding in an upgrade', async () => {
      await cluster.kubectl('delete', 'rolebinding/holdfast-allocator', '--namespace=games');
      await upgrade('games');
      expect(await cluster.kubectl('get', 'rolebindings', '--namespace=games')).toContain('holdfast-allocator');
    });

    test('keeps only the namespace of the Leases when it is turned off, and uses it again', async () => {
      await upgrade();
      const kinds = 'deployments,services,serviceaccounts,roles,rolebindings,poddisruptionbudgets';
      expect(await cluster.kubectl('get', kinds, '--all-namespaces', '--output=name')).not.toContain('allocator');
      await upgrade('games');
      expect((await cluster.tryHoldfast('doctor', '--before-uninstall')).stdout).toMatch(
        /leaves Namespace .*holdfast-allocator/,
      );
      await cluster.helm(['uninstall', '--no-hooks', 'holdfast', SYSTEM]);
      const values = { image: IMAGE, allocator: { namespaces: ['games'] } };
      await cluster.helm(['install', 'holdfast', 'deploy/chart', SYSTEM], values);
      expect((await cluster.get('namespace/holdfast-allocator')).status.phase).toBe('Active');
    });
  });
