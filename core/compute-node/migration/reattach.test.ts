import { expect, test } from 'vitest';
import type { MigrationPhase } from '../../../crds/compute/migration.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { planVm } from '../plan.ts';

type Case = [string, MigrationPhase[], Changes & { migration?: object }, object];

function plan(side: 'sourceNode' | 'targetNode', [, phases, changes]: Case) {
  const { vm, instance } = scenario({
    ...changes,
    spec: { root: { claimName: 'root' }, recoveryPolicy: 'Manual', ...changes.spec },
    placement: { claimName: 'root', placedAt: NOW, ...changes.placement },
    instance: { reservation: { node: 'Ready' }, ...changes.instance },
  });
  vm.status.migration = migrationRecord({
    phase: phases.at(-1),
    transitions: phases.map((phase) => ({ phase, at: NOW })),
    mode: 'Restart',
    sourceNode: 'other',
    targetNode: 'other',
    [side]: 'n',
    standby: { ...vm.status.placement, node: 'other' },
    ...changes.migration,
  });
  const { status, step } = planVm(vm, instance, OPTIONS);
  return { ...status.migration, step };
}

const noPod = (instance: object = {}) => ({ instance: { pod: undefined, agent: undefined, ...instance } });
const DOWN = { node: 'NotReady' };
const FAILED = { agent: { state: 'failed', reason: 'StartFailed' } };

test.for<Case>([
  ['shuts the guest down', ['Preparing'], {}, { phase: 'Switching', step: 'deleteVmPod' }],
  ['waits for the pod to go', ['Switching'], { podMetadata: { deletionTimestamp: NOW } }, { step: undefined }],
  ['then changes the node', ['Switching'], noPod(), { step: 'adoptVmTarget' }],
  ['does not leave a silent node', ['Switching'], noPod(DOWN), { phase: 'Refused', step: 'releaseVmPeer' }],
  [
    'spares the guest if the target is down',
    ['Preparing'],
    { instance: { reservation: DOWN } },
    { phase: 'Refused', step: 'releaseVmPeer' },
  ],
  [
    'spares it if an old CRD drops the reservation',
    ['Preparing'],
    { migration: { standby: undefined } },
    { reason: 'ReservationLost', step: undefined },
  ],
  [
    'boots again despite nodeName',
    ['Refused'],
    { ...noPod(), spec: { placement: { nodeName: 'other' } } },
    { phase: 'Refused', step: 'createVmPod' },
  ],
  [
    'counts a failure for the drain',
    ['Refused'],
    { instance: { isCordoned: true }, migration: { standby: undefined } },
    { phase: 'Failed', failures: 1 },
  ],
])('on the source, a migration without a copy %s', (each) => {
  expect(plan('sourceNode', each)).toMatchObject(each[3]);
});

test.for<Case>([
  [
    'remembers earlier failures',
    ['Switching'],
    { ...noPod(), migration: { failures: 2 } },
    { step: 'createVmPod', failures: 2 },
  ],
  ['waits for the boot', ['Switching'], { agent: { state: 'starting' } }, { phase: 'Yielded' }],
  ['frees the source after it', ['Yielded'], {}, { phase: 'Accepted', step: 'releaseVmPeer' }],
  ['gives up a failed boot', ['Yielded'], FAILED, { reason: 'TargetFailed', step: 'deleteVmPod' }],
  [
    'gives up a slow start',
    ['Yielded'],
    { instance: { agent: undefined }, placement: { placedAt: LONG_AGO } },
    { reason: 'TargetNotReady' },
  ],
  [
    'notices an empty volume while stopped',
    ['Yielded'],
    { agent: { state: 'stopped', bootCount: 0 } },
    { reason: 'DiskMissing' },
  ],
  ['waits for a silent node that may run the guest', ['Yielded', 'Aborting'], noPod(DOWN), { step: undefined }],
  [
    'returns once that is fenced',
    ['Yielded', 'Aborting'],
    noPod({ ...DOWN, isFenced: true }),
    { step: 'adoptVmTarget' },
  ],
  ['returns at once if it never had a pod', ['Switching'], noPod(DOWN), { step: 'adoptVmTarget' }],
  [
    'does not return to a deleted node',
    ['Yielded'],
    { ...FAILED, instance: { reservation: { node: 'Missing' } } },
    { phase: 'Refused', step: 'releaseVmPeer' },
  ],
  ['is placed again without a way back', ['Switching', 'Aborting'], noPod({ reservation: DOWN }), { step: 'placeVm' }],
  ['stays where the guest may have run', ['Yielded', 'Aborting'], noPod({ reservation: DOWN }), { phase: 'Refused' }],
  [
    'ends with the VM',
    ['Yielded'],
    { metadata: { deletionTimestamp: NOW } },
    { reason: 'Deleted', step: 'releaseVmPeer' },
  ],
])('on the target, a migration without a copy %s', (each) => {
  expect(plan('targetNode', each)).toMatchObject(each[3]);
});
