/** `helm template | kubectl apply`. No controller runs, so each Job stays, as it does within its TTL. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { findCertificateFault } from '../../../apps/client/doctor/certificate.ts';
import { MESH_OPT_OUT } from '../../../core/pods/mesh.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { IMAGE, renderChart } from '../install/render-chart.ts';
import { runSetupPod } from '../install/setup-pod.ts';
import { listOf } from '../release/fixture.ts';

const NAMESPACE = 'holdfast-system';
const WEBHOOKS = 'ValidatingWebhookConfiguration/holdfast';

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  stack = await startDevstack({ components: ['kube-apiserver'] });
  cluster = commandsFor(stack.env);
  await cluster.kubectl('create', 'namespace', NAMESPACE);
});
afterAll(() => stack?.stop());

async function render(values: object = {}) {
  const objects = await renderChart(cluster, { admission: { enabled: true }, crds: { install: false }, ...values });
  const job = Object.values(objects).find(({ kind }) => kind === 'Job');
  return {
    job,
    apply: () => cluster.apply(listOf(Object.values(objects))),
    runJob: () => runSetupPod(stack, NAMESPACE, job.spec.template.spec),
  };
}

const readKept = async () => (await cluster.get('secret/holdfast-admission-kept', `--namespace=${NAMESPACE}`)).data;

async function expectTrusted(data: Record<string, string>, count: number) {
  expect(await readKept()).toEqual(data);
  const { webhooks } = await cluster.get(WEBHOOKS);
  expect(webhooks).toMatchObject(Array(count).fill({ clientConfig: { caBundle: data['ca.crt'] } }));
}

test('keeps the certificate when applied again, with a new image, and with a new webhook', async () => {
  const first = await render();
  await first.apply();
  await first.runJob();
  const issued = await readKept();
  const serving = {
    chain: atob(issued['tls.crt']),
    caBundle: atob(issued['ca.crt']),
    host: `holdfast-admission.${NAMESPACE}.svc`,
  };
  expect(findCertificateFault(serving, Date.now())).toBeUndefined();
  await (await render()).apply();
  await expectTrusted(issued, 6);

  const image = { ...IMAGE, tag: 'next' };
  await (await render({ image })).apply();
  await expectTrusted(issued, 6);

  const next = await render({ image, deployments: { mode: 'opt-in' } });
  await expect(next.runJob()).rejects.toThrow('has not been applied');
  expect(await next.apply()).toContain(`job.batch/${next.job.metadata.name} created`);
  await next.runJob();
  await expectTrusted(issued, 7);
});

test('takes over the certificate of an earlier installation', async () => {
  const data = { 'ca.crt': btoa('ca'), 'tls.crt': btoa('certificate'), 'tls.key': btoa('key') };
  await cluster.kubectl('delete', 'secret/holdfast-admission-kept', '--ignore-not-found', `--namespace=${NAMESPACE}`);
  const metadata = { name: 'holdfast-admission', namespace: NAMESPACE };
  await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata, data });
  const chart = await render();
  await chart.apply();
  await chart.runJob();
  await expectTrusted(data, 6);
});

test("the Job's pod gets no sidecar", async () => {
  const podLabels = { 'sidecar.istio.io/inject': 'true', team: 'games' };
  const { job } = await render({ podLabels, podAnnotations: { 'linkerd.io/inject': 'enabled', note: 'kept' } });
  expect(job.spec.template.metadata).toMatchObject({
    labels: { ...MESH_OPT_OUT.labels, team: 'games' },
    annotations: { ...MESH_OPT_OUT.annotations, note: 'kept' },
  });
});
