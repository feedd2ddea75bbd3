/** Prewarms that a release started finish under this code. The tag `404` cannot be pulled. */
import { expect, test } from 'vitest';
import { releasesWith } from '../../replay/releases.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { imageLoader, OPT_IN, untilPullPods, untilReason } from '../prewarm/observe.ts';
import { gameDeployment } from '../workers/installation.ts';
import { checkOut, type Installation, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const OPTIONS = { components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'] } as const;
const IDS = {
  'prewarm-finished': 'imageloader/default/finished/prewarm',
  'prewarm-open-pulling': 'imageloader/default/pulling/prewarm',
  'prewarm-open-paused': 'gamedeployment/default/paused/prewarm',
  'prewarm-open-continued': 'gamedeployment/default/continued/prewarm',
};

async function startFailedPrewarm(installation: Installation, name: string) {
  const workload = `gamedeployment/${name}`;
  await installation.apply({ ...gameDeployment(name, 'game:1'), metadata: { name, annotations: OPT_IN } });
  await installation.waitFor(workload, 'Ready');
  await installation.setImage(workload, 'game:404');
  await untilReason(installation, workload, 'PausedByPrewarm');
}

/** The node `silent` is Ready but has no kubelet, so its pull lasts until the node is deleted. */
async function startEndlessPull(installation: Installation, name: string) {
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const node = { metadata: { name: 'silent' }, spec: { unschedulable: true }, status };
  await installation.apply({ apiVersion: 'v1', kind: 'Node', ...node });
  await installation.apply(imageLoader(name, { images: ['game:2'], nodeSelector: { names: ['node-1', 'silent'] } }));
  await installation.kubectl('wait', `imageloader/${name}`, '--for=jsonpath={.status.succeeded}=1', '--timeout=10m');
}

test.each(releasesWith('prewarm'))('prewarms started by $version finish', async (release) =>
  withRelease(await checkOut(release), OPTIONS, async (installation) => {
    const { temporal, kubectl } = installation;
    await installation.apply(imageLoader('finished', { images: ['game:2'], nodeSelector: { names: ['node-1'] } }));
    await Promise.all(['paused', 'continued'].map((name) => startFailedPrewarm(installation, name)));
    await forceContinueAsNew(temporal.workflow.getHandle(IDS['prewarm-open-continued']), 'wake');
    await waitForStatus(temporal, IDS['prewarm-finished'], 'COMPLETED');
    await startEndlessPull(installation, 'pulling');
    await exportHistories(release, installation.stack, IDS);
    const runIds = await runIdsOf(temporal, Object.values(IDS));

    await installation.upgrade([]);

    await kubectl('delete', 'node/silent');
    expect(await untilReason(installation, 'imageloader/pulling', 'ImageLoaded')).toContain('1 of 1');
    await untilPullPods(installation, 'pulling', []);
    expect(await installation.holdfast('retry', 'gamedeployment/paused')).toContain('pulled again');
    for (const name of ['paused', 'continued']) {
      await installation.setImage(`gamedeployment/${name}`, 'game:1');
      await installation.waitFor(`gamedeployment/${name}`, 'Ready');
    }
    for (const id of Object.values(IDS)) await waitForStatus(temporal, id, 'COMPLETED');
    await expectRuns(release, temporal, Object.values(IDS), runIds);
  }),
);
