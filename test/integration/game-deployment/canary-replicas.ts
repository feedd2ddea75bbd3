/** Steps that count the pods to update. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf } from './game-namespace.ts';
import { canary, gameDeployment } from './manifests.ts';

export const canaryReplicas: WorkloadScenarios = {
  'canaryReplicas: 1 keeps one pod updated during the pause, through scaling and its deletion': async (fixture) => {
    const ns = await fixture.namespace('canary-replicas');
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary([{ canaryReplicas: 1 }, { pause: {} }]) }));
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    expect(message).toMatch(/^[^`]+`holdfast resume /);
    await ns.untilPods({ 'game:1': 2, 'game:2': 1 });

    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=4');
    const pods = await ns.untilPods({ 'game:1': 3, 'game:2': 1 });
    await ns.kubectl('delete', 'pod', pods.find((pod) => imageOf(pod) === 'game:2')!.metadata.name);
    await ns.untilPods({ 'game:1': 3, 'game:2': 1 });
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    await ns.untilPods({ 'game:1': 1, 'game:2': 1 });

    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 2 });
    const { steps } = await ns.rolloutResult('lobby');
    expect(steps.map(({ what }) => what)).toEqual(['canaryReplicas 1', 'pause until resumed', 'all pods']);
  },
};
