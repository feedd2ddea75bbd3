/** Deployments whose rollouts a release started finish under this code. */
import { expect, test } from 'vitest';
import { releasesWith } from '../../replay/releases.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, PAUSED_FORM } from '../../support/fixtures/deployments.ts';
import { STEPS, startCanary } from '../deployment/canaries.ts';
import { observe } from '../deployment/fixture.ts';
import { checkOut, type Installation, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const FLAGS = ['--deployments=opt-in'];
const OPTIONS = {
  components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
  prepare: async () => ({ install: FLAGS, controller: FLAGS }),
} as const;
const PAUSE = ['Paused', 'PausedByCanaryPauseStep'] as const;

const syncId = (name: string) => `deployment/default/${name}`;
const rolloutId = (name: string) => `${syncId(name)}/rollout`;
const manifest = (name: string, image: string) => aDeployment(name, image, { ...PAUSED_FORM, replicas: 2 }, {});

async function startPausedCanary(installation: Installation, name: string) {
  const app = await startCanary(installation, 'paused', name, { steps: STEPS }, { replicas: 5 });
  await app.hasCondition(...PAUSE);
  await app.hasPods('web:1=4/4 web:2=1/1');
  return app;
}

/** The tag `404` cannot be pulled, so the workflow stays open until the progress deadline. */
async function startStuckSync({ apply, cluster }: Installation, name: string) {
  const app = observe(cluster, name);
  await apply(manifest(name, 'web:404'));
  await app.hasPods('web:404=0/2');
  return app;
}

/** A sync that sees no change for a while ends its activity, and the workflow waits on a timer. */
async function waitForTimer({ temporal }: Installation, name: string) {
  const handle = temporal.workflow.getHandle(syncId(name));
  const probe = async () => Boolean((await handle.fetchHistory()).events?.at(-1)?.timerStartedEventAttributes);
  await eventually(`the sync of ${name} waits on a timer`, probe);
}

test.each(releasesWith('deployment'))('a canary paused by $version keeps its pods and its run', async (release) =>
  withRelease(await checkOut(release), OPTIONS, async (installation) => {
    const { temporal, stack, holdfast, kubectl } = installation;
    const [paused, finished, continued] = await Promise.all([
      startPausedCanary(installation, 'paused'),
      startPausedCanary(installation, 'finished'),
      startStuckSync(installation, 'continued'),
    ]);
    await temporal.workflow.getHandle(rolloutId('finished')).signal('resume');
    await finished.isDone();
    await forceContinueAsNew(temporal.workflow.getHandle(syncId('continued')), 'wake');
    for (const id of [rolloutId('finished'), syncId('finished')]) await waitForStatus(temporal, id, 'COMPLETED');
    await waitForTimer(installation, 'continued');
    const syncing = await startStuckSync(installation, 'syncing');
    await exportHistories(release, stack, {
      'deployment-open-syncing': syncId('syncing'),
      'deployment-open-continued': syncId('continued'),
      'deployment-finished': syncId('finished'),
      'rollout-deployment-finished': rolloutId('finished'),
      'rollout-deployment-open-paused': rolloutId('paused'),
    });
    const runIds = await runIdsOf(temporal, [rolloutId('paused'), rolloutId('finished')]);
    const podNames = () => Promise.all([paused.podNames(), finished.podNames()]);
    const before = await podNames();

    await installation.upgrade(FLAGS);

    // The status of a new generation shows that the new controller has synced the Deployment.
    for (const name of ['paused', 'finished']) {
      const generation = await kubectl(
        ...['patch', `deployment/${name}`, '--patch={"spec":{"revisionHistoryLimit":5}}'],
        '--output=jsonpath={.metadata.generation}',
      );
      await kubectl(
        'wait',
        `deployment/${name}`,
        `--for=jsonpath={.status.observedGeneration}=${generation}`,
        '--timeout=10m',
      );
    }
    await paused.hasCondition(...PAUSE);
    await paused.hasPods('web:1=4/4 web:2=1/1');
    expect(await podNames()).toEqual(before);

    await holdfast('resume', 'deployment/paused');
    for (const name of ['syncing', 'continued']) await installation.apply(manifest(name, 'web:1'));
    for (const app of [paused, syncing, continued]) await app.isDone();
    await paused.hasPods('web:2=5/5');
    expect(await temporal.workflow.getHandle(rolloutId('paused')).result()).toMatchObject({
      outcome: 'Completed',
      steps: [{ outcome: 'done' }, { outcome: 'resumed' }, { outcome: 'done' }],
    });
    await expectRuns(release, temporal, [rolloutId('paused'), rolloutId('finished')], runIds);
    const [after, afterFinished] = await podNames();
    const canaryPrefix = (await paused.sets())[1]!.metadata.name;
    expect(after).toContain(before[0].find((name) => name.startsWith(canaryPrefix)));
    expect(afterFinished).toEqual(before[1]);

    await holdfast('convert', 'deployment/finished');
    await finished.isHeld();
    await finished.hasKstatus('Current');
    expect(await finished.podNames()).toEqual(before[1]);
    await installation.setImage('deployment/finished', 'web:3');
    await finished.hasCondition(...PAUSE);
    await finished.hasPods('web:2=4/4 web:3=1/1');
  }),
);
