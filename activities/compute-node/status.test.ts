import { expect, test } from 'vitest';
import { REBOOT_LOOP } from '../../core/compute-node/guest-faults.ts';
import { POWER_LOST, WATCHDOG_EXPIRED } from '../../core/compute-node/interruption-causes.ts';
import { planVm } from '../../core/compute-node/plan.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import { type Changes, LONG_AGO, NOW, OPTIONS, scenario } from '../../test/support/fixtures/vm-scenario.ts';
import type { VmPorts } from './ports.ts';
import { writeStatus } from './status.ts';

/** The Warnings of a running VM that goes through these observations. */
async function warningsOf(observations: Changes[], initial: Changes = {}): Promise<string[]> {
  const events: Record<string, string>[] = [];
  const ports = {
    client: { replaceStatus: async (_: unknown, object: ComputeNode) => object },
    recorder: { record: (event: Record<string, string>) => events.push(event) },
    onStatusWritten: () => {},
  } as unknown as VmPorts;
  let vm: ComputeNode = scenario(initial).vm;
  for (const changes of observations)
    vm = await writeStatus(ports, vm, planVm(vm, scenario(changes).instance, OPTIONS).status);
  return events.filter(({ type }) => type === 'Warning').map(({ reason, note }) => `${reason}: ${note}`);
}

const lostPower = (time: string, bootCount = 2): Changes => ({
  agent: { bootCount, lastInterruption: { time, ...POWER_LOST } },
});
const oomKilled = (exitCode: number, state: object = { running: {} }): Changes => ({
  podStatus: {
    containerStatuses: [
      { name: 'vm', state, lastState: { terminated: { exitCode, reason: 'OOMKilled', finishedAt: NOW } } },
    ],
  },
});
const POWER_WARNING = expect.stringMatching(/^PowerLost: .*shutdownGracePeriod/);
const MEMORY_WARNING = expect.stringMatching(/^OutOfMemory: .*out of memory/);

test('each power loss gets one Warning, even if the controller only ever sees a running guest', async () => {
  expect(await warningsOf([lostPower(LONG_AGO), {}, lostPower(LONG_AGO, 3), lostPower(NOW, 4)])).toEqual([
    POWER_WARNING,
    POWER_WARNING,
  ]);
});

test('a hard restart gets no Warning for its power loss', async () => {
  expect(await warningsOf([{}, lostPower(NOW)], { spec: { restart: { id: '1', mode: 'Hard' } } })).toEqual([]);
});

test("a container's OOM kill gets one Warning, and an older report does not return after it", async () => {
  const earlier = lostPower(LONG_AGO);
  expect(await warningsOf([earlier, { ...earlier, ...oomKilled(137) }, earlier])).toEqual([
    POWER_WARNING,
    MEMORY_WARNING,
  ]);
  expect(await warningsOf([oomKilled(0)])).toEqual([]);
});

test('the backoff after an OOM kill names the memory', async () => {
  const backoff = { ...oomKilled(137, { waiting: { reason: 'CrashLoopBackOff' } }), agent: { state: 'starting' } };
  expect(await warningsOf([backoff])).toContain('ContainerFailed: Container vm was killed for lack of memory');
});

test('a crash is a Warning', async () => {
  expect(await warningsOf([{ agent: { state: 'starting', reason: 'Crashed', message: 'qemu ended' } }])).toEqual([
    'Crashed: qemu ended',
  ]);
});

test('an expired watchdog gets one Warning, whether or not the controller sees the VM between its boots', async () => {
  const lastInterruption = { time: NOW, ...WATCHDOG_EXPIRED };
  const between = { agent: { state: 'starting', ...WATCHDOG_EXPIRED, lastInterruption } };
  const after = { agent: { bootCount: 2, lastInterruption } };
  const warning = expect.stringMatching(/^WatchdogExpired: .*watchdog/);
  expect(await warningsOf([{}, between, after])).toEqual([warning]);
  expect(await warningsOf([{}, after])).toEqual([warning]);
});

test('a reboot loop gets one Warning, although the phase keeps changing', async () => {
  const states = ['running', 'starting', 'running'].map((state) => ({ agent: { state, ...REBOOT_LOOP } }));
  expect(await warningsOf([{}, ...states, {}])).toEqual([expect.stringMatching(/^RebootLoop: /)]);
});
