/** What the chart renders with values-single-node.yaml. test/e2e/single-node.full.test.ts runs it. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { SINGLE_NODE } from '../../e2e/single-node.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { renderChart } from './render-chart.ts';

type Rendered = Awaited<ReturnType<typeof renderChart>>[string];

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startTestCluster();
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

const render = (values: object, ...flags: string[]) =>
  renderChart(cluster, { crds: { install: false }, ...values }, ...flags);
const containerOf = ({ spec }: Rendered) => spec.template.spec.containers[0];

test("there are two pods, and the controller has the admission server's settings, roles and traffic", async () => {
  const admissionFrom = [{ ipBlock: { cidr: '192.0.2.1/32' } }];
  const values = {
    namespaces: ['games'],
    admission: { port: 10_250, podRemoval: { resultSeconds: 20 } },
    networkPolicy: { enabled: true, admissionFrom },
  };
  const [small, usual] = await Promise.all([render(values, SINGLE_NODE), render(values)]);
  const replicas = Object.entries(small).flatMap(([name, { spec }]) => (spec?.replicas ? [[name, spec.replicas]] : []));
  expect(Object.fromEntries(replicas)).toEqual({ 'Deployment/holdfast': 1, 'StatefulSet/holdfast-temporal': 1 });
  expect(
    Object.keys(usual)
      .filter((name) => !(name in small) && !name.startsWith('Job/'))
      .sort(),
  ).toEqual([
    ...['ClusterRole', 'ClusterRoleBinding'].map((kind) => `${kind}/holdfast-admission-metrics`),
    ...['Deployment', 'NetworkPolicy', 'PodDisruptionBudget', 'ServiceAccount'].map(
      (kind) => `${kind}/holdfast-admission`,
    ),
  ]);
  const configuration = 'ValidatingWebhookConfiguration/holdfast';
  expect(small[configuration].webhooks).toEqual(usual[configuration].webhooks);

  const { args, env, ports, volumeMounts } = containerOf(usual['Deployment/holdfast-admission']);
  expect(containerOf(small['Deployment/holdfast'])).toMatchObject({
    args: expect.arrayContaining(args.filter((arg: string) => arg.startsWith('--admission-'))),
    env: expect.arrayContaining(env),
    ports,
    volumeMounts,
    readinessProbe: { httpGet: { path: '/readyz/admission' } },
  });
  const { labels, annotations } = small['Deployment/holdfast'].spec.template.metadata;
  expect(labels).toMatchObject(small['Service/holdfast-admission'].spec.selector);
  expect(annotations['traffic.sidecar.istio.io/excludeInboundPorts']).toBe('10251,10250');
  expect(small['NetworkPolicy/holdfast'].spec.ingress).toEqual(usual['NetworkPolicy/holdfast-admission'].spec.ingress);
  for (const name of ['holdfast-admission', 'holdfast-pod-removal']) {
    expect(small[`Role/${name}`]).toEqual(usual[`Role/${name}`]);
    expect(small[`RoleBinding/${name}`].subjects).toMatchObject([{ name: 'holdfast' }]);
  }
});

test('without webhooks, the controller serves none', async () => {
  const objects = await render({ admission: { podRemoval: { enabled: false } } }, SINGLE_NODE);
  expect(JSON.stringify(objects['Deployment/holdfast'])).not.toContain('admission');
});

test("the node's network is refused", async () => {
  await expect(render({ admission: { hostNetwork: true } }, SINGLE_NODE)).rejects.toThrow('set singleNode=false');
});
