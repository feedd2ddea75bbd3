/** A first template that the API server rejects because of another spec field. */
import { expect } from 'vitest';
import type { WorkloadScenarios } from '../game-deployment/fixture.ts';
import { gameStatefulSet, persistentVolumes, withDataVolume } from './manifests.ts';
import { getClaimUids, namesOf } from './ordinals.ts';

export const rejectedFirstTemplate: WorkloadScenarios = {
  'creates no pods until the missing volumeClaimTemplates are added': async (fixture) => {
    const ns = await fixture.namespace('set-rejected');
    const { statefulSets } = ns;
    const { container, volumeClaimTemplates } = withDataVolume(ns);
    await statefulSets.apply(...persistentVolumes(ns, 2), gameStatefulSet('lobby', { replicas: 2, container }));
    const message = await statefulSets.untilReason('lobby', 'Ready', 'InvalidTemplate');
    expect(message).toMatch(/volumeMounts.* \(since .*Z\)\.$/);
    expect(await statefulSets.pods()).toEqual([]);
    await statefulSets.patch('lobby', { spec: { volumeClaimTemplates } });
    expect(namesOf(await statefulSets.untilPods({ 'game:1': 2 }))).toEqual(['lobby-0', 'lobby-1']);
    await statefulSets.untilReady('lobby');
    expect(Object.keys(await getClaimUids(ns))).toEqual(['data-lobby-0', 'data-lobby-1']);
  },
};
