import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import type { Step } from './types.ts';

const hook = { templateName: 'check' };
const STEPS: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: { durationSeconds: 60 } }, { hook }];

const paused = () => new RolloutScenario(STEPS).reach(3);
const inTimedPause = () => {
  const rollout = paused();
  rollout.send('resume');
  return rollout.advanceTime(1).reach(2);
};
const withStep = (index: number, step: Step) => STEPS.map((old, at) => (at === index ? step : old));

describe('editing the steps', () => {
  test('restarts at the first changed step, which passes as soon as it is reached', () => {
    const rollout = inTimedPause().edit(withStep(0, { partition: 4 }));
    expect([rollout.position, rollout.allowance?.partition]).toEqual(['0 partition', 4]);
    expect(rollout.reach(4).position).toBe('1 pause paused');
  });

  test('keeps the timer of the current pause if only a later step changed', () => {
    const rollout = inTimedPause();
    const before = rollout.state.pause;
    expect(rollout.advanceTime(20).edit(withStep(4, { hook: { templateName: 'other' } })).state.pause).toEqual(before);
    expect(rollout.advanceTime(40).reach(2).created).toEqual([{ stepIndex: 4, attempt: 1 }]);
  });

  test('restarts an edited pause', () => {
    const rollout = inTimedPause()
      .advanceTime(20)
      .edit(withStep(3, { pause: { durationSeconds: 90 } }));
    expect(rollout.position).toBe('3 pause');
    expect(rollout.reach(2).state.pause?.endsAtMs).toBe(rollout.nowMs + 90_000);
  });

  test('returns to an earlier step that changed', () => {
    expect(inTimedPause().edit(withStep(1, { pause: { durationSeconds: 5 } })).position).toBe('1 pause');
  });

  test('updates all pods if the remaining steps are removed', () => {
    expect(inTimedPause().edit(STEPS.slice(0, 2)).allowance?.partition).toBe(0);
  });

  test('runs a step that is appended after the last one has passed', () => {
    const rollout = new RolloutScenario([{ partition: 1 }]).reach(1).edit([{ partition: 1 }, { pause: {} }]);
    expect(rollout.position).toBe('1 pause');
  });

  test('follows the spec partition if all steps are removed', () => {
    expect(paused().edit([]).allowance?.partition).toBe('spec');
  });

  test('changes nothing if the hash is the same', () => {
    expect(paused().edit(withStep(0, { partition: 1 }), JSON.stringify(STEPS)).state.steps).toEqual(STEPS);
  });

  test('stays at the step if only hook arguments changed, and retries with the new ones', () => {
    const rollout = inTimedPause().advanceTime(60).reach(2).finishHook('Failed').edit(STEPS, 'other-arguments');
    expect(rollout.position).toBe('4 hook paused');
    rollout.send('retry');
    expect(rollout.state).toMatchObject({ stepsHash: 'other-arguments', hook: { attempt: 2 } });
  });

  test('terminates the running hook of an edited step', () => {
    const rollout = inTimedPause()
      .advanceTime(60)
      .reach(2)
      .edit(withStep(4, { hook: { templateName: 'other' } }));
    expect(rollout.terminated).toEqual(['run-4-1']);
    expect(rollout.created.at(-1)).toEqual({ stepIndex: 4, attempt: 2 });
  });

  test('keeps a rollout aborted, and retry uses the new steps', () => {
    const rollout = paused();
    rollout.send('abort');
    expect(rollout.edit([{ partition: 1 }]).state.view.phase).toBe('Aborted');
    rollout.advanceTime(1).send('retry');
    expect(rollout.allowance?.partition).toBe(1);
  });

  test('keeps a user pause', () => {
    const rollout = new RolloutScenario(STEPS);
    rollout.send('pause', { by: 'ana' });
    expect(rollout.edit(withStep(0, { partition: 4 })).position).toBe('0 partition held');
    expect(rollout.state.log.at(-1)).toMatchObject({ what: 'pause by message', by: 'ana' });
  });

  test('does not affect a rollback', () => {
    const rollout = new RolloutScenario(STEPS, { rolledBack: true }).edit([{ partition: 1 }]);
    expect(rollout.allowance?.partition).toBe(0);
  });
});

