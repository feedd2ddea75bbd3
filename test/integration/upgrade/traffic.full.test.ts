/** Canaries with traffic weights that a release started keep their routes through an upgrade, and then complete. */
import { expect, test } from 'vitest';
import { readAttention } from '../../../core/outcome/attention.ts';
import { installGatewayApi } from '../../../tools/devstack/gateway/crds.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { isReplayed, releasesSince } from '../../replay/releases.ts';
import { eventually } from '../../support/eventually.ts';
import { App, AT_REST, aRoute, PAUSED, withoutSelectors } from '../traffic/fixture.ts';
import { checkOut, type Installation, KWOK_STACK, OPT_IN_FLAGS, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const OPTIONS = {
  ...KWOK_STACK,
  prepare: (stack: Devstack) => installGatewayApi(stack).then(KWOK_STACK.prepare),
};
const STEPS = [{ weight: 20, canaryReplicas: 2, pause: {} }, { weight: 75 }];
const AT_WEIGHT = { pods: 'web:1=4 web:2=2', stable: 'web:1', canary: 'web:2', weights: '80/20', ...PAUSED };
const DONE = { ...AT_REST, pods: 'web:2=4', weights: '100/0' };

const rolloutOf = ({ home }: App) => `deployment/${home.name}/web/rollout`;

async function startAtWeight(installation: Installation, namespace: string) {
  const app = await App.install(installation, namespace, { steps: STEPS, objects: [...withoutSelectors(), aRoute()] });
  await app.setImage('web:2');
  await app.shows(AT_WEIGHT);
  return app;
}

/** The canary's pods stop, so it loses its weight, and its rollout gets the signal `interrupted`. */
async function startInterrupted(installation: Installation, namespace: string) {
  const app = await startAtWeight(installation, namespace);
  await app.swapPodImages('web:2', 'web:404');
  await app.shows({ weights: '100/0', paused: undefined });
  await eventually(`${rolloutOf(app)} is interrupted`, async () => {
    const { events } = await installation.temporal.workflow.getHandle(rolloutOf(app)).fetchHistory();
    return events?.some((event) => event.workflowExecutionSignaledEventAttributes?.signalName === 'interrupted');
  });
  return app;
}

async function repair(app: App) {
  await app.swapPodImages('web:404', 'web:2');
  await app.shows(AT_WEIGHT);
}

async function runToEnd(installation: Installation, namespace: string) {
  const app = await startInterrupted(installation, namespace);
  await repair(app);
  await installation.releasedHoldfast('resume', 'deployment/web', `--namespace=${namespace}`);
  await app.shows(DONE);
  await waitForStatus(installation.temporal, rolloutOf(app), 'COMPLETED');
  return app;
}

/** A route's generation counts each change of a weight, even one that was undone. */
const readTraffic = async (app: App) => ({
  routes: (await app.routes()).map(({ metadata, spec }) => ({ generation: metadata.generation, spec })),
  // The canary Service of an interrupted rollout returns to the stable pods, which 0.4.0 did not do.
  services: (await app.services()).filter(
    ({ metadata }) => `${metadata.namespace}/${metadata.name}` !== 'interrupted/web-canary',
  ),
  pods: await app.deployment.podNames(),
  pausedAtMs: (await app.record())?.last?.view.pause?.startedAtMs,
});

/** The status of a new generation shows that the new controller has synced the Deployment. */
async function waitForSync({ deployment }: App) {
  const { metadata } = await deployment.patch({ spec: { revisionHistoryLimit: 5 } });
  await expect.poll(deployment.read).toMatchObject({ status: { observedGeneration: metadata.generation } });
}

test.each(releasesSince('0.4.0'))('a canary that $version paused at a weight keeps that weight', async (release) =>
  withRelease(await checkOut(release), OPTIONS, async (installation) => {
    const { temporal } = installation;
    const apps = await Promise.all([
      startAtWeight(installation, 'paused'),
      startInterrupted(installation, 'interrupted'),
      runToEnd(installation, 'finished'),
    ]);
    const [paused, interrupted, finished] = apps;
    await exportHistories(release, installation.stack, {
      'rollout-open-weight': rolloutOf(paused),
      'rollout-open-interrupted': rolloutOf(interrupted),
      'rollout-weights-finished': rolloutOf(finished),
    });
    const runIds = await runIdsOf(temporal, apps.map(rolloutOf));
    const before = await Promise.all(apps.map(readTraffic));

    await installation.upgrade(OPT_IN_FLAGS);

    await Promise.all(apps.map(waitForSync));
    expect(await paused.read()).toMatchObject(AT_WEIGHT);
    // A rebuilt rollout begins its pause again.
    const compared = (all: typeof before) =>
      all.map((each) => (isReplayed(release) ? each : { ...each, pausedAtMs: 0 }));
    expect(compared(await Promise.all(apps.map(readTraffic)))).toEqual(compared(before));
    await interrupted.shows({ stable: 'web:1', canary: 'web:1', weights: '100/0' });
    // The new controller also restores a weight that the release has set.
    await paused.apply(aRoute());
    await paused.deployment.hasEvent('WeightsReset');
    await paused.shows(AT_WEIGHT);

    // The interrupted rollout was in the middle of a step.
    if (!isReplayed(release)) await interrupted.command('resume');
    await repair(interrupted);
    // The report of failing pods lasts until the next check of the pods, and `resume` would ask about it.
    await expect
      .poll(async () => readAttention((await interrupted.deployment.read()).status?.conditions))
      .toMatchObject({ reason: PAUSED.paused });
    for (const app of [paused, interrupted]) {
      await app.command('resume');
      await app.shows(DONE);
      expect(await temporal.workflow.result(rolloutOf(app))).toMatchObject({ outcome: 'Completed' });
      expect(await app.listOwnEntries()).toEqual([]);
    }
    await expectRuns(release, temporal, apps.map(rolloutOf), runIds);
  }),
);
