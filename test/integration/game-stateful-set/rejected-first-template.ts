/** A first template that the API server rejects because of another spec field. */
import { expect } from 'vitest';
import type { Stories } from '../game-deployment/fixture.ts';
import { gameStatefulSet, volumes, withData } from './manifests.ts';
import { claimsIn, namesOf } from './ordinals.ts';

export const refusedFirst: Stories = {
  'creates no pods until the missing volumeClaimTemplates are added': async (fixture) => {
    const ns = await fixture.namespace('set-rejected');
    const { sets } = ns;
    const { container, volumeClaimTemplates } = withData(ns);
    await sets.apply(...volumes(ns, 2), gameStatefulSet('lobby', { replicas: 2, container }));
    const message = await sets.untilReason('lobby', 'Ready', 'InvalidTemplate');
    expect(message).toMatch(/volumeMounts.* \(since .*Z\)\.$/);
    expect(await sets.pods()).toEqual([]);
    await sets.patch('lobby', { spec: { volumeClaimTemplates } });
    expect(namesOf(await sets.untilPods({ 'game:1': 2 }))).toEqual(['lobby-0', 'lobby-1']);
    await sets.untilReady('lobby');
    expect(Object.keys(await claimsIn(ns))).toEqual(['data-lobby-0', 'data-lobby-1']);
  },
};
