/** The chart from `helm template`, in the strictest namespace. It is the cluster's only installation. The tests depend on their order. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { startDevstack } from '../../../tools/devstack/stack.ts';
import { VM_PREREQUISITES } from '../../../tools/devstack/vm/operator.ts';
import { listOf } from '../../integration/release/fixture.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { type ChartFixture, SYSTEM } from '../chart.ts';
import { CHART_IMAGE_VALUES, publishChartImages } from '../images.ts';
import { STRICTEST_RULES, STRICTEST_VALUES } from './strictest.ts';

describeWith(VM_PREREQUISITES, 'the rendered chart in a strict namespace', () => {
  const cluster = {} as ChartFixture;

  async function apply(admission: object = {}) {
    const values = { ...CHART_IMAGE_VALUES, ...STRICTEST_VALUES, replicas: 1, admission };
    const text = await cluster.helm(['template', 'holdfast', 'deploy/chart', SYSTEM], values);
    const objects = parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
    await cluster.exec('kubectl', ['apply', '--server-side', '-f', '-'], listOf(objects));
    const job = `job/${objects.find(({ kind }) => kind === 'Job').metadata.name}`;
    const isComplete = async () => (await cluster.get(job, SYSTEM)).status.completionTime;
    await eventually('the setup Job is complete', isComplete);
    await cluster.kubectl('rollout', 'status', 'deployments,statefulsets', SYSTEM, '--timeout=10m');
  }
  async function expectHealthy() {
    const read = async () => JSON.parse((await cluster.tryHoldfast('doctor', '--output=json')).stdout).findings;
    const checks = ['webhook-call', 'controller', 'temporal-pods'];
    await expect
      .poll(read)
      .toEqual(expect.arrayContaining(checks.map((check) => expect.objectContaining({ check, status: 'ok' }))));
  }
  const listServers = async () =>
    (await cluster.get('pods', SYSTEM, '--selector=app.kubernetes.io/component=admission')).items;

  beforeAll(async () => {
    const stack = await startDevstack({ realNodes: 1, strict: true, components: [] });
    Object.assign(cluster, { stack }, commandsFor(stack.env));
    await Promise.all([publishChartImages(stack), stack.strict().configure('holdfast-system', STRICTEST_RULES)]);
  });
  afterAll(() => cluster.stack?.stop());
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => console.log(await cluster.kubectl('get', 'jobs,pods,events', SYSTEM))),
  );

  test('its Job ends, and the API server reaches the webhook past the proxy', async () => {
    await apply();
    await expectHealthy();
    const containers = [{ name: 'admission' }, { name: 'istio-proxy' }, { name: 'telemetry-agent' }];
    expect(await listServers()).toMatchObject(Array(2).fill({ spec: { containers } }));
  });

  test('the default port passes the firewall of a private control plane', async () => {
    await cluster.stack.strict().blockControlPlane(9443);
    await apply();
    await expectHealthy();
  });

  test("the node's network serves a control plane that reaches no pod, and can be updated on one node", async () => {
    for (const port of [10_250, 9600]) await cluster.stack.strict().blockControlPlane(port);
    await apply({ hostNetwork: true, port: 9600 });
    await cluster.kubectl('rollout', 'restart', 'deployment/holdfast-admission', SYSTEM);
    await cluster.kubectl('rollout', 'status', 'deployment/holdfast-admission', SYSTEM, '--timeout=10m');
    await expectHealthy();
    await expect.poll(listServers).toMatchObject([{ spec: { hostNetwork: true } }]);
  });
});
