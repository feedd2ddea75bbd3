/** Compares histories with those of the last release without notes, and upgrades under a rollout that it has started. */
import { expect, onTestFinished, test } from 'vitest';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { releaseOf } from '../../replay/releases.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { Canary, KINDS } from '../restore/canary.ts';
import { timerSummaries } from '../rollout/rollout-history.ts';
import { switchToRelease } from '../upgrade/control-plane.ts';
import { OPT_IN_FLAGS } from '../upgrade/release.ts';

const PODS = 20;
const tags = (tag: number) => Array(PODS).fill(tag).join(' ');

/** A timer that fires, an activity, a signal and an update each cost a call. Local activities do not. */
async function measurePlainRollout({ temporal, kubectl }: ControlPlane, app: Canary) {
  await app.create();
  await app.scale(PODS).then(() => app.isDone(tags(1)));
  await kubectl('annotate', app.target, `kubernetes.io/change-cause=${'x'.repeat(200)}`);
  await app.setImage(2).then(() => app.isDone(tags(2)));
  const rollout = temporal.workflow.getHandle(app.rolloutId);
  await rollout.result();
  const [{ historySize = 0 }, { events }] = await Promise.all([rollout.describe(), rollout.fetchHistory()]);
  const calls = events!.filter(
    (event) =>
      event.timerFiredEventAttributes ??
      event.activityTaskScheduledEventAttributes ??
      event.workflowExecutionSignaledEventAttributes,
  );
  const tasks = events!.filter((event) => event.workflowTaskCompletedEventAttributes);
  return { bytes: historySize, calls: calls.length, tasks: tasks.length };
}

test('notes cost a plain rollout no call and under 4 KB, and an open rollout has them from the upgrade on', async () => {
  const plane = await startControlPlane({ nodes: 2, flags: OPT_IN_FLAGS });
  const client = createKubernetesClient({ kubeconfigPath: plane.stack.kubeconfig });
  onTestFinished(() => client.close().then(() => plane.stop()));
  const measureAll = async (label: string) => {
    const costs = [];
    for (const kind of KINDS)
      costs.push(await measurePlainRollout(plane, new Canary(client, kind, 'default', label, [])));
    return costs;
  };
  const { controller } = await switchToRelease(plane, releaseOf('0.5.0'), OPT_IN_FLAGS);
  const before = await measureAll('old');
  const open = new Canary(client, 'GameDeployment', 'default', 'open', [{ partition: 1 }, { pause: {} }]);
  await open.create();
  await open.setImage(2).then(() => open.isAtStep(1));
  const rollout = plane.temporal.workflow.getHandle(open.rolloutId);
  await rollout.signal('resume', 'rejected by the release');
  await expect.poll(() => rollout.query('state')).toMatchObject({ notices: [{}] });

  await controller.stop();
  await plane.holdfast('install', ...OPT_IN_FLAGS);
  await plane.startController();
  const after = await measureAll('new');
  console.log(before, after);
  for (const [index, { bytes, calls, tasks }] of after.entries()) {
    expect(bytes - before[index]!.bytes).toBeLessThan(4096);
    expect(calls).toBeLessThanOrEqual(before[index]!.calls);
    expect(tasks).toBeLessThanOrEqual(before[index]!.tasks);
  }

  await open.isAtStep(1);
  await rollout.signal('resume', 'approved by QA');
  await rollout.result();
  expect(timerSummaries(await rollout.fetchHistory()).slice(-4)).toEqual([
    'resume by an unnamed sender (not verified): `approved by QA`',
    'all pods',
    expect.stringMatching(/^after its steps, the rollout updated 1 pod in place: open-/),
    expect.stringMatching(/^ended as Completed/),
  ]);
  // A new worker must replay the history to answer.
  await plane.controllers.at(-1)!.stop();
  await plane.startController();
  expect(await rollout.query('state')).toMatchObject({ view: { phase: 'Completed' } });
});
