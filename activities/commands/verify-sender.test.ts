import { expect, test } from 'vitest';
import type { Command } from '../../crds/command.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { verifySender } from './verify-sender.ts';

const RUN = { workflowId: 'gamedeployment/games/lobby/rollout', runId: 'run-1' };
const SENT = { ...RUN, verb: 'resume', by: 'ana', reason: 'fine', updateId: 'uid-1' };
const COMMAND = {
  metadata: { namespace: 'games', name: 'lobby-1', uid: 'uid-1' },
  spec: { verb: 'resume', user: 'ana', reason: 'fine' },
  status: { phase: 'Pending', deliveries: [RUN] },
} as Command;

function verify(sent: object, stored: Command, cached?: Command) {
  const client = { get: async () => stored, list: async () => ({ items: [stored] }) } as unknown as KubernetesClient;
  return verifySender({ client, findCached: () => cached }, { ...SENT, ...sent }, new AbortController().signal);
}

test.each([COMMAND, { ...COMMAND, status: undefined }, undefined])(
  'verifies, whatever the cache has',
  async (cached) => {
    expect(await verify({}, COMMAND, cached)).toBe(true);
  },
);

test.each([{ by: 'ben' }, { verb: 'abort' }, { reason: 'other' }, { updateId: 'uid-2' }, { runId: 'run-2' }])(
  'does not verify with %j',
  async (sent) => expect(await verify(sent, COMMAND, COMMAND)).toBe(false),
);

test('a rejected Command proves nothing, because its update ID can be sent again', async () => {
  expect(await verify({}, { ...COMMAND, status: { ...COMMAND.status, phase: 'Rejected' } })).toBe(false);
});
