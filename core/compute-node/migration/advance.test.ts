import { expect, test } from 'vitest';
import { type MigrationChanges, migratingVm } from '../../../test/support/fixtures/migrating-vm.ts';
import { LONG_AGO, NOW, OPTIONS } from '../../../test/support/fixtures/vm-scenario.ts';
import { planVm } from '../plan.ts';
import { TRANSFER_STATES } from '../transfer.ts';
import { asPeer, peerInstance } from './peer.ts';
import { requestFor } from './requests.ts';

function plan(changes: MigrationChanges) {
  const { vm, instance } = migratingVm(changes);
  const { status, step } = planVm(vm, instance, OPTIONS);
  const planned = { ...vm, status } as typeof vm;
  const target = asPeer(planned);
  return {
    ...status.migration,
    step,
    vmPhase: status.phase,
    toSource: requestFor(planned, instance),
    toTarget: target && requestFor(target, peerInstance(instance)!),
  };
}

const NO_POD = { pod: undefined, agent: undefined };
const DELETED = { metadata: { deletionTimestamp: NOW } };
const DEAD_NODE = { ...NO_POD, node: 'NotReady', isFenced: true };
const ON_CLAIM = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 }, placement: { nodeName: 'other' } };
const WAITING = { phase: 'Pending', peer: undefined, mode: undefined } as const;
const since = (phase: 'Yielded' | 'Aborting' | 'Preparing') => ({ phase, transitions: [{ phase, at: LONG_AGO }] });
const withTargetCd = (cdrom: object) => ({
  migration: { ...since('Preparing'), reason: 'WaitingForCdrom' },
  peer: { agent: { cdrom } },
});

test('the source gets its disk back, and the target is removed, only if the target can never run', () => {
  const sources = [undefined, ...TRANSFER_STATES.filter((state) => state !== 'refused')];
  const targets = [undefined, 'preparing', 'copying', 'accepted', 'refused'];
  const peers = [{}, { node: 'NotReady' }, { node: 'NotReady', isFenced: true }, { node: 'Missing', isFenced: true }];
  for (const source of sources)
    for (const target of targets)
      for (const peer of peers)
        for (const migration of [since('Yielded'), since('Aborting'), { ...since('Aborting'), isForced: true }]) {
          const result = plan({ source, target, peer, migration });
          const isAccepted = target === 'accepted' || (source === 'accepted' && target !== 'refused');
          const isRefused = !isAccepted && (source === 'rolledBack' || target === 'refused');
          const what = JSON.stringify({ source, target, peer, migration });
          expect(result.step === 'adoptVmTarget', what).toBe(isAccepted);
          expect(result.toSource.transfer?.order === 'TakeBack', what).toBe(isRefused);
        }
});

test('a source that has heard of the commit takes its disk back from a target with another key', () => {
  const reporting = (state: string, targetKey: string) => ({ transfer: { id: 't', state, targetKey } });
  const withTarget = (state: string, targetKey: string) =>
    plan({ agent: reporting('accepted', 'first'), peer: { agent: reporting(state, targetKey) } });
  expect(withTarget('copying', 'first').step).toBe('adoptVmTarget');
  expect(withTarget('copying', 'second')).toMatchObject({ phase: 'Aborting', step: 'relayVmMigration' });
  expect(withTarget('refused', 'second')).toMatchObject({
    reason: 'TargetDiskLost',
    toSource: { transfer: { order: 'TakeBack' } },
  });
});

test('a target that refuses after the source has heard of the commit has lost the disk, although it gives no reason', () => {
  expect(plan({ source: 'accepted', target: 'refused' })).toMatchObject({
    reason: 'TargetDiskLost',
    toSource: { transfer: { order: 'TakeBack' } },
  });
});

