import { expect, test } from 'vitest';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import { ABANDON_ANNOTATION, NAME_LABEL, RESTORE_ANNOTATION } from './names.ts';
import type { VmObservation } from './observation.ts';
import { planVm } from './plan.ts';
import { findContainerProblem } from './pod-problems.ts';
import { imagePatch, metadataPatch } from './pod-updates.ts';
import { nextStep } from './steps.ts';

const DELETING = { deletionTimestamp: NOW };
const CLAIM = { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1 } };
const ELSEWHERE = { placement: { nodeName: 'other' } };
const STOPPED = { state: 'stopped' };
const UNREACHABLE = { kind: 'unreachable', reason: 'ClusterUnreachable', message: 'down' } as const;

const NO_POD = { pod: undefined, agent: undefined };
const unready = (lastTransitionTime: string) => ({
  conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }],
});
const UNSCHEDULED = { podSpec: { nodeName: undefined }, instance: { agent: undefined } };
const PULL_FAILS = { initContainerStatuses: [{ name: 'disk', state: { waiting: { reason: 'ErrImagePull' } } }] };

const CASES: [string, Changes, string, string?][] = [
  ['settled', {}, 'Running'],
  ['finalizer removed', { metadata: { finalizers: [] } }, 'Running', 'addVmFinalizer'],
  ['stop requested', { spec: { powerState: 'Stopped' } }, 'Stopping', 'updateVmPod'],
  ['restart requested', { spec: { restart: { id: 'a' } } }, 'Restarting', 'updateVmPod'],
  ['labels removed', { podMetadata: { labels: {} } }, 'Running', 'updateVmPod'],
  ['guest powered off', { agent: { ...STOPPED, reason: 'GuestShutdown' } }, 'Stopped GuestShutdown'],
  ['disk full', { agent: { state: 'paused', reason: 'NoSpace' } }, 'Failed NoSpace'],
  ['disk missing', { agent: { state: 'failed', reason: 'DiskMissing', bootCount: 0 } }, 'Lost DiskMissing'],
  ['image missing', { podStatus: PULL_FAILS, instance: { agent: undefined } }, 'Failed ImagePullFailed'],
  ['agent restarting', { podStatus: unready(NOW) }, 'Running'],
  ['agent gone for long', { podStatus: unready(LONG_AGO) }, 'Unknown AgentUnresponsive'],
  ['pod gone', { instance: NO_POD }, 'Provisioning', 'createVmPod'],
  ['pod gone, Manual', { instance: NO_POD, spec: { recoveryPolicy: 'Manual' } }, 'Lost PodLost'],
  ['pod and node gone', { instance: { ...NO_POD, node: 'Missing' }, spec: CLAIM }, 'Unknown NodeUnreachable'],
  ['pod terminating', { podMetadata: DELETING }, 'Stopping PodTerminating'],
  ['pod evicted', { podStatus: { phase: 'Failed' } }, 'Provisioning PodFailed', 'deleteVmPod'],
  [
    'new pod rejected',
    { podStatus: { phase: 'Failed' }, podMetadata: { creationTimestamp: NOW } },
    'Provisioning PodFailed',
  ],
  ['first pod unscheduled', { ...UNSCHEDULED, placement: { state: 'Reserved' } }, 'Provisioning', 'deleteVmPod'],
  ['later pod unscheduled', UNSCHEDULED, 'Provisioning'],
  ['new agent', { runtime: { agentImage: 'agent:2' } }, 'Running', 'upgradeVmPod'],
  ['new qemu while running', { runtime: { vmImage: 'qemu:2' } }, 'Running'],
  ['new qemu while stopped', { runtime: { vmImage: 'qemu:2' }, agent: STOPPED }, 'Stopped', 'upgradeVmPod'],
  ['new qemu, start sent', { runtime: { vmImage: 'qemu:2' }, agent: { ...STOPPED, sequence: 0 } }, 'Starting'],
  ['move while running', { spec: { ...CLAIM, ...ELSEWHERE } }, 'Running'],
  ['move while stopped', { spec: { ...CLAIM, ...ELSEWHERE }, agent: STOPPED }, 'Stopped', 'deleteVmPod'],
  ['move of a local disk', { spec: ELSEWHERE, agent: STOPPED }, 'Stopped'],
  [
    'agent never reports',
    {
      podStatus: { initContainerStatuses: [{ name: 'agent', state: { running: { startedAt: LONG_AGO } } }] },
      instance: { agent: undefined },
    },
    'Unknown AgentUnresponsive',
  ],
  [
    'image rewritten by a webhook',
    { podSpec: { containers: [{ name: 'vm', image: 'mirror/qemu:1' }] }, agent: STOPPED },
    'Stopped',
  ],
  ['deleted', { metadata: DELETING }, 'Terminating', 'deleteVmPod'],
  ['deleted, pod terminating', { metadata: DELETING, podMetadata: DELETING }, 'Terminating'],
  ['deleted, pod gone', { metadata: DELETING, instance: NO_POD }, 'Terminating', 'releaseVm'],
];

