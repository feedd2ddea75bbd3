import { expect, test } from 'vitest';
import { aCommand } from '../../test/support/fixtures/commands.ts';
import type { OpenRun, Runs } from './runs.ts';
import { ExpiredError, Sender } from './sender.ts';

const ID = 'gamedeployment/games/lobby/rollout';
const FIRST = { workflowId: ID, runId: 'a', firstRunId: 'a' };
const MEMO = { uid: 'lobby-uid', toRevision: 'lobby-2' };

/** An earlier attempt has stored the run `a`. `calls` lists the writes and the updates. */
function retry(open: Partial<OpenRun>, { earlier, isExpired = false }: { earlier?: string; isExpired?: boolean } = {}) {
  const calls: string[] = [];
  const runs: Runs = {
    namespace: 'default',
    findOpen: async () => ({ ...FIRST, memo: MEMO, ...open }),
    rebuildIfBehind: async () => undefined,
    awaitsRebuild: async () => false,
    awaitStored: async () => undefined,
    findResult: async () => earlier,
    async update({ runId }, updateId) {
      calls.push(`send ${updateId} to ${runId}`);
      return 'Resumed';
    },
  };
  const sender = new Sender(runs, {
    current: aCommand({}, { deliveries: [FIRST] }),
    targetUid: MEMO.uid,
    writeStatus: async ({ deliveries }) => void calls.push(`store ${deliveries?.map(({ runId }) => runId).join()}`),
    isExpired: () => isExpired,
  });
  return { result: sender.send(ID, {}), calls };
}

test('the result of the stored run counts, even after continue-as-new and the expiry', async () => {
  const { result, calls } = retry({ runId: 'b' }, { earlier: 'Resumed before', isExpired: true });
  expect([await result, calls]).toEqual(['Resumed before', []]);
});

test('if the stored run continued without the update, its successor is stored and then gets it', async () => {
  const { result, calls } = retry({ runId: 'b' });
  expect([await result, calls]).toEqual(['Resumed', ['store b', 'send command-uid to b']]);
});

test.each([
  ['a later rollout', { runId: 'c', firstRunId: 'c' }],
  ['the rollout of another workload with the same name', { memo: { uid: 'other' } }],
])('%s gets nothing', async (_, open) => {
  const { result, calls } = retry(open);
  expect([await result, calls]).toEqual([undefined, []]);
});

test('nothing is sent after the expiry', async () => {
  const { result, calls } = retry({}, { isExpired: true });
  await expect(result).rejects.toThrow(ExpiredError);
  expect(calls).toEqual([]);
});
