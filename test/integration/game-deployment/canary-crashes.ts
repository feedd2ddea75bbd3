/** A crash, as a kubelet would report it. test/e2e/canary-evidence.full.test.ts has real ones. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

export const canaryCrashes: WorkloadScenarios = {
  'a crash pauses a canary whose pod is gone, and only skip or retry goes on': async (fixture) => {
    const ns = await fixture.namespace('crash');
    const canary = { steps: [{ canaryReplicas: 1, pause: {} }] };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: { canary } }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    const { name } = (await ns.pods()).find((each) => imageOf(each) === 'game:2')!.metadata;
    const value = { terminated: { exitCode: 1, finishedAt: new Date(Date.now() + 1000).toISOString() } };
    const patch = JSON.stringify([{ op: 'add', path: '/status/containerStatuses/0/lastState', value }]);
    await ns.kubectl('patch', 'pod', name, '--subresource=status', '--type=json', '-p', patch);
    await ns.kubectl('delete', 'pod', name);
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByStepBasedHook');
    expect(message).toContain(`of pod ${name} crashed with exit code 1`);
    expect((await ns.update(ns.rolloutId('lobby'), 'resume')).stderr).toContain('retry or skip');
    await ns.signal(ns.rolloutId('lobby'), 'retry');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 2 });
  },
};
