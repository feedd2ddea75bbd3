import { expect, test } from 'vitest';
import { OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { identifyKey, type SshKeysReport } from './guest-agent.ts';
import { planVm } from './plan.ts';
import { explainPendingSshKeys, recordSshKeys, toSshKeysRequest } from './ssh-keys.ts';

const [A, B] = ['ssh-ed25519 AAAAa alice', 'ssh-ed25519 AAAAb bob'];
const NO_AGENT = { reason: 'NoGuestAgent', message: 'none' };

/** A running VM that was created with `first`. */
function follow(...first: string[]) {
  const { vm, instance } = scenario({ spec: { sshKeys: first } });
  let status = { ...vm.status, sshKeys: undefined } as typeof vm.status;
  const step = (sshKeys: string[], report?: SshKeysReport) => {
    const edited = { ...vm, spec: { ...vm.spec, sshKeys }, status };
    const plan = planVm(edited, { ...instance, agent: { ...instance.agent!, sshKeys: report } }, OPTIONS);
    status = { ...status, ...plan.status } as typeof status;
    const pending = findCondition(status.conditions, 'SshKeysPending')?.reason;
    return { request: toSshKeysRequest({ ...edited, status }), pending };
  };
  expect(step(first)).toEqual({});
  return step;
}

test('only a change of a key or its options is an edit', () => {
  const step = follow(A, B);
  expect(step([B, 'ssh-ed25519  AAAAa  another comment\n'])).toEqual({});
  expect(step([B, `from="10.0.0.1" ${A}`]).request).toMatchObject({ revision: 1, removed: ['AAAAa'] });
});

test('an edit is pending until the report of its own revision', () => {
  const step = follow(A);
  expect(step([B])).toEqual({ request: { revision: 1, keys: [B], removed: ['AAAAa'] }, pending: 'WaitingForGuest' });
  expect(step([]).request).toEqual({ revision: 2, keys: [], removed: ['AAAAb', 'AAAAa'] });
  expect(step([], { revision: 1, users: ['debian'] }).pending).toBe('WaitingForGuest');
  expect(step([], { revision: 2, users: [] }).pending).toBeUndefined();
  expect(step([A]).request).toEqual({ revision: 3, keys: [A], removed: ['AAAAb'] });
});

test('a guest that has the keys needs no guest agent, but a refusal after a later boot is shown', () => {
  const step = follow(A);
  step([B]);
  expect(step([B], { revision: 1, ...NO_AGENT }).pending).toBe('NoGuestAgent');
  step([B], { revision: 1, users: ['debian'] });
  expect(step([B], { revision: 1, ...NO_AGENT }).pending).toBeUndefined();
  expect(step([B], { revision: 1, reason: 'GuestAgentRefused' }).pending).toBe('GuestAgentRefused');
});

test('keys that do not fit in the annotation are refused', () => {
  const keys = Array.from({ length: 20 }, (_, index) => `ssh-rsa AAAA${'x'.repeat(4000)}${index}`);
  expect(follow(A)(keys)).toEqual({ pending: 'KeysTooLarge' });
});

test.each([
  ['a new disk', { image: { containerDisk: 'debian' } }, undefined],
  ['a backup', { image: { containerDisk: 'debian', backup: 'monday' } }, 1],
  ['an empty disk', { image: { empty: true }, root: { sizeGiB: 1 } }, 1],
  ['an existing disk', { root: { disk: 'kept' } }, 1],
])('a new VM with %s needs the guest agent unless cloud-init will run', (_, spec, revision) => {
  const { vm } = scenario({ spec: { ...spec, sshKeys: [A] } });
  expect(recordSshKeys({ ...vm, status: undefined }).revision).toBe(revision);
});

test('after a restore, the keys count as applied only once the guest has confirmed them', () => {
  const { vm, instance } = scenario({ spec: { sshKeys: [B] } });
  const sshKeys = { current: ['AAAAb'], applied: ['AAAAb'], removed: ['AAAAa'], revision: 1, users: ['debian'] };
  const recovery = { sequence: 1, cause: 'Restore', phase: 'Placed', node: 'n', lastCommandAt: '' } as const;
  const restored = { ...vm, status: { ...vm.status, sshKeys, recovery } };
  const pendingWith = (report: SshKeysReport) => {
    const agent = { ...instance.agent!, sshKeys: report };
    restored.status.sshKeys = recordSshKeys(restored, agent) as typeof sshKeys;
    return explainPendingSshKeys(restored, { ...instance, agent })?.reason;
  };
  expect(pendingWith({ revision: 1, ...NO_AGENT })).toBe('NoGuestAgent');
  expect(pendingWith({ revision: 1, users: ['debian'] })).toBeUndefined();
});

test('every ID fits in the status', () => {
  for (const line of ['', 'not a key', `no-pty ssh-rsa AAAA${'x'.repeat(4000)} me`])
    expect(identifyKey(line).id).toMatch(/^.{1,64}$/);
});

test('the keys that a rescue CD has taken have not reached the guest', () => {
  const { vm, instance } = scenario({ spec: { sshKeys: [B] }, agent: { sshKeys: { revision: 1, users: ['root'] } } });
  const appliedWith = (bootFirst: boolean) => {
    const placement = { ...vm.status.placement, machine: { vcpus: 1, memoryMiB: 128, cdrom: { bootFirst } } };
    const sshKeys = { current: ['AAAAb'], applied: ['AAAAa'], revision: 1 };
    return recordSshKeys({ ...vm, status: { ...vm.status, placement, sshKeys } }, instance.agent).applied;
  };
  expect([appliedWith(true), appliedWith(false)]).toEqual([['AAAAa'], ['AAAAb']]);
});
