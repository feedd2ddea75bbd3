import { expect, test } from 'vitest';
import { SYSTEM_NAMESPACE } from '../names.ts';
import { nextVolumeStep, type UnclaimedInput } from './retained-volume.ts';

const retained = (phase: string, uid?: string) => ({
  ...{ claimName: 'vm-db-1', instanceId: '1', owner: { namespace: 'team', name: 'db' }, namespaceUid: 'first' },
  volume: { metadata: { name: 'v' }, spec: { claimRef: { uid } }, status: { phase } },
});
const [HOME, SYSTEM] = [{ claimIn: 'team' }, { claimIn: SYSTEM_NAMESPACE }];

test.each<[string, Partial<UnclaimedInput>, ReturnType<typeof nextVolumeStep>]>([
  ['whose claim is still terminating', { retained: retained('Bound', 'u') }, undefined],
  ['whose namespace is gone', { namespaceUid: undefined }, SYSTEM],
  ['whose VM may yet erase it', { namespaceUid: undefined, holder: 'Terminating' }, undefined],
  ['whose namespace is back', { namespaceUid: 'second', ownPolicy: 'Retain' }, HOME],
  ['whose name another claim has', { isNameTaken: true }, SYSTEM],
  ['whose claim was deleted by hand', {}, HOME],
  ['that its administrator retains and has released', { ownPolicy: 'Retain' }, 'forget'],
  ['that a VM still needs', { ownPolicy: 'Retain', holder: 'Active' }, HOME],
  ['whose new claim was refused', { ownPolicy: 'Retain', retained: retained('Available') }, HOME],
])('a volume %s', (_, changes, expected) => {
  const input = { retained: retained('Released', 'u'), namespaceUid: 'first', ownPolicy: 'Delete', isNameTaken: false };
  expect(nextVolumeStep({ ...input, holder: 'None', ...changes })).toEqual(expected);
});
