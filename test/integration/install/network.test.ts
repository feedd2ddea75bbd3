/** What every rendering of the chart promises a namespace that denies all traffic, or is in a service mesh. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { IS_FULL } from '../../support/tier.ts';
import { WITH_EVERY_POD } from './all-pods.ts';
import { IMAGE, renderChart } from './render-chart.ts';

type Rendered = Awaited<ReturnType<typeof renderChart>>[string];

const ISTIO = 'traffic.sidecar.istio.io/excludeInboundPorts';
const LINKERD = 'config.linkerd.io/skip-inbound-ports';
const EGRESS = [{ to: [{ ipBlock: { cidr: '192.0.2.1/32' } }] }];
const POSTGRES = { temporal: { postgres: { secretName: 'db' } } };

const TEMPORALS = [POSTGRES, {}, { temporal: { address: 't:7233' } }];
const FEATURES = [
  { ...WITH_EVERY_POD[0], admission: { port: 9500 } },
  { admission: { enabled: true, hostNetwork: true, port: 9600 }, deployments: { mode: 'replace' } },
  { allocator: { namespaces: ['default'], clientAuth: { enabled: false } }, podDisruptionBudget: { enabled: false } },
  { vm: { member: true, agentImage: IMAGE, runtimeImage: IMAGE } },
];
const CASES = FEATURES.flatMap((features) =>
  TEMPORALS.flatMap((temporal) =>
    [EGRESS, []].map((egress) => ({ ...features, ...temporal, networkPolicy: { enabled: true, egress } })),
  ),
).filter((_, index) => IS_FULL || [0, 13].includes(index));

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startTestCluster();
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

const selects = ({ matchLabels }: Rendered, { spec }: Rendered) =>
  matchLabels && Object.entries(matchLabels).every(([key, value]) => spec.template.metadata.labels[key] === value);
const componentOf = ({ spec }: Rendered) => spec.template.metadata.labels['app.kubernetes.io/component'];

/** Temporal's server declares only its frontend. Its configuration has the rest, each with a port for membership. */
function listPorts(workload: Rendered): number[] {
  const { containers } = workload.spec.template.spec;
  if (componentOf(workload) !== 'temporal-server')
    return containers.flatMap(({ ports = [] }: Rendered) => ports.map((port: Rendered) => port.containerPort));
  const config = readFileSync(join(ROOT, 'deploy/chart/temporal/server.yaml'), 'utf8');
  return [...config.matchAll(/"\w+" (7\d{3})/g)].flatMap(([, port]) => [Number(port), Number(port) - 300]);
}

/** Whether a rule covers the port, and the peer if one is given. */
const allows = (rules: Rendered[] = [], port: number, peer?: Rendered) =>
  rules.some(
    ({ ports, from, to, peers = from ?? to }) =>
      (!ports || ports.some((each: Rendered) => each.port === port)) &&
      (!peers || (peer && peers.some(({ podSelector = {} }) => selects(podSelector, peer)))),
  );

/** When each tool creates an object. Helm's hooks come before all other objects. */
function orderOf({ metadata: { annotations = {} } }: Rendered) {
  const helm = annotations['helm.sh/hook'] ? Number(annotations['helm.sh/hook-weight'] ?? 0) : Number.POSITIVE_INFINITY;
  return { helm, argoCd: Number(annotations['argocd.argoproj.io/sync-wave'] ?? 0) };
}

function expectInTime(policy: Rendered, workload: Rendered, objects: Rendered[]) {
  const { name, annotations = {} } = workload.metadata;
  for (const tool of ['helm', 'argoCd'] as const)
    expect(orderOf(policy)[tool], `${name} under ${tool}`).toBeLessThanOrEqual(orderOf(workload)[tool]);
  expect(objects.indexOf(policy), `${name} under kubectl`).toBeLessThan(objects.indexOf(workload));
  // A hook is deleted again, so it serves only a hook of the same events.
  for (const key of ['helm.sh/hook', 'argocd.argoproj.io/hook'])
    expect(policy.metadata.annotations?.[key], name).toBe(annotations[key]);
}

/** Ports without a login of their own stay in a mesh, which may be their only protection. Callers use their Service. */
function staysInMesh(workload: Rendered, port: number, values: Rendered) {
  if (componentOf(workload) === 'allocator') return port === 8443 && values.allocator.clientAuth !== undefined;
  return componentOf(workload) === 'dashboard';
}

