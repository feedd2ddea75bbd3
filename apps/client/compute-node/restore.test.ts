import { expect, test } from 'vitest';
import { toUploadPod } from '../../../core/compute-node/backup/upload-task.ts';
import { GIB, MAC, snapshotOf, UUID } from '../../../test/support/fixtures/backup-schedules.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { createRestoreJudge } from './restore.ts';
import { buildRestoreObjects } from './restore-objects.ts';

const REQUEST = { namespace: 'default', backup: 'monday' };
const KEPT = { userDataSecretRef: { name: 'init' }, dataDisks: [{ name: 'logs', claimName: 'logs' }] };
const FIXED = { mode: 'Bridge', addressing: 'Static', podAnnotations: { ip: '192.0.2.1' } };
const OWN = { hostname: 'db', podLabels: { app: 'db' }, network: FIXED };
const DROPPED = { placement: { nodeName: 'dead' }, restart: { id: '1' }, powerState: 'Stopped' };
const SNAPSHOT = snapshotOf({ ...KEPT, ...OWN, ...DROPPED }, [{ name: 'recovered', dataDisk: 'logs' }]);
const specWith = (fields: object) =>
  computeNode('db', { image: { backup: 'monday' }, root: { storage: 'NodeLocal' }, ...KEPT, ...fields }).spec;

test('the VM returns with its identity and its claims, on any node', () => {
  const { vm, claims } = buildRestoreObjects(SNAPSHOT, REQUEST);
  expect(vm.spec).toEqual(specWith({ ...OWN, uuid: UUID, network: { ...FIXED, mac: MAC } }));
  expect(claims).toMatchObject([
    {
      metadata: { name: 'logs', annotations: { 'compute.holdfast.dev/restore-of': SNAPSHOT.id } },
      spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'slow', resources: { requests: { storage: '2Gi' } } },
    },
  ]);
});

test.each([
  [{ name: 'copy' }, 'copy-data-logs'],
  [{ namespace: 'other' }, 'logs'],
])('a copy with %j shares nothing with the original', (request, claimName) => {
  const { vm } = buildRestoreObjects(SNAPSHOT, { ...REQUEST, ...request });
  expect(vm.spec).toEqual(specWith({ network: { mode: 'Bridge' }, dataDisks: [{ name: 'logs', claimName }] }));
  expect(vm.metadata.labels).toEqual({ tier: 'db' });
});

test('the VM returns with its static addresses, and a copy gets only its networks', () => {
  const storage = { attachment: 'storage', address: '198.51.100.9/24', mac: '02:00:00:00:00:02' };
  const first = { mode: 'Attached', attachment: 'lan' };
  const settings = {
    address: '203.0.113.9/24',
    gateway: '203.0.113.1',
    nameservers: ['203.0.113.1'],
    allowedMACs: ['00:00:5e:00:01:07'],
  };
  const network = { ...first, ...settings, extra: [storage] };
  const [same, copy] = [{}, { name: 'copy' }].map((request) =>
    buildRestoreObjects(snapshotOf({ network }, []), { ...REQUEST, ...request }),
  );
  expect(same).toMatchObject({ vm: { spec: { network } }, warnings: [] });
  expect(copy?.vm.spec.network).toEqual({ ...first, addressing: 'DHCP', extra: [{ attachment: 'storage' }] });
  expect(copy?.warnings).toEqual([expect.stringContaining('may keep the address of the original')]);
});

test('a backup that was taken after a recovery restores the claim that the spec names', () => {
  const status = {
    placement: { machine: { dataDisks: [{ name: 'logs', claimName: 'recovered' }] } },
    recovery: { replacedClaims: [{ name: 'logs', replacement: 'recovered' }] },
  };
  const { task } = toUploadPod({
    backup: { metadata: { namespace: 'default', name: 'monday' }, spec: {}, status: {} },
    repository: { spec: {} },
    vm: { ...computeNode('db', KEPT), status },
    claims: SNAPSHOT.vm.claims,
  } as never);
  const { vm, claims } = buildRestoreObjects({ ...SNAPSHOT, vm: task.record.vm }, REQUEST);
  expect(vm.spec.dataDisks).toEqual(KEPT.dataDisks);
  expect(claims).toMatchObject([{ metadata: { name: 'logs' } }]);
});

