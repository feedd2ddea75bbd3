/** The output of kubectl wait, get --watch and describe, including events. */

import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { canary, gameDeployment } from './manifests.ts';
import { createPausedCanary } from './pauses.ts';

/** Allows two events per move and a few for the rollout. Any more would be noise. */
const MAX_EVENTS = 40;

export const kubectlOutput: WorkloadScenarios = {
  'the current details of a rollout workflow show what it is waiting for': async (fixture) => {
    const ns = await fixture.namespace('details');
    await createPausedCanary(ns);
    // Polls, because the query can time out on a busy worker.
    const untilDetailsContain = (id: string, ...fragments: string[]) =>
      ns.eventually(`the details of ${id} contain ${fragments}`, async () => {
        const { stdout } = await fixture.temporal(['workflow', 'metadata', '-w', id]);
        return fragments.every((fragment) => stdout.includes(fragment));
      });
    await untilDetailsContain(ns.rolloutId('lobby'), 'resume', '--input');
    await untilDetailsContain(ns.workloadId('lobby'), '3 of 3 pods available');
  },

  'API server validation errors name the field': async (fixture) => {
    const ns = await fixture.namespace('validation');
    await ns.apply(gameDeployment('lobby', { replicas: 1, ...canary([{ pause: {} }]) }));
    const patch = (spec: object) =>
      ns.kubectlExpectingError('patch', 'gamedeployment', 'lobby', '--type=merge', '-p', JSON.stringify({ spec }));
    expect(await patch({ updateStrategy: { type: 'Sideways' } })).toContain('spec.updateStrategy.type');
    expect(await patch({ updateStrategy: { maxUnavailable: 0, maxSurge: 0 } })).toContain('spec.updateStrategy');
    expect(await patch({ updateStrategy: { maxUnavailable: 'many' } })).toContain('spec.updateStrategy.maxUnavailable');
  },

  'kubectl get -w shows the progress of a scale-out': async (fixture) => {
    const ns = await fixture.namespace('watch');
    await ns.apply(gameDeployment('lobby', { replicas: 1 }));
    await ns.untilReady('lobby');
    const watch = fixture.follow(['-n', ns.name, 'get', 'gamedeployment', 'lobby', '--watch']);
    const untilRow = (row: string) =>
      ns.eventually(`the watch shows ${row}`, () =>
        watch.lines.some((line) => line.trim().split(/\s+/).slice(0, 6).join(' ') === row),
      );
    await untilRow('NAME DESIRED UPDATED UPDATED_READY READY TOTAL');
    await untilRow('lobby 1 1 1 1 1');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await untilRow('lobby 3 3 3 3 3');
    watch.end();
  },

  'kubectl wait for Ready works after apply and after an update': async (fixture) => {
    const ns = await fixture.namespace('wait');
    const wait = () => ns.kubectl('wait', '--for=condition=Ready', 'gamedeployment/lobby', '--timeout=10m');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    expect(await wait()).toContain('condition met');
    await ns.untilPods({ 'game:1': 2 });
    await ns.apply(gameDeployment('lobby', { replicas: 2, image: 'game:2' }));
    expect(await wait()).toContain('condition met');
    await ns.untilPods({ 'game:2': 2 });
    await ns.kubectl(
      'wait',
      '--for=jsonpath={.status.updatedReadyReplicas}=2',
      'gamedeployment/lobby',
      '--timeout=10m',
    );
  },

  'kubectl describe shows the progress of a canary in a bounded number of events': async (fixture) => {
    const ns = await fixture.namespace('events');
    await createPausedCanary(ns);
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    const reasons = [
      'SuccessfulCreate',
      'RolloutStarted',
      'SetStepIndex',
      'PausedByCanaryPauseStep',
      'SuccessfulUpdatePodInPlace',
      'RolloutResumed',
      'RolloutCompleted',
    ];
    await ns.eventually('all events are written', async () => {
      const recorded = (await ns.events()).map(({ reason }) => reason);
      return reasons.every((reason) => recorded.includes(reason));
    });
    const text = await ns.kubectl('describe', 'gamedeployment', 'lobby');
    for (const reason of reasons) expect(text).toContain(reason);
    const workloadEvents = (await ns.events()).filter(({ regarding }) => regarding === 'GameDeployment/lobby');
    for (const { note } of workloadEvents) expect(note).toMatch(/^[^\n]{1,1024}$/);
    expect(workloadEvents.reduce((sum, { count }) => sum + count, 0)).toBeLessThan(MAX_EVENTS);
  },
};
