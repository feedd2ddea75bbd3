import { describe, expect, test } from 'vitest';
import { RolloutStory } from '../../test/support/fixtures/rollout.ts';

const withDeadline = (steps = [{ partition: 1 }, { pause: {} }]) =>
  new RolloutStory(steps, { progressDeadlineSeconds: 60 });
const isExceeded = (rollout: RolloutStory) => rollout.state.view.blocked?.reason === 'ProgressDeadlineExceeded';

describe('progressDeadlineSeconds', () => {
  test('is exceeded exactly at the deadline, and the rollout continues', () => {
    const rollout = withDeadline();
    expect(rollout.waits?.untilMs).toBe(rollout.nowMs + 60_000);
    expect(isExceeded(rollout.pass(59))).toBe(false);
    expect(isExceeded(rollout.pass(1))).toBe(true);
    expect(rollout.sent.at(-1)?.view).toMatchObject({ phase: 'Progressing', blocked: { sinceMs: rollout.nowMs } });
    expect(rollout.waits?.untilMs).toBeUndefined();
  });

  test('counts from the last progress signal plus its throttling interval', () => {
    const rollout = withDeadline().pass(59).progress(6);
    expect(isExceeded(rollout.pass(65))).toBe(false);
    expect(isExceeded(rollout.pass(1))).toBe(true);
    expect(isExceeded(rollout.progress(6))).toBe(false);
  });

  test('clears when the step is reached late, and stays clear in the following pause', () => {
    const rollout = new RolloutStory([{ partition: 8, pause: {} }], { progressDeadlineSeconds: 60 });
    expect(isExceeded(rollout.pass(61))).toBe(true);
    expect(isExceeded(rollout.reach(8).pass(1000))).toBe(false);
  });

  test('counts again when the spec allows more than was reached', () => {
    const rollout = new RolloutStory([], { progressDeadlineSeconds: 60 }).reach(8).pass(1000);
    expect([isExceeded(rollout), rollout.state.view.message]).toEqual([false, 'Held by spec partition 8']);
    rollout.reopen();
    expect(isExceeded(rollout.pass(59))).toBe(false);
    expect(rollout.state.view.message).not.toContain('Held');
    expect(isExceeded(rollout.pass(1))).toBe(true);
  });

  test('also shortens the throttling interval when it is shortened', () => {
    const rollout = new RolloutStory([{ partition: 1 }], { progressDeadlineSeconds: 36_000 }).progress(3_600);
    rollout.revise({ pausedByUser: false, progressDeadlineSeconds: 60 });
    expect(isExceeded(rollout.pass(65))).toBe(false);
    expect(isExceeded(rollout.pass(1))).toBe(true);
  });

  test('ignores the progress of another rollout', () => {
    const rollout = withDeadline([{ partition: 1 }]);
    expect(isExceeded(rollout.pass(59).progress(6, 99).pass(1))).toBe(true);
  });

  test('clears when the step is reached', () => {
    expect(isExceeded(withDeadline().pass(61).reach(1))).toBe(false);
  });

  test('stops counting during a user pause', () => {
    const rollout = withDeadline().pass(50);
    rollout.say('pause');
    rollout.pass(1000).say('resume');
    expect(isExceeded(rollout.pass(9))).toBe(false);
    expect(isExceeded(rollout.pass(1))).toBe(true);
  });

  test('stops counting during a pause step', () => {
    expect(isExceeded(withDeadline().reach(1).pass(1000))).toBe(false);
  });

  const HOOK_BLOCKERS = [
    'GateWaiting',
    'GateFailed',
    'HookTemplateMissing',
    'HookArgumentUnresolved',
    'NotImplemented',
  ];

  test.each([...HOOK_BLOCKERS, 'Suspended', 'WaitsForDeletion'])('stops counting while blocked by %s', (reason) => {
    const rollout = withDeadline().pass(50).block(reason).pass(1000);
    expect(isExceeded(rollout)).toBe(false);
    expect(isExceeded(rollout.block('').pass(10))).toBe(true);
  });

  test('stops counting while spec.updateStrategy.paused is true', () => {
    expect(isExceeded(withDeadline().revise({ pausedByUser: true }).pass(1000))).toBe(false);
  });

  test('is never exceeded if unset', () => {
    expect(isExceeded(new RolloutStory([{ partition: 1 }]).pass(1e7))).toBe(false);
  });
});
