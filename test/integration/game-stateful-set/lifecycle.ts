/** Orphaning, adopting and releasing the pods of a GameStatefulSet. */

import { expect } from 'vitest';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { uidsAndRestartsOf } from '../game-deployment/game-namespace.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';
import { gameStatefulSet } from './manifests.ts';
import { namesAndImagesOf } from './ordinals.ts';

export const lifecycle: WorkloadScenarios = {
  'releases a relabeled pod and reuses its ordinal once it is deleted': async (fixture) => {
    const { statefulSets } = await fixture.namespace('set-released');
    await statefulSets.apply(gameStatefulSet('lobby', { replicas: 2 }));
    await statefulSets.untilReady('lobby');
    await statefulSets.kubectl('label', 'pod', 'lobby-0', 'app=quarantine', '--overwrite');
    const message = await statefulSets.untilReason('lobby', 'Progressing', 'PodCreateFailed');
    expect(message).toContain('pod lobby-0 does not belong to this GameStatefulSet');
    await statefulSets.eventually('the pod has no owner', async () =>
      (await statefulSets.pods()).some(
        ({ metadata }) => metadata.name === 'lobby-0' && metadata.ownerReferences === undefined,
      ),
    );
    await statefulSets.kubectl('delete', 'pod', 'lobby-0', '--wait=false');
    await statefulSets.untilOwned('lobby', 2);
    expect(namesAndImagesOf(await statefulSets.untilPods({ 'game:1': 2 }))).toEqual([
      'lobby-0 game:1',
      'lobby-1 game:1',
    ]);
    await statefulSets.untilReady('lobby');
  },

  'workloads of both kinds with the same name each adopt their own pods without restarts': async (fixture) => {
    const ns = await fixture.namespace('setadopts');
    const manifests = [gameDeployment('lobby', { replicas: 2 }), gameStatefulSet('lobby', { replicas: 2 })];
    await ns.apply(...manifests);
    const deploymentPods = uidsAndRestartsOf(await ns.untilOwned('lobby', 2));
    const statefulSetPods = uidsAndRestartsOf(await ns.statefulSets.untilOwned('lobby', 2));
    await Promise.all([ns.untilReady('lobby'), ns.statefulSets.untilReady('lobby')]);
    for (const kind of ['gamedeployment', 'gamestatefulset'])
      await ns.kubectl('delete', kind, 'lobby', '--cascade=orphan');
    expect((await ns.pods()).flatMap(({ metadata }) => metadata.ownerReferences ?? [])).toEqual([]);

    await ns.apply(...manifests.reverse());
    const { status } = await ns.statefulSets.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 2, readyReplicas: 2, updatedReplicas: 2, currentReplicas: 2 });
    expect((await ns.untilReady('lobby')).status).toMatchObject({
      replicas: 2,
      readyReplicas: 2,
      updatedReplicas: 2,
    });
    expect(uidsAndRestartsOf(await ns.statefulSets.untilOwned('lobby', 2))).toEqual(statefulSetPods);
    expect(uidsAndRestartsOf(await ns.untilOwned('lobby', 2))).toEqual(deploymentPods);
    expect(await ns.pods()).toHaveLength(4);
  },
};
