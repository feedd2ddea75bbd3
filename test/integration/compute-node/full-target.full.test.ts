/** A migration without a copy whose target has no room for the pod, although placement chose it. */
import { afterAll, beforeAll, test } from 'vitest';
import { type ControlPlane, startControlPlane } from './fixture.ts';
import { createClaim } from './restore-fixture.ts';
import { setDevices } from './simulated-agents.ts';

let plane: ControlPlane;
beforeAll(async () => {
  plane = await startControlPlane({ nodes: 3, flags: ['--vm-scheduling-seconds=8'] });
});
afterAll(() => plane?.stop());

test('a VM that cannot return to its node goes to a third', async () => {
  await createClaim(plane, 'root');
  await plane.createVm('db', {
    root: { claimName: 'root' },
    recoveryPolicy: 'Manual',
    placement: { nodeName: 'node-1' },
  });
  await plane.whenStatus('db', { phase: 'Running' });
  await plane.patchVm('db', { placement: null });
  await setDevices(plane.client, 'node-2', 0);
  await plane.kubectl('cordon', 'node-3');
  await plane.kubectl('taint', 'node', 'node-1', 'karpenter.sh/disrupted:NoSchedule');
  await plane.whenStatus('db', { placement: { node: 'node-2' } });
  await plane.kubectl('uncordon', 'node-3');
  await plane.whenStatus('db', {
    phase: 'Running',
    placement: { node: 'node-3' },
    migration: { phase: 'Completed', targetNode: 'node-3' },
  });
});
