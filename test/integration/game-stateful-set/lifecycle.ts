/** Orphaning, adopting and releasing the pods of a GameStatefulSet. */
import { expect } from 'vitest';
import type { Stories } from '../game-deployment/fixture.ts';
import { livesOf } from '../game-deployment/game-namespace.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';
import { gameStatefulSet } from './manifests.ts';
import { placesOf } from './ordinals.ts';

export const lifetimes: Stories = {
  'workloads of both kinds with the same name each adopt their own pods without restarts': async (fixture) => {
    const ns = await fixture.namespace('setadopts');
    const manifests = [gameDeployment('lobby', { replicas: 2 }), gameStatefulSet('lobby', { replicas: 2 })];
    await ns.apply(...manifests);
    const deploymentPods = livesOf(await ns.untilOwned('lobby', 2));
    const statefulSetPods = livesOf(await ns.sets.untilOwned('lobby', 2));
    await Promise.all([ns.untilReady('lobby'), ns.sets.untilReady('lobby')]);
    for (const kind of ['gamedeployment', 'gamestatefulset'])
      await ns.kubectl('delete', kind, 'lobby', '--cascade=orphan');
    expect((await ns.pods()).flatMap(({ metadata }) => metadata.ownerReferences ?? [])).toEqual([]);

    await ns.apply(...manifests.reverse());
    const { status } = await ns.sets.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 2, readyReplicas: 2, updatedReplicas: 2, currentReplicas: 2 });
    expect((await ns.untilReady('lobby')).status).toMatchObject({
      replicas: 2,
      readyReplicas: 2,
      updatedReplicas: 2,
    });
    expect(livesOf(await ns.sets.untilOwned('lobby', 2))).toEqual(statefulSetPods);
    expect(livesOf(await ns.untilOwned('lobby', 2))).toEqual(deploymentPods);
    expect(await ns.pods()).toHaveLength(4);
  },

  'releases a relabeled pod and reuses its ordinal once it is deleted': async (fixture) => {
    const { sets } = await fixture.namespace('set-released');
    await sets.apply(gameStatefulSet('lobby', { replicas: 2 }));
    await sets.untilReady('lobby');
    await sets.kubectl('label', 'pod', 'lobby-0', 'app=quarantine', '--overwrite');
    const message = await sets.untilReason('lobby', 'Progressing', 'PodCreateFailed');
    expect(message).toContain('pod lobby-0 does not belong to this GameStatefulSet');
    await sets.eventually('the pod has no owner', async () =>
      (await sets.pods()).some(({ metadata }) => metadata.name === 'lobby-0' && metadata.ownerReferences === undefined),
    );
    await sets.kubectl('delete', 'pod', 'lobby-0', '--wait=false');
    await sets.untilOwned('lobby', 2);
    expect(placesOf(await sets.untilPods({ 'game:1': 2 }))).toEqual(['lobby-0 game:1', 'lobby-1 game:1']);
    await sets.untilReady('lobby');
  },
};