describe('spec.updateStrategy.paused', () => {
  test('ends an untimed pause when it changes to false', () => {
    const rollout = paused().revise({ pausedByUser: true });
    expect(rollout.revise({ pausedByUser: false, pauseLifted: true }).position).toBe('2 partition');
    expect(rollout.state.log[1]).toMatchObject({ outcome: 'resumed', by: 'spec.updateStrategy.paused' });
  });

  test('ends a timed pause early when it changes to false', () => {
    expect(inTimedPause().advanceTime(1).revise({ pauseLifted: true }).position).toBe('4 hook');
  });

  test('ends only the pause it was written for when it is lifted', () => {
    const rollout = paused();
    const { stepIndex: step, pause } = rollout.state;
    const liftedPause = { step, startedAtMs: pause!.startedAtMs };
    expect(rollout.revise({ liftedPause: { ...liftedPause, startedAtMs: 1 } }).position).toBe('1 pause paused');
    expect(rollout.revise({ liftedPause: { ...liftedPause, step: 0 } }).position).toBe('1 pause paused');
    expect(rollout.revise({ liftedPause }).position).toBe('2 partition');
    expect(rollout.state.log[1]).toMatchObject({ outcome: 'resumed', by: 'spec.updateStrategy.paused' });
    expect(rollout.advanceTime(1).reach(2).revise({ liftedPause }).position).toBe('3 pause paused');
  });

  test('ends neither pause when it is lifted during a user pause', () => {
    const rollout = inTimedPause();
    const { stepIndex: step, pause } = rollout.state;
    rollout.send('pause', { by: 'ana' });
    expect(rollout.revise({ liftedPause: { step, startedAtMs: pause!.startedAtMs } }).position).toBe(
      '3 pause paused held',
    );
  });

  test('ends no pause if it was already false', () => {
    expect(paused().revise({ pausedByUser: false }).position).toBe('1 pause paused');
  });

  test('has no effect and adds no notice when it changes to false outside a pause', () => {
    const rollout = new RolloutScenario(STEPS)
      .revise({ pausedByUser: true })
      .revise({ pausedByUser: false, pauseLifted: true });
    expect([rollout.position, rollout.state.notices]).toEqual(['0 partition', []]);
  });

  test('does not stop the timer of a timed pause', () => {
    expect(inTimedPause().revise({ pausedByUser: true }).advanceTime(60).position).toBe('4 hook');
  });
});

describe('annotation holdfast.dev/resume', () => {
  test('ends the pause and is consumed if it names the current step', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' });
    expect(rollout.position).toBe('2 partition');
    expect(rollout.sent.at(-1)?.view.consumedResume).toEqual(['lobby-new/1']);
  });

  test('is applied only once if it is observed twice', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' }).advanceTime(1);
    rollout.send('abort');
    rollout.advanceTime(1).send('retry');
    expect(rollout.reach(3).revise({ resumeToken: 'lobby-new/1' }).position).toBe('1 pause paused');
  });

  test('is ignored if it is left over from an earlier rollout to the same revision', () => {
    const resumeToken = 'lobby-new/1';
    const rollout = new RolloutScenario(STEPS, { resumeToken }).reach(3);
    expect(rollout.revise({ resumeToken, pausedByUser: true }).position).toBe('1 pause paused');
  });

  test('is applied again after it is removed and added back', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' }).advanceTime(1);
    rollout.send('abort');
    rollout.advanceTime(1).send('retry');
    rollout.reach(3).revise({}).advanceTime(1);
    expect(rollout.revise({ resumeToken: 'lobby-new/1' }).position).toBe('2 partition');
  });

  test.each(['lobby-new/3', 'lobby-old/1', 'true'])('with %s is ignored with a reason', (resumeToken) => {
    const rollout = paused().revise({ resumeToken });
    expect(rollout.position).toBe('1 pause paused');
    expect(rollout.state.notices[0]?.text).toContain('the value for the current step is lobby-new/1');
  });
});

