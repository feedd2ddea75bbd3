import { expect, test } from 'vitest';
import type { Power } from '../../crds/compute/compute-node-status.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type Changes, OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { findCondition } from '../util/conditions.ts';
import { toMachineCdrom } from './cdrom.ts';
import type { PowerCommandName } from './commands.ts';
import { toDefinition } from './definition.ts';
import { listChangedFields } from './machine-change.ts';
import { findLiveBlocker, findObstacle } from './migration/eligibility.ts';
import { DEFINITION_ANNOTATION } from './names.ts';
import { planVm } from './plan.ts';
import { renderVmPod } from './pod/vm-pod.ts';
import { findContainerProblem } from './pod-problems.ts';
import { applyCommand, applyObservation, toPowerRequest } from './power.ts';
import { deservesWarningEvent } from './warnings.ts';

const CD = { url: 'https://user:secret@images.example/a.iso', sha256: 'a'.repeat(64) };
const OTHER = { url: 'https://images.example/b.iso', sha256: 'b'.repeat(64) };
const IN_REGISTRY = { containerDisk: 'rescue:1', pullSecretName: 'login' };
const FAILURE = { reason: 'DownloadFailed', message: 'spec.cdrom.url: the download failed' };

const machineWith = (cdrom?: object) => ({
  vcpus: 1,
  memoryMiB: 128,
  networkMode: 'Nat' as const,
  cdrom: toMachineCdrom(cdrom),
});

/** A running VM whose pod was made for `placed`, and whose spec has `wanted`. The change is reserved. */
function withCd(placed: object | undefined, wanted: object | undefined, { spec, agent }: Changes = {}) {
  const placement = { machine: machineWith(placed), instanceId: '0b9d6f0e-3a57-4c1e-9f2d-6e8a4b7c5d13' };
  const result = scenario({ spec: { network: { mode: 'Nat' }, cdrom: wanted, ...spec }, placement, agent });
  const { vm, instance } = result;
  const { cluster, clusterUid, node, cpuMillis, memoryMiB } = vm.status.placement;
  if (listChangedFields(vm, vm.status.placement).length > 0) {
    vm.status.nextPlacement = { cluster, clusterUid, node, cpuMillis, memoryMiB, machine: machineWith(wanted) };
    instance.change = vm.status.nextPlacement;
  }
  const { status, step } = planVm(vm, instance, OPTIONS);
  const definition = toDefinition(vm, vm.status.placement, instance);
  return { ...result, status, step, definition, condition: (type: string) => findCondition(status.conditions, type) };
}

test.for<[string, object | undefined, object | undefined, defined: object | undefined, isPending: boolean]>([
  ['added', undefined, CD, undefined, true],
  ['unchanged', CD, { ...CD, bootFirst: false }, CD, false],
  ['served from another URL', CD, { ...CD, url: OTHER.url }, { ...CD, url: OTHER.url }, false],
  ['put first', CD, { ...CD, bootFirst: true }, CD, true],
  ['replaced', CD, OTHER, OTHER, false],
  ['replaced and put first', CD, { ...OTHER, bootFirst: true }, OTHER, true],
  ['replaced by a containerDisk', CD, IN_REGISTRY, { sha256: CD.sha256 }, true],
  ['replaced by a URL', IN_REGISTRY, CD, CD, true],
  ['given another pull Secret', IN_REGISTRY, { ...IN_REGISTRY, pullSecretName: 'new' }, IN_REGISTRY, true],
  ['removed', CD, undefined, {}, true],
])('a CD that is %s leaves the guest running', ([, placed, wanted, defined, isPending]) => {
  const { definition, condition, step, status } = withCd(placed, wanted);
  expect(definition.cdrom).toEqual(defined);
  expect(condition('RestartRequired')?.message?.includes('spec.cdrom')).toBe(isPending || undefined);
  expect(step).toBeUndefined();
  expect(JSON.stringify(status)).not.toContain('secret');
});

test('a boot that waits for its CD gets a new pod as soon as the CD is removed, or comes from a registry', () => {
  const agent = { state: 'failed', ...FAILURE, cdrom: { isAwaited: true, failure: FAILURE } };
  const waiting = withCd(CD, CD, { agent });
  expect(waiting).toMatchObject({ step: undefined, status: { phase: 'Failed', ...FAILURE } });
  expect(waiting.condition('CdromUnavailable')).toBeUndefined();
  for (const wanted of [IN_REGISTRY, undefined]) expect(withCd(CD, wanted, { agent }).step).toBe('deleteVmPod');
});

test('a guest that runs without its CD, or from an ISO as its root disk, is ready and gets a Warning', () => {
  const { condition } = withCd(CD, CD, { agent: { cdrom: { failure: FAILURE }, isRootIso: true } });
  expect(condition('Ready')?.status).toBe('True');
  for (const type of ['CdromUnavailable', 'ImageIsIso']) {
    expect(condition(type)?.message).toContain('spec.cdrom');
    expect(deservesWarningEvent(condition(type)!)).toBe(true);
  }
});

test('a guest whose CD is still being fetched says so, without a Warning', () => {
  const conditionWith = (wanted: object | undefined, isInserted?: boolean) =>
    withCd(CD, wanted, { agent: { cdrom: { isInserted } } }).condition('CdromUnavailable');
  expect(conditionWith(OTHER, false)).toMatchObject({ status: 'True', reason: 'WaitingForCdrom' });
  expect(deservesWarningEvent(conditionWith(OTHER, false)!)).toBe(false);
  expect(conditionWith(OTHER, true)).toBeUndefined();
  expect(conditionWith(OTHER, undefined), 'qemu does not run').toBeUndefined();
  expect(conditionWith(undefined, false), 'the CD was ejected').toBeUndefined();
});

