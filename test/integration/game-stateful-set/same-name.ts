/** A GameDeployment and a GameStatefulSet with the same namespace, name, labels and template must stay independent. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { type GameNamespace, uidsOf } from '../game-deployment/game-namespace.ts';
import { gameDeployment } from '../game-deployment/manifests.ts';
import { gameStatefulSet } from './manifests.ts';
import { namesOf } from './ordinals.ts';

async function podsOf(ns: GameNamespace, kind: 'GameDeployment' | 'GameStatefulSet') {
  const pods = await ns.pods();
  return pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind === kind);
}

export const sameName: WorkloadScenarios = {
  'workloads of both kinds with the same name keep separate pods and revisions': async (fixture) => {
    const ns = await fixture.namespace('same-name');
    const strategy = { type: 'InplaceUpdate' } as const;
    await ns.apply(
      gameDeployment('lobby', { replicas: 2, updateStrategy: strategy }),
      gameStatefulSet('lobby', { replicas: 2, updateStrategy: strategy }),
    );
    await ns.untilPods({ 'game:1': 4 });
    const deployment = await ns.untilReady('lobby');
    const statefulSet = await ns.statefulSets.untilReady('lobby');
    expect(deployment.status).toMatchObject({ replicas: 2, updatedReplicas: 2 });
    expect(statefulSet.status).toMatchObject({ replicas: 2, updatedReplicas: 2, currentReplicas: 2 });
    expect(statefulSet.status?.updateRevision).not.toBe(deployment.status?.updateRevision);
    const collisions = [deployment.status?.collisionCount ?? 0, statefulSet.status?.collisionCount ?? 0];
    expect(collisions.sort()).toEqual([0, 1]);
    const deploymentPodUids = uidsOf(await podsOf(ns, 'GameDeployment'));

    await ns.statefulSets.setImage('lobby', 'game:2');
    await ns.untilPods({ 'game:1': 2, 'game:2': 2 });
    await ns.statefulSets.untilReady('lobby');
    expect(namesOf(await podsOf(ns, 'GameStatefulSet'))).toEqual(['lobby-0', 'lobby-1']);
    await ns.setImage('lobby', 'game:3');
    await ns.untilPods({ 'game:2': 2, 'game:3': 2 });
    await ns.untilReady('lobby');
    expect(uidsOf(await podsOf(ns, 'GameDeployment'))).toEqual(deploymentPodUids);
    expect(await ns.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed', number: 1 });
    expect(await ns.statefulSets.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed', number: 1 });

    await ns.kubectl('delete', 'gamedeployment', 'lobby');
    expect(namesOf(await ns.untilPods({ 'game:2': 2 }))).toEqual(['lobby-0', 'lobby-1']);
    await ns.statefulSets.setImage('lobby', 'game:4');
    await ns.untilPods({ 'game:4': 2 });
    await ns.statefulSets.untilReady('lobby');
  },
};
