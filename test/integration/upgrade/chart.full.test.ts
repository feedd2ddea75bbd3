/** The API server accepts the change from the latest release's chart to this one, and back. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDevstack } from '../../../devstack/stack.ts';
import { LATEST_RELEASE } from '../../replay/releases.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { IMAGE, renderChart } from '../install/render-chart.ts';
import { checkOut } from './release.ts';

const SYSTEM = '--namespace=holdfast-system';
const ROLLING = { type: 'RollingUpdate', rollingUpdate: { maxSurge: '100%', maxUnavailable: 0 } };

async function startCluster(): Promise<Commands> {
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  onTestFinished(() => stack.stop());
  const cluster = commandsFor(stack.env);
  await cluster.kubectl('create', 'namespace', 'holdfast-system');
  return cluster;
}

const readStrategy = async ({ get }: Commands) => (await get('deployment/holdfast', SYSTEM)).spec.strategy;

test.each([
  { install: true, later: true },
  { install: false, later: false },
  // Installed with Helm 3.
  { install: false, later: true },
])('helm upgrade and rollback, server-side at first: $install, later: $later', async ({ install, later }) => {
  const cluster = await startCluster();
  const released = join(await checkOut(LATEST_RELEASE), 'deploy/chart');
  await cluster.helm(['install', 'holdfast', released, SYSTEM, `--server-side=${install}`], { image: IMAGE });
  const before = await readStrategy(cluster);
  const flags = [SYSTEM, `--server-side=${later}`];
  await cluster.helm(['upgrade', 'holdfast', join(ROOT, 'deploy/chart'), '--reset-then-reuse-values', ...flags]);
  expect(await readStrategy(cluster)).toEqual(ROLLING);
  await cluster.helm(['rollback', 'holdfast', '1', ...flags]);
  expect(await readStrategy(cluster)).toEqual(before);
});

test.each([true, false])('kubectl apply, as under Argo CD, server-side: %s', async (isServerSide) => {
  const cluster = await startCluster();
  const rolling = (await renderChart(cluster, {}, SYSTEM))['Deployment/holdfast'];
  for (const strategy of [{ type: 'Recreate' }, rolling.spec.strategy, { type: 'Recreate' }]) {
    const args = ['apply', `--server-side=${isServerSide}`, SYSTEM, '-f', '-'];
    await cluster.exec('kubectl', args, { ...rolling, spec: { ...rolling.spec, strategy } });
    expect(await readStrategy(cluster)).toEqual(strategy);
  }
});
