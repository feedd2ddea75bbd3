import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { computeNode } from '../../test/support/fixtures/compute-nodes.ts';
import { findAttachmentProblem, guestAddressOf } from './attachment.ts';
import { DEFINITION_ANNOTATION } from './names.ts';

const SINCE = '2026-01-01T00:00:00Z';

const podIn = (mode: string, hasSandbox: 'True' | 'False' = 'True'): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: {
    name: 'vm-db',
    namespace: 'games',
    annotations: { [DEFINITION_ANNOTATION]: JSON.stringify({ network: { mode } }) },
  },
  spec: { containers: [] },
  status: {
    podIP: '10.1.0.1',
    conditions: [{ type: 'PodReadyToStartContainers', status: hasSandbox, lastTransitionTime: SINCE }],
  },
});

test("the pod's address is the guest's in every mode but Attached", () => {
  for (const mode of ['Bridge', 'Nat', 'User']) expect(guestAddressOf(computeNode('db'), podIn(mode))).toBe('10.1.0.1');
  expect(guestAddressOf(computeNode('db'), podIn('Attached'))).toBeUndefined();
});

test('a pod that stays without a sandbox points to the attachment', () => {
  const vm = computeNode('db', { network: { mode: 'Attached', attachment: 'lan' } });
  const [soon, later] = [Date.parse(SINCE) + 5000, Date.parse(SINCE) + 60_000];
  expect(findAttachmentProblem(vm, podIn('Attached', 'False'), later)).toEqual({
    reason: 'NetworkNotReady',
    message: expect.stringMatching(/^spec.network.attachment: .* games\/lan, .* pod vm-db, /),
  });
  expect(findAttachmentProblem(vm, podIn('Attached', 'False'), soon)).toBeUndefined();
  expect(findAttachmentProblem(vm, podIn('Attached'), later)).toBeUndefined();
  expect(findAttachmentProblem(computeNode('db'), podIn('Bridge', 'False'), later)).toBeUndefined();
});