test.for<[string, MigrationChanges, object]>([
  ['runs', { source: 'copying' }, { phase: 'Copying', step: undefined, toSource: { transfer: { role: 'Source' } } }],
  [
    'is in doubt',
    { source: 'yielded', migration: since('Yielded') },
    { reason: 'MigrationInDoubt', vmPhase: 'Unknown' },
  ],
  ['has just yielded', { source: 'yielded', agent: { state: 'paused' } }, { phase: 'Yielded', vmPhase: 'Running' }],
  ['loses its target', { source: 'copying', peer: NO_POD }, { phase: 'Aborting', reason: 'PodLost' }],
  ['has a target node that is down', { source: 'copying', peer: { node: 'NotReady' } }, { reason: 'NodeUnreachable' }],
  ['has a cordoned target', { source: 'copying', peer: { isCordoned: true } }, { reason: 'TargetCordoned' }],
  ['prepares for too long', { migration: since('Preparing') }, { phase: 'Aborting', reason: 'TargetNotReady' }],
  ['waits long for its CD', withTargetCd({ isAwaited: true }), { phase: 'Preparing', reason: 'WaitingForCdrom' }],
  [
    'leaves a node that is being removed',
    { instance: { isBeingRemoved: true } },
    { toTarget: { transfer: { isUrgent: true } } },
  ],
  ['has just got its CD', withTargetCd({ awaitedUntil: NOW }), { phase: 'Preparing', reason: undefined }],
  ['hangs after its CD has come', withTargetCd({ awaitedUntil: LONG_AGO }), { reason: 'TargetNotReady' }],
  [
    'has yielded on a node that then fails',
    { source: 'yielded', instance: { node: 'NotReady' } },
    { phase: 'Yielded' },
  ],
  [
    'meets a stop',
    { source: 'copying', spec: { powerState: 'Stopped' } },
    {
      reason: 'PowerChanged',
      step: 'relayVmMigration',
      toSource: { state: 'Running', sequence: 1, transfer: { order: 'Abort' } },
      toTarget: { state: 'Running', sequence: 1, transfer: { order: 'Abort', role: 'Target' } },
    },
  ],
  [
    'has lost the pod of a target that may have accepted',
    { source: 'yielded', migration: { phase: 'Aborting' }, peer: NO_POD },
    { phase: 'Aborting', step: 'createVmTarget' },
  ],
  [
    'is forced while the fenced target has a pod',
    { source: 'yielded', migration: { phase: 'Aborting', isForced: true }, peer: { node: 'NotReady', isFenced: true } },
    { phase: 'Aborting', step: 'releaseVmPeer' },
  ],
  [
    'is forced once that pod is gone',
    {
      source: 'yielded',
      migration: { phase: 'Aborting', isForced: true },
      peer: { ...NO_POD, node: 'NotReady', isFenced: true },
    },
    { phase: 'Refused', step: 'updateVmPod' },
  ],
  [
    'is refused, and the source has not confirmed it',
    { source: 'yielded', migration: { phase: 'Refused', peer: undefined } },
    { phase: 'Refused', toSource: { transfer: { order: 'TakeBack' } } },
  ],
  ['is rolled back', { source: 'rolledBack', migration: { phase: 'Refused', peer: undefined } }, { phase: 'Failed' }],
  [
    'cannot remove its source',
    { migration: { phase: 'Accepted' }, peer: { ...NO_POD, node: 'NotReady' } },
    { phase: 'Accepted', reason: 'NodeUnreachable', step: undefined, vmPhase: 'Running' },
  ],
  [
    'loses both pods with its namespace',
    { ...DELETED, migration: { phase: 'Aborting' }, instance: NO_POD, peer: NO_POD },
    { step: 'releaseVmPeer' },
  ],
  [
    'is deleted with a retained disk that still has the wrong name',
    {
      ...DELETED,
      source: 'yielded',
      spec: { deletionPolicy: 'Retain' },
      migration: { phase: 'Refused', peer: undefined },
    },
    { phase: 'Refused', step: undefined },
  ],
  [
    'is deleted while its peer holds a reservation',
    { ...DELETED, migration: { phase: 'Accepted' }, instance: NO_POD, peer: NO_POD },
    { step: 'releaseVmPeer' },
  ],
  [
    'waits on a dead node, from which nodeName takes the claim',
    {
      spec: { ...ON_CLAIM, migration: { onCordon: 'Live' } },
      migration: { ...WAITING, cause: 'Cordon' },
      instance: { ...DEAD_NODE, isCordoned: true },
    },
    { step: 'placeVm' },
  ],
  [
    'is refused on a dead node, from which nodeName takes the claim',
    { spec: ON_CLAIM, migration: { phase: 'Refused', peer: undefined }, instance: DEAD_NODE },
    { step: 'placeVm', toSource: { transfer: { order: 'TakeBack' } } },
  ],
  [
    'waits while its owner forbids a reboot',
    {
      spec: { migration: { onCordon: 'Live' } },
      migration: { ...WAITING, cause: 'Cordon', strategy: 'LiveOrRestart' },
      instance: { isCordoned: true },
    },
    { strategy: 'Live', phase: 'Failed', reason: 'NetworkMode' },
  ],
  [
    'copies while its owner forbids a reboot',
    {
      spec: { migration: { onCordon: 'Live' } },
      migration: { cause: 'Cordon', mode: 'Restart' },
      instance: { isCordoned: true },
    },
    { phase: 'Aborting', reason: 'PolicyChanged' },
  ],
  [
    'was commanded over an hour ago',
    { migration: { ...WAITING, strategy: 'Restart', transitions: [{ phase: 'Pending', at: '2025-12-31T23:00:00Z' }] } },
    { phase: 'Failed', reason: 'Expired' },
  ],
  [
    'was commanded for an old agent that its kubelet keeps',
    {
      migration: WAITING,
      agent: { protocol: 0 },
      runtime: { disks: [] },
      instance: { kubeletVersion: 'v1.30.0' },
    },
    { phase: 'Failed', reason: 'AgentOutdated' },
  ],
  [
    'loses its source pod with recoveryPolicy Manual',
    { spec: { recoveryPolicy: 'Manual' }, migration: { phase: 'Aborting' }, instance: NO_POD },
    { step: undefined, vmPhase: 'Lost' },
  ],
  [
    'has a source pod that the kubelet has just rejected',
    { migration: { phase: 'Aborting' }, podStatus: { phase: 'Failed' }, podMetadata: { creationTimestamp: NOW } },
    { step: undefined },
  ],
])('a migration that %s', ([, changes, expected]) => {
  expect(plan(changes)).toMatchObject(expected);
});

