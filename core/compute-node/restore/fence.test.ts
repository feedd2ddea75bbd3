import { expect, test } from 'vitest';
import type { Recovery } from '../../../crds/compute/recovery.ts';
import { migrationRecord } from '../../../test/support/fixtures/migration-record.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { toVmFacts } from '../audit/facts.ts';
import { noteFacts } from '../audit/notes.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { planVm } from '../plan.ts';
import { withRecordedFence } from './fence.ts';
import { applyRecoverCommand } from './recover.ts';

const SHARED = { name: 'root', capacityMiB: 1 };
const ON_NODE = {
  nodeTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['n'] }] }],
};
const AUTOMATIC = { sequence: 1, node: 'n', phase: 'Pending', isAutomatic: true, lastCommandAt: LONG_AGO } as const;
const COMMAND = { name: 'recover', node: 'n', atMs: OPTIONS.nowMs } as const;
const dataDisks = [{ name: 'data', claimName: 'data', volumeMode: 'Filesystem' }];

type Situation = Changes & { status?: object };

/** A VM on a claim that every node reaches. Kubernetes has removed its pod from a fenced node. */
function fenced({ status, ...changes }: Situation = {}): { vm: PlacedVm; instance: Instance } {
  const { vm, instance } = scenario({
    ...changes,
    placement: { claimName: 'root', ...changes.placement },
    instance: {
      node: 'NotReady',
      isFenced: true,
      isOutOfService: true,
      pod: undefined,
      agent: undefined,
      claims: [SHARED],
      ...changes.instance,
    },
  });
  Object.assign(vm.status, status);
  return { vm, instance };
}

function plan(situation?: Situation) {
  const { vm, instance } = fenced(situation);
  return planVm(vm, instance, OPTIONS);
}

test('the VM leaves a fenced node without a command, and without the backup of an earlier one', () => {
  const earlier = { sequence: 1, cause: 'Restore', node: 'n', backup: 'b', phase: 'Placed', lastCommandAt: LONG_AGO };
  expect(plan({ status: { recovery: earlier } })).toMatchObject({
    step: 'recoverVm',
    status: { reason: 'Recovering', recovery: { ...AUTOMATIC, sequence: 2, cause: undefined, backup: undefined } },
  });
});

test.for<[string, Situation, string | RegExp]>([
  [
    'its node is only not ready',
    { instance: { isFenced: false, isOutOfService: false } },
    /taint \S+out-of-service. The VM then leaves it by itself$/,
  ],
  [
    'its Node is deleted without the taint',
    { instance: { node: 'Missing', isOutOfService: false } },
    'If it is lost, see holdfast vm recover',
  ],
  [
    'its policy is Manual',
    { spec: { recoveryPolicy: 'Manual' } },
    'because spec.recoveryPolicy is Manual. See holdfast',
  ],
  ['it is pinned', { spec: { placement: { nodeName: 'n' } } }, 'because spec.placement.nodeName'],
  ['its root disk is node-local', { placement: { claimName: undefined } }, 'data of spec.root.'],
  ['its root claim is local', { instance: { claims: [{ ...SHARED, ...ON_NODE }] } }, 'data of spec.root.'],
  ['its root claim is a hostPath', { instance: { claims: [{ ...SHARED, isHostPath: true }] } }, 'data of spec.root.'],
  [
    'a data disk is local',
    {
      spec: { dataDisks },
      placement: { machine: { vcpus: 1, memoryMiB: 128, dataDisks } },
      instance: { claims: [SHARED, { name: 'data', capacityMiB: 1, ...ON_NODE }] },
    },
    'data of spec.dataDisks[data].',
  ],
  ['the claims are unknown', { instance: { claims: undefined } }, 'has not listed its claims'],
  ['it is being deleted', { metadata: { deletionTimestamp: NOW } }, 'abandon'],
  [
    "a migration's target may have newer data",
    { status: { migration: migrationRecord({ phase: 'Aborting', peer: { node: 'm', state: 'Bound' } as never }) } },
    'Waiting for node m to end a migration',
  ],
])('the VM stays if %s', ([, situation, message]) => {
  const { status } = plan(situation);
  expect(status.recovery).toBeUndefined();
  expect(status.message).toMatch(message);
});

test.for<[string, Situation, Recovery['phase']]>([
  ['the taint is removed', { instance: { isFenced: false, isOutOfService: false } }, 'Cancelled'],
  ['the policy becomes Manual', { spec: { recoveryPolicy: 'Manual' } }, 'Cancelled'],
  ['a claim is deleted', { instance: { claims: [] } }, 'Cancelled'],
  ['the Node is deleted', { instance: { node: 'Missing', isOutOfService: false } }, 'Pending'],
  ['the claims are not listed yet', { instance: { claims: undefined } }, 'Pending'],
])('once %s, a recovery that has begun is %s', ([, situation, phase]) => {
  expect(plan({ ...situation, status: { recovery: AUTOMATIC } }).status.recovery?.phase).toBe(phase);
});

test('a fence outlasts the Node and the controller, unless the node was back or could have run the pod', () => {
  const recorded = (situation?: Situation) =>
    plan({ spec: { recoveryPolicy: 'Manual' }, ...situation }).status.fencedNode;
  expect(recorded()).toBe('n');
  expect(recorded({ instance: { pod: scenario({}).pod } })).toBeUndefined();
  expect(recorded({ status: { fencedNode: 'n' }, instance: { isOutOfService: false } })).toBeUndefined();
  const afterRestart = (fencedNode?: string) => {
    const { vm, instance } = fenced({ status: { fencedNode }, instance: { node: 'Missing', isOutOfService: false } });
    return planVm(vm, withRecordedFence(vm, instance), OPTIONS).status.recovery?.phase;
  };
  expect(['n', 'other', undefined].map(afterRestart)).toEqual(['Pending', undefined, undefined]);
});

test('a command takes over, even if it was sent before the recovery began, and then ignores the policy', () => {
  const { vm, instance } = fenced({ spec: { recoveryPolicy: 'Manual' }, status: { recovery: plan().status.recovery } });
  Object.assign(vm.status, applyRecoverCommand(vm, { ...COMMAND, atMs: COMMAND.atMs - 1 }, instance, undefined));
  const { recovery } = planVm(vm, instance, OPTIONS).status;
  expect(recovery).toMatchObject({ sequence: 2, phase: 'Pending', isAutomatic: undefined });
});

test('a command that comes too late is accepted, and changes nothing', () => {
  const recovery = { ...AUTOMATIC, phase: 'Placed' };
  const { vm, instance } = fenced({ placement: { node: 'm' }, instance: { node: 'Ready' }, status: { recovery } });
  expect(applyRecoverCommand(vm, { ...COMMAND, backup: 'b' }, instance, undefined)).toEqual({
    recovery: { ...recovery, lastCommandAt: new Date(COMMAND.atMs).toISOString() },
  });
});

test('the notes name Holdfast, once', () => {
  const { vm, instance } = fenced();
  const leaving = toVmFacts({ ...vm, status: plan().status }, instance, 'recoverVm');
  const { noted, notes } = noteFacts(noteFacts(undefined, toVmFacts(vm, instance, undefined)).noted, leaving);
  expect(notes).toEqual(['recover by Holdfast: node `n` is out of service, and no disk is lost']);
  expect(noteFacts(noted, leaving).notes).toEqual([]);
});
