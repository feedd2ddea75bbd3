import { expect, test } from 'vitest';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { backupWith } from '../../../test/support/fixtures/backups.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { foreignClusterOf } from '../../restic/owner.ts';
import { lineageOf, lineageUpTo, listAncestors } from '../restore/lineage.ts';
import { hasLostVm } from './source-vm.ts';

const day = (number: number): string => `2026-03-0${number}T04:00:00Z`;

/** With the record that 0.4.0 has written. A backup that was listed from the bucket has no `startedAt`. */
function ofRelease04(takenAt: string, origin: 'taken' | 'listed', image: object = { url: 'https://example.com/a' }) {
  const vm = { namespace: 'default', name: 'db', uuid: 'u', mac: 'm', manifest: JSON.stringify({ spec: { image } }) };
  const snapshot = { id: 'a'.repeat(64), takenAt, vm, files: [{ name: 'root.qcow2', virtualBytes: 2 ** 30 }] };
  return backupWith({ startedAt: origin === 'taken' ? takenAt : undefined, snapshot } as ComputeNodeBackup['status']);
}

function vmWith(status: object) {
  const { vm } = scenario({ metadata: { uid: 'u', creationTimestamp: day(2) } });
  return { ...vm, status: { ...vm.status, ...status } };
}

test('a backup of 0.4.0 belongs to the cluster that reads it', () => {
  expect(foreignClusterOf(ofRelease04(day(3), 'listed'), 'east', undefined)).toBeUndefined();
});

test('a backup that 0.4.0 has begun is not taken from a VM that is younger than that attempt', () => {
  const hasLost = (startedAt?: string) => hasLostVm(backupWith({ startedAt }), vmWith({}));
  expect([hasLost(day(1)), hasLost(day(3)), hasLost()]).toEqual([true, false, false]);
});

test("a VM descends from its backups of 0.4.0, but not from those of another cluster's copy", () => {
  const own = [ofRelease04(day(3), 'taken'), ofRelease04(day(4), 'listed')];
  const ofCopy = ofRelease04(day(5), 'listed', { backup: 'monday' });
  expect(listAncestors(vmWith({}), [...own, ofCopy])).toEqual(own);
  expect(lineageUpTo(own[0]!, lineageOf(vmWith({})))).toEqual([{ id: 'u', until: day(3) }]);
});

test('a VM that 0.4.0 has restored descends from that backup and from its own later ones', () => {
  const vm = vmWith({ restore: { id: 'r', takenAt: day(3), completedAt: day(5) } });
  const [source, abandoned, later] = [3, 4, 6].map((number) => ofRelease04(day(number), 'taken'));
  expect(listAncestors(vm, [source!, abandoned!, later!])).toEqual([source, later]);
});