test.for<[string, object | undefined, object | undefined, drive?: object, obstacle?: string]>([
  ['inserted', CD, CD, { isInserted: true }],
  ['replaced', CD, OTHER, { isInserted: true }],
  ['added', undefined, CD],
  // A drain that allows a reboot must not choose one in this moment.
  ['being ejected', CD, undefined, { isInserted: true }, 'WaitingForGuest'],
  ['ejected', CD, undefined, { isInserted: false }],
])('a live move with a CD that is %s', ([, placed, wanted, cdrom, obstacle]) => {
  const spec = { migration: { onCordon: 'Live' } };
  const { vm, instance } = withCd(placed, wanted, { spec, agent: { cdrom } });
  expect([findLiveBlocker(vm, instance)?.reason, findObstacle(vm, instance)?.reason]).toEqual([undefined, obstacle]);
});

test('a guest that runs from its CD is ready, and its status names the screen and the probe that waits', () => {
  const spec = { livenessProbe: { tcpSocket: { port: 22 } } };
  const { status, condition } = withCd(CD, CD, { spec, agent: { isFromCd: true, canProbe: true } });
  expect(status).toMatchObject({ phase: 'Running', reason: 'RunningFromCd' });
  expect(status.message).toMatch(/holdfast vm vnc .*spec.livenessProbe waits/);
  expect([condition('Ready')?.status, condition('NeedsAttention')]).toEqual(['True', undefined]);
});

test('an installer that fails the readiness probe is not ready, and notifies nobody', () => {
  const judge = (isFromCd: boolean) => {
    const { vm, instance } = withCd(CD, CD, { agent: { isFromCd } });
    const readinessProbe = { tcpSocket: { port: 22 } };
    const metadata = { name: 'vm', annotations: { [DEFINITION_ANNOTATION]: JSON.stringify({ readinessProbe }) } };
    const pod = { metadata, spec: { nodeName: 'n', containers: [{ name: 'vm', readinessProbe }] } } as Pod;
    const { reason, message, conditions } = planVm(vm, { ...instance, pod }, OPTIONS).status;
    const statuses = ['Ready', 'NeedsAttention'].map((type) => findCondition(conditions, type)?.status);
    return [reason, message?.includes('holdfast vm vnc'), ...statuses];
  };
  expect(judge(true)).toEqual(['GuestNotReady', true, 'False', undefined]);
  expect(judge(false)).toEqual(['GuestNotReady', false, 'False', 'Unknown']);
});

test('a command asks for the CD until its one boot has begun, and only of a VM that has one', () => {
  const { vm, instance } = withCd(CD, CD);
  const send = (target: typeof vm, name: PowerCommandName) => applyCommand(target, { name, cd: true, atMs: 1 }, 1);
  const stopped = { ...vm, status: { ...vm.status, power: { ...vm.status.power, state: 'Stopped' as const } } };
  const crashed = { ...vm, status: { ...vm.status, phase: 'Stopped' as const, reason: 'GuestPanicked' } };
  for (const power of [send(vm, 'restart'), send(stopped, 'start'), send(crashed, 'start')] as Power[]) {
    expect(toPowerRequest(power)).toMatchObject({ state: 'Running', restart: { cd: true } });
    const agent = { ...instance.agent!, restart: { sequence: power.sequence, result: 'Completed' as const } };
    expect(toPowerRequest(applyObservation(power, { ...instance, agent }, 1)).restart).toBeUndefined();
  }
  expect([
    send(vm, 'start'),
    send(stopped, 'restart'),
    send(vm, 'stop'),
    send(withCd(CD, undefined).vm, 'restart'),
  ]).toEqual(
    ['use restart', 'use start', 'only to start and restart', 'spec.cdrom'].map((text) =>
      expect.stringContaining(text),
    ),
  );
});

test('a pod copies a containerDisk only while the spec has it, and a failed pull names the field', () => {
  const render = (wanted?: object) => {
    const { vm, instance, definition } = withCd(IN_REGISTRY, wanted);
    const runtime = { ...instance.runtime!, imagePullSecrets: [] };
    return renderVmPod({ vm, placement: vm.status.placement, runtime, definition });
  };
  const pod = render(IN_REGISTRY);
  expect(pod.spec.initContainers?.map(({ name }) => name)).toEqual(['prepare', 'cdrom', 'agent']);
  expect(pod.spec.imagePullSecrets).toEqual([{ name: 'login' }]);
  expect(JSON.stringify(render().spec)).not.toMatch(/rescue|login/);
  const initContainerStatuses = [{ name: 'cdrom', state: { waiting: { reason: 'ImagePullBackOff' } } }];
  expect(findContainerProblem({ ...pod, status: { initContainerStatuses } } as Pod)?.message).toMatch(
    /^spec.cdrom.containerDisk/,
  );
});

test('an empty disk is created only before the first boot, and never in place of a backup', () => {
  const requiresDisk = (image: object, bootCount: number): boolean => {
    const { vm, instance } = scenario({ spec: { image, root: { sizeGiB: 1 } } });
    vm.status.bootCount = bootCount;
    return toDefinition(vm, vm.status.placement, instance).requireDisk;
  };
  expect(requiresDisk({ empty: true }, 0)).toBe(false);
  expect(requiresDisk({ empty: true }, 1)).toBe(true);
  expect(requiresDisk({ empty: true, backup: 'monday' }, 0)).toBe(true);
});
