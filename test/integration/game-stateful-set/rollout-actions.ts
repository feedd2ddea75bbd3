/** Rolling back a GameStatefulSet, and resuming its canary through the spec. */

import { expect } from 'vitest';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { uidsAndRestartsOf, uidsOf } from '../game-deployment/game-namespace.ts';
import { getSpecPause, resumePausesViaSpec, WRITE_PAUSED_OPT_IN } from '../game-deployment/write-paused.ts';
import { gameStatefulSet } from './manifests.ts';

const inPlace = (steps: object[]) => ({ type: 'InplaceUpdate', canary: { steps } }) as const;

export const rolloutActions: WorkloadScenarios = {
  'holdfast rollback during a canary rolls pods back in place without steps': async (fixture) => {
    const ns = (await fixture.namespace('set-rollback')).statefulSets;
    await ns.apply(gameStatefulSet('lobby', { updateStrategy: inPlace([{ partition: 2 }, { pause: {} }]) }));
    await ns.untilReady('lobby');
    const uids = uidsOf(await ns.pods());
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    const before = uidsAndRestartsOf(await ns.pods());
    const { code, stdout } = await fixture.holdfast(['rollback', 'gsts/lobby', '-n', ns.name]);
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^gamestatefulset\/lobby rolls back to revision 1 /)]);
    const pods = await ns.untilPods({ 'game:1': 3 });
    await ns.untilReady('lobby');
    expect(uidsOf(pods)).toEqual(uids);
    expect(uidsAndRestartsOf(pods).filter((entry) => !before.includes(entry))).toHaveLength(1);
    await ns.eventually('the history shows RolledBack', async () => {
      const { stdout } = await fixture.holdfast(['history', 'gsts', 'lobby', '-n', ns.name]);
      return /^2 +lobby-\S+ +\S+ +0 +0 +RolledBack/m.test(stdout);
    });
  },

  'a script that sets paused: false at every pause completes the canary': async (fixture) => {
    const ns = (await fixture.namespace('set-script')).statefulSets;
    const updateStrategy = inPlace([{ partition: 2 }, { pause: {} }, { partition: 1 }, { pause: {} }]);
    await ns.apply(gameStatefulSet('lobby', { updateStrategy, annotations: WRITE_PAUSED_OPT_IN }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await resumePausesViaSpec(ns, 'gamestatefulset', 2);
    await ns.untilPods({ 'game:2': 3 });
    const { steps } = await ns.rolloutResult('lobby');
    const resumed = steps.filter(({ by }) => by === 'spec.updateStrategy.paused');
    expect(resumed.map(({ step, outcome }) => [step, outcome])).toEqual([
      [1, 'resumed'],
      [3, 'resumed'],
    ]);
    const { metadata } = await ns.until('paused is false and its annotation is removed', 'lobby', (workload) => {
      const [paused, isMarked] = getSpecPause(workload);
      return paused === false && !isMarked;
    });
    expect(metadata.generation).toBe(6);
  },
};
