import { expect, test } from 'vitest';
import { backupObjects, backupWith, reportIn, transferAt } from '../../../test/support/fixtures/backups.ts';
import { type Changes, LONG_AGO, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { findObstacle } from '../migration/eligibility.ts';
import { POWER_REQUEST_ANNOTATION, PROTECTED_LABEL } from '../names.ts';
import { planVm } from '../plan.ts';
import { metadataPatch } from '../pod-updates.ts';
import { recordActiveCopy } from './active-copy.ts';

const activeCopy = { id: 't', backup: 'monday', role: 'Source' };
const offer = backupWith({ transfer: transferAt('Offered') });
const older = backupWith({ transfer: transferAt('Offered', { id: 'older', since: LONG_AGO }) }, { name: 'sunday' });

function offered(offering = [offer], status: object = {}, changes: Changes = {}) {
  const { vm, instance } = scenario(changes);
  Object.assign(vm.status, status);
  const peer = backupObjects({ transfer: reportIn('preparing', { details: 'key' }) });
  return [vm, { ...instance, backups: { offering, peer } }] as const;
}

test.each([
  ['the oldest offer', offered([offer, older]), 'older'],
  ['no other offer during a copy', offered([offer, older], { activeCopy }), 't'],
  ['a copy before a migration that has not begun', offered([offer], { migration: { phase: 'Pending' } }), 't'],
  ['nothing during a migration', offered([offer], { migration: { phase: 'Preparing' } }), undefined],
  [
    'nothing while the pod of the backup starts',
    offered([backupWith({ transfer: transferAt('Starting') })]),
    undefined,
  ],
  ['nothing for an earlier VM of its name', offered([offer], {}, { metadata: { uid: 'new' } }), undefined],
  ['nothing once the offer is withdrawn', offered([], { activeCopy }), undefined],
])('a VM admits %s', (_, [vm, instance], id) => {
  expect(recordActiveCopy(vm, instance)?.id).toBe(id);
});

test('a stopped VM refuses eviction between two attempts of its backup', () => {
  const [vm, instance] = offered([], {}, { agent: { state: 'stopped' }, spec: { migration: { onCordon: 'Stay' } } });
  const labelOf = (hasUnfinished: boolean) =>
    metadataPatch(vm, { ...instance, backups: { offering: [], hasUnfinished } })?.metadata?.labels?.[PROTECTED_LABEL];
  expect([labelOf(true), labelOf(false) ?? undefined]).toEqual(['true', undefined]);
});

test("the VM's pod gets the receiver's report, and a stopped VM refuses eviction", () => {
  const evictable = { agent: { state: 'stopped' }, spec: { migration: { onCordon: 'Stay' } } };
  const { metadata } = metadataPatch(...offered([offer], { activeCopy }, evictable)) ?? {};
  expect(metadata?.labels).toEqual({ [PROTECTED_LABEL]: 'true' });
  expect(JSON.parse(metadata?.annotations?.[POWER_REQUEST_ANNOTATION] ?? '').transfer).toEqual({
    id: 't',
    role: 'Source',
    mode: 'Copy',
    peer: { id: 't', state: 'preparing', details: 'key', address: '192.0.2.2' },
  });
});

test('a VM exports its disks for a restic pod, and is free once that pod has them', () => {
  const at = (stage: 'Copying' | 'Sent') => {
    const backup = backupWith({ transfer: transferAt(stage, { readerKey: 'key' }) });
    return offered([{ ...backup, spec: { computeNode: 'db', repository: 'offsite' } }], { activeCopy });
  };
  const request = JSON.parse(metadataPatch(...at('Copying'))?.metadata?.annotations?.[POWER_REQUEST_ANNOTATION] ?? '');
  expect([request.snapshot, request.transfer]).toEqual([{ id: 't', readerKey: 'key' }, undefined]);
  expect(recordActiveCopy(...at('Sent'))).toBeUndefined();
});

test('a migration waits for a copy', () => {
  expect(findObstacle(...offered())).toBeUndefined();
  expect(findObstacle(...offered([offer], { activeCopy }))?.reason).toBe('WaitingForCopy');
});

test.each([
  ['upgradeVmPod', { runtime: { vmImage: 'qemu:2' } }],
  ['deleteVmPod', { spec: { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 }, placement: { nodeName: 'm' } } }],
])('%s of a stopped VM waits for its copy', (step, changes) => {
  const stopped = { ...changes, agent: { state: 'stopped' } };
  expect(planVm(...offered([], {}, stopped), OPTIONS).step).toBe(step);
  expect(planVm(...offered([offer], { activeCopy }, stopped), OPTIONS).step).toBe('updateVmPod');
});
