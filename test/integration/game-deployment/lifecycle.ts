/** Deleting and recreating a GameDeployment, and orphaning, adopting and releasing its pods. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { uidsAndRestartsOf, uidsOf } from './game-namespace.ts';
import { canary, gameDeployment, hookTemplate } from './manifests.ts';
import { createPausedCanary } from './pauses.ts';

export const lifecycle: WorkloadScenarios = {
  'deleting a workload during a canary ends its workflows and deletes its pods': async (fixture) => {
    const ns = await fixture.namespace('deleted');
    await createPausedCanary(ns);
    await ns.kubectl('delete', 'gamedeployment', 'lobby');
    await ns.eventually('its workflow ended', async () => !(await ns.isRunning(ns.workloadId('lobby'))));
    await ns.eventually('its rollout ended', async () => !(await ns.isRunning(ns.rolloutId('lobby'))));
    expect((await ns.rolloutResult('lobby')).outcome).toBe('Superseded');
    await ns.untilPods({});
  },

  'an orphan delete leaves the pods ready and removes their marks': async (fixture) => {
    const ns = await fixture.namespace('orphaned');
    const url = `${fixture.target.origin}/${ns.name}`;
    fixture.target.respond(`/${ns.name}`, () => ({ value: 99 }));
    await ns.apply(hookTemplate('drained', url, { interval: '1s', failureLimit: 1_000, successfulLimit: 1 }));
    const preDeleteUpdateStrategy = { hook: { templateName: 'drained' } };
    await ns.apply(gameDeployment('lobby', { replicas: 2, preDeleteUpdateStrategy }));
    await ns.untilReady('lobby');
    const uids = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=1');
    await ns.until('one pod waits for its pre-delete hook', 'lobby', ({ status }) => status?.waitingReplicas === 1);
    await ns.kubectl('delete', 'gamedeployment', 'lobby', '--cascade=orphan');
    await ns.eventually('its workflow ended', async () => !(await ns.isRunning(ns.workloadId('lobby'))));
    const pods = await ns.untilPods({ 'game:1': 2 });
    expect(uidsOf(pods)).toEqual(uids);
    expect(pods.flatMap(({ metadata }) => metadata.annotations?.['holdfast.dev/move'] ?? [])).toEqual([]);
  },

  'a recreated workload adopts orphaned pods without restarting or creating any': async (fixture) => {
    const ns = await fixture.namespace('adopted');
    const container = { args: ['-c', 'play && rest <in >out'] };
    const manifest = gameDeployment('lobby', {
      container,
      replicas: 3,
      updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1 },
    });
    await ns.apply(manifest);
    const before = await ns.untilOwned('lobby', 3);
    const { status } = await ns.untilReady('lobby');
    await ns.untilEvent('SuccessfulCreate');
    await ns.kubectl('delete', 'gamedeployment', 'lobby', '--cascade=orphan');
    await ns.eventually('its workflow ended', async () => !(await ns.isRunning(ns.workloadId('lobby'))));
    expect((await ns.pods()).flatMap(({ metadata }) => metadata.ownerReferences ?? [])).toEqual([]);

    await ns.apply(manifest);
    const adopted = await ns.untilOwned('lobby', 3);
    expect(uidsAndRestartsOf(adopted)).toEqual(uidsAndRestartsOf(before));
    const recreated = await ns.untilReady('lobby');
    expect(recreated.status).toMatchObject({ replicas: 3, readyReplicas: 3, updatedReplicas: 3 });
    expect(recreated.status?.updateRevision).toBe(status?.updateRevision);
    expect((await ns.untilEvent('SuccessfulAdopt')).note).toMatch(/^Adopted 3 pods: /);
    expect(await ns.events('SuccessfulCreate')).toHaveLength(1);

    await ns.setImage('lobby', 'game:2');
    expect(uidsOf(await ns.untilPods({ 'game:2': 3 }))).toEqual(uidsOf(before));
  },

  'releases and replaces a relabeled pod, then adopts it and scales in when it matches again': async (fixture) => {
    const ns = await fixture.namespace('released');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    const before = await ns.untilOwned('lobby', 2);
    await ns.untilReady('lobby');
    const [pod] = before;
    const { name, uid } = pod!.metadata;
    await ns.kubectl('label', 'pod', name, 'app=quarantine', '--overwrite');
    await ns.untilPods({ 'game:1': 3 });
    await ns.eventually('the pod has no owner', async () =>
      (await ns.pods()).some(({ metadata }) => metadata.uid === uid && metadata.ownerReferences === undefined),
    );
    expect(await ns.untilOwned('lobby', 2)).toHaveLength(2);
    const { status } = await ns.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 2, readyReplicas: 2 });

    await ns.kubectl('label', 'pod', name, 'app=lobby', '--overwrite');
    await ns.untilPods({ 'game:1': 2 });
    expect(await ns.untilOwned('lobby', 2)).toHaveLength(2);
  },

  'a recreated workload does not continue the canary of the deleted one': async (fixture) => {
    const ns = await fixture.namespace('again');
    await createPausedCanary(ns);
    const before = uidsOf(await ns.pods());
    await ns.kubectl('delete', 'gamedeployment', 'lobby', '--wait=false');
    await ns.eventually('the workload is deleted', async () => {
      const remaining = await ns.kubectl('get', 'gamedeployment', '-o', 'name');
      return remaining === '';
    });
    await ns.apply(
      gameDeployment('lobby', { replicas: 2, image: 'game:7', ...canary([{ partition: 1 }, { pause: {} }]) }),
    );
    const pods = await ns.untilPods({ 'game:7': 2 });
    expect(uidsOf(pods).filter((uid) => before.includes(uid))).toEqual([]);
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:8');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.untilPods({ 'game:7': 1, 'game:8': 1 });
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:8': 2 });
    await ns.untilReady('lobby');
  },

  'adopts orphaned pods without a restart even if their revisions were deleted': async (fixture) => {
    const ns = await fixture.namespace('adoptlost');
    const manifest = gameDeployment('lobby', { replicas: 3, updateStrategy: { type: 'InplaceUpdate' } });
    await ns.apply(manifest);
    await ns.untilOwned('lobby', 3);
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const before = await ns.untilPods({ 'game:2': 3 });
    await ns.untilReady('lobby');
    await ns.kubectl('delete', 'gamedeployment', 'lobby', '--cascade=orphan');
    await ns.eventually('its workflow ended', async () => !(await ns.isRunning(ns.workloadId('lobby'))));
    await ns.kubectl('delete', 'controllerrevisions', '--all');

    await ns.apply(
      gameDeployment('lobby', { ...{ replicas: 3, image: 'game:2' }, updateStrategy: { type: 'InplaceUpdate' } }),
    );
    expect(uidsAndRestartsOf(await ns.untilOwned('lobby', 3))).toEqual(uidsAndRestartsOf(before));
    const { status } = await ns.untilReady('lobby');
    expect(new Set((await ns.pods()).map(({ metadata }) => metadata.labels?.['controller-revision-hash']))).toEqual(
      new Set([status?.updateRevision]),
    );
  },

  'adopts orphaned pods of another template as the stable revision and runs the canary': async (fixture) => {
    const ns = await fixture.namespace('adoptold');
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary([]) }));
    const before = uidsOf(await ns.untilOwned('lobby', 3));
    await ns.untilReady('lobby');
    await ns.kubectl('delete', 'gamedeployment', 'lobby', '--cascade=orphan');
    const steps = canary([{ partition: 2 }, { pause: {} }]);
    await ns.apply(gameDeployment('lobby', { replicas: 3, image: 'game:2', ...steps }));
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    const pods = await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
    expect(uidsOf(pods)).toEqual(before);
    await ns.untilOwned('lobby', 3);
  },
};
