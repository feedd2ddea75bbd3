/** Workflow history usage: no events while a workload is idle, and a bounded number during a rollout. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import type { GameNamespace } from './game-namespace.ts';
import { canary, gameDeployment } from './manifests.ts';
import { createPausedCanary } from './pauses.ts';

/** Covers the creation and a canary of three pods: one activity for each step, plus the signals in between. */
const MAX_WORKLOAD_EVENTS = 140;
/** Both workflows together. Leaves room for extra signals on a busy machine, but not for an activity per wave. */
const MAX_EVENTS_PER_ROLLOUT = 90;
const MAX_ROLLOUT_EVENTS = 100;
const TOUCHES = 8;
const IDLE_MS = 4_000;

/** Returns the history length once it has not changed for `IDLE_MS`. */
async function untilIdle(ns: GameNamespace, length: () => Promise<number>): Promise<number> {
  let last = { length: 0, sinceMs: 0 };
  await ns.eventually('the workload is idle', async () => {
    const now = await length();
    if (now !== last.length) last = { length: now, sinceMs: Date.now() };
    return Date.now() - last.sinceMs > IDLE_MS;
  });
  return last.length;
}

export const costs: WorkloadScenarios = {
  'an idle workload adds no history events when its pods are annotated': async (fixture) => {
    const ns = await fixture.namespace('idle');
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary([{ pause: {} }]) }));
    await ns.untilReady('lobby');
    const length = () => ns.historyLength(ns.workloadId('lobby'));
    await ns.apply(gameDeployment('settled', { replicas: 1 }));
    await ns.untilReady('settled');
    const before = await untilIdle(ns, length);
    for (let touch = 1; touch <= TOUCHES; touch += 1) {
      await ns.kubectl('annotate', 'pods', '-l', 'app=lobby', '--overwrite', `example.com/touched=${touch}`);
    }
    // Reconcile requests are sent in the order of cache changes. Once this one takes effect, any that the annotations
    // caused have been sent too.
    await ns.kubectl('scale', 'gamedeployment/settled', '--replicas=2');
    await ns.until('the other workload is scaled', 'settled', ({ status }) => status?.readyReplicas === 2);
    expect(await length()).toBe(before);
  },

  'a canary adds a bounded number of history events': async (fixture) => {
    const ns = await fixture.namespace('bounded');
    await createPausedCanary(ns);
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    expect(await ns.historyLength(ns.workloadId('lobby'))).toBeLessThan(MAX_WORKLOAD_EVENTS);
    expect(await ns.historyLength(ns.rolloutId('lobby'))).toBeLessThan(MAX_ROLLOUT_EVENTS);
  },

  'the history of a rollout does not grow with its waves': async (fixture) => {
    const ns = await fixture.namespace('waves');
    const updateStrategy = { type: 'RollingUpdate', maxUnavailable: 1, maxSurge: 0 } as const;
    await ns.apply(gameDeployment('lobby', { replicas: 6, updateStrategy }));
    await ns.untilReady('lobby');
    const length = () => ns.historyLength(ns.workloadId('lobby'));
    const before = await length();
    await ns.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:2': 6 });
    await ns.untilReady('lobby');
    const events = (await length()) - before + (await ns.historyLength(ns.rolloutId('lobby')));
    expect(events).toBeLessThan(MAX_EVENTS_PER_ROLLOUT);
  },
};
