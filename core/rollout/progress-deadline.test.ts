import { describe, expect, test } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { deadlineSecondsOf } from './progress-deadline.ts';
import type { RolloutStart } from './state.ts';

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
    expect([isExceeded(rollout), rollout.state.view.message]).toEqual([
      false,
      'spec.updateStrategy.partition keeps 8 of the pods at an older revision',
    ]);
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

  const HOOK_BLOCKERS = ['GateWaiting', 'GateFailed', 'HookTemplateMissing', 'HookArgumentUnresolved'];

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

describe('progressDeadlineAbort', () => {
  const guarded = (start: Partial<RolloutStart> = {}) =>
    new RolloutScenario([{ partition: 4 }], { safeguards: { progressDeadlineAbort: true }, ...start });

  test('aborts at the deadline, and gives a retry the whole deadline', () => {
    const rollout = guarded({ progressDeadlineSeconds: 60 }).advanceTime(60);
    expect(rollout.allowance).toEqual({ revision: 'lobby-old', partition: 0, paused: false });
    expect(rollout.state.view.message).toContain('Aborted because its pods made no progress');
    rollout.advanceTime(600).send('retry');
    expect(rollout.advanceTime(59).state.view.phase).toBe('Progressing');
    expect(rollout.advanceTime(1).state.view.phase).toBe('Aborted');
  });

  test.each<Partial<RolloutStart>>([
    { rolledBack: true },
    { skipReason: 'rollbackWindow' },
    { fromRevision: 'lobby-new' },
  ])('does not abort with %o', (start) => {
    const { view } = guarded({ progressDeadlineSeconds: 60, ...start })
      .advanceTime(60)
      .exceedDeadline().state;
    expect([view.phase, view.abortsAtDeadline]).toEqual(['Progressing', undefined]);
  });

  test("acts on a Deployment's signal only for the current attempt", () => {
    const rollout = guarded();
    const { sequence, number } = rollout.state;
    expect(rollout.exceedDeadline(sequence, number - 1).state.view.phase).toBe('Progressing');
    expect(rollout.exceedDeadline(sequence).state.view.phase).toBe('Aborted');
    rollout.send('retry');
    expect(rollout.exceedDeadline(sequence).state.view.phase).toBe('Progressing');
  });

  test.each([
    [{}, 600],
    [{ minReadySeconds: 900 }, 1500],
    [{ progressDeadlineSeconds: 30 }, 30],
    [{ updateStrategy: {} }, undefined],
  ])('gives a game workload with %o the deadline %s', (fields, seconds) => {
    const spec = { updateStrategy: { canary: { progressDeadlineAbort: true } }, ...fields };
    expect(deadlineSecondsOf(spec as GameWorkload['spec'])).toBe(seconds);
  });
});
