import { expect, it } from 'vitest';
import type { CommandStatus } from '../../crds/command.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { aCommand, at, CREATED_MS } from '../../test/support/fixtures/commands.ts';
import { scenario } from '../../test/support/fixtures/vm-scenario.ts';
import type { Member } from './types.ts';
import { applyDeadline, judgeVm } from './vm-member.ts';

const condition = (type: string, reason: string, seconds = -1, status = 'True') => ({
  ...{ type, status, reason },
  lastTransitionTime: at(seconds),
});
const READY = condition('Ready', 'Running', -100);
const CHANGED = condition('RestartRequired', 'SpecChanged');
const down = (seconds: number) => condition('Ready', 'Starting', seconds, 'False');
const RESIZED = { resources: { vcpus: 2, memoryMiB: 128 } };

function aVm(conditions: object[], status: object = {}, power: object = {}, spec: object = {}): ComputeNode {
  const { vm } = scenario({ spec, metadata: { generation: 2 } });
  Object.assign(vm.status, { observedGeneration: 2, conditions, power: { ...vm.status.power, ...power } }, status);
  return vm;
}

const restartWith = (status?: CommandStatus) =>
  aCommand({ target: { kind: 'ComputeNode', name: 'db' }, verb: 'restart' }, status);
const APPLIED = restartWith({ phase: 'Applied', sequence: 2, completionTime: at(0.5) });
const UNKNOWN = restartWith({ phase: 'Expired', reason: 'OutcomeUnknown', completionTime: at(660) });
const REQUESTED = { sequence: 2, restart: { sequence: 2, result: 'Pending', notAfter: at(3600) } };
const DONE = { sequence: 2, observedSequence: 2, restart: { sequence: 2, result: 'Completed' } };

it.each<[string, ComputeNode, string, string?]>([
  ['is unchanged', aVm([READY]), 'Current'],
  ['has a change that is not observed', aVm([READY], { observedGeneration: 1 }), 'Pending'],
  ['has a change that is not reserved yet', aVm([READY], {}, {}, RESIZED), 'Pending'],
  ['has a change', aVm([READY, CHANGED], {}, {}, RESIZED), 'Waiting'],
  ['has crashed, and has a change', aVm([down(-9), CHANGED], { phase: 'Failed' }), 'Waiting'],
  ['was told to stop', aVm([CHANGED], { phase: 'Stopping' }, { state: 'Stopped' }), 'Current'],
  ['has powered itself off', aVm([CHANGED], { phase: 'Stopped' }), 'Current'],
  ['is unreachable', aVm([CHANGED], { phase: 'Unknown', reason: 'NodeUnreachable' }), 'Pending', 'NodeUnreachable'],
  ['is being restarted by a user', aVm([down(-1), CHANGED], { phase: 'Restarting' }, REQUESTED), 'Updating'],
  ['is being backed up', aVm([READY, CHANGED], { activeCopy: {} }), 'Pending', 'backup'],
  ['is being moved', aVm([READY, CHANGED], { migration: { phase: 'Copying' } }), 'Pending', 'migration'],
  ['has an old qemu', aVm([READY, condition('RestartRequired', 'RuntimeUpgrade')]), 'Waiting', 'RuntimeUpgrade'],
  [
    'has an old qemu and a static address',
    aVm(
      [READY, condition('RestartRequired', 'RuntimeUpgrade')],
      {},
      {},
      { network: { mode: 'Bridge', addressing: 'Static' } },
    ),
    'Unmanaged',
    'static address',
  ],
  ['has an old agent', aVm([READY, condition('RestartRequired', 'AgentUpgrade')]), 'Waiting', 'AgentUpgrade'],
  [
    'has an old qemu and a change that is not reserved yet',
    aVm([READY, condition('RestartRequired', 'RuntimeUpgrade')], {}, {}, RESIZED),
    'Pending',
  ],
  ['has no room', aVm([READY, condition('ChangeBlocked', 'NoCapacity')], {}, {}, RESIZED), 'Unmanaged', 'NoCapacity'],
  ['would lose a claim', aVm([READY, CHANGED, condition('DiskAtRisk', 'ClaimTerminating')]), 'Unmanaged', 'DiskAtRisk'],
  ['should move', aVm([READY, CHANGED, condition('Placed', 'MovePending')]), 'Unmanaged', 'nodeName'],
])('a VM that %s', (_, vm, state, cause) => {
  const judgment = judgeVm(vm, undefined);
  expect([judgment.state, judgment.cause]).toEqual([state, cause && expect.stringContaining(cause)]);
});