test.each(CASES)('every pod gets its traffic, and its ports leave the mesh (%#)', async (values) => {
  const objects = Object.values(await renderChart(cluster, { crds: { install: false }, ...values }));
  const workloads = objects.filter(({ spec }) => spec?.template);
  const controller = workloads.find((each) => componentOf(each) === 'controller');
  const policyOf = (workload: Rendered) =>
    objects.find(
      ({ kind, metadata, spec }) =>
        kind === 'NetworkPolicy' &&
        metadata.namespace === workload.metadata.namespace &&
        selects(spec.podSelector, workload),
    );
  expect(workloads).not.toEqual([]);
  for (const workload of workloads) {
    const [name, component, policy] = [workload.metadata.name, componentOf(workload), policyOf(workload)];
    expect(policy?.spec.policyTypes, name).toEqual(['Ingress', 'Egress']);
    expectInTime(policy, workload, objects);
    const isOpen = /^temporal-/.test(component) || !controller || values.networkPolicy.egress.length === 0;
    expect(policy.spec.egress, name).toContainEqual(isOpen ? {} : EGRESS[0]);
    const isTemporal = /^temporal(-server)?$/.test(component);
    if (isTemporal) {
      expect(allows(policyOf(controller).spec.egress, 7233, workload)).toBe(true);
      expect(allows(policy.spec.ingress, 7233, controller)).toBe(true);
    }
    const account = objects.find(
      ({ kind, metadata }) =>
        kind === 'ServiceAccount' && metadata.name === workload.spec.template.spec.serviceAccountName,
    );
    if (workload.kind === 'Job') expectInTime(account, workload, objects);
    const { labels, annotations = {} } = workload.spec.template.metadata;
    for (const port of listPorts(workload)) {
      expect(allows(policy.spec.ingress, port, isTemporal ? workload : undefined), `${name}:${port}`).toBe(true);
      const stays = staysInMesh(workload, port, values);
      for (const key of [ISTIO, LINKERD])
        expect((annotations[key] ?? '').split(',').includes(`${port}`), `${name}:${port}`).toBe(!stays);
      if (stays) expect(labels, name).not.toHaveProperty(['security.istio.io/tlsMode']);
    }
  }
});

const portOf = ({ spec }: Rendered, name: string): number =>
  spec.template.spec.containers[0].ports.find((port: Rendered) => port.name === name).containerPort;

test.each([
  ['holdfast-admission', {}],
  ['holdfast', { singleNode: true, replicas: 1 }],
])(
  'the API server calls %s and the allocator on a port that private GKE admits, and still reaches the pods of 0.9.0',
  async (server, values) => {
    const admissionFrom = [{ ipBlock: { cidr: '203.0.113.0/24' } }];
    const objects = await renderChart(cluster, {
      crds: { install: false },
      allocator: { namespaces: ['default'], kubernetesApi: true },
      networkPolicy: { enabled: true, admissionFrom },
      ...values,
    });
    for (const [name, service, port] of [
      [server, 'holdfast-admission', 'admission'],
      ['holdfast-allocator', 'holdfast-allocator-api', 'kubernetes-api'],
    ] as const) {
      expect(portOf(objects[`Deployment/${name}`], port)).toBe(10_250);
      // A name resolves to each pod's own number.
      expect(objects[`Service/${service}`].spec.ports[0].targetPort).toBe(port);
      expect(objects[`NetworkPolicy/${name}`].spec.ingress.slice(-2)).toMatchObject(
        [10_250, 9443].map((number) => ({ ports: [{ port: number }], from: admissionFrom })),
      );
    }
  },
);

test.each([
  ["on the nodes' network", { hostNetwork: true }, []],
  ['on EKS', {}, ['--api-versions=vpcresources.k8s.aws/v1beta1']],
  ['with the stored default of 0.9.0', { port: 9443 }, []],
])('the port stays 9443 %s', async (_, admission, flags) => {
  const values = { crds: { install: false }, admission, networkPolicy: { enabled: true } };
  const objects = await renderChart(cluster, values, ...flags);
  expect(portOf(objects['Deployment/holdfast-admission'], 'admission')).toBe(9443);
  expect(objects['NetworkPolicy/holdfast-admission'].spec.ingress.slice(1)).toMatchObject([
    { ports: [{ port: 9443 }] },
  ]);
});

test("a user's own ports outside the mesh are added to the chart's", async () => {
  const objects = await renderChart(cluster, {
    ...POSTGRES,
    crds: { install: false },
    podAnnotations: { [ISTIO]: '10250, 9000' },
    allPods: { annotations: { [ISTIO]: '9001', 'config.linkerd.io/skip-outbound-ports': '5432' } },
  });
  const annotationsOf = (name: string) => objects[`Deployment/${name}`].spec.template.metadata.annotations;
  expect(annotationsOf('holdfast-admission')).toMatchObject({
    [ISTIO]: '10251,10250,9000,9001',
    [LINKERD]: '10251,10250',
  });
  expect(annotationsOf('holdfast-temporal')['config.linkerd.io/skip-outbound-ports']).toMatch(/^7233,.*,5432$/);
});

test.each([
  [{}, 2],
  [{ replicas: 1 }, 1],
])(
  "on the nodes' network, with %j, %i admission pods take two ports and make room for their successors",
  async (values, replicas) => {
    const admission = { hostNetwork: true, port: 9600 };
    const objects = await renderChart(cluster, { crds: { install: false }, admission, ...values });
    expect(objects['Service/holdfast-admission'].spec.ports[0]).toMatchObject({ port: 443, targetPort: 'admission' });
    const args = expect.arrayContaining(['--listen=:9601', '--admission-listen=:9600']);
    const ports = [{ containerPort: 9601 }, { name: 'admission', containerPort: 9600 }];
    expect(objects['Deployment/holdfast-admission'].spec).toMatchObject({
      replicas,
      strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
      template: { spec: { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet', containers: [{ args, ports }] } },
    });
  },
);

test('the Jobs, which watch their own pods for injected containers, may change no pod', async () => {
  const objects = await renderChart(cluster, { ...POSTGRES, crds: { install: false } });
  for (const name of ['holdfast-setup', 'holdfast-temporal-schema'])
    expect(objects[`Role/${name}`].rules.filter(({ resources }: Rendered) => resources.includes('pods'))).toEqual([
      { apiGroups: [''], resources: ['pods'], verbs: ['get'] },
    ]);
});
