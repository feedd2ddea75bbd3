import { expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { resumePointOf } from './initial-state.ts';
import type { Step } from './types.ts';

const STEPS: Step[] = [{ partition: 4 }, { pause: {} }];
const ALL_PODS = { revision: 'lobby-new', partition: 0, paused: false };
const skipping = () => new RolloutScenario(STEPS, { skipReason: 'rollback' });

test('a rollout that skips its steps updates all pods, and logs why', () => {
  const rollout = skipping();
  expect(rollout.allowance).toEqual(ALL_PODS);
  expect(rollout.reach().result?.steps[0]).toMatchObject({
    what: 'all steps',
    outcome: 'skipped',
    by: 'rollback',
  });
});

test('it can be aborted, and a retry skips the steps again', () => {
  const rollout = skipping();
  rollout.send('abort');
  expect(rollout.allowance?.revision).toBe('lobby-old');
  expect(rollout.send('retry')).toBe('Started again. Updating all pods to lobby-new');
  expect(rollout.allowance).toEqual(ALL_PODS);
});

test('the decision outlasts a lost run and an edit of the steps', () => {
  const rollout = new RolloutScenario(STEPS, { resumeAt: resumePointOf(skipping().state.view) });
  rollout.edit([{ partition: 1 }]).send('resume');
  expect(rollout.allowance).toEqual(ALL_PODS);
});