it.each<[string, ComputeNode, string]>([
  ['does not show the request yet', aVm([READY, CHANGED]), 'Updating'],
  ['shuts down', aVm([down(0), CHANGED], { phase: 'Restarting' }, REQUESTED), 'Updating'],
  ['still shows an earlier failure', aVm([down(-9), CHANGED], { phase: 'Failed' }, REQUESTED), 'Updating'],
  ['is edited meanwhile', aVm([down(0)], { observedGeneration: 1 }, REQUESTED), 'Updating'],
  ['boots', aVm([down(0)], { reason: 'GuestNotReady' }, DONE), 'Updating'],
  ['powers itself off', aVm([down(0)], { phase: 'Stopped' }, DONE), 'Updating'],
  ['is ready', aVm([READY], {}, DONE), 'Current'],
  ['fails', aVm([down(0)], { phase: 'Failed' }, DONE), 'Failed'],
  ['fails a day later', aVm([down(86_400)], { phase: 'Failed' }, DONE), 'Current'],
  ['still needs it', aVm([READY, CHANGED], {}, DONE), 'Failed'],
  ['has its change taken back', aVm([READY], { refusedChange: {} }, DONE, RESIZED), 'Failed'],
  ['gets another change', aVm([READY, condition('RestartRequired', 'SpecChanged', 5)], {}, DONE), 'Waiting'],
  [
    'fails, and gets a fix',
    aVm([down(0), condition('RestartRequired', 'SpecChanged', 5)], { phase: 'Failed' }, DONE),
    'Waiting',
  ],
  ['is stopped by a user', aVm([down(0)], { phase: 'Stopped' }, { sequence: 3, state: 'Stopped' }), 'Current'],
])('after its restart, a VM that %s', (_, vm, state) => {
  expect(judgeVm(vm, APPLIED).state).toBe(state);
});

it('waits again only after a Command that is known to have had no effect', () => {
  const vm = aVm([READY, CHANGED]);
  expect(judgeVm(vm, restartWith()).state).toBe('Updating');
  expect(judgeVm(vm, restartWith({ phase: 'Rejected', reason: 'Refused' })).state).toBe('Waiting');
  expect(judgeVm(vm, restartWith({ phase: 'Expired', reason: 'NotDelivered' })).state).toBe('Waiting');
  expect(judgeVm(vm, UNKNOWN)).toMatchObject({ state: 'Failed', cause: expect.stringContaining('unknown') });
  expect(judgeVm(aVm([READY], {}, DONE), UNKNOWN).state).toBe('Current');
});

it('remembers a failure while a later edit is not observed', () => {
  const vm = aVm([down(0)], { phase: 'Failed', observedGeneration: 1 }, DONE);
  expect(judgeVm(vm, APPLIED)).toMatchObject({ state: 'Pending', hadFailed: true });
});

it('fails a VM that is not ready ten minutes after its grace period', () => {
  const vm = aVm([down(0)], { reason: 'GuestNotReady' }, DONE, { terminationGracePeriodSeconds: 60 });
  const member = judgeVm(vm, APPLIED) as Member;
  expect(applyDeadline(member, CREATED_MS + 660_000).isOverdue).toBeUndefined();
  expect(applyDeadline(member, CREATED_MS + 661_000).isOverdue).toBe(true);
  const status = { revisions: [{ member: member.id, overdueSince: at(661) }] };
  expect(applyDeadline(member, CREATED_MS + 691_000, status)).toMatchObject({
    state: 'Failed',
    cause: 'not ready after its restart: GuestNotReady',
  });
});

