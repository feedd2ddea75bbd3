import { expect, test } from 'vitest';
import type { GameStatefulSet, GameStatefulSetSpec } from '../../crds/game-stateful-set.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { nameWorlds, warnAboutReturn } from './world-record.ts';

function aZone(updateStrategy: GameStatefulSetSpec['updateStrategy'] = {}): GameStatefulSet {
  const set = aGameStatefulSet({ updateStrategy, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] });
  Object.assign(set.spec.template.spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
  return { ...set, status: { currentRevision: 'r1', newerWorlds: [{ revision: 'r2', ordinals: '3-4' }] } };
}

test('an abort names the updated worlds, and a rollback beyond the stable revision all', () => {
  expect(warnAboutReturn(aZone())).toContain('starts r1 on the claim data-lobby-3, the claim data-lobby-4.');
  expect(warnAboutReturn(aZone({ heldOrdinals: [0] }), 'r0')).toMatch(
    /r0 on the claim data-lobby-1, .*-3 and 1 more\./,
  );
});

test('counts the worlds that it does not name, and a shared one once', () => {
  const zone = aZone();
  const { spec } = zone.spec.template;
  spec.volumes = [{ name: 'maps', persistentVolumeClaim: { claimName: 'maps' } }];
  spec.containers[0]!.volumeMounts = ['data', 'maps'].map((name) => ({ name, mountPath: `/${name}` }));
  expect(nameWorlds(zone, [9, 2, 4, 4, 7, 8])).toBe(
    'the claim data-lobby-2, the claim maps, the claim data-lobby-4 and 3 more',
  );
});

test('there is no warning if no world goes back, or if that does no harm', () => {
  expect(warnAboutReturn({ ...aZone(), status: { currentRevision: 'r1' } })).toBeUndefined();
  expect(warnAboutReturn(aZone({ oldVersionsReadWorlds: true }))).toBeUndefined();
  expect(warnAboutReturn(aGameStatefulSet(), 'r0')).toBeUndefined();
});
