import { expect, test } from 'vitest';
import { readFirstVmSettings } from '../../../test/support/first-vm.ts';
import { computeNode } from '../../../test/support/fixtures/compute-nodes.ts';
import { scenario } from '../../../test/support/fixtures/vm-scenario.ts';
import { PROTECTED_LABEL } from '../names.ts';
import { metadataPatch } from '../pod-updates.ts';
import { applySpec } from '../power.ts';
import { followCordon } from './cordon.ts';
import { forecastDrain } from './drain-forecast.ts';

const NAT = { network: { mode: 'Nat' } };
const PORTABLE = { ...NAT, cpuModel: 'Westmere' };
const LIVE = { migration: { onCordon: 'Live' } };
const STAY = { migration: { onCordon: 'Stay' } };
const PINNED = { placement: { nodeName: 'n' } };

/** A VM that has the machine and the power state of its spec, on a drained node whose CPU no other has. */
function settled(spec: object) {
  const { resources, cpuModel, network, powerState, dataDisks: named } = computeNode('db', spec).spec;
  const dataDisks = named?.map((disk) => ({ ...disk, isShared: disk.claimName === 'shared' }));
  const placement = { machine: { ...resources, cpuModel, networkMode: network.mode, dataDisks } };
  const result = scenario({ spec, placement, instance: { isCordoned: true, isDrained: true, hasUniqueCpu: true } });
  const power = applySpec(result.vm, 0);
  result.vm.status.power = power;
  Object.assign(result.instance.agent!, { state: powerState.toLowerCase(), sequence: power.sequence });
  return result;
}

const textOf = (...args: Parameters<typeof forecastDrain>) =>
  forecastDrain(...args)
    .map(({ problem, fix }) => `${problem}. ${fix}`)
    .join('\n');

test.each([
  { network: { mode: 'Bridge' } },
  NAT,
  PORTABLE,
  { ...PORTABLE, root: { claimName: 'own' } },
  { ...PORTABLE, dataDisks: [{ name: 'data', claimName: 'data' }] },
  { ...PORTABLE, dataDisks: [{ name: 'data', claimName: 'shared' }] },
  { ...PORTABLE, network: { mode: 'Nat', podAnnotations: { address: 'fixed' } } },
])('names a VM with %j exactly if the controller neither moves it nor allows its eviction', (machine) => {
  for (const onCordon of [undefined, 'Stay', 'Live', 'LiveOrRestart'])
    for (const powerState of ['Running', 'Stopped']) {
      const spec = { ...machine, powerState, migration: onCordon && { onCordon } };
      const { vm, instance } = settled(spec);
      const isEvictable = metadataPatch(vm, instance)?.metadata?.labels?.[PROTECTED_LABEL] === null;
      const blocks = !isEvictable && followCordon(vm, instance, 0) === undefined;
      expect(forecastDrain(vm, 0).length > 0, `${onCordon}, ${powerState}`).toBe(blocks);
      // Only the status says which claims are shared.
      if (!('dataDisks' in spec)) expect(forecastDrain(computeNode('new', spec), 0)).toEqual(forecastDrain(vm, 0));
    }
});

test('for data disks that are not placed yet, the forecast names the condition', () => {
  const vm = computeNode('new', { ...PORTABLE, ...LIVE, dataDisks: [{ name: 'data', claimName: 'shared' }] });
  expect(textOf(vm, 0)).toMatch(/^would block a drain unless every claim .* is ReadWriteMany/);
});

test("the guide's first VM leaves by itself, and needs no reboot for another CPU", () => {
  for (const policy of [{}, LIVE]) expect(textOf(settled({ ...readFirstVmSettings(), ...policy }).vm, 0)).toBe('');
});

test.each<[object, RegExp]>([
  [{}, /^$/],
  [STAY, /is Stay.*LiveOrRestart.*reboots.*Change to Nat/],
  [{ ...PORTABLE, ...STAY }, /is Stay.*LiveOrRestart\.$/],
  [{ ...NAT, ...LIVE }, /another CPU.*spec.cpuModel/],
  [{ ...PORTABLE, ...LIVE, placement: { nodeSelector: { 'kubernetes.io/hostname': 'n' } } }, /no other node/],
  [{ ...PINNED, ...STAY }, /is Stay.*\n.*nodeName/],
  [{ ...PINNED, powerState: 'Stopped' }, /^.*nodeName.*$/],
  [{ ...PINNED, powerState: 'Stopped', ...STAY }, /^$/],
  [{ ...PORTABLE, ...LIVE, placement: { nodeName: 'other' } }, /^$/],
])('the forecast for %j matches %s', (spec, pattern) => {
  expect(textOf(settled(spec).vm, 0)).toMatch(pattern);
});

test.each([
  ['RestartRequired', /cannot migrate live.*from the agent/],
  ['NoDirectIo', /cannot migrate live.*from the agent/],
  ['AgentOutdated', /older than Holdfast 0.9/],
  ['NetworkMode', /^$/],
])('of LiveMigratable with the reason %s, it takes only what the spec does not tell', (reason, pattern) => {
  const { vm } = settled({ ...PORTABLE, ...LIVE });
  vm.status.conditions = [{ type: 'LiveMigratable', status: 'False', reason, message: 'from the agent' }];
  expect(textOf(vm, 0)).toMatch(pattern);
});
