/** Real nodes with the operator for one suite, and the checks that the VM tests share. */
import { randomUUID } from 'node:crypto';
import { globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, aroundAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { DISK_ROOT, NAME_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { AGENT_PORT } from '../../../core/compute-node/pod-network.ts';
import type { Operator, OperatorOptions } from '../../../tools/devstack/operator.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { GUEST_PORTS, runInGuest } from '../../../tools/devstack/vm/guest.ts';
import { clusterEndpoint, GuestVm } from '../../../tools/devstack/vm/guest-vm.ts';
import { VM_IMAGES } from '../../../tools/devstack/vm/images.ts';
import { vmInstallFlags, withVmOperator } from '../../../tools/devstack/vm/operator.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { clearNamespace } from '../fixture.ts';

export const NODE = 'real-1';

/** A spec for tests that take any other directory on a node for a leftover. */
export const ERASE_AT_ONCE = { deletionPolicy: 'Delete' };

export type VmFixture = Operator & Commands;

/** Call in a `describe` block. The result is filled in before the first hook and test. */
export function useVmFixture(options: Pick<OperatorOptions, 'kubernetes' | 'realNodes' | 'strict'> = {}): VmFixture {
  const fixture = {} as VmFixture;
  aroundAll((runSuite) =>
    withVmOperator(
      { log: () => {}, signal: new AbortController().signal, userAgent: 'vm-test', ...options },
      async (operator) => {
        Object.assign(fixture, operator, commandsFor(operator.stack.env));
        await runSuite();
      },
    ),
  );
  beforeEach(({ onTestFailed }) => onTestFailed(() => printDiagnostics(fixture)));
  return fixture;
}

/** Defines a suite on a shared cluster, and then removes what it leaves. Each suite also checks the roles' permissions. */
export function describeVms(name: string, fixture: VmFixture, defineTests: (fixture: VmFixture) => void): void {
  describe(name, () => {
    afterAll(async () => {
      await fixture.kubectl('delete', 'computenodes,computenodebackups', '--all');
      await clearNamespace(fixture);
      const retainedDisks = globSync(join(fixture.stack.dir, 'nodes/*', DISK_ROOT, '*'));
      for (const path of retainedDisks) rmSync(path, { recursive: true });
      // A suite may have installed other images.
      await fixture.holdfast('install', ...vmInstallFlags(VM_IMAGES));
      await fixture.kubectl('rollout', 'status', 'daemonset', `--namespace=${SYSTEM_NAMESPACE}`);
    });
    defineTests(fixture);
    test('no write of the controller or an agent was forbidden', () => expectNoForbiddenWrites(fixture.stack));
  });
}

async function printDiagnostics({ kubectl, controller }: VmFixture): Promise<void> {
  console.log(await kubectl('get', 'computenodes,pods,events', '--all-namespaces'));
  console.log(controller.tail());
  const logs = ['logs', `--selector=${NAME_LABEL}`, '--all-containers', '--prefix', '--ignore-errors', '--tail=20'];
  console.log(await kubectl(...logs).catch(String));
}

export async function bootVm({ stack }: { stack: Devstack }, name: string, spec?: object): Promise<GuestVm> {
  const vm = await GuestVm.create(stack, name, spec);
  await vm.waitForBoot();
  return vm;
}

/**
 * Writes to the guest's disk, runs `disrupt`, and expects exactly one new boot that has this and all earlier writes.
 * `wasClean` tells whether the guest shut down through ACPI.
 */
export async function expectDataToSurvive(
  vm: GuestVm,
  disrupt: () => Promise<unknown>,
): Promise<{ wasClean: boolean }> {
  const bootId = await vm.waitForBoot();
  const { bootCount = 0 } = await vm.status();
  const record = randomUUID();
  const written = await vm.run(`echo ${record} >>/data/records && sync && cat /data/records`);
  expect(written).toContain(record);
  await disrupt();
  await vm.waitForBoot(bootId);
  expect(await vm.run('cat /data/records')).toBe(written);
  await eventually('the status counts one boot', () => vm.status(), {
    until: (status) => status.bootCount === bootCount + 1,
  });
  return { wasClean: (await vm.run('cat /data/clean-shutdowns || true')).includes(bootId) };
}

export async function expectServiceToReach({ kubectl, get, stack }: VmFixture, vm: GuestVm): Promise<void> {
  const flags = [`--name=${vm.name}`, `--selector=${NAME_LABEL}=${vm.name}`, `--target-port=${GUEST_PORTS.http}`];
  await kubectl('expose', `pod/${(await vm.status()).podName}`, '--port=80', ...flags);
  const service = { ...clusterEndpoint(stack, (await get('service', vm.name)).spec.clusterIP), port: 80 };
  const request = () => runInGuest(service, 'cat /proc/sys/kernel/random/boot_id', 15);
  expect(await eventually('the Service responds', request)).toBe(await vm.bootId());
}

/** Waits until the agent's /readyz responds with `code`. The pod's readiness can still be that of an earlier agent. */
export async function waitForAgent({ exec }: VmFixture, vm: GuestVm, code: 200 | 503): Promise<void> {
  const curl = ['curl', '--silent', '--max-time', '3', '--output', '/dev/null', '--write-out', '%{http_code}'];
  const probe = async () =>
    exec('in-cluster', [...curl, `http://${(await vm.pod()).status!.podIP!}:${AGENT_PORT}/readyz`]);
  await eventually(`the agent responds with ${code}`, probe, { until: (text) => Number(text) === code });
}

/** Returns the function that lets the process go on. The end of the test does so too, unless that was called. */
export function suspend(pid: number) {
  let isSuspended = process.kill(pid, 'SIGSTOP') as boolean;
  const resume = () => {
    if (isSuspended) process.kill(pid, 'SIGCONT');
    isSuspended = false;
  };
  onTestFinished(resume);
  return resume;
}

/** The host path of the VM's directory on the node. */
export async function diskDirectory({ dir }: Devstack, vm: GuestVm): Promise<string> {
  const { node, instanceId } = (await vm.status()).placement!;
  return join(dir, 'nodes', node, DISK_ROOT, instanceId);
}

/** Includes partial downloads and conversions, whatever their names. */
export const qcow2FilesIn = (directory: string): string[] =>
  globSync('**', { cwd: directory, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => readFileSync(path).toString('latin1', 0, 3) === 'QFI');

export function expectNoForbiddenWrites({ auditLogPath }: Devstack): void {
  const events = readFileSync(auditLogPath, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
  const writes = events.filter(({ user }) => /^system:serviceaccount:.*:holdfast/.test(user.username));
  expect(writes.map(({ user }) => user.username)).toContain('system:serviceaccount:holdfast-system:holdfast');
  const forbidden = writes.filter(({ responseStatus, verb, objectRef, annotations }) => {
    // A LimitRange also refuses a new pod with 403, and one test causes that.
    const isNewPod = verb === 'create' && objectRef.resource === 'pods' && !objectRef.subresource;
    return responseStatus?.code === 403 && !(isNewPod && annotations['authorization.k8s.io/decision'] === 'allow');
  });
  expect(forbidden).toEqual([]);
}
