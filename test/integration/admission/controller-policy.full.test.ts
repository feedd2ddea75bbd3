/** What the chart's policies leave to Holdfast's own account, and to a user with the role `edit`. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { renderChart } from '../install/render-chart.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';

const CONTROLLER = ['--as=system:serviceaccount:holdfast-system:holdfast', '--dry-run=server'];
const OWN_KEYS = 'only its own keys';
const labels = { app: 'db' };
const template = { metadata: { labels }, spec: { schedulerName: 'none', containers: [{ name: 'db', image: 'db:1' }] } };

let installation: Installation;
let cluster: Commands;

const attempt = (args: string[], body?: object): Promise<string> =>
  cluster.exec('kubectl', args, body).then(() => '', String);
const patch = (object: string, body: object) =>
  attempt(['patch', object, '--type=merge', `--patch=${JSON.stringify(body)}`, ...CONTROLLER]);

beforeAll(async () => {
  installation = await Installation.open();
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  const chart = await renderChart(cluster);
  const wanted = /^(ClusterRole|Validating).*\/holdfast-(guards|protection|finalizers|own-keys|not-in-kube-system)$/;
  const spec = { replicas: 1, selector: { matchLabels: labels }, template };
  const items = [
    ...Object.keys(chart).flatMap((key) => (wanted.test(key) ? chart[key] : [])),
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec },
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'db' }, spec: { ...spec, replicas: 0 } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'db' },
      spec: { ports: [{ port: 1 }], selector: { ...labels, 'pod-template-hash': 'a' } },
    },
    ...['ConfigMap', 'Secret'].map((kind) => ({ apiVersion: 'v1', kind, metadata: { name: 'db' } })),
    gameDeployment('lobby', 'game:1'),
  ];
  await cluster.apply({ apiVersion: 'v1', kind: 'List', items });
  // kubectl reads an object before it patches it.
  await cluster.kubectl(
    'create',
    'rolebinding',
    'reads',
    '--clusterrole=view',
    '--serviceaccount=holdfast-system:holdfast',
  );
  await cluster.kubectl('wait', 'pod/db-0', '--for=create');
  const scale = () => patch('statefulset/db', { spec: { replicas: 2 } });
  await eventually('the policy applies', scale, { until: (refusal) => refusal.includes(OWN_KEYS) });
});
afterAll(() => installation?.close());

const containers = [{ name: 'db', image: 'other:1' }];
const image = { spec: { template: { spec: { containers } } } };
const label = (key: string) => ({ metadata: { labels: { [key]: 'true' } } });
const finalizer = (name: string) => ({ metadata: { finalizers: [name] } });

test.each([
  ['statefulset/db', label('holdfast.dev/wake'), true],
  ['statefulset/db', label('team'), false],
  ['statefulset/db', image, false],
  ['replicaset/db', { spec: { replicas: 1 } }, true],
  ['replicaset/db', image, false],
  ['gamedeployment/lobby', finalizer('holdfast.dev/wait-for-servers'), true],
  [
    'gamedeployment/lobby',
    { metadata: { ...finalizer('holdfast.dev/wait-for-servers').metadata, labels: { stamp: 'a' } } },
    true,
  ],
  ['gamedeployment/lobby', { spec: { updateStrategy: { paused: true } } }, true],
  ['gamedeployment/lobby', { spec: { updateStrategy: { maxUnavailable: 7 } } }, false],
  ['gamedeployment/lobby', finalizer('example.com/keep'), false],
  ['gamedeployment/lobby', image, false],
  ['pod/db-0', label('team'), true],
  ['pod/db-0', { spec: { activeDeadlineSeconds: 1 } }, false],
  ['pod/db-0', { metadata: { ownerReferences: null } }, false],
  ['service/db', label('holdfast.dev/held'), true],
  ['service/db', label('holdfast.dev/deployment'), false],
  ['service/db', { spec: { selector: { app: 'other' } } }, false],
  ['service/db', { spec: { selector: { 'pod-template-hash': null } } }, true],
  ['service/db', { spec: { type: 'NodePort' } }, false],
  ['configmap/db', { data: { a: 'b' } }, false],
  ['secret/db', { stringData: { a: 'b' } }, false],
])('the controller may patch %s with %j: %s', async (object, body, isAllowed) => {
  expect(await patch(object, body)).toEqual(isAllowed ? '' : expect.stringContaining(OWN_KEYS));
});

test("it deletes no user's Service, gets no token through a Secret, and writes nothing in kube-system", async () => {
  expect(await attempt(['delete', 'service/db', ...CONTROLLER])).toContain(OWN_KEYS);
  const annotations = { 'kubernetes.io/service-account.name': 'default' };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'holdfast-server-1', annotations } };
  const create = (object: object, namespace = 'default') =>
    attempt(['create', '-f', '-', '-n', namespace, ...CONTROLLER], object);
  expect(await create(secret)).toBe('');
  expect(await create({ ...secret, type: 'kubernetes.io/service-account-token' })).toContain(OWN_KEYS);
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'own' }, spec: template.spec };
  await expect.poll(() => create(pod, 'kube-system')).toContain('does not write in kube-system');
});

test('an editor can neither add nor change a cluster of a Release, but can release a version to it', async () => {
  const release = (version: string, hosts?: string[]) => ({
    ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'Release', metadata: { name: 'shards' } },
    spec: {
      version,
      clusters: [{ name: 'eu', kubeconfigSecret: 'eu', hosts }],
      stages: [{ name: 'europe', clusters: ['eu'] }],
    },
  });
  for (const role of ['edit', 'holdfast-edit', 'holdfast-view'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, '--user=ada', '--user=bo');
  await cluster.kubectl('create', 'rolebinding', 'author', '--clusterrole=holdfast-hook-author', '--user=bo');
  const apply = (user: string, object: object) => attempt(['apply', '-f', '-', `--as=${user}`], object);
  const refusal = 'spec.clusters: ada lacks the RBAC verb addCluster';
  await expect.poll(() => apply('ada', release('1'))).toContain(refusal);
  await expect.poll(() => apply('bo', release('1'))).toBe('');
  expect(await apply('ada', release('2'))).toBe('');
  expect(await apply('ada', release('2', ['other.example.com']))).toContain(refusal);
});
