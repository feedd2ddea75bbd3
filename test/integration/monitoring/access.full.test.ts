/** Two studios share a cluster. What does the second learn of the first, without a role? */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { requestMetrics } from '../../../tools/devstack/metrics.ts';
import { metricsAddressOf } from '../../../tools/devstack/operator.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { respondsOk } from '../../../tools/devstack/servers.ts';
import { ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { renderChart } from '../install/render-chart.ts';
import { openGameNode } from '../players/fixture.ts';
import { runQuery } from './grafana.ts';

const SYSTEM = '--namespace=holdfast-system';
const cluster = useOperator(
  { nodes: 1, prepare: async () => ({ controller: ['--hook-allow=127.0.0.0/8'] }) },
  'gamedeployments,leases',
);
const statusFor = async (token?: string) => (await requestMetrics(metricsAddressOf(cluster.controller), token)).status;

async function createAccount(namespace: string, name: string): Promise<string> {
  await cluster.kubectl('create', 'namespace', namespace);
  await cluster.kubectl('create', 'serviceaccount', name, '-n', namespace);
  return (await cluster.kubectl('create', 'token', name, '-n', namespace)).trim();
}

beforeAll(async () => {
  const node = await openGameNode(cluster, 'node-1');
  await node.join((await node.create('GameDeployment', 'unannounced', { replicas: 1 }))[0]!);
  return async () => void (await node.close());
});

test('a stranger learns no name and no count, and a viewer of the namespace does', async () => {
  const token = await createAccount('studio-b', 'game');
  const listLeases = (name: string, scope: string) =>
    cluster.kubectl('get', 'leases', scope, `--field-selector=metadata.name=${name}`, '-o', 'yaml', `--token=${token}`);
  await expect.poll(() => cluster.holdfast('get')).toContain('1 player');
  expect(await statusFor()).toBe(401);
  await expect.poll(() => statusFor('made-up')).toBe(401);
  await expect.poll(() => statusFor(token)).toBe(403);
  expect(await listLeases('holdfast', '-A')).toContain('holderIdentity');
  expect(await listLeases('holdfast', '-A')).not.toMatch(/player|unannounced/);
  const namespace = `--namespace=${cluster.namespace}`;
  await expect(listLeases('holdfast-players', namespace)).rejects.toThrow('Forbidden');

  await cluster.kubectl('create', 'rolebinding', 'guest', '--clusterrole=view', '--serviceaccount=studio-b:game');
  await expect.poll(() => listLeases('holdfast-players', namespace)).toMatch(/player-totals: \w{8}:1:0/);
  await expect(listLeases('holdfast-players', '-A')).rejects.toThrow('Forbidden');
  await expect.poll(() => statusFor(token)).toBe(403);
});

test("the token of the chart's ServiceMonitor reads the metrics", async () => {
  const objects = await renderChart(cluster, { serviceMonitor: { enabled: true } });
  const { name, key } = objects['ServiceMonitor/holdfast'].spec.endpoints[0].authorization.credentials;
  for (const kind of ['ServiceAccount', 'Secret', 'ClusterRoleBinding']) {
    const path = join(cluster.stack.dir, `${kind}.json`);
    writeFileSync(path, JSON.stringify(objects[`${kind}/${name}`]));
    await cluster.kubectl('create', SYSTEM, '-f', path);
  }
  const token = await eventually(
    'the Secret has a token',
    async () => (await cluster.get(`secret/${name}`, SYSTEM)).data?.[key],
  );
  await expect.poll(() => statusFor(atob(token))).toBe(200);
});

test("Prometheus scrapes with the manual's role and configuration", async () => {
  const { stack } = cluster;
  const page = readFileSync(join(ROOT, 'docs/reference/metrics.md'), 'utf8');
  const configuration = parse(/```yaml\n(scrape_configs:.*?)```/s.exec(page)![1]!);
  const pathOf = (name: string) => join(stack.dir, `manual-${name}`);
  writeFileSync(pathOf('token'), await createAccount('monitoring', 'prometheus'));
  await cluster.kubectl(.../^kubectl (create clusterrolebinding .*)$/m.exec(page)![1]!.split(' '));
  // Only what a pod would have mounted is replaced.
  const [job] = configuration.scrape_configs;
  job.authorization.credentials_file = pathOf('token');
  job.kubernetes_sd_configs[0].kubeconfig_file = stack.kubeconfig;
  writeFileSync(pathOf('config.yaml'), stringify({ ...configuration, global: { scrape_interval: '1s' } }));

  // An unscheduled pod of the chart stands for the controller's process.
  const { metadata, spec } = (await renderChart(cluster))['Deployment/holdfast'].spec.template;
  const [host, port] = metricsAddressOf(cluster.controller).split(':');
  const ports = [{ ...spec.containers[0].ports[0], containerPort: Number(port) }];
  const pod = { schedulerName: 'none', containers: [{ name: 'controller', image: 'holdfast', ports }] };
  const pods = '/api/v1/namespaces/holdfast-system/pods';
  await stack.api('POST', pods, {
    metadata: { ...metadata, name: 'holdfast' },
    spec: { ...pod, serviceAccountName: 'holdfast' },
  });
  await cluster.kubectl(
    'patch',
    'pod/holdfast',
    SYSTEM,
    '--subresource=status',
    `--patch={"status":{"podIP":"${host}"}}`,
  );

  const address = `127.0.0.1:${(await findPorts(['web'])).web}`;
  await stack.startProcess({
    name: 'manual-prometheus',
    command: stack.binaries.prometheus,
    args: [
      `--config.file=${pathOf('config.yaml')}`,
      `--storage.tsdb.path=${pathOf('data')}`,
      `--web.listen-address=${address}`,
    ],
    isReady: () => respondsOk(`http://${address}/-/ready`),
  });
  const query = `holdfast_players{namespace="${cluster.namespace}",name="unannounced",pod="holdfast"} == 1`;
  await expect.poll(() => runQuery(`http://${address}`, query)).toHaveLength(1);
});
