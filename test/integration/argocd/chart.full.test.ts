import { aroundAll, beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { findExpression } from '../../../core/protection/reach.ts';
import type { Webhook } from '../../../crds/kubernetes.ts';
import { ARGO_CD_PREREQUISITES } from '../../../tools/devstack/gitops/argo-cd.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { patchReach } from '../admission/fixture.ts';
import { readChartFiles } from '../install/chart-files.ts';
import { IMAGE } from '../install/render-chart.ts';
import { createApplication, type TestApplication } from './application.ts';
import { useArgoCd } from './fixture.ts';
import { runSetupJob } from './setup-job.ts';

const CHART_FILES = readChartFiles();

const TEMPORAL = { temporal: { address: 'temporal.example:7233' } };
const REPLACE = { deployments: { mode: 'replace' } };
const ADMISSION = { admission: { enabled: true } };

const WEBHOOKS = 'validatingwebhookconfiguration/holdfast';
const KEPT = 'holdfast-admission-kept';

describeWith(ARGO_CD_PREREQUISITES, 'the chart under Argo CD', () => {
  const cluster = {} as { stack: Devstack };
  aroundAll(async (runSuite) => {
    cluster.stack = await startDevstack({
      components: ['kube-controller-manager', 'kube-scheduler', 'kwok'],
      nodes: 2,
    });
    await runSuite().finally(() => cluster.stack.stop());
  });
  const argo = useArgoCd(cluster);
  let app: TestApplication;
  const commit = (values: object) =>
    app.commitFiles({ ...CHART_FILES, 'own.yaml': stringify({ image: IMAGE, ...values }) });
  let firstCertificate: Record<string, string>;
  const listWorkloads = async () => (await app.kubectl('get', 'deployments,statefulsets', '--output=name')).trim();
  beforeAll(async () => {
    const source = { path: '.', helm: { valueFiles: ['own.yaml'] } };
    app = await createApplication(argo, 'holdfast-system', { source, syncPolicy: { retry: { limit: 0 } } });
    const revision = await commit({ ...TEMPORAL, ...REPLACE });
    await runSetupJob(cluster.stack, app);
    firstCertificate = (await app.get(`secret/${KEPT}`)).data;
    await app.hasStatus({ sync: { status: 'Synced', revision }, operationState: { phase: 'Succeeded' } });
  });

  test('a new installation protects drains', async () => {
    const { webhooks } = await app.get(WEBHOOKS);
    expect(webhooks).toMatchObject(Array(5).fill({ clientConfig: { caBundle: firstCertificate['ca.crt'] } }));
  });

  test.each([
    ['temporal.address', REPLACE, 'temporal.address is empty'],
    ['deployments.mode', TEMPORAL, 'runs with deployments.mode=replace'],
  ])('a commit that drops %s is refused before anything changes', async (_, values, message) => {
    await app.hasSync(await commit(values), 'Failed', { message: expect.stringContaining(message) });
    expect(await listWorkloads()).toBe('deployment.apps/holdfast-admission\nstatefulset.apps/holdfast');
  });

  test('it is applied once the ConfigMap is deleted', async () => {
    await app.kubectl('delete', 'configmap/holdfast-settings');
    const revision = await commit({ ...TEMPORAL, argoCd: { namespace: 'argocd' } });
    await runSetupJob(cluster.stack, app);
    await app.isHealthyAt(revision);
    const names = ['holdfast', 'holdfast-admission', 'holdfast-argocd-watcher'];
    expect((await listWorkloads()).split('\n')).toEqual(names.map((name) => `deployment.apps/${name}`));
  });

  test('the admission server keeps its first certificate and the names of servers, also with a new webhook, and shows no drift', async () => {
    await app.kubectl('patch', WEBHOOKS, ...patchReach({ games: ['arena'] }));
    const revision = await commit({ ...TEMPORAL, ...ADMISSION, deployments: { mode: 'opt-in' } });
    await runSetupJob(cluster.stack, app);
    await app.isHealthyAt(revision);
    expect((await app.get(`secret/${KEPT}`)).data).toEqual(firstCertificate);
    const { volumes } = (await app.get('deployment/holdfast-admission')).spec.template.spec;
    expect(volumes).toMatchObject([{ secret: { secretName: KEPT } }]);
    const { webhooks } = await app.get(WEBHOOKS);
    expect(webhooks.filter((webhook: Webhook) => webhook.rules && findExpression(webhook))).toHaveLength(3);
    expect(webhooks).toMatchObject(Array(7).fill({ clientConfig: { caBundle: firstCertificate['ca.crt'] } }));
  });

  test('no other part of the chart shows drift', async () => {
    const vm = { enabled: true, agentImage: IMAGE, runtimeImage: IMAGE };
    const dashboard = { enabled: true, publicUrl: 'https://holdfast.example.com' };
    const flags = { deleteProtection: true, writePaused: true, networkPolicy: { enabled: true } };
    const values = { vm, dashboard, ...flags, deployments: { mode: 'opt-in' } };
    await app.hasSync(await commit(values), 'Failed');
    await app.kubectl('delete', 'configmap/holdfast-settings');
    const revision = await commit(values);
    await runSetupJob(cluster.stack, app);
    await app.hasSync(revision, 'Succeeded');
    await app.hasStatus({ sync: { status: 'Synced', revision } });
  });
});
