/** Rollout commands: pause, skip, abort, retry, promote and cancel. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { uidsOf } from './game-namespace.ts';
import { canary, gameDeployment, hookTemplate } from './manifests.ts';
import { createPausedCanary } from './pauses.ts';

export const commands: WorkloadScenarios = {
  'pause stops a running rollout and reports the user, and resume continues it': async (fixture) => {
    const ns = await fixture.namespace('command-pause');
    const updateStrategy = { type: 'RollingUpdate' as const, maxUnavailable: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, updateStrategy }));
    await ns.untilReady('lobby');
    // New pods stay unready until the test opens their gate, so the command arrives in the middle of the rollout.
    const type = 'example.com/open';
    const spec = { readinessGates: [{ conditionType: type }], containers: [{ name: 'game', image: 'game:2' }] };
    const opened = `--patch=${JSON.stringify({ status: { conditions: [{ type, status: 'True' }] } })}`;
    const openGatesUntil = (count: number) =>
      ns.eventually(`${count} new pods are ready`, async () => {
        for (const pod of (await ns.pods()).filter((each) => each.spec.containers[0]?.image === 'game:2'))
          await ns.kubectl('patch', 'pod', pod.metadata.name, '--subresource=status', opened);
        return (await ns.workload('lobby')).status?.updatedReadyReplicas === count;
      });
    await ns.patch('lobby', { spec: { template: { spec } } });
    await ns.eventually('the first pod is replaced', async () =>
      (await ns.pods()).some(({ spec }) => spec.containers[0]?.image === 'game:2'),
    );
    const result = await ns.update(ns.rolloutId('lobby'), 'pause', { by: 'ana', reason: 'players complain' });
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('Paused') });
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByUser');
    expect(message).toMatch(/Paused by ana .*players complain/);
    await openGatesUntil(1);
    await ns.untilReason('lobby', 'Ready', 'PausedByUser');
    const paused = await ns.until('pods are ready again', 'lobby', ({ status }) => status?.readyReplicas === 3);
    expect(paused.status?.updatedReplicas).toBe(1);
    await ns.signal(ns.rolloutId('lobby'), 'resume', { by: 'ana' });
    await openGatesUntil(3);
    await ns.untilPods({ 'game:2': 3 });
    const { outcome, steps } = await ns.rolloutResult('lobby');
    expect(outcome).toBe('Completed');
    expect(steps).toContainEqual(expect.objectContaining({ what: 'pause by message', outcome: 'resumed', by: 'ana' }));
  },

  'skip ends the pause of the current step': async (fixture) => {
    const ns = await fixture.namespace('command-skip');
    await createPausedCanary(ns);
    const result = await ns.update(ns.rolloutId('lobby'), 'skip', { by: 'ana', step: 1 });
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('Skipped the pause of step 1') });
    await ns.untilPods({ 'game:2': 3 });
    expect((await ns.rolloutResult('lobby')).steps).toContainEqual(
      expect.objectContaining({ step: 1, outcome: 'skipped', by: 'ana' }),
    );
  },

  'promote skips all remaining steps': async (fixture) => {
    const ns = await fixture.namespace('command-promote');
    await createPausedCanary(ns, [{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }, { pause: {} }]);
    await ns.signal(ns.rolloutId('lobby'), 'promote', { by: 'ana' });
    await ns.untilPods({ 'game:2': 3 });
    const { outcome, steps } = await ns.rolloutResult('lobby');
    expect(outcome).toBe('Completed');
    expect(steps).toContainEqual(expect.objectContaining({ outcome: 'promoted', by: 'ana' }));
  },

  'abort rolls pods back in place until retry restarts the rollout at step 0': async (fixture) => {
    const ns = await fixture.namespace('command-abort');
    await createPausedCanary(ns);
    const uids = uidsOf(await ns.pods());
    await ns.signal(ns.rolloutId('lobby'), 'abort', { by: 'ana', reason: 'crashes' });
    expect(uidsOf(await ns.untilPods({ 'game:1': 3 }))).toEqual(uids);
    await ns.untilReason('lobby', 'Ready', 'RolloutAborted');
    await ns.untilReason('lobby', 'Stalled', 'RolloutAborted');
    await ns.untilEvent('RolloutAborted');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=4');
    await ns.untilPods({ 'game:1': 4 });
    const rejected = await ns.update(ns.rolloutId('lobby'), 'resume');
    expect(rejected.stdout + rejected.stderr).toContain(
      'change the template, or send retry if the template was not at fault',
    );
    await ns.signal(ns.rolloutId('lobby'), 'retry', { by: 'ana' });
    await ns.untilPods({ 'game:1': 2, 'game:2': 2 });
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 4 });
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
  },

  'a failed step hook pauses the rollout, no resume passes it, and retry reruns it': async (fixture) => {
    const ns = await fixture.namespace('command-hook');
    const path = `/${ns.name}`;
    const setResponse = (age: number) => fixture.target.respond(path, () => ({ value: age }));
    setResponse(77);
    await ns.apply(hookTemplate('healthy', fixture.target.origin + path, { args: [] }));
    const hook = { hook: { templateName: 'healthy' } };
    await ns.apply(gameDeployment('lobby', { replicas: 2, ...canary([{ partition: 1 }, hook, hook]) }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByStepBasedHook');
    expect(message).toMatch(/Step 1 is paused since .*; run the hook again with `holdfast retry .*--name retry/);
    await ns.untilReason('lobby', 'Degraded', 'GateFailed');
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    const token = `${(await ns.workload('lobby')).status?.updateRevision}/1`;
    await ns.patch('lobby', { metadata: { annotations: { 'holdfast.dev/resume': token } } });
    await ns.eventually('events say why neither has resumed it', async () => {
      const events = JSON.stringify(await ns.events('SignalIgnored'));
      return /signal resume[^"]*retry or skip/.test(events) && /annotation[^"]*retry or skip/.test(events);
    });
    await ns.untilPods({ 'game:1': 1, 'game:2': 1 });
    setResponse(10);
    await ns.signal(ns.rolloutId('lobby'), 'retry', { step: 1, by: 'ana' });
    await ns.until('the next hook runs', 'lobby', ({ status }) => (status?.currentStepIndex ?? 0) >= 2);
    await ns.untilPods({ 'game:2': 2 });
    const runs = (await ns.hookRuns()).map(({ metadata, status }) => [
      metadata.labels?.['canary-step-index'],
      status?.phase,
    ]);
    expect(runs.sort()).toEqual([
      ['1', 'Failed'],
      ['1', 'Successful'],
      ['2', 'Successful'],
    ]);
  },

  'a failed step hook with onFailure: abort rolls all pods back automatically': async (fixture) => {
    const ns = await fixture.namespace('command-on-failure');
    const path = `/${ns.name}`;
    fixture.target.respond(path, () => ({ value: 77 }));
    await ns.apply(hookTemplate('healthy', fixture.target.origin + path, { args: [] }));
    const steps = [{ partition: 2 }, { hook: { templateName: 'healthy' }, onFailure: 'abort' as const }];
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary(steps) }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Progressing', 'RolloutAborted');
    expect(message).toMatch(
      /^Aborted because \S+ is \S+, must .* \(HookRun canary-\S+ is Failed\) at step 1: pods return from \S+ to the stable revision/,
    );
    await ns.untilPods({ 'game:1': 3 });
    await ns.untilEvent('RolloutAborted');
    fixture.target.respond(path, () => ({ value: 10 }));
    await ns.signal(ns.rolloutId('lobby'), 'retry', { by: 'ana' });
    await ns.untilPods({ 'game:2': 3 });
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Completed');
  },

  'temporal workflow cancel aborts the rollout': async (fixture) => {
    const ns = await fixture.namespace('command-cancel');
    await createPausedCanary(ns);
    await fixture.temporal(['workflow', 'cancel', '-w', ns.rolloutId('lobby')]);
    await ns.untilReason('lobby', 'Ready', 'RolloutAborted');
    await ns.untilPods({ 'game:1': 3 });
    expect(await ns.isRunning(ns.rolloutId('lobby'))).toBe(true);
    await ns.setImage('lobby', 'game:3');
    await ns.untilPods({ 'game:1': 2, 'game:3': 1 });
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
  },
};
