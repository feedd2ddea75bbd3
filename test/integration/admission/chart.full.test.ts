/** The chart's admission values and certificates. */

import { X509Certificate } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { findCertificateFault } from '../../../apps/client/doctor/certificate.ts';
import { EVICTION_WEBHOOK_TIMEOUT_MS } from '../../../core/admission/doctor-probe.ts';
import { INSTANCE_ID_LABEL, POD_NAME_LABEL } from '../../../core/well-known-keys.ts';
import { EVICTION_WEBHOOK, GUARD_LABEL } from '../../../crds/api.ts';
import type { Webhook } from '../../../crds/kubernetes.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { repairCertificate } from '../../../workers/admission/repair-certificate.ts';
import { readAdmissionProcessConfig } from '../../../workers/config.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { IMAGE, renderChart } from '../install/render-chart.ts';

const WEBHOOKS = 'ValidatingWebhookConfiguration/holdfast';
const NO_CRDS = { crds: { install: false } };

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startDevstack({ components: ['kube-apiserver'] });
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

const render = (admission: object, values = {}) =>
  renderChart(cluster, { admission: { enabled: true, ...admission }, ...NO_CRDS, ...values });

test('can be enabled on a release that predates the values, and keeps its certificate on upgrades', async () => {
  const older = join(stack.dir, 'older-chart');
  cpSync(join(ROOT, 'deploy/chart'), older, { recursive: true });
  const values = parse(readFileSync(join(older, 'values.yaml'), 'utf8'));
  for (const key of ['admission', 'hooks', 'execHooks', 'busyboxImage']) delete values[key];
  writeFileSync(join(older, 'values.yaml'), stringify(values));
  await cluster.helm(['install', 'holdfast', older], { image: IMAGE, ...NO_CRDS });
  const upgrade = (set: string) =>
    cluster.helm(['upgrade', 'holdfast', 'deploy/chart', '--reuse-values', '--set', set]);

  await upgrade('logLevel=warn');
  expect((await cluster.get(WEBHOOKS)).webhooks).toHaveLength(5);
  await upgrade('admission.enabled=true');
  const { data } = await cluster.get('secret/holdfast-admission');
  const read = (key: string) => new X509Certificate(Buffer.from(data[key], 'base64'));
  expect(read('tls.crt').subjectAltName).toBe('DNS:holdfast-admission.default.svc');
  expect(read('tls.crt').verify(read('ca.crt').publicKey)).toBe(true);

  await upgrade('logLevel=debug');
  expect((await cluster.get('secret/holdfast-admission')).data).toEqual(data);
  const webhook = { failurePolicy: 'Ignore', clientConfig: { caBundle: data['ca.crt'] } };
  const lock = { ...webhook, failurePolicy: 'Fail' };
  expect((await cluster.get(WEBHOOKS)).webhooks).toMatchObject([lock, lock, lock, webhook, webhook, webhook]);
});

test('the controller replaces a lost Secret or caBundle without a gap, and Helm can still roll back', async () => {
  await cluster.helm(['upgrade', '--install', 'holdfast', 'deploy/chart'], {
    image: IMAGE,
    ...NO_CRDS,
  });
  const client = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, env: {}, userAgent: 'test' });
  onTestFinished(() => client.close());
  const repair = (minutes = 0, name = 'holdfast-admission') => {
    const ports = { client, log: { warn: () => {} }, nowMs: () => Date.now() + minutes * 60_000 };
    return repairCertificate(ports as never, { namespace: 'default', name });
  };
  const readSecret = async () => (await cluster.get('secret/holdfast-admission')).data;
  async function readTrust(...secrets: Record<string, string>[]) {
    const { webhooks } = await cluster.get(WEBHOOKS);
    const bundles = new Set<string>(webhooks.map(({ clientConfig }: Webhook) => atob(clientConfig.caBundle ?? '')));
    expect(bundles.size).toBe(1);
    const peer = { caBundle: [...bundles][0]!, host: 'holdfast-admission.default.svc' };
    return secrets.map((data) => !findCertificateFault({ ...peer, chain: atob(data['tls.crt']!) }, Date.now()));
  }

  const first = await readSecret();
  await cluster.kubectl('delete', 'secret/holdfast-admission');
  await Promise.all([repair(), repair(), repair(0, 'no-longer-used')]);
  await repair();
  const second = await readSecret();
  expect(await cluster.kubectl('get', 'secrets')).not.toContain('no-longer-used');
  expect(await readTrust(first, second)).toEqual([true, true]);
  await repair(11);
  expect(await readTrust(first, second)).toEqual([false, true]);

  await cluster.kubectl(
    'patch',
    WEBHOOKS,
    '--type=json',
    '--patch=[{"op":"remove","path":"/webhooks/0/clientConfig/caBundle"}]',
  );
  await repair(11);
  expect(await readTrust(second)).toEqual([true]);

  await cluster.helm(['upgrade', 'holdfast', 'deploy/chart', '--reuse-values']);
  expect(await readSecret()).toEqual(second);
  await cluster.helm(['rollback', 'holdfast']);
  expect(await readTrust(await readSecret(), first)).toEqual([true, true]);
});

