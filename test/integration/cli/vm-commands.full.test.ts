/** Runs `holdfast vm start|stop|restart` and `holdfast get computenodes` against a controller with simulated agents. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stopNode } from '../../../tools/devstack/nodes.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
  await plane.kubectl('apply', '-f', 'examples/first-vm');
  await plane.whenStatus('first-vm', { phase: 'Running' });
});
afterAll(() => plane?.stop());

const holdfast = (line: string) => plane.holdfast(...line.split(' '));
const status = async () => (await plane.findVm('first-vm'))?.status;

test('get lists and describes VMs', async () => {
  expect(await holdfast('get computenodes -A')).toMatch(/^default +first-vm +Running +1 +1024Mi +\S+ +local +node-1 /m);
  expect(await holdfast('get vm first-vm')).toMatch(/^local +\d+ +Selected +node node-1.*^Ready +True/ms);
  expect(JSON.parse(await holdfast('get computenode/first-vm -o json')).status.phase).toBe('Running');
});

test('stop, start and restart return once they are carried out', async () => {
  expect(await holdfast('vm stop first-vm --grace-period 7 --reason backup')).toContain('computenode/first-vm stopped');
  expect(await status()).toMatchObject({ phase: 'Stopped', power: { mode: 'Soft', gracePeriodSeconds: 7 } });
  await expect(holdfast('vm restart first-vm')).rejects.toThrow('holdfast: The VM is stopped: use start');
  await holdfast('vm start first-vm');
  expect(await status()).toMatchObject({ phase: 'Running', bootCount: 2 });
  await holdfast('vm restart first-vm --hard');
  expect(await status()).toMatchObject({ phase: 'Running', bootCount: 3, power: { restart: { mode: 'Hard' } } });
  expect(await holdfast('get vm first-vm')).toMatch(/VERIFIED USER.*^stop +\S+ +\S+ +backup$.*^restart /ms);
});

test('the audit has those commands, and a canceled workflow leaves the VM running', async () => {
  await commandsFor(plane.stack.env).exec('temporal', ['workflow', 'cancel', '-w', 'computenode/default/first-vm']);
  const audit = await eventually('a new run has started', () => holdfast('audit vm/first-vm'), {
    until: (text) => /run canceled.*started: /s.test(text),
  });
  expect(audit).toMatch(/stop.* by `\S+` \(verified\): `backup`.*restart.*\(verified\).*cancel requested/s);
  expect(audit).not.toMatch(/update (stop|start|restart)/);
  expect(await status()).toMatchObject({ phase: 'Running', bootCount: 3 });
});

test('a start that fails reports the status message', async () => {
  await plane.createVm('wide', { powerState: 'Stopped', resources: { vcpus: 64, memoryMiB: 128 } });
  await plane.whenStatus('wide', { phase: 'Stopped' });
  await expect(holdfast('vm start wide')).rejects.toThrow(/did not start: .*NoCapacity.*spec\.resources\.vcpus/);
});

test('the console names the permission that the user lacks', async () => {
  const path = `${plane.stack.kubeconfig}.without-exec`;
  writeFileSync(path, JSON.stringify(await plane.memberKubeconfig()));
  const result = plane.holdfast('vm', 'console', 'first-vm', '--cluster-kubeconfig', path);
  await expect(result).rejects.toThrow('You need the verbs get and create on pods/exec');
});

test.each([
  ['vm stop typo', 'There is no computenode/typo in namespace default'],
  ['vm stop first-vm --grace-period 5m', '--grace-period is "5m": must be a whole number of seconds'],
  ['vm stop first-vm --hard --grace-period 5', 'takes no --grace-period'],
])('%s is refused', async (line, message) => {
  await expect(holdfast(line)).rejects.toThrow(message);
});

test('while the node is down, --no-wait succeeds and --timeout expires', async () => {
  await stopNode(plane.stack.api, 'node-1');
  await plane.whenStatus('first-vm', { phase: 'Unknown' });
  expect((await holdfast('vm stop first-vm --no-wait')).trim()).toBe('computenode/first-vm stop requested');
  await expect(holdfast('vm stop first-vm --timeout 1s')).rejects.toThrow(/did not stop within 1 s.*NodeUnreachable/);
});

test('without a controller, the error says how to enable VMs', async () => {
  await plane.controllers[0]?.kill();
  await plane.createVm('unmanaged');
  await expect(holdfast('vm stop unmanaged --via temporal')).rejects.toThrow('a controller runs with --vms');
});