test('a report about an earlier attempt decides nothing', () => {
  const result = plan({
    agent: { transfer: { id: 'earlier', state: 'rolledBack' } },
    migration: { phase: 'Aborting' },
  });
  expect(result.phase).toBe('Aborting');
});

test('phases that passed between two reports are recorded', () => {
  const { transitions } = plan({ target: 'accepted', migration: { phase: 'Preparing' } });
  expect(transitions?.map(({ phase }) => phase)).toEqual(['Preparing', 'Copying', 'Switching', 'Yielded']);
});

test.for([
  { phase: 'Copying' },
  { phase: 'Aborting', reason: 'MigrationFailed' },
  { phase: 'Refused', reason: 'CopyFailed' },
] as const)(
  'the reason is the failure of the source, and not the broken stream that the target saw, from $phase',
  (migration) => {
    const agent = { transfer: { id: 't', state: 'rolledBack', reason: 'SourceFailed' } };
    const peer = { agent: { transfer: { id: 't', state: 'refused', reason: 'MigrationFailed' } } };
    expect(plan({ agent, peer, migration } as MigrationChanges)).toMatchObject({
      phase: 'Refused',
      reason: 'SourceFailed',
    });
  },
);

test('a waiting move shows the step that fails before it', () => {
  const { vm, instance } = migratingVm({
    migration: { ...WAITING, strategy: 'Restart' },
    runtime: { agentImage: 'new' },
  });
  vm.status.stepError = { step: 'upgradeVmPod', reason: 'RequestRejected', message: 'denied' };
  expect(planVm(vm, instance, OPTIONS).status.migration).toMatchObject({ phase: 'Pending', reason: 'RequestRejected' });
});