const REBUILDS = { root: { onImageChange: 'Rebuild' }, image: { containerDisk: 'web:2' }, progressDeadlineSeconds: 30 };
const OLD = { image: { containerDisk: 'web:1' }, wasReady: true };

/** Its root disk was exchanged at second 1. */
function aRebuiltVm(conditions: object[], status: object, current: object = {}): ComputeNode {
  const root = { firstId: 'first', current: { image: REBUILDS.image, ...current }, previous: { build: OLD } };
  const vm = aVm(conditions, { root, recovery: { cause: 'Rebuild', phase: 'Placed' }, ...status }, DONE, REBUILDS);
  vm.status!.placement!.placedAt = at(1);
  return vm;
}

it.each<[string, object, object, string, number?]>([
  ['downloads', { phase: 'Provisioning', reason: 'ImportingImage' }, { isImporting: true }, 'Updating'],
  ['has no node', { phase: 'Provisioning', reason: 'Unschedulable' }, { isImporting: true }, 'Updating', 30_000],
  ['cannot import', { phase: 'Failed', reason: 'InvalidImage' }, { isImporting: true }, 'Failed'],
  ['boots', { reason: 'GuestNotReady' }, {}, 'Updating', 30_000],
  ['powers itself off', { phase: 'Stopped' }, {}, 'Updating', 30_000],
])('in a rebuild by anyone, a VM that %s', (_, status, current, state, afterMs) => {
  const judgment = judgeVm(aRebuiltVm([down(0)], status, current), undefined);
  expect([judgment.state, judgment.deadline]).toEqual([state, afterMs && expect.objectContaining({ afterMs })]);
});

it('counts the deadline of a rebuilt VM from the end of its import', () => {
  const member = { id: 'db', ...judgeVm(aRebuiltVm([down(0)], { reason: 'GuestNotReady' }), APPLIED) } as Member;
  const status = { revisions: [{ member: 'db', unreadySince: at(5000) }] };
  expect(applyDeadline(member, CREATED_MS + 5_000_000).state).toBe('Updating');
  expect(applyDeadline(member, CREATED_MS + 5_029_000, status).isOverdue).toBeUndefined();
  expect(applyDeadline(member, CREATED_MS + 5_030_000, status).isOverdue).toBe(true);
});

it('lets the status of a VM catch up after an outage that is longer than its deadline', () => {
  const member = { id: 'db', ...judgeVm(aRebuiltVm([down(0)], { reason: 'GuestNotReady' }), APPLIED) } as Member;
  const stateAt = (seconds: number, overdueSince?: string) =>
    applyDeadline(member, CREATED_MS + seconds * 1000, {
      revisions: [{ member: 'db', unreadySince: at(2), overdueSince }],
    }).state;
  expect([stateAt(9000), stateAt(9029, at(9000)), stateAt(9030, at(9000))]).toEqual(['Updating', 'Updating', 'Failed']);
});

it.each(['Running', 'Failed'])('gives a rebuilt VM that is %s new time with a retry', (phase) => {
  const vm = aRebuiltVm([down(-200)], { phase });
  vm.status!.placement!.placedAt = at(-100);
  Object.assign(vm.status!.power!, REQUESTED, { observedSequence: 1 });
  const member = { id: 'db', ...judgeVm(vm, APPLIED) } as Member;
  const status = { revisions: [{ member: 'db', unreadySince: at(-99), overdueSince: at(-69) }] };
  expect(applyDeadline(member, CREATED_MS + 29_000, status).state).toBe('Updating');
  expect(applyDeadline(member, CREATED_MS + 3_600_000, status).state).toBe('Failed');
});

it('does not take a VM for current before its condition shows a due rebuild', () => {
  expect(judgeVm(aRebuiltVm([READY], {}), undefined)).toMatchObject({ state: 'Current', rebuild: 'rebuilt' });
  expect(judgeVm(aRebuiltVm([READY], {}, OLD), undefined)).toMatchObject({ state: 'Pending', rebuild: 'pending' });
});
