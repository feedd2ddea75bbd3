import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';

const withDeadline = (steps = [{ partition: 1 }, { pause: {} }]) =>
  new RolloutScenario(steps, { progressDeadlineSeconds: 60 });
const isExceeded = (rollout: RolloutScenario) => rollout.state.view.blocked?.reason === 'ProgressDeadlineExceeded';

describe('progressDeadlineSeconds', () => {
  test('is exceeded exactly at the deadline, and the rollout continues', () => {
    const rollout = withDeadline();
    expect(rollout.currentWait?.untilMs).toBe(rollout.nowMs + 60_000);
    expect(isExceeded(rollout.advanceTime(59))).toBe(false);
    expect(isExceeded(rollout.advanceTime(1))).toBe(true);
    expect(rollout.sent.at(-1)?.view).toMatchObject({ phase: 'Progressing', blocked: { sinceMs: rollout.nowMs } });
    expect(rollout.currentWait?.untilMs).toBeUndefined();
  });

  test('counts from the last progress signal plus its throttling interval', () => {
    const rollout = withDeadline().advanceTime(59).progress(6);
    expect(isExceeded(rollout.advanceTime(65))).toBe(false);
    expect(isExceeded(rollout.advanceTime(1))).toBe(true);
    expect(isExceeded(rollout.progress(6))).toBe(false);
  });

  test('clears when the step is reached late, and stays clear in the following pause', () => {
    const rollout = new RolloutScenario([{ partition: 8, pause: {} }], { progressDeadlineSeconds: 60 });
    expect(isExceeded(rollout.advanceTime(61))).toBe(true);
    expect(isExceeded(rollout.reach(8).advanceTime(1000))).toBe(false);
  });

  test('counts again when the spec allows more than was reached', () => {
    const rollout = new RolloutScenario([], { progressDeadlineSeconds: 60 }).reach(8).advanceTime(1000);
    expect([isExceeded(rollout), rollout.state.view.message]).toEqual([false, 'Held by spec partition 8']);
    rollout.reopen();
    expect(isExceeded(rollout.advanceTime(59))).toBe(false);
    expect(rollout.state.view.message).not.toContain('Held');
    expect(isExceeded(rollout.advanceTime(1))).toBe(true);
  });

  test('also shortens the throttling interval when it is shortened', () => {
    const rollout = new RolloutScenario([{ partition: 1 }], { progressDeadlineSeconds: 36_000 }).progress(3_600);
    rollout.revise({ pausedByUser: false, progressDeadlineSeconds: 60 });
    expect(isExceeded(rollout.advanceTime(65))).toBe(false);
    expect(isExceeded(rollout.advanceTime(1))).toBe(true);
  });

  test('ignores the progress of another rollout', () => {
    const rollout = withDeadline([{ partition: 1 }]);
    expect(isExceeded(rollout.advanceTime(59).progress(6, 99).advanceTime(1))).toBe(true);
  });

  test('clears when the step is reached', () => {
    expect(isExceeded(withDeadline().advanceTime(61).reach(1))).toBe(false);
  });

  test('stops counting during a user pause', () => {
    const rollout = withDeadline().advanceTime(50);
    rollout.send('pause');
    rollout.advanceTime(1000).send('resume');
    expect(isExceeded(rollout.advanceTime(9))).toBe(false);
    expect(isExceeded(rollout.advanceTime(1))).toBe(true);
  });

  test('stops counting during a pause step', () => {
    expect(isExceeded(withDeadline().reach(1).advanceTime(1000))).toBe(false);
  });

  const HOOK_BLOCKERS = [
    'GateWaiting',
    'GateFailed',
    'HookTemplateMissing',
    'HookArgumentUnresolved',
    'NotImplemented',
  ];

  test.each([...HOOK_BLOCKERS, 'Suspended', 'WaitsForDeletion'])('stops counting while blocked by %s', (reason) => {
    const rollout = withDeadline().advanceTime(50).block(reason).advanceTime(1000);
    expect(isExceeded(rollout)).toBe(false);
    expect(isExceeded(rollout.block('').advanceTime(10))).toBe(true);
  });

  test('stops counting while spec.updateStrategy.paused is true', () => {
    expect(isExceeded(withDeadline().revise({ pausedByUser: true }).advanceTime(1000))).toBe(false);
  });

  test('is never exceeded if unset', () => {
    expect(isExceeded(new RolloutScenario([{ partition: 1 }]).advanceTime(1e7))).toBe(false);
  });
});
