/** Tests how a rollout signals its workload, against a real Temporal server. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { blocked, commandSignal } from '../../../workflows/messages.ts';
import { eventually } from '../../support/eventually.ts';
import { RolloutFixture, type TestRollout } from './fixture.ts';
import { signalsSent } from './rollout-history.ts';

let fixture: RolloutFixture;

beforeAll(async () => {
  fixture = await RolloutFixture.open();
});

afterAll(() => fixture.close());

const countAllowances = async (rollout: TestRollout): Promise<number> =>
  (await rollout.receivedSignals()).allows.length;
/** Signals sent as workflow commands, which commit together with their workflow task. */
const externalSignals = async (rollout: TestRollout): Promise<string[]> =>
  signalsSent(await rollout.handle.fetchHistory());

test('sends an allowance from a local activity, or together with the response if an update caused it', async () => {
  const rollout = await fixture.start('transports', [{ partition: 3 }, { pause: {} }, { partition: 1 }, { pause: {} }]);
  await rollout.waitForStep(1);
  await rollout.handle.signal(commandSignal('resume'), { by: 'ana' });
  await rollout.waitForStep(3);
  expect(await externalSignals(rollout)).toEqual([]);
  const before = await countAllowances(rollout);
  await rollout.executeUpdate('abort', { by: 'bob' });
  await eventually('the workload receives the abort allowance', async () => (await countAllowances(rollout)) > before);
  expect(await externalSignals(rollout)).toContain('allow');
  await fixture.replay(rollout);
});

test('forwards a command for one pod with the pod name', async () => {
  const rollout = await fixture.start('one-pod', [{ partition: 3 }, { pause: {} }]);
  const { number, allowance } = await rollout
    .waitForStep(1)
    .then(async () => (await rollout.receivedSignals()).allows.at(-1)!);
  expect(allowance.partition).toBe(3);
  const blocker = { reason: 'GateFailed', message: 'The hook of pod lobby-a failed.' };
  await rollout.handle.signal(blocked, { number, sequence: 0, observedGeneration: 1, ...blocker });
  await rollout.handle.signal(commandSignal('skip'), { pod: 'lobby-a', by: 'ana', reason: 'seen' });
  const { commands } = await eventually('the command is forwarded', () => rollout.receivedSignals(), {
    until: (received) => received.commands.length > 0,
  });
  expect(commands).toEqual([{ command: 'skip', pod: 'lobby-a', by: 'ana', reason: 'seen', isForwarded: true }]);
});
