/** Tests the rollout workflow against a real Temporal server, with commands from the `temporal` CLI. */

import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Step } from '../../../core/rollout/types.ts';
import { readResult } from '../../../core/util/run-result.ts';
import { listRuns } from '../../../workers/dispatch/workflow-scans.ts';
import { commandSignal, finished, supersede } from '../../../workflows/messages.ts';
import { eventually } from '../../support/eventually.ts';
import { RolloutFixture, type TestRollout } from './fixture.ts';
import { acceptedUpdates } from './rollout-history.ts';

const hook = { templateName: 'check' };
const CANARY: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 1 }, { pause: { durationSeconds: 1 } }, { hook }];

let fixture: RolloutFixture;
let rollouts: TestRollout[] = [];

beforeAll(async () => {
  fixture = await RolloutFixture.open();
});

afterEach(async () => {
  for (const rollout of rollouts) await fixture.replay(rollout);
  rollouts = [];
});

afterAll(() => fixture.close());

const start = async (...args: Parameters<RolloutFixture['start']>): Promise<TestRollout> => {
  const rollout = await fixture.start(...args);
  rollouts.push(rollout);
  return rollout;
};

describe('a canary', () => {
  test('is resumed from the temporal CLI, retries its hook and completes', async () => {
    const rollout = await start('canary', CANARY);
    const { view } = await rollout.waitForStep(1);
    expect(view.message).toContain(`temporal workflow signal -w ${rollout.id} --name resume --input '{"revision":`);
    const signal = ['workflow', 'signal', '-w', rollout.id, '--name', 'resume'];
    await fixture.cli(...signal, '--input', '{"step":1}', '--identity', 'ana');
    const running = await eventually(
      'the hook runs',
      async () => (await rollout.waitForStep(4, 'Progressing')).view.hookRun,
    );
    await rollout.handle.signal(finished, { hookRun: running, phase: 'Failed', message: 'error rate 7 %' });
    expect((await rollout.waitForStep(4)).view.message).toContain('error rate 7 % (HookRun run-4-1 is Failed)');
    const response = await rollout.executeUpdate('retry', { by: 'ana', step: 4 });
    expect(response).toContain('Retrying hook check of step 4, attempt 2');
    await eventually('the second HookRun is reported', async () => (await rollout.report()).view.hookRun === 'run-4-2');
    await rollout.handle.signal(finished, { hookRun: 'run-4-2', phase: 'Successful' });
    const result = await readResult(rollout.handle);
    expect(result.outcome).toBe('Completed');
    expect(result.steps.map(({ step, what, outcome }) => `${step} ${what}: ${outcome}`)).toEqual([
      '0 partition 3: done',
      '1 pause until resumed: resumed',
      '2 partition 1: done',
      '3 pause 1 s: elapsed',
      '4 hook check: failed',
      '4 pause after the failed hook: retried',
      '4 hook check, attempt 2: done',
      '5 all pods: done',
    ]);
    // Use the last call, because a late signal makes the final workflow task run again.
    expect(fixture.closed.findLast(({ uid }) => uid === 'uid-canary')?.result).toEqual(result);
    expect((await rollout.receivedSignals()).allows.at(-1)?.view.phase).toBe('Completed');
  });
});

describe('user commands', () => {
  test('a rejected update returns the reason and is not recorded in history', async () => {
    const rollout = await start('rejection', [{ partition: 3 }, { pause: {} }]);
    await rollout.waitForStep(1);
    const update = ['workflow', 'update', 'execute', '-w', rollout.id, '--name', 'resume'];
    expect(await fixture.cli(...update, '--input', '{"step":0}')).toContain('The rollout is at step 1, not at step 0');
    expect(await fixture.cli(...update, '--input', '7')).toContain('The message must be an object');
    expect(await fixture.cli('workflow', 'update', 'execute', '-w', rollout.id, '--name', 'go')).toContain(
      'unknown update go',
    );
    expect(acceptedUpdates(await rollout.handle.fetchHistory())).toEqual(['go']);
    expect(await fixture.cli(...update, '--input', '{"step":1,"by":"ana"}')).toContain('Resumed step 1');
    await readResult(rollout.handle);
  });

  test('the current details show ignored signals and the exact resume command', async () => {
    const rollout = await start('details', [{ partition: 3 }, { pause: {} }]);
    await rollout.waitForStep(1);
    await fixture.cli('workflow', 'signal', '-w', rollout.id, '--name', 'rezume');
    await rollout.handle.signal(commandSignal('retry'));
    await rollout.handle.signal('podsReady', 'nonsense');
    await rollout.handle.signal('revise', { pausedByUser: false, steps: [null], stepsHash: 'x' });
    const page = await eventually(
      'the details list all signals',
      () => fixture.cli('workflow', 'metadata', '-w', rollout.id),
      {
        until: (text) => text.includes('malformed message revise'),
      },
    );
    for (const part of [
      'unknown signal rezume: this workflow takes pause, resume, skip',
      'signal retry was rejected: Nothing to retry',
      'a malformed message podsReady was ignored',
      `temporal workflow signal -w ${rollout.id} --name resume`,
    ]) {
      expect(page).toContain(part);
    }
    await rollout.handle.signal(commandSignal('promote'));
    await readResult(rollout.handle);
  });
});

test("a rollout that did not ship is Failed in Temporal's list, with its result", async () => {
  const rollout = await start('unshipped', [{ pause: {} }]);
  await rollout.executeUpdate('abort');
  await rollout.handle.signal(supersede, { number: 2, revision: 'unshipped-next', rolledBack: false });
  await expect(rollout.handle.result()).rejects.toHaveProperty(
    'cause.message',
    'Aborted: unshipped-new did not ship, and the template is unshipped-next now',
  );
  expect(await readResult(rollout.handle)).toMatchObject({ outcome: 'Aborted', toRevision: 'unshipped-new' });
  const listFailed = () => listRuns(fixture.client, ['rollout'], "ExecutionStatus = 'Failed'");
  await expect.poll(listFailed).toMatchObject([{ workflowId: rollout.id, memo: { hasResult: true } }]);
});

describe('temporal workflow cancel', () => {
  test('aborts the rollout; retry starts it again', async () => {
    const rollout = await start('cancel', [{ partition: 3 }, { pause: {} }]);
    await rollout.waitForStep(1);
    await fixture.cli('workflow', 'cancel', '-w', rollout.id);
    await rollout.waitForStep(1, 'Aborted');
    const { allows } = await eventually('the allowance returns to the old revision', () => rollout.receivedSignals(), {
      until: (received) => received.allows.at(-1)?.allowance.revision === 'cancel-old',
    });
    expect(allows.at(-1)?.allowance).toEqual({ revision: 'cancel-old', partition: 0, paused: false });
    await expect(rollout.executeUpdate('resume')).rejects.toMatchObject({
      cause: { message: expect.stringContaining('change the template, or send retry') },
    });
    await rollout.executeUpdate('retry');
    await rollout.waitForStep(1);
    await rollout.executeUpdate('promote');
    expect((await readResult(rollout.handle)).outcome).toBe('Completed');
  });
});
