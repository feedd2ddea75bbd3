/** Static addresses on an attached network, with simulated agents. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { COMPUTE_API_VERSION } from '../../../crds/api.ts';
import { MINIMAL } from '../../support/fixtures/compute-nodes.ts';
import { type ControlPlane, startControlPlane } from './fixture.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane();
});
afterAll(() => plane?.stop());

const CARD = { attachment: 'lan', address: '203.0.113.9/24' };
const ATTACHED = { network: { mode: 'Attached', ...CARD } };
const HAS_ADDRESS = { phase: 'Running', address: '203.0.113.9' };

const applyVm = (name: string, spec: object) =>
  plane.apply({
    apiVersion: COMPUTE_API_VERSION,
    kind: 'ComputeNode',
    metadata: { namespace: 'default', name },
    spec: { ...MINIMAL, ...spec },
  });
const withCondition = (type: string, text: string) => ({
  conditions: expect.arrayContaining([
    expect.objectContaining({ type, status: 'True', message: expect.stringContaining(text) }),
  ]),
});

test('one of two VMs gets an address, keeps it while it is stopped, and frees it when it is deleted', async () => {
  await plane.controllers[0]!.kill();
  for (const name of ['first', 'second']) await applyVm(name, ATTACHED);
  await plane.startController();
  const refusal = { reason: 'AddressInUse', message: expect.stringContaining('ComputeNode first has 203.0.113.9') };
  await plane.whenStatus('first', HAS_ADDRESS);
  await plane.whenStatus('second', { phase: 'Failed', ...refusal, bootCount: 0 });

  await applyVm('first', { ...ATTACHED, powerState: 'Stopped' });
  await plane.whenStatus('first', { phase: 'Stopped' });
  await applyVm('running', {});
  const { podName } = await plane.whenStatus('running', { phase: 'Running' });
  await applyVm('running', { network: { extra: [CARD] } });
  await plane.whenStatus('running', {
    phase: 'Running',
    podName,
    ...withCondition('ChangeBlocked', 'ComputeNode first has'),
  });
  expect(await plane.whenStatus('second', refusal)).not.toHaveProperty('placement');

  await applyVm('mistyped', ATTACHED);
  await plane.whenStatus('mistyped', refusal);
  await applyVm('mistyped', { network: { ...ATTACHED.network, address: '203.0.113.10/24' } });
  await plane.whenStatus('mistyped', { phase: 'Running', address: '203.0.113.10' });

  await applyVm('running', {});
  await plane.kubectl('delete', 'computenode/first');
  await plane.whenStatus('second', HAS_ADDRESS);
});

test('a card that is added later comes with a restart, and the status says that the guest lacks its address', async () => {
  const network = { extra: [{ attachment: 'storage', address: '198.51.100.9/24' }] };
  await applyVm('running', { network });
  await plane.whenStatus('running', withCondition('RestartRequired', 'spec.network.extra'));
  await applyVm('running', { network, restart: { id: '1' } });
  const { podName = '' } = await plane.whenStatus('running', {
    phase: 'Running',
    ...withCondition('AddressNotApplied', '198.51.100.9 on storage'),
  });
  expect(await plane.kubectl('get', 'pod', podName, '-o=jsonpath={.metadata.annotations}')).toContain('attached1');
  expect(await plane.holdfast('get', 'vm/running')).toMatch(/More cards: +storage, 198.51.100.9\/24, not confirmed/);
});
