/** An unmodified chart whose Deployment is annotated with kubectl, and upgraded by the real Helm. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { errorRateTemplate, serveErrorRates } from '../../support/error-rates.ts';
import type { SharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { PAUSE } from './canaries.ts';
import { imageOf, observe } from './fixture.ts';

const CHART = join(import.meta.dirname, 'chart');

async function installChart(cluster: SharedOperator, name: string, canary: object) {
  await cluster.helm(['install', name, CHART, '--wait']);
  await cluster.kubectl('annotate', `deployment/${name}`, `holdfast.dev/canary=${JSON.stringify(canary)}`);
  const upgrade = (image: string) =>
    cluster
      .helm(['upgrade', name, CHART, `--set=image=${image}`, '--rollback-on-failure', '--timeout=10m'])
      .catch(String);
  const history = async () =>
    JSON.parse(await cluster.helm(['history', name, '--output=json'])).map(({ status }: { status: string }) => status);
  return { ...observe(cluster.cluster, name, cluster.namespace), upgrade, history };
}

export function testHelm(cluster: SharedOperator) {
  test.concurrent('Helm waits through a pause, and rolls back after a failed background hook', async () => {
    using rates = await serveErrorRates(cluster.stack);
    await cluster.apply(errorRateTemplate(cluster.stack));
    const app = await installChart(cluster, 'helm', {
      steps: [{ partition: '75%', pause: {} }],
      backgroundHook: { templateName: 'error-rate', onFailure: 'abort' },
    });
    await app.hasKstatus('Current');

    const good = app.upgrade('web:2');
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=3/3 web:2=1/1');
    expect(await app.history()).toEqual(['deployed', 'pending-upgrade']);
    await cluster.holdfast('resume', 'deployment/helm');
    expect(await good).toContain('STATUS: deployed');
    await app.isDone();

    const bad = app.upgrade('web:3');
    await app.hasPods('web:2=3/3 web:3=1/1');
    const canary = (await app.sets()).find((set) => imageOf(set) === 'web:3');
    rates.set(`${cluster.namespace}/helm`, canary!.metadata.labels!['pod-template-hash']!, 0.5);
    expect(await bad).toContain('has been rolled back');
    expect(await app.history()).toEqual(['superseded', 'superseded', 'failed', 'deployed']);
    await app.hasPods('web:2=4/4');
    expect(imageOf(await app.isDone())).toBe('web:2');
    await app.hasKstatus('Current');
  });

  if (IS_FULL)
    test.concurrent('Helm fails and rolls back if the image cannot be pulled', async () => {
      const app = await installChart(cluster, 'unpullable', { steps: [{ partition: '75%', pause: {} }] });
      await app.patch({ spec: { progressDeadlineSeconds: 5 } });
      expect(await app.upgrade('web:404')).toContain('has been rolled back');
      await app.hasPods('web:1=4/4');
      await app.hasKstatus('Current');
    });
}
