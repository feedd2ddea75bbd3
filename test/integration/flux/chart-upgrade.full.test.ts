/** Flux upgrades the latest release's chart. Its pods do not run, so the HelmRelease does not wait for them. */
import { expect, onTestFinished, test } from 'vitest';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { startDevstack } from '../../../tools/devstack/stack.ts';
import { LATEST_RELEASE } from '../../replay/releases.ts';
import { ROOT } from '../../support/commands.ts';
import { readChartFiles } from '../install/chart-files.ts';
import { IMAGE } from '../install/render-chart.ts';
import { checkOut } from '../upgrade/release.ts';
import { aHelmRelease, createApp, startFlux } from './app.ts';

test('an upgrade keeps the pod of Temporal, and leaves no drift', async () => {
  const stack = await startDevstack({ components: ['kube-apiserver', 'temporal'] });
  onTestFinished(() => stack.stop());
  const cluster = createKubernetesClient({ kubeconfigPath: stack.kubeconfig, userAgent: 'test' });
  onTestFinished(() => cluster.close());
  const flux = await startFlux({ stack, cluster }, [undefined]);
  onTestFinished(() => void flux.git.close());
  const app = await createApp(flux, 'holdfast-system');
  onTestFinished(() => app.close());

  const noWait = { disableWait: true };
  const readTemporalPod = async () => (await app.get('statefulset/holdfast-temporal')).spec.template;

  const earlier = await app.commit(readChartFiles(await checkOut(LATEST_RELEASE), 'chart'));
  // A new default image of Temporal restarts it on purpose, so both charts get the same.
  const values = { image: IMAGE, trialTemporal: { image: { tag: '1.7.0' } } };
  await app.apply(aHelmRelease({ values, install: noWait, upgrade: noWait, driftDetection: { mode: 'enabled' } }));
  await app.untilReady('helmrelease', earlier);
  const before = await readTemporalPod();

  const current = await app.commit(readChartFiles(ROOT, 'chart'));
  await app.untilReady('helmrelease', current);
  expect(await readTemporalPod()).toEqual(before);
  await app.expectNoDrift();
});
