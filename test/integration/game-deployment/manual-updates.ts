/** Updates and deletions that users trigger per pod: the OnDelete strategy and `podsToDelete`. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf, uidsOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

const ON_DELETE = { type: 'OnDelete' as const, maxUnavailable: 1 };

export const manualUpdates: WorkloadScenarios = {
  'OnDelete updates a pod only when a user deletes it': async (fixture) => {
    const ns = await fixture.namespace('on-delete');
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: ON_DELETE }));
    const [first, second] = await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    const message = await ns.untilReason('lobby', 'Ready', 'WaitsForDeletion');
    expect(message).toMatch(/2 pods do not run lobby-\S+ yet/);
    expect(uidsOf(await ns.pods())).toEqual(uidsOf([first!, second!]));
    await ns.kubectl('delete', 'pod', first!.metadata.name, '--wait=false');
    const after = await ns.untilPods({ 'game:1': 1, 'game:2': 1 });
    expect(after.map(({ metadata }) => metadata.uid)).toContain(second!.metadata.uid);
    expect(await ns.isRunning(ns.rolloutId('lobby'))).toBe(true);
    await ns.kubectl('delete', 'pod', second!.metadata.name, '--wait=false');
    await ns.untilPods({ 'game:2': 2 });
    expect(await ns.rolloutResult('lobby')).toMatchObject({ outcome: 'Completed' });
    await ns.untilReady('lobby');
  },

  'podsToDelete deletes the named pod and replaces it unless replicas is lowered': async (fixture) => {
    const ns = await fixture.namespace('named');
    await ns.apply(gameDeployment('lobby', { replicas: 3 }));
    const [first, ...others] = await ns.untilPods({ 'game:1': 3 });
    const podsToDelete = [first!.metadata.name, 'lobby-nobody'];
    await ns.patch('lobby', { spec: { scaleStrategy: { podsToDelete } } });
    await ns.eventually('the pod is deleted', async () => !uidsOf(await ns.pods()).includes(first!.metadata.uid!));
    const replaced = await ns.untilPods({ 'game:1': 3 });
    expect(uidsOf(replaced)).toEqual(expect.arrayContaining(uidsOf(others)));
    await ns.untilReady('lobby');
    const chosen = others[0]!.metadata.name;
    const scaleStrategy = { podsToDelete: [...podsToDelete, chosen] };
    await ns.patch('lobby', { spec: { replicas: 2, scaleStrategy } });
    const remaining = await ns.untilPods({ 'game:1': 2 });
    expect(uidsOf(remaining)).toEqual(uidsOf(replaced.filter(({ metadata }) => metadata.name !== chosen)));
    const { spec } = await ns.untilReady('lobby');
    expect(spec.scaleStrategy).toEqual(scaleStrategy);
  },

  'OnDelete recreates a pod at the old revision until the partition is lowered': async (fixture) => {
    const ns = await fixture.namespace('on-delete-partition');
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy: { ...ON_DELETE, partition: 2 } }));
    const [first] = await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Ready', 'PartitionReached');
    await ns.kubectl('delete', 'pod', first!.metadata.name, '--wait=false');
    await ns.eventually('the pod is deleted', async () => !uidsOf(await ns.pods()).includes(first!.metadata.uid!));
    const [one, other] = await ns.untilPods({ 'game:1': 2 });
    await ns.patch('lobby', { spec: { updateStrategy: { partition: 1 } } });
    await ns.untilReason('lobby', 'Ready', 'WaitsForDeletion');
    await ns.kubectl('delete', 'pod', one!.metadata.name, '--wait=false');
    const after = await ns.untilPods({ 'game:1': 1, 'game:2': 1 });
    expect(after.map(({ metadata }) => metadata.uid)).toContain(other!.metadata.uid);
  },

  'podsToDelete with maxUnavailable 0 waits for a ready surge pod before deleting': async (fixture) => {
    const ns = await fixture.namespace('named-surge');
    const updateStrategy = { type: 'InplaceUpdate' as const, maxUnavailable: 0, maxSurge: 1 };
    await ns.apply(gameDeployment('lobby', { replicas: 2, updateStrategy }));
    const [first] = await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.patch('lobby', { spec: { scaleStrategy: { podsToDelete: [first!.metadata.name] } } });
    await ns.eventually('the pod is deleted', async () => !uidsOf(await ns.pods()).includes(first!.metadata.uid!));
    expect((await ns.untilPods({ 'game:1': 2 })).map(imageOf)).toEqual(['game:1', 'game:1']);
    await ns.untilReady('lobby');
  },
};
