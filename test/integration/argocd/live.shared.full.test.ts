/** Argo CD's scripts on live Deployments and Commands, with the permissions that the guide gives Argo CD's account. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { STEPS, startCanary } from '../deployment/canaries.ts';
import { observe } from '../deployment/fixture.ts';
import { gameDeployment } from '../workers/installation.ts';
import { ARGO_CD_USER, getHealth, listEnabledActions, runAction } from './argocd.ts';

describe('Argo CD', () => {
  const cluster = useSharedOperator('deployments,replicasets,hookruns');

  beforeAll(async () => {
    const guide = readFileSync(join(ROOT, 'docs/guides/argo-cd.md'), 'utf8');
    const [, rbac = ''] = /```yaml\n(apiVersion: rbac.*?)```/s.exec(guide) ?? [];
    for (const document of parseAllDocuments(rbac)) await cluster.apply(document.toJS());
  });

  const waitForHealth = (object: string, expected: string) =>
    eventually(`${object} is ${expected}`, async () => getHealth(await cluster.get(object)), {
      until: ([health]) => health?.status === expected,
    });

  async function click(target: string, action: string) {
    const object = await cluster.get(target);
    expect(await listEnabledActions(object)).toContain(action);
    const [created] = await runAction(object, action);
    const args = ['create', '-f', '-', '-o', 'name', `--as=${ARGO_CD_USER}`];
    await waitForHealth((await cluster.exec('kubectl', args, created?.resource)).trim(), 'Healthy');
  }

  test.concurrent('the output patches a ConfigMap, and keeps its other keys', async () => {
    await cluster.kubectl('create', 'configmap', 'argocd-cm', '--from-literal=other=kept');
    const patch = await cluster.holdfast('argocd-config');
    await cluster.kubectl('patch', 'configmap/argocd-cm', '--patch', patch);
    expect((await cluster.get('configmap/argocd-cm')).data).toEqual({ other: 'kept', ...parse(patch).data });
  });

  test.concurrent('judges an ordinary Deployment', async () => {
    const app = observe(cluster.cluster, 'ordinary', cluster.namespace);
    await cluster.apply(aDeployment('ordinary', 'web:1', { replicas: 2 }));
    await app.hasHealth('Healthy');
    await app.patch({ spec: { progressDeadlineSeconds: 3 } });
    await cluster.setImage('deployment/ordinary', 'web:404');
    await app.hasHealth('Degraded');
  });

  test.concurrent('runs the canary of a Deployment', async () => {
    const app = await startCanary(cluster, 'canary', { steps: STEPS }, { replicas: 5 });
    await app.hasHealth('Suspended');
    await click('deployment/canary', 'holdfast-abort');
    await app.hasHealth('Degraded');
    await click('deployment/canary', 'holdfast-retry');
    await app.hasHealth('Suspended');
    await click('deployment/canary', 'holdfast-promote');
    await app.hasHealth('Healthy');
    await app.hasPods('web:2=5/5');
  });

  test.concurrent('resumes a GameDeployment', async () => {
    await cluster.apply(gameDeployment('lobby', 'game:1'));
    await waitForHealth('gd/lobby', 'Healthy');
    await cluster.apply(gameDeployment('lobby', 'game:2', { canary: { steps: [{ partition: 2 }, { pause: {} }] } }));
    await waitForHealth('gd/lobby', 'Suspended');
    await click('gd/lobby', 'holdfast-resume');
    await waitForHealth('gd/lobby', 'Healthy');
  });
});
