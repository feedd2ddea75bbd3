import { describe, expect, test } from 'vitest';
import { AGENT_OUTDATED, PROTOCOL } from '../../../core/compute-node/agent-protocol.ts';
import { findCopyObstacle } from '../../../core/compute-node/backup/active-copy.ts';
import { findObstacle } from '../../../core/compute-node/migration/eligibility.ts';
import { NODE_REPORT_ANNOTATION, POWER_STATUS_ANNOTATION } from '../../../core/compute-node/names.ts';
import type { Instance } from '../../../core/compute-node/observation.ts';
import { planVm } from '../../../core/compute-node/plan.ts';
import { applyCommand } from '../../../core/compute-node/power.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { LONG_AGO, OPTIONS, scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { readFailedNodeAgent, readNodeRuntime, readPowerStatus } from './reports.ts';

/** What the agents of each release add to the fields that all of them report. */
const AGENTS = {
  '0.2': { vm: {}, node: {} },
  '0.8': { vm: { canTransfer: true, canSkipFreeze: true }, node: { disks: [], hardwareVersion: 1 } },
  '0.9': { vm: { protocol: 2, canTransfer: true }, node: { protocol: 2, hardwareVersion: 1 } },
  current: { vm: { protocol: PROTOCOL }, node: { protocol: PROTOCOL } },
  'a later release': { vm: { protocol: 3 }, node: { protocol: 3 } },
};
type Release = keyof typeof AGENTS;

/** A running VM in Nat mode whose pod has the agent image `agent:1`. */
function observe(vmAgent: Release, nodeAgent: Release, agentImage = 'agent:1') {
  const machine = { vcpus: 1, memoryMiB: 128, networkMode: 'Nat' };
  const { vm, pod, instance } = scenario({ spec: { network: { mode: 'Nat' } }, placement: { machine } });
  const power = { state: 'running', since: LONG_AGO, sequence: 1, bootCount: 1, crashCount: 0 };
  pod.metadata.annotations![POWER_STATUS_ANNOTATION] = JSON.stringify({ ...power, ...AGENTS[vmAgent].vm });
  const report = JSON.stringify({ accelerator: 'tcg', numaNodes: [], ...AGENTS[nodeAgent].node });
  const nodePod: Pod = {
    metadata: { name: 'agent', annotations: { [NODE_REPORT_ANNOTATION]: report } },
    spec: { initContainers: [{ name: 'vm', image: 'qemu:1' }], containers: [{ name: 'agent', image: agentImage }] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  };
  const observed: Instance = {
    ...instance,
    agent: readPowerStatus(pod),
    runtime: readNodeRuntime(nodePod),
    failedNodeAgent: readFailedNodeAgent(nodePod),
  };
  const { status, step } = planVm(vm, observed, OPTIONS);
  return { vm: { ...vm, status: { ...vm.status, conditions: status.conditions } }, instance: observed, status, step };
}

test.for(['0.9', 'current', 'a later release'] as const)('the agents of %s get all work', (release) => {
  const { vm, instance, status } = observe(release, release);
  expect(findCondition(status.conditions, 'AgentOutdated')).toBeUndefined();
  expect([findObstacle(vm, instance), findCopyObstacle(vm, instance, 'Source')]).toEqual([undefined, undefined]);
});

describe.for<[Release, Release]>([
  ['0.2', '0.2'],
  ['0.8', '0.8'],
  ['0.8', 'current'],
  ['current', '0.8'],
])('with a VM agent of %s and a node agent of %s', ([vmAgent, nodeAgent]) => {
  test('the guest keeps running, and the status says what to do', () => {
    const { status, step } = observe(vmAgent, nodeAgent);
    expect([status.phase, step]).toEqual(['Running', undefined]);
    expect(findCondition(status.conditions, 'AgentOutdated')).toMatchObject({ status: 'True', ...AGENT_OUTDATED });
    expect(findCondition(status.conditions, 'LiveMigratable')).toMatchObject({ status: 'False', ...AGENT_OUTDATED });
  });

  test('no migration, backup or boot from the CD begins', () => {
    const { vm, instance } = observe(vmAgent, nodeAgent);
    expect(findObstacle(vm, instance)).toMatchObject(AGENT_OUTDATED);
    expect(findCopyObstacle(vm, instance, 'Source')?.reason).toBe(AGENT_OUTDATED.reason);
    const withCd = { ...vm, spec: { ...vm.spec, cdrom: { containerDisk: 'example/cd:1' } } };
    expect(applyCommand(withCd, { name: 'restart', cd: true, atMs: 1 }, 1)).toBe(AGENT_OUTDATED.message);
  });

  test('the VM can be stopped', () => {
    const { vm, instance } = observe(vmAgent, nodeAgent);
    vm.spec.powerState = 'Stopped';
    expect(planVm(vm, instance, OPTIONS).step).toBe('updateVmPod');
  });
});

test('an outdated VM agent gets the image of a new node agent, but no pod gets that of an outdated one', () => {
  expect(observe('0.2', 'current', 'agent:2').step).toBe('upgradeVmPod');
  const { vm, instance, step } = observe('current', '0.8', 'agent:0');
  expect(step).toBeUndefined();
  const lost = planVm(vm, { ...instance, pod: undefined, agent: undefined }, OPTIONS);
  expect(lost).toMatchObject({ step: undefined, status: { message: expect.stringContaining(AGENT_OUTDATED.message) } });
});