test.for(CASES)('%s', ([, changes, summary, step]) => {
  const { vm, instance } = scenario(changes);
  const plan = planVm(vm, instance, OPTIONS);
  expect([`${plan.status.phase} ${plan.status.reason ?? ''}`.trim(), plan.step]).toEqual([summary, step]);
  expect(plan.status).toMatchObject({ uuid: 'u', mac: 'm', bootCount: 1 });
  // A status that kept changing would wake the workflow forever.
  expect(planVm({ ...vm, status: plan.status }, instance, { ...OPTIONS, nowMs: OPTIONS.nowMs + 1_000 })).toEqual(plan);
});

test.for<VmObservation>([{ kind: 'stale' }, UNREACHABLE])(
  'nothing is done or given up while the cluster is $kind',
  (observation) => {
    for (const [, changes] of CASES) {
      const { vm } = scenario(changes);
      const { step, status } = planVm(vm, observation, OPTIONS);
      expect([undefined, 'addVmFinalizer']).toContain(step);
      expect(status.placement).toEqual(vm.status.placement);
    }
  },
);

test('the abandon annotation acts only on a VM that is being deleted', () => {
  const annotations = { [ABANDON_ANNOTATION]: 'true' };
  const stepOf = (metadata: object) => planVm(scenario({ metadata }).vm, UNREACHABLE, OPTIONS).step;
  expect([stepOf({ annotations }), stepOf({ annotations, ...DELETING })]).toEqual([undefined, 'removeVmFinalizer']);
});

test('an agent upgrade changes every container with that image, and no other', () => {
  const { instance } = scenario({ runtime: { agentImage: 'agent:2', vmImage: 'qemu:2' } });
  expect(imagePatch(instance)?.spec).toMatchObject({
    containers: [{ image: 'qemu:1' }],
    initContainers: [{ image: 'agent:2' }, { image: 'example/guest:1' }, { image: 'agent:2' }],
  });
});

test('an agent that an old kubelet left running is reported until it restarts or the upgrade is reverted', () => {
  const agentStatus = { name: 'agent', containerID: 'first' };
  const { vm, pod, instance } = scenario({ podStatus: { initContainerStatuses: [agentStatus] } });
  const upgradeTo = (agentImage: string): void => {
    Object.assign(instance.runtime!, { agentImage });
    Object.assign(pod.metadata.annotations!, imagePatch(instance)?.metadata?.annotations);
    pod.spec.initContainers![2]!.image = agentImage;
  };
  const reasonOn = (kubeletVersion: string) =>
    planVm(vm, { ...instance, kubeletVersion }, OPTIONS).status.conditions?.find(
      ({ type }) => type === 'RestartRequired',
    )?.reason;
  expect(reasonOn('v1.31.4')).toBeUndefined();
  upgradeTo('agent:2');
  expect([reasonOn('v1.31.4'), reasonOn('v1.32.0')]).toEqual(['AgentUpgrade', undefined]);
  upgradeTo('agent:1');
  expect(reasonOn('v1.31.4')).toBeUndefined();
  upgradeTo('agent:3');
  agentStatus.containerID = 'second';
  expect(reasonOn('v1.31.4')).toBeUndefined();
});

test('an image name that the runtime refuses is a pull error', () => {
  const initContainerStatuses = [{ name: 'disk', state: { waiting: { reason: 'ImageInspectError' } } }];
  const { pod } = scenario({ podStatus: { initContainerStatuses } });
  expect(findContainerProblem(pod)?.reason).toBe('ImagePullFailed');
});

test('a start right after a stop still upgrades qemu, unless the upgrade is rejected', () => {
  const { vm, instance } = scenario({ runtime: { vmImage: 'qemu:2' }, agent: STOPPED });
  vm.status.power.sequence += 1;
  expect(planVm(vm, instance, OPTIONS).step).toBe('upgradeVmPod');
  vm.status.stepError = { step: 'upgradeVmPod', reason: 'RequestRejected', message: 'denied' };
  const { status } = planVm(vm, instance, OPTIONS);
  expect(planVm({ ...vm, status }, instance, OPTIONS).step).toBe('updateVmPod');
});