test.each([
  [undefined, 'Bridge'],
  ['Nat', 'Nat'],
])('a VM whose spec has no network mode, and whose status has %s, is restored with %s', (networkMode, mode) => {
  const { task } = toUploadPod({
    backup: { metadata: { namespace: 'default', name: 'monday' }, spec: {}, status: {} },
    repository: { spec: {} },
    vm: { ...computeNode('db'), status: { placement: { machine: { networkMode } } } },
    claims: [],
  } as never);
  const { spec } = buildRestoreObjects({ ...SNAPSHOT, vm: task.record.vm }, REQUEST).vm;
  expect(spec).toMatchObject({ network: { mode }, root: { storage: 'NodeLocal' } });
});

const ON_CLAIM = { storage: 'PersistentVolumeClaim' };

test.each([
  [{ sizeGiB: 4 }, [], { storage: 'NodeLocal', sizeGiB: 10 }, []],
  [{ disk: UUID }, [], { storage: 'NodeLocal' }, []],
  [{ disk: 'vm-db-1' }, [{}], { ...ON_CLAIM, storageClassName: 'fast' }, []],
  [{}, [{}], { ...ON_CLAIM, storageClassName: 'fast' }, []],
  [{ ...ON_CLAIM, sizeGiB: 20 }, [{}], { ...ON_CLAIM, sizeGiB: 20, storageClassName: 'fast' }, []],
  [{ claimName: 'own' }, [{ sizeBytes: 10 * GIB }], { claimName: 'own' }, ['11060Mi']],
  [{ claimName: 'own', sizeGiB: 20 }, [{}], { claimName: 'own', sizeGiB: 20 }, ['22Gi']],
])('the root %j gets a new disk with enough room', (root, recorded, expected, sizes) => {
  const { vm, claims } = buildRestoreObjects(snapshotOf({ root, deletionPolicy: 'Delete' }, recorded), {
    ...REQUEST,
    storageClass: 'fast',
  });
  expect(vm.spec.root).toEqual(expected);
  expect(vm.spec.deletionPolicy).toBe('Retain');
  expect(claims.map(({ spec }) => spec?.resources?.requests?.storage)).toEqual(sizes);
});

test('the VM gets the disks that the guest had, and not those of a pending change', () => {
  const { vm, warnings } = buildRestoreObjects(snapshotOf(KEPT, [{ name: 'old', dataDisk: 'old' }]), REQUEST);
  expect(vm.spec.dataDisks).toEqual([{ name: 'old', claimName: 'old' }]);
  expect(warnings).toEqual([expect.stringContaining('data disk logs is left out')]);
});

test.each(['', '[]', '{"spec":{}}'])('the manifest %j is refused', (manifest) => {
  const snapshot = { ...SNAPSHOT, vm: { ...SNAPSHOT.vm, manifest } };
  expect(() => buildRestoreObjects(snapshot, REQUEST)).toThrow('status.snapshot.vm.manifest');
});

test('only a failure that lasts ends the wait', () => {
  const judge = createRestoreJudge(computeNode('db'));
  const failed = computeNode('db', {}, { phase: 'Failed', reason: 'Damaged' });
  expect(judge(computeNode('db', {}, { phase: 'Provisioning' }), 60_000)).toBe('pending');
  expect(judge(failed, 61_000)).toBe('pending');
  expect(judge(failed, 81_000)).toEqual({ failure: 'it is Failed (Damaged)' });
});

test('the VM does not depend on a CD', () => {
  const { vm, warnings } = buildRestoreObjects(
    snapshotOf({ cdrom: { containerDisk: 'rescue', bootFirst: true } }, []),
    REQUEST,
  );
  expect(vm.spec.cdrom).toBeUndefined();
  expect(warnings).toContainEqual(expect.stringContaining('spec.cdrom'));
});
