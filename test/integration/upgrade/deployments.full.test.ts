/** Deployments whose rollouts a release started finish under this code. */
import { expect, test } from 'vitest';
import { isReplayed, releaseOf, releasesSince } from '../../replay/releases.ts';
import { readAuditLog } from '../../support/audit/audit-log.ts';
import { forceContinueAsNew } from '../../support/continue-as-new.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, PAUSED_FORM } from '../../support/fixtures/deployments.ts';
import { STEPS, startCanary } from '../deployment/canaries.ts';
import { imageOf, observe } from '../deployment/fixture.ts';
import { checkOut, type Installation, withRelease } from './release.ts';
import { expectRuns, exportHistories, runIdsOf, waitForStatus } from './workflows.ts';

const FLAGS = ['--deployments=opt-in'];
const OPTIONS = {
  components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
  prepare: async () => ({ install: FLAGS, controller: FLAGS }),
} as const;
const AUDITED = { ...OPTIONS, audit: 'all-writes' } as const;
const PAUSE = ['Paused', 'PausedByCanaryPauseStep'] as const;

const syncId = (name: string) => `deployment/default/${name}`;
const rolloutId = (name: string) => `${syncId(name)}/rollout`;
const manifest = (name: string, image: string) => aDeployment(name, image, { replicas: 2 }, {});

async function startPausedCanary(installation: Installation, name: string, spec = {}) {
  const app = await startCanary(installation, name, { steps: STEPS }, { replicas: 5, ...spec });
  await app.hasCondition(...PAUSE);
  await app.hasPods('web:1=4/4 web:2=1/1');
  return app;
}

/** The tag `404` cannot be pulled, so the workflow stays open until the progress deadline. */
async function startStuckSync({ apply, cluster }: Installation, name: string) {
  const app = observe(cluster, name);
  await apply(manifest(name, 'web:1'));
  await app.isHeld();
  await apply(manifest(name, 'web:404'));
  await app.hasPods('web:1=2/2 web:404=0/1');
  return app;
}

/** A sync that sees no change for a while ends its activity, and the workflow waits on a timer. */
async function waitForTimer({ temporal }: Installation, name: string) {
  const handle = temporal.workflow.getHandle(syncId(name));
  const probe = async () => Boolean((await handle.fetchHistory()).events?.at(-1)?.timerStartedEventAttributes);
  await eventually(`the sync of ${name} waits on a timer`, probe);
}

// 0.2.0 had only the paused form.
test.each(releasesSince('0.3.0'))('a canary paused by $version keeps its pods and its step', async (release) =>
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
      steps: [{ outcome: 'done' }, { outcome: 'resumed' }, { outcome: 'done' }].slice(isReplayed(release) ? 0 : 1),
    });
    await expectRuns(release, temporal, [rolloutId('paused'), rolloutId('finished')], runIds);
    const [after, afterFinished] = await podNames();
    const canaryPrefix = (await paused.sets())[1]!.metadata.name;
    expect(after).toContain(before[0].find((name) => name.startsWith(canaryPrefix)));
    expect(afterFinished).toEqual(before[1]);
  }),
);

test('the paused form of 0.8.0 stays as it is, and the edit that its Warning names moves no pod', async () =>
  withRelease(await checkOut(releaseOf('0.8.0')), AUDITED, async (installation) => {
    const { apply, controller, stack, holdfast, kubectl } = installation;
    const start = (name: string) => startPausedCanary(installation, name, PAUSED_FORM);
    const [idle, canary, aborted, parked] = await Promise.all([
      start('idle'),
      start('canary'),
      start('aborted'),
      start('parked'),
    ]);
    const all = Object.entries({ idle, canary, aborted, parked });
    await installation.releasedHoldfast('resume', 'deployment/idle');
    for (const name of ['aborted', 'parked']) await installation.releasedHoldfast('abort', `deployment/${name}`);
    await Promise.all([
      idle.isDone(),
      idle.hasPods('web:2=5/5'),
      aborted.hasPods('web:1=5/5'),
      parked.hasPods('web:1=5/5'),
    ]);
    // A ReplicaSet gets a new generation with each size, so these also show a change that was undone.
    const generations = async () => {
      const sets = await Promise.all([idle.sets(), canary.sets(), aborted.sets(), parked.sets()]);
      const watched = sets
        .flat()
        .filter((set) => !(set.metadata.name.startsWith('parked') && imageOf(set) === 'web:1'));
      return watched.map(({ metadata }) => `${metadata.name}@${metadata.generation}`);
    };
    const before = await generations();
    const edit = (name: string) => apply(aDeployment(name, 'web:2', { replicas: 5 }, { steps: STEPS }));
    /** Runs `change`, and waits until the policy has refused what the native controller makes of it. */
    async function isRefusedAfter(name: string, change: () => Promise<unknown>) {
      const countRefusals = async () =>
        (await readAuditLog(stack.auditLogPath)).filter(
          ({ userAgent = '', objectRef, responseStatus }) =>
            userAgent.startsWith('kube-controller-manager') &&
            objectRef?.name?.startsWith(name) &&
            responseStatus?.code === 403,
        ).length;
      const earlier = await countRefusals();
      await change();
      await eventually(`the native controller is refused for ${name}`, countRefusals, {
        until: (count) => count > earlier,
      });
    }

    await installation.upgrade(FLAGS);

    for (const [, app] of all) expect(await app.hasEvent('PausedForm')).toMatchObject({ type: 'Warning' });
    // From zero, the native controller scales up the newest ReplicaSet, which is the aborted one.
    await kubectl('scale', 'deployment/parked', '--replicas=0');
    await parked.hasPods('');
    await isRefusedAfter('parked', () => kubectl('scale', 'deployment/parked', '--replicas=5'));

    await edit('idle');
    await idle.isDone();
    await expect(edit('canary')).rejects.toThrow('holdfast-deployment-unpause');
    const { message = '' } = await canary.hasCondition('Stalled', 'PausedForm');
    await kubectl(...message.match(/`kubectl (.+)`/)![1]!.split(' '));
    // Half of the edit, which makes the native controller try to recreate the pods.
    const unpause = () => kubectl('rollout', 'resume', 'deployment/canary');
    await isRefusedAfter('canary', () => eventually('the policy is gone', unpause));
    const { metadata } = await canary.read();
    await eventually('Holdfast has seen it', canary.read, {
      until: ({ status }) => status?.observedGeneration === metadata.generation,
    });
    await canary.hasCondition('Stalled', 'PausedForm');

    await controller.kill();
    for (const name of ['canary', 'aborted', 'parked']) await isRefusedAfter(name, () => edit(name));
    await controller.start();
    for (const app of [aborted, parked]) {
      await app.hasCondition('Stalled', 'RolloutAborted');
      await app.hasPods('web:1=5/5');
    }
    await canary.hasCondition('NeedsAttention', 'PausedByCanaryPauseStep');
    expect(await generations()).toEqual(before);

    await holdfast('resume', 'deployment/canary');
    await canary.isDone();
    await canary.hasPods('web:2=5/5');
    await installation.setImage('deployment/idle', 'web:3');
    await idle.hasPods('web:2=4/4 web:3=1/1');
  }));
