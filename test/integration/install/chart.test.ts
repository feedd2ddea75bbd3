/** The Helm chart against a real API server. test/e2e runs its pods. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { RULES } from '../../../deploy/manifests/rbac.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { readConfig } from '../../../workers/config.ts';
import { readVersion } from '../../../workers/version.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { IS_FULL } from '../../support/tier.ts';
import { gameDeployment } from '../workers/installation.ts';
import { ALL_PODS, WITH_EVERY_POD } from './all-pods.ts';
import { IMAGE, renderChart } from './render-chart.ts';

const CHART = join(ROOT, 'deploy/chart');
const NAMESPACE = '--namespace=holdfast-system';
const HOOK_KINDS = ['deployments.v1.apps=Deployment', 'configmaps.v1=ConfigMap', 'fleets.v1.example.com=Fleet'];

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  // Only the full tier installs the chart, which needs an empty cluster.
  stack = await (IS_FULL
    ? startDevstack({ components: ['kube-apiserver', 'prometheus'] })
    : startTestCluster(['prometheus']));
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

describe('rendering', () => {
  test('no Temporal that Holdfast ships has fairness on, which can stop a task queue in 1.31', async () => {
    const charts = await Promise.all(WITH_EVERY_POD.map((values) => renderChart(cluster, values)));
    const compose = readFileSync(join(ROOT, 'deploy/compose/dynamic-config.yaml'), 'utf8');
    for (const text of [...charts.map((objects) => JSON.stringify(objects)), compose])
      expect([text.includes('frontend.keepAliveTime'), text.includes('enableFairness')]).toEqual([true, false]);
  });

  test('the defaults are two controllers with probes and a PDB, and a trial Temporal', async () => {
    const objects = await renderChart(cluster);
    const { replicas, template } = objects['Deployment/holdfast'].spec;
    expect(replicas).toBe(2);
    expect(template.spec.serviceAccountName).toBe('holdfast');
    expect(template.spec.containers[0]).toMatchObject({
      image: `${IMAGE.repository}:${readVersion()}`,
      args: [
        ...['controller', '--listen=:10251', '--register-search-attributes', '--log-level=info'],
        '--hook-deny-endpoints=temporal,*:7233,*:7243',
        '--hook-dialect=Holdfast',
        '--hook-job-service-accounts=default',
        '--hook-providers=web,prometheus,kubernetes,rcon',
        `--agones-sdk-image=${IMAGE.repository}:${readVersion()}`,
        '--restic-image=registry.example.com/holdfast:0.10.0',
        '--agones-sdk-list-name=matches',
      ],
      ports: [{ containerPort: readConfig({}, {}).listen.port }],
      livenessProbe: { httpGet: { path: '/healthz' } },
      readinessProbe: { httpGet: { path: '/readyz' } },
    });
    expect(template.metadata.labels).toMatchObject(objects['PodDisruptionBudget/holdfast'].spec.selector.matchLabels);
    expect(Object.keys(objects)).toContain('StatefulSet/holdfast-temporal');
    expect(Object.keys(objects).join()).not.toMatch(
      /ServiceMonitor|PrometheusRule|NetworkPolicy|delete-protection|paused|dashboard|allocator/,
    );
    expect(JSON.stringify(objects['ClusterRole/holdfast'])).not.toContain('pods/exec');
    expect(Object.keys(objects).join()).not.toMatch(/exec/);
  });

  test('replicas that may not share a node make room for their successors', async () => {
    const podAntiAffinity = {
      requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'kubernetes.io/hostname' }],
    };
    const { strategy } = (await renderChart(cluster, { affinity: { podAntiAffinity } }))['Deployment/holdfast'].spec;
    expect(strategy.rollingUpdate.maxUnavailable).toBe(1);
  });

  test('a stronger setting keeps every protection of the default', async () => {
    const base = { crds: { install: false } };
    const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [] };
    const [usual, strong] = await Promise.all([
      renderChart(cluster, base),
      renderChart(cluster, { ...base, admission: { enabled: true }, affinity: { nodeAffinity } }),
    ]);
    const webhooks = 'ValidatingWebhookConfiguration/holdfast';
    expect(usual[webhooks].webhooks).toHaveLength(5);
    expect(strong[webhooks].webhooks).toEqual(expect.arrayContaining(usual[webhooks].webhooks));
    // The Job's name depends on the values.
    expect(Object.keys(usual).filter((key) => !(key in strong || key.startsWith('Job/')))).toEqual([]);
    const affinityOf = (objects: typeof usual) => objects['Deployment/holdfast'].spec.template.spec.affinity;
    expect(affinityOf(strong)).toEqual({ ...affinityOf(usual), nodeAffinity });
  });

  test('an address turns the trial Temporal off, and crds.install the CRDs', async () => {
    const values = {
      temporal: { address: 'temporal:7233' },
      crds: { install: false },
      networkPolicy: { enabled: true },
    };
    expect(Object.keys(await renderChart(cluster, values)).join()).not.toMatch(/temporal|CustomResourceDefinition/);
  });

  test('CRDs, RBAC and policies equal those of holdfast install', async () => {
    const objects = await renderChart(cluster, {
      hooks: { providers: ['job'] },
      hookKinds: HOOK_KINDS,
      deleteProtection: true,
      execHooks: { enabled: true },
      deployments: { mode: 'opt-in', nativeControllerUsers: ['a "quoted" name', 'system:other'] },
    });
    const flags = [`--hook-kinds=${HOOK_KINDS}`, '--delete-protection', '--exec-hooks', '--job-hooks'];
    flags.push('--deployments=opt-in', '--native-controller-users=a "quoted" name,system:other');
    const documents = parseAllDocuments(await cluster.holdfast('install', '--dry-run', ...flags));
    const wanted = documents.map((document) => document.toJS()).filter(({ kind }) => kind !== 'Namespace');
    expect(wanted.length).toBeGreaterThan(10);
    for (const object of wanted) expect(objects[`${object.kind}/${object.metadata.name}`]).toMatchObject(object);
    expect(objects['Deployment/holdfast'].spec.template.spec.containers[0].args).toEqual(
      expect.arrayContaining([flags[0], '--exec-hooks']),
    );
  });

  test('userRoles: false omits the roles for users', async () => {
    const objects = await renderChart(cluster, { userRoles: false });
    expect(Object.keys(objects).join()).not.toMatch(/holdfast-(view|edit|admin|hook-author)\b/);
    expect(objects).toHaveProperty(['ClusterRole/holdfast-release-member']);
  });

  test('hookSecrets: false removes only the permission to read Secrets', async () => {
    const { rules } = (await renderChart(cluster, { hookSecrets: false, agonesSdk: { enabled: false } }))[
      'ClusterRole/holdfast'
    ];
    expect(JSON.stringify(rules)).not.toContain('secrets');
    expect(rules).toHaveLength(RULES.length - 1);
  });

  test("the admission server queries games under the controller's rules for providers and Secrets", async () => {
    const render = (values: object) => renderChart(cluster, { admission: { enabled: true }, ...values });
    const [open, closed] = await Promise.all([
      render({}),
      render({ hookSecrets: false, hooks: { providers: ['web'] } }),
    ]);
    const readsSecrets = { apiGroups: [''], resources: ['secrets'], verbs: ['get'] };
    expect(open['ClusterRole/holdfast-admission'].rules).toContainEqual(readsSecrets);
    expect(closed['ClusterRole/holdfast-admission'].rules).not.toContainEqual(readsSecrets);
    expect(closed['Deployment/holdfast-admission'].spec.template.spec.containers[0].args).toContain(
      '--hook-providers=web',
    );
  });

  test('the ServiceMonitor selects the metrics Service, and Prometheus accepts every alert expression', async () => {
    const on = { enabled: true, labels: { release: 'monitoring' } };
    const objects = await renderChart(cluster, { serviceMonitor: on, prometheusRule: on, metricsMode: 'small' });
    expect(objects['Deployment/holdfast'].spec.template.spec.containers[0].args).toContain('--metrics-mode=small');
    const { selector, endpoints } = objects['ServiceMonitor/holdfast'].spec;
    expect(objects['Service/holdfast-metrics']).toMatchObject({
      metadata: { labels: selector.matchLabels },
      spec: { ports: [{ name: endpoints[0].port }] },
    });
    const spec = parse(readFileSync(join(CHART, 'alerts.yaml'), 'utf8'));
    expect(objects['PrometheusRule/holdfast']).toMatchObject({ metadata: { labels: on.labels }, spec });
    for (const { alert, expr } of spec.groups[0].rules) {
      const response = await fetch(`${stack.env.PROMETHEUS_URL}/api/v1/query?query=${encodeURIComponent(expr)}`);
      expect(await response.json(), alert).toMatchObject({ status: 'success' });
    }
  });

  test('the values in the installation guide are valid', async () => {
    const blocks = [...readFileSync(join(ROOT, 'docs/installing.md'), 'utf8').matchAll(/```yaml\n(.*?)```/gs)];
    expect(blocks).not.toEqual([]);
    for (const [, text = ''] of blocks) {
      const { containers } = (await renderChart(cluster, parse(text)))['Deployment/holdfast'].spec.template.spec;
      expect(containers[0].env).toContainEqual({ name: 'TEMPORAL_TLS', value: 'true' });
    }
  });

  test("the dashboard's guide gives a pod without a token that only the proxy reaches, and the API server accepts it", async () => {
    const [, text = ''] = /```yaml\n(.*?)```/s.exec(readFileSync(join(ROOT, 'docs/guides/dashboard.md'), 'utf8'))!;
    const values = parse(text);
    const objects = await renderChart(cluster, values, '--namespace=default');
    const { metadata, spec } = objects['Deployment/holdfast-dashboard'].spec.template;
    expect(spec).toMatchObject({
      automountServiceAccountToken: false,
      containers: [{ args: expect.arrayContaining(['dashboard', '--public-url=https://holdfast.example.com']) }],
    });
    expect(objects['NetworkPolicy/holdfast-dashboard'].spec).toMatchObject({
      podSelector: { matchLabels: metadata.labels },
      ingress: [{ from: values.networkPolicy.dashboardFrom }],
    });
    const items = Object.values(objects).filter((object) => object.metadata.name === 'holdfast-dashboard');
    expect(items.map(({ kind }) => kind).sort()).toEqual(['Deployment', 'NetworkPolicy', 'Service']);
    await cluster.exec('kubectl', ['create', '--dry-run=server', '-f', '-'], { apiVersion: 'v1', kind: 'List', items });
  });

  test.each([
    ['none', []],
    ['opt-in', ['holdfast-replica-sets', 'holdfast-keep-canary-steps']],
    ['replace', ['holdfast-keep-canary-steps']],
  ])('the policies for Deployments in the mode %s', async (mode, want) => {
    const objects = await renderChart(cluster, { deployments: { mode }, crds: { install: false } });
    const names = ['holdfast-replica-sets', 'holdfast-keep-canary-steps'];
    expect(names.filter((name) => `ValidatingAdmissionPolicyBinding/${name}` in objects)).toEqual(want);
  });

  const IDS = { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 };
  const OPENSHIFT = ['--api-versions=security.openshift.io/v1'];
  test.each([
    ['by default', {}, [], IDS],
    ['on OpenShift', {}, OPENSHIFT, {}],
    ['on OpenShift, if one is chosen', { runAsUser: 7 }, OPENSHIFT, { ...IDS, runAsUser: 7 }],
    ['if they are null', { runAsUser: null, runAsGroup: null, fsGroup: null }, [], {}],
  ])('the IDs of all pods %s', async (_, podSecurityContext, flags, ids) => {
    const dashboard = { enabled: true, publicUrl: 'https://holdfast.example.com' };
    const values = { podSecurityContext, dashboard, argoCd: { namespace: 'argocd' }, crds: { install: false } };
    const objects = Object.values(await renderChart(cluster, values, ...flags));
    const contexts = objects.flatMap(({ spec }) => (spec?.template ? [spec.template.spec.securityContext] : []));
    expect(contexts.length).toBeGreaterThanOrEqual(6);
    for (const context of contexts)
      expect(context).toEqual({ runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' }, ...ids });
  });

  const ARGO_CD = ['--api-versions=argoproj.io/v1alpha1/Application'];
  test.each([
    ['does not run without Argo CD', {}, [], []],
    [
      'runs where Argo CD is found',
      {},
      ARGO_CD,
      ['ClusterRole', 'ClusterRoleBinding', '--all-namespaces', '--only-holdfast'],
    ],
    [
      'covers all Deployments if asked',
      { argoCd: { watcher: true } },
      [],
      ['ClusterRole', 'ClusterRoleBinding', '--all-namespaces'],
    ],
    ['keeps to one namespace', { argoCd: { namespace: 'cd' } }, ARGO_CD, ['Role', 'RoleBinding', '--namespace=cd']],
    ['can be turned off', { argoCd: { watcher: false } }, ARGO_CD, []],
    ['does not run unasked for some namespaces', { namespaces: ['games'] }, ARGO_CD, []],
  ])('the Argo CD watcher %s', async (_, values, flags, expected) => {
    const objects = Object.values(await renderChart(cluster, { ...values, crds: { install: false } }, ...flags));
    const own = objects.filter(({ metadata }) => metadata.name === 'holdfast-argocd-watcher');
    const roles = own.map(({ kind }) => kind).filter((kind) => kind.includes('Role'));
    expect([...roles, ...own.flatMap(({ spec }) => spec?.template?.spec.containers[0].args.slice(1) ?? [])]).toEqual(
      expected,
    );
  });

  test.each(WITH_EVERY_POD)('allPods reaches every pod and container, and overrides nothing (%#)', async (values) => {
    const labels = { ...ALL_PODS.labels, 'app.kubernetes.io/component': 'other' };
    const objects = await renderChart(cluster, { ...values, allPods: { ...ALL_PODS, labels } });
    const workloads = Object.values(objects).filter(({ spec }) => spec?.template);
    expect(workloads.length).toBeGreaterThanOrEqual(7);
    for (const { metadata, spec } of workloads) {
      const { containers, initContainers = [] } = spec.template.spec;
      expect(spec.template.metadata, metadata.name).toMatchObject({
        labels: { ...ALL_PODS.labels, ...spec.selector?.matchLabels },
        annotations: ALL_PODS.annotations,
      });
      for (const { name, resources } of [...initContainers, ...containers])
        expect(resources, `${metadata.name}/${name}`).toMatchObject({
          requests: { cpu: expect.any(String), memory: expect.any(String) },
          limits: { cpu: ALL_PODS.limits.cpu, memory: expect.any(String) },
        });
    }
    expect(objects['Deployment/holdfast'].spec.template.spec.containers[0].resources.limits.memory).toBe('4Gi');
  });

  test('allPods.minRequests raises only what is below it', async () => {
    const values = { ...WITH_EVERY_POD[0], allPods: { minRequests: { cpu: 0.05, memory: '0.125Gi' } } };
    const objects = await renderChart(cluster, values);
    const resourcesOf = (key: string, index = 0) => objects[key].spec.template.spec.containers[index].resources;
    const requests = { cpu: 0.05, memory: '0.125Gi' };
    expect(resourcesOf('StatefulSet/holdfast-temporal', 1)).toEqual({ requests });
    expect(resourcesOf('DaemonSet/holdfast-node-agent')).toEqual({ requests, limits: { memory: '0.125Gi' } });
    expect(resourcesOf('Deployment/holdfast').requests).toEqual({ cpu: '250m', memory: '384Mi' });
  });

  test('escapes strings from values', async () => {
    const text = 'a: "b" #{{ c }}\n- d';
    const values = { extraArgs: [text], podAnnotations: { text }, temporal: { namespace: text } };
    const { metadata, spec } = (await renderChart(cluster, values))['Deployment/holdfast'].spec.template;
    expect([metadata.annotations.text, spec.containers[0].args.at(-1)]).toEqual([text, text]);
    expect(spec.containers[0].env).toContainEqual({ name: 'TEMPORAL_NAMESPACE', value: text });
  });

  test.each([
    [{ image: {} }, 'image.repository is required'],
    [{ replica: 3 }, "'replica' not allowed"],
    [{ allPods: { limits: { memory: '1 GB' } } }, '/allPods/limits/memory'],
    [{ replicas: -1 }, '/replicas'],
    [{ temporal: { address: 'https://temporal' } }, '/temporal/address'],
    [{ temporal: { apiKey: { secretName: 'key' } } }, 'need temporal.address'],
    [{ temporal: { address: 'temporal:7233', postgres: { secretName: 'db' } } }, 'not both'],
    [{ hooks: { providers: ['exec'] } }, '/hooks/providers/0'],
    [{ hookKinds: ['deployments'] }, '/hookKinds/0'],
    [{ hookKinds: ['secrets.v1=Secret'] }, 'hookKinds may not include Secrets'],
    [{ dashboard: { enabled: true } }, 'dashboard.publicUrl is required'],
    [{ dashboard: { publicUrl: 'https://example.com/?holdfast' } }, '/dashboard/publicUrl'],
    [{ allocator: { tls: { extraHosts: ['example.com:443'] } } }, '/allocator/tls/extraHosts/0'],
    [{ admission: { port: 443 } }, '/admission/port'],
    [{ admission: { port: 10_251 } }, 'admission.port may not be 10251'],
    [{ admission: { port: 10_250, hostNetwork: true } }, 'the kubelet or kube-proxy has 10250'],
    [
      { admission: { hostNetwork: true }, networkPolicy: { enabled: true, admissionFrom: [{ podSelector: {} }] } },
      'networkPolicy.admissionFrom has no effect',
    ],
    [{ vm: { kubeletDirectory: 'kubelet' } }, '/vm/kubeletDirectory'],
  ])('%j is rejected', async (values, message) => {
    await expect(renderChart(cluster, values, '--kube-version=1.30.4-eks-1')).rejects.toThrow(message);
  });

  test('Kubernetes 1.29 is rejected', async () => {
    await expect(renderChart(cluster, {}, '--kube-version=1.29.4-eks-1')).rejects.toThrow('>=1.30.0-0');
  });
});

if (IS_FULL)
  describe('a release', () => {
    const upgrade = (chart: string, values: object, ...flags: string[]) =>
      cluster.helm(['upgrade', '--install', 'holdfast', chart, NAMESPACE, ...flags], { image: IMAGE, ...values });

    test('takes over from holdfast install, and its notes list the production requirements', async () => {
      await cluster.holdfast('install', '--no-temporal');
      await cluster.apply(gameDeployment('arena', 'game:1'));
      const notes = await upgrade(
        CHART,
        { networkPolicy: { enabled: true } },
        '--take-ownership',
        '--server-side=false',
      );
      expect(notes).toContain('Production needs');
      expect((await cluster.get('networkpolicies', NAMESPACE)).items).toHaveLength(3);
    });

    test('its notes ask for the watcher only where it finds Argo CD and does not start one', async ({
      onTestFinished,
    }) => {
      const warns = async (values: object) =>
        (await upgrade(CHART, values, '--reuse-values', '--dry-run=server')).includes('argoCd.namespace is not set');
      const namespaces = ['default'];
      expect(await warns({ namespaces })).toBe(false);
      const name = 'applications.argoproj.io';
      const schema = { openAPIV3Schema: { type: 'object' } };
      await cluster.apply({
        apiVersion: 'apiextensions.k8s.io/v1',
        kind: 'CustomResourceDefinition',
        metadata: { name },
        spec: {
          group: 'argoproj.io',
          scope: 'Namespaced',
          names: { kind: 'Application', plural: 'applications' },
          versions: [{ name: 'v1alpha1', served: true, storage: true, schema }],
        },
      });
      onTestFinished(async () => void (await cluster.kubectl('delete', `crd/${name}`)));
      await cluster.kubectl('wait', `crd/${name}`, '--for=condition=Established');
      expect(await warns({})).toBe(false);
      expect(await warns({ namespaces })).toBe(true);
      expect(await warns({ namespaces, argoCd: { namespace: 'default' } })).toBe(false);
    });

    test("on the nodes' network, it needs the Pod Security level privileged", async () => {
      const enforce = (level: string) =>
        cluster.kubectl('label', '--overwrite', 'ns/holdfast-system', `pod-security.kubernetes.io/enforce=${level}`);
      const values = { admission: { hostNetwork: true } };
      await enforce('baseline');
      await expect(upgrade(CHART, values)).rejects.toThrow('forbidden by the Pod Security level baseline');
      await enforce('privileged');
    });

    const TAINT = { key: 'role', value: 'system', effect: 'NoSchedule' };
    const CORDONED = {
      unschedulable: true,
      taints: [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }],
    };
    // Each case upgrades the release of the one before.
    test.each([
      ['is cordoned from the start', 1, CORDONED, 'linux', {}],
      ['is only avoided', 2, { taints: [{ ...TAINT, effect: 'PreferNoSchedule' }] }, 'linux', {}],
      ['is cordoned later', 2, CORDONED, 'linux', {}],
      ['is tainted', 1, { taints: [TAINT] }, 'linux', {}],
      ['is tolerated', 2, { taints: [TAINT] }, 'linux', { tolerations: [{ key: 'role', value: 'system' }] }],
      ['has another taint', 1, { taints: [TAINT] }, 'linux', { tolerations: [{ key: 'gpu', operator: 'Exists' }] }],
      ['is not selected', 1, {}, 'windows', {}],
      ['is not wanted', 1, {}, 'linux', { replicas: 1 }],
    ])('if the second node %s, the admission server has %i replicas', async (_, replicas, spec, os, values) => {
      for (const [name, own, label] of [
        ['first', {}, 'linux'],
        ['second', spec, os],
      ] as const) {
        await cluster.apply({
          apiVersion: 'v1',
          kind: 'Node',
          metadata: { name, labels: { 'kubernetes.io/os': label } },
        });
        // The API server taints a new node as not ready.
        const patch = JSON.stringify({ spec: { taints: null, unschedulable: null, ...own } });
        await cluster.kubectl('patch', 'node', name, '--type=merge', `--patch=${patch}`);
      }
      await upgrade(CHART, { admission: { hostNetwork: true }, ...values });
      expect((await cluster.get('deployment/holdfast-admission', NAMESPACE)).spec.replicas).toBe(replicas);
    });

    test("passes a larger size of the trial's volume to the controller, which may enlarge the claim", async () => {
      await upgrade(CHART, { trialTemporal: { storage: { size: '20Gi' } } });
      const [{ env }] = (await cluster.get('deployment/holdfast', NAMESPACE)).spec.template.spec.containers;
      expect(env).toContainEqual({ name: 'HOLDFAST_TRIAL_VOLUME_SIZE', value: '20Gi' });
    });

    test('upgrades the CRDs', async () => {
      const next = join(stack.dir, 'next-chart');
      cpSync(CHART, next, { recursive: true });
      const crds = join(next, 'generated/crds.yaml');
      writeFileSync(crds, readFileSync(crds, 'utf8').replaceAll('Desired number of pods', 'NEXT VERSION'));
      await upgrade(next, { temporal: { address: 'temporal:7233', tls: { ca: { secretName: 'ca' } } } });
      expect(JSON.stringify(await cluster.get('crd/gamedeployments.tkex.tencent.com'))).toContain('NEXT VERSION');
    });

    test('refuses an upgrade that would leave the CRDs behind', async () => {
      const next = join(stack.dir, 'later-chart');
      cpSync(CHART, next, { recursive: true });
      const file = join(next, 'Chart.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace(/^appVersion: .*/m, 'appVersion: 99.0.0'));
      await expect(upgrade(next, { crds: { install: false } }, '--reuse-values')).rejects.toThrow(
        /the installed CRDs are those of [\d.]+: upgrade them to 99.0.0 first/,
      );
    });

    test('does not fall back to the trial Temporal when an upgrade omits the address', async () => {
      await expect(upgrade(CHART, {})).rejects.toThrow('this release uses the Temporal at temporal:7233');
    });

    test('is the only one in its cluster', async () => {
      const values = { image: IMAGE, crds: { install: false } };
      await expect(cluster.helm(['install', 'second', CHART], values)).rejects.toThrow(
        /ClusterRole "holdfast.* exists/,
      );
    });

    test('leaves CRDs, workloads and the policies of Deployments and host ports when it is uninstalled, and can be installed again', async () => {
      const optIn = { deployments: { mode: 'opt-in' } };
      await upgrade(CHART, optIn, '--reuse-values');
      const before = await cluster.get('gamedeployment/arena');
      await cluster.helm(['uninstall', '--no-hooks', 'holdfast', NAMESPACE]);
      expect((await cluster.get('deployments', NAMESPACE)).items).toEqual([]);
      expect((await cluster.get('crds')).items).toHaveLength(15);
      for (const kind of ['validatingadmissionpolicies', 'validatingadmissionpolicybindings'])
        expect((await cluster.get(kind)).items).toMatchObject([
          ...['', '-namespaces', '-workloads'].map((suffix) => ({ metadata: { name: `holdfast-baseline${suffix}` } })),
          { metadata: { name: 'holdfast-replica-sets' } },
        ]);
      await upgrade(CHART, optIn);
      expect(await cluster.get('gamedeployment/arena')).toEqual(before);
    });
  });