test('a start waits until the kubelet has replaced the qemu container', () => {
  const { vm, pod, instance } = scenario({ runtime: { vmImage: 'qemu:2' }, agent: STOPPED });
  Object.assign(pod.metadata.annotations ?? {}, imagePatch(instance)?.metadata?.annotations);
  pod.spec.containers = [{ name: 'vm', image: 'qemu:2' }];
  vm.status.power.sequence += 1;
  expect(metadataPatch(vm, { pod })).toBeUndefined();
  Object.assign(pod.status?.containerStatuses?.[0] ?? {}, { containerID: 'second' });
  expect(planVm(vm, instance, OPTIONS).step).toBe('updateVmPod');
});

test("podLabels are added and removed, and cannot replace Holdfast's labels", () => {
  const { vm, pod } = scenario({ spec: { podLabels: { old: 'a', kept: 'b' } } });
  vm.spec.podLabels = { kept: 'b', added: 'c', [NAME_LABEL]: 'other' };
  expect(metadataPatch(vm, { pod })?.metadata?.labels).toEqual({ old: null, added: 'c' });
});

test('a running pod with podLabels gets the annotations that keep Argo CD from pruning it', () => {
  const { vm, pod } = scenario({ spec: { podLabels: { 'app.kubernetes.io/instance': 'shop' } } });
  const key = 'argocd.argoproj.io/sync-options';
  expect(pod.metadata.annotations?.[key]).toBe('Prune=false,Delete=false');
  delete pod.metadata.annotations?.[key];
  expect(metadataPatch(vm, { pod })?.metadata?.annotations).toEqual({ [key]: 'Prune=false,Delete=false' });
});

test('an upgrade that a webhook maps to the same image does not block a start', () => {
  const { vm, pod, instance } = scenario({ runtime: { vmImage: 'qemu:2' }, agent: STOPPED });
  Object.assign(pod.metadata.annotations ?? {}, imagePatch(instance)?.metadata?.annotations);
  vm.status.power.sequence += 1;
  expect(planVm(vm, instance, OPTIONS).step).toBe('updateVmPod');
});

test("a restored copy neither uses nor deletes the original's disk", () => {
  const { vm, instance } = scenario({ placement: { owner: 'production/db' }, instance: NO_POD });
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({ step: undefined, status: { reason: 'DiskLocked' } });
  Object.assign(vm.metadata, DELETING);
  expect(planVm(vm, instance, OPTIONS).step).toBe('removeVmFinalizer');
});

test('a ready pod counts as a boot without a report, so that its disk is required from then on', () => {
  const { vm, instance } = scenario({ instance: { agent: undefined } });
  vm.status.bootCount = 0;
  expect(planVm(vm, instance, OPTIONS).status.bootCount).toBe(1);
});

test.for([
  ['Reserved', 'releaseVm', ['local/*']],
  ['Bound', 'createVmPod', undefined],
] as const)('a %s VM whose pod keeps being rejected goes on with %s', ([state, step, failedNodes]) => {
  const { vm, instance } = scenario({ placement: { state }, instance: NO_POD });
  vm.status.stepError = { step: 'createVmPod', reason: 'RequestRejected', message: 'exceeded quota' };
  expect(planVm(vm, instance, OPTIONS)).toMatchObject({ step, status: { failedNodes } });
});

test('the address is the IPv4 one of a dual-stack pod', () => {
  const { vm, instance } = scenario({
    podStatus: { podIP: 'fd00::1', podIPs: [{ ip: 'fd00::1' }, { ip: '10.0.0.1' }] },
  });
  expect(planVm(vm, instance, OPTIONS).status.address).toBe('10.0.0.1');
});

test('only an annotation with the UID of the rebuilt cluster restores a VM into it', () => {
  const stepOf = (uid: string, successorUid?: string) =>
    planVm(
      scenario({ metadata: { annotations: { [RESTORE_ANNOTATION]: uid } } }).vm,
      { ...UNREACHABLE, successorUid },
      OPTIONS,
    ).step;
  expect([stepOf('new', 'new'), stepOf('new', 'newer'), stepOf('new')]).toEqual(['placeVm', undefined, undefined]);
});

test.each([
  ['a member of a Release', { 'holdfast.dev/release': 'vms' }, 'deleteVmPod'],
  ['another VM', {}, 'updateVmPod'],
])('the restart of %s with an old qemu', (_, labels, step) => {
  const { vm, instance } = scenario({ metadata: { labels } });
  instance.runtime!.vmImage = 'qemu:2';
  expect(nextStep(vm, instance, 0)).toBeUndefined();
  const request = { mode: 'Soft', gracePeriodSeconds: 30, fallback: 'Hard', notAfter: '2100-01-01T00:00:00Z' };
  Object.assign(vm.status.power, { sequence: 2, restart: { ...request, sequence: 2, result: 'Pending' } });
  expect(nextStep(vm, instance, 0)).toBe(step);
});