describe('editing spec.progressDeadlineSeconds', () => {
  const waiting = (progressDeadlineSeconds?: number) =>
    new RolloutScenario([{ partition: 1 }, { pause: {} }], { progressDeadlineSeconds });
  const blockedReason = (rollout: RolloutScenario) => rollout.state.view.blocked?.reason;

  test('counts the elapsed time toward a shorter deadline', () => {
    const rollout = waiting(600).advanceTime(50).revise({ progressDeadlineSeconds: 60 });
    expect(rollout.currentWait?.untilMs).toBe(rollout.nowMs + 10_000);
    expect(blockedReason(rollout)).toBeUndefined();
    expect(blockedReason(rollout.advanceTime(10))).toBe('ProgressDeadlineExceeded');
  });

  test('immediately exceeds a deadline shorter than the elapsed time', () => {
    expect(blockedReason(waiting(600).advanceTime(61).revise({ progressDeadlineSeconds: 60 }))).toBe(
      'ProgressDeadlineExceeded',
    );
  });

  test('counts a newly added deadline from the start of the wait', () => {
    const rollout = waiting().advanceTime(50).revise({ progressDeadlineSeconds: 60 });
    expect(rollout.currentWait?.untilMs).toBe(rollout.nowMs + 10_000);
    expect(blockedReason(rollout.advanceTime(10))).toBe('ProgressDeadlineExceeded');
  });

  test('clears ProgressDeadlineExceeded until the longer deadline expires', () => {
    const rollout = waiting(60).advanceTime(70).revise({ progressDeadlineSeconds: 100 });
    expect(blockedReason(rollout)).toBeUndefined();
    expect(rollout.sent.at(-1)?.view).not.toHaveProperty('blocked');
    expect(blockedReason(rollout.advanceTime(30))).toBe('ProgressDeadlineExceeded');
  });

  test('keeps ProgressDeadlineExceeded and its timestamp if the longer deadline has also expired', () => {
    const rollout = waiting(60).advanceTime(60);
    const { sinceMs } = rollout.state.view.blocked!;
    rollout.advanceTime(40).revise({ progressDeadlineSeconds: 90 });
    expect(rollout.state.view.blocked).toMatchObject({ sinceMs, message: expect.stringContaining('Seconds 90 ') });
  });

  test('never exceeds a removed deadline', () => {
    const rollout = waiting(60).advanceTime(70).revise({ progressDeadlineSeconds: null });
    expect(blockedReason(rollout)).toBeUndefined();
    expect(blockedReason(rollout.advanceTime(1e6))).toBeUndefined();
  });

  test('does not count the pause during which it is edited', () => {
    const rollout = waiting(60).advanceTime(50);
    rollout.send('pause');
    expect(blockedReason(rollout.advanceTime(1_000).revise({ progressDeadlineSeconds: 55 }))).toBeUndefined();
    rollout.send('resume');
    expect(blockedReason(rollout.advanceTime(5))).toBe('ProgressDeadlineExceeded');
  });

  test('keeps the deadline if the revise signal omits it', () => {
    expect(blockedReason(waiting(60).revise({}).advanceTime(60))).toBe('ProgressDeadlineExceeded');
  });

  test('applies the new deadline to later steps', () => {
    const rollout = new RolloutScenario([{ partition: 1 }, { partition: 0 }]).revise({ progressDeadlineSeconds: 60 });
    expect(blockedReason(rollout.advanceTime(50).reach(1).advanceTime(59))).toBeUndefined();
    expect(blockedReason(rollout.advanceTime(1))).toBe('ProgressDeadlineExceeded');
  });
});

describe('a revise signal without changes', () => {
  test('resends the allowance, and reached for the earlier sequence number still counts', () => {
    const rollout = new RolloutScenario([{ partition: 1 }]);
    const { sequence } = rollout.sent.at(-1)!;
    rollout.revise({});
    expect(rollout.sent.at(-1)?.sequence).toBe(sequence + 1);
    expect(rollout.reach(1, sequence).position).toBe('1 partition');
  });
});