test.each([true, false])(
  'with admission.enabled=%s, removals fail closed, whatever failurePolicy is stored',
  async (enabled) => {
    const podRemoval = { exemptUsers: ['ana'], disruptionBudget: enabled };
    const objects = await render({ enabled, failurePolicy: 'Ignore', hookTemplates: { enabled: false }, podRemoval });
    const rules = [{ resources: ['pods/eviction'] }];
    expect(objects[WEBHOOKS].webhooks).toMatchObject([
      { name: 'pod-deletion.holdfast.dev', failurePolicy: 'Fail', rules: [{ resources: ['pods'] }] },
      { name: 'unlabeled-pod-deletion.holdfast.dev', failurePolicy: 'Fail' },
      { name: EVICTION_WEBHOOK, failurePolicy: 'Fail', timeoutSeconds: EVICTION_WEBHOOK_TIMEOUT_MS / 1000 },
      { name: 'other-pod-eviction.holdfast.dev', failurePolicy: 'Ignore', rules },
      { name: 'leave-budget.holdfast.dev', failurePolicy: 'Ignore', rules },
      { name: 'last-replica.holdfast.dev', failurePolicy: 'Ignore', rules },
    ]);
    const { args } = objects['Deployment/holdfast-admission'].spec.template.spec.containers[0];
    expect(args.includes('--admission-trust-requests')).toBe(enabled);
    expect(objects['Deployment/holdfast'].spec.template.spec.containers[0].env).toEqual(
      expect.arrayContaining([
        { name: 'HOLDFAST_WEBHOOKS', value: 'true' },
        { name: 'HOLDFAST_DISRUPTION_BUDGET', value: String(enabled) },
      ]),
    );
  },
);

test('without admission.podRemoval, there is no admission server', async () => {
  const objects = await render(
    { enabled: false, podRemoval: { enabled: false } },
    { networkPolicy: { enabled: true } },
  );
  expect(Object.keys(objects).join()).not.toMatch(/holdfast-admission|Webhook/);
});

test.each([
  ['podRemoval', ['hook-templates']],
  ['hookTemplates', [...Array(4).fill('pod-removal'), 'last-replica']],
])('turning %s off leaves %j', async (off, plugins) => {
  const objects = await render({ [off]: { enabled: false } });
  const webhooks = plugins.map((plugin) => ({ clientConfig: { service: { path: `/${plugin}` } } }));
  expect(objects[WEBHOOKS].webhooks).toMatchObject(webhooks);
  const { args, ports, volumeMounts } = objects['Deployment/holdfast-admission'].spec.template.spec.containers[0];
  const flags = Object.fromEntries(args.map((arg: string) => arg.slice(2).split('=')));
  expect(readAdmissionProcessConfig(flags, {}).admission).toMatchObject({
    plugins: [...new Set(plugins)],
    listen: { port: ports[1].containerPort },
    certDir: volumeMounts[0].mountPath,
  });
});

test('leaves the Secret and the CA to cert-manager, and opens the port in the NetworkPolicy', async () => {
  const from = [{ ipBlock: { cidr: '10.0.0.0/28' } }];
  const temporal = { address: 'temporal:7233', tls: { ca: { secretName: 'ca' } } };
  const tls = { secretName: 'own', certManagerCertificate: 'serving' };
  const objects = await render({ tls }, { temporal, networkPolicy: { enabled: true, admissionFrom: from } });
  expect(JSON.stringify(objects)).not.toMatch(/caBundle|Secret\//);
  expect(objects[WEBHOOKS].metadata.annotations).toEqual({
    'admissions.enforcer/disabled': 'true',
    'cert-manager.io/inject-ca-from': 'holdfast-system/serving',
    'holdfast.dev/rules': 'by-the-leader',
  });
  expect(objects['ClusterRole/holdfast-protection'].rules).toContainEqual(
    expect.objectContaining({ resources: ['validatingwebhookconfigurations'], resourceNames: ['holdfast'] }),
  );
  const { volumes } = objects['Deployment/holdfast-admission'].spec.template.spec;
  expect(volumes).toMatchObject([{ secret: { secretName: 'own' } }]);
  expect(objects['Deployment/holdfast'].spec.template.spec.volumes).toMatchObject([{ name: 'temporal-tls' }]);
  expect(objects['NetworkPolicy/holdfast-admission'].spec.ingress[1]).toMatchObject({ ports: [{ port: 10250 }], from });
});

test.each([
  [{ tls: { secretName: 'own' } }, 'needs exactly one of'],
  [{ tls: { certManagerCertificate: 'serving' } }, 'need admission.tls.secretName'],
  [{ tls: { secretName: 'own', caBundle: 'LS0t' } }, '/admission/tls/caBundle'],
  [{ podRemoval: { resultSeconds: 5 } }, '/admission/podRemoval/resultSeconds'],
])('%j is rejected', async (values, message) => {
  await expect(render(values)).rejects.toThrow(message);
});

test("lets the controller and the admission server query game pods, within the hooks' address rules", async () => {
  const egress = [{ ports: [{ port: 443 }] }];
  const extraArgs = ['--hook-allow', '127.0.0.0/8', '--log-level=debug', '--hook-deny=127.0.0.9'];
  const objects = await render({}, { extraArgs, networkPolicy: { enabled: true, egress } });
  const games = [INSTANCE_ID_LABEL, POD_NAME_LABEL, GUARD_LABEL].map((key) => ({
    to: [{ namespaceSelector: {}, podSelector: { matchExpressions: [{ key, operator: 'Exists' }] } }],
  }));
  expect(objects['NetworkPolicy/holdfast-admission'].spec.egress).toEqual([...egress, ...games]);
  expect(objects['NetworkPolicy/holdfast'].spec.egress).toMatchObject([
    ...egress,
    ...games,
    { ports: [{ port: 7233 }] },
  ]);
  expect(objects['Deployment/holdfast-admission'].spec.template.spec.containers[0].args.slice(-3)).toEqual([
    '--hook-deny-endpoints=temporal,*:7233,*:7243',
    '--hook-allow=127.0.0.0/8',
    '--hook-deny=127.0.0.9',
  ]);
});
