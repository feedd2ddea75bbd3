import { describe, expect, test } from 'vitest';
import { RolloutStory } from '../../test/support/fixtures/rollout.ts';
import type { Step } from './types.ts';

const hook = { templateName: 'check' };
const STEPS: Step[] = [{ partition: 3 }, { pause: {} }, { partition: 2 }, { pause: { durationSeconds: 60 } }, { hook }];

const paused = () => new RolloutStory(STEPS).reach(3);
const inTimedPause = () => {
  const rollout = paused();
  rollout.say('resume');
  return rollout.pass(1).reach(2);
};
const withStep = (index: number, step: Step) => STEPS.map((old, at) => (at === index ? step : old));

describe('editing the steps', () => {
  test('restarts at the first changed step, which passes as soon as it is reached', () => {
    const rollout = inTimedPause().edit(withStep(0, { partition: 4 }));
    expect([rollout.at, rollout.allowance?.partition]).toEqual(['0 partition', 4]);
    expect(rollout.reach(4).at).toBe('1 pause paused');
  });

  test('keeps the timer of the current pause if only a later step changed', () => {
    const rollout = inTimedPause();
    const before = rollout.state.pause;
    expect(rollout.pass(20).edit(withStep(4, { hook: { templateName: 'other' } })).state.pause).toEqual(before);
    expect(rollout.pass(40).created).toEqual([{ stepIndex: 4, attempt: 1 }]);
  });

  test('restarts an edited pause', () => {
    const rollout = inTimedPause()
      .pass(20)
      .edit(withStep(3, { pause: { durationSeconds: 90 } }));
    expect(rollout.at).toBe('3 pause');
    expect(rollout.reach(2).state.pause?.endsAtMs).toBe(rollout.nowMs + 90_000);
  });

  test('returns to an earlier step that changed', () => {
    expect(inTimedPause().edit(withStep(1, { pause: { durationSeconds: 5 } })).at).toBe('1 pause');
  });

  test('updates all pods if the remaining steps are removed', () => {
    expect(inTimedPause().edit(STEPS.slice(0, 2)).allowance?.partition).toBe(0);
  });

  test('runs a step that is appended after the last one has passed', () => {
    const rollout = new RolloutStory([{ partition: 1 }]).reach(1).edit([{ partition: 1 }, { pause: {} }]);
    expect(rollout.at).toBe('1 pause');
  });

  test('follows the spec partition if all steps are removed', () => {
    expect(paused().edit([]).allowance?.partition).toBe('spec');
  });

  test('changes nothing if the hash is the same', () => {
    expect(paused().edit(withStep(0, { partition: 1 }), JSON.stringify(STEPS)).state.steps).toEqual(STEPS);
  });

  test('stays at the step if only hook arguments changed, and retries with the new ones', () => {
    const rollout = inTimedPause().pass(60).hookEnds('Failed').edit(STEPS, 'other-arguments');
    expect(rollout.at).toBe('4 hook paused');
    rollout.say('retry');
    expect(rollout.state).toMatchObject({ stepsHash: 'other-arguments', hook: { attempt: 2 } });
  });

  test('terminates the running hook of an edited step', () => {
    const rollout = inTimedPause()
      .pass(60)
      .edit(withStep(4, { hook: { templateName: 'other' } }));
    expect(rollout.terminated).toEqual(['run-4-1']);
    expect(rollout.created.at(-1)).toEqual({ stepIndex: 4, attempt: 2 });
  });

  test('keeps a rollout aborted, and retry uses the new steps', () => {
    const rollout = paused();
    rollout.say('abort');
    expect(rollout.edit([{ partition: 1 }]).state.view.phase).toBe('Aborted');
    rollout.pass(1).say('retry');
    expect(rollout.allowance?.partition).toBe(1);
  });

  test('keeps a user pause', () => {
    const rollout = new RolloutStory(STEPS);
    rollout.say('pause', { by: 'ana' });
    expect(rollout.edit(withStep(0, { partition: 4 })).at).toBe('0 partition held');
    expect(rollout.state.log.at(-1)).toMatchObject({ what: 'pause by message', by: 'ana' });
  });

  test('does not affect a rollback', () => {
    const rollout = new RolloutStory(STEPS, { rolledBack: true }).edit([{ partition: 1 }]);
    expect(rollout.allowance?.partition).toBe(0);
  });
});

describe('spec.updateStrategy.paused', () => {
  test('ends an untimed pause when it changes to false', () => {
    const rollout = paused().revise({ pausedByUser: true });
    expect(rollout.revise({ pausedByUser: false, pauseLifted: true }).at).toBe('2 partition');
    expect(rollout.state.log[1]).toMatchObject({ outcome: 'resumed', by: 'spec.updateStrategy.paused' });
  });

  test('ends a timed pause early when it changes to false', () => {
    expect(inTimedPause().pass(1).revise({ pauseLifted: true }).at).toBe('4 hook');
  });

  test('ends only the pause it was written for when it is lifted', () => {
    const rollout = paused();
    const { stepIndex: step, pause } = rollout.state;
    const liftedPause = { step, startedAtMs: pause!.startedAtMs };
    expect(rollout.revise({ liftedPause: { ...liftedPause, startedAtMs: 1 } }).at).toBe('1 pause paused');
    expect(rollout.revise({ liftedPause: { ...liftedPause, step: 0 } }).at).toBe('1 pause paused');
    expect(rollout.revise({ liftedPause }).at).toBe('2 partition');
    expect(rollout.state.log[1]).toMatchObject({ outcome: 'resumed', by: 'spec.updateStrategy.paused' });
    expect(rollout.pass(1).reach(2).revise({ liftedPause }).at).toBe('3 pause paused');
  });

  test('ends neither pause when it is lifted during a user pause', () => {
    const rollout = inTimedPause();
    const { stepIndex: step, pause } = rollout.state;
    rollout.say('pause', { by: 'ana' });
    expect(rollout.revise({ liftedPause: { step, startedAtMs: pause!.startedAtMs } }).at).toBe('3 pause paused held');
  });

  test('ends no pause if it was already false', () => {
    expect(paused().revise({ pausedByUser: false }).at).toBe('1 pause paused');
  });

  test('has no effect and adds no notice when it changes to false outside a pause', () => {
    const rollout = new RolloutStory(STEPS)
      .revise({ pausedByUser: true })
      .revise({ pausedByUser: false, pauseLifted: true });
    expect([rollout.at, rollout.state.notices]).toEqual(['0 partition', []]);
  });

  test('does not stop the timer of a timed pause', () => {
    expect(inTimedPause().revise({ pausedByUser: true }).pass(60).at).toBe('4 hook');
  });
});

describe('annotation holdfast.dev/resume', () => {
  test('ends the pause and is consumed if it names the current step', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' });
    expect(rollout.at).toBe('2 partition');
    expect(rollout.sent.at(-1)?.view.consumedResume).toEqual(['lobby-new/1']);
  });

  test('is applied only once if it is observed twice', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' }).pass(1);
    rollout.say('abort');
    rollout.pass(1).say('retry');
    expect(rollout.reach(3).revise({ resumeToken: 'lobby-new/1' }).at).toBe('1 pause paused');
  });

  test('is ignored if it is left over from an earlier rollout to the same revision', () => {
    const resumeToken = 'lobby-new/1';
    const rollout = new RolloutStory(STEPS, { resumeToken }).reach(3);
    expect(rollout.revise({ resumeToken, pausedByUser: true }).at).toBe('1 pause paused');
  });

  test('is applied again after it is removed and added back', () => {
    const rollout = paused().revise({ resumeToken: 'lobby-new/1' }).pass(1);
    rollout.say('abort');
    rollout.pass(1).say('retry');
    rollout.reach(3).revise({}).pass(1);
    expect(rollout.revise({ resumeToken: 'lobby-new/1' }).at).toBe('2 partition');
  });

  test.each(['lobby-new/3', 'lobby-old/1', 'true'])('with %s is ignored with a reason', (resumeToken) => {
    const rollout = paused().revise({ resumeToken });
    expect(rollout.at).toBe('1 pause paused');
    expect(rollout.state.notices[0]?.text).toContain('the value for the current step is lobby-new/1');
  });
});

describe('editing spec.progressDeadlineSeconds', () => {
  const waiting = (progressDeadlineSeconds?: number) =>
    new RolloutStory([{ partition: 1 }, { pause: {} }], { progressDeadlineSeconds });
  const blockedReason = (rollout: RolloutStory) => rollout.state.view.blocked?.reason;

  test('counts the elapsed time toward a shorter deadline', () => {
    const rollout = waiting(600).pass(50).revise({ progressDeadlineSeconds: 60 });
    expect(rollout.waits?.untilMs).toBe(rollout.nowMs + 10_000);
    expect(blockedReason(rollout)).toBeUndefined();
    expect(blockedReason(rollout.pass(10))).toBe('ProgressDeadlineExceeded');
  });

  test('immediately exceeds a deadline shorter than the elapsed time', () => {
    expect(blockedReason(waiting(600).pass(61).revise({ progressDeadlineSeconds: 60 }))).toBe(
      'ProgressDeadlineExceeded',
    );
  });

  test('counts a newly added deadline from the start of the wait', () => {
    const rollout = waiting().pass(50).revise({ progressDeadlineSeconds: 60 });
    expect(rollout.waits?.untilMs).toBe(rollout.nowMs + 10_000);
    expect(blockedReason(rollout.pass(10))).toBe('ProgressDeadlineExceeded');
  });

  test('clears ProgressDeadlineExceeded until the longer deadline expires', () => {
    const rollout = waiting(60).pass(70).revise({ progressDeadlineSeconds: 100 });
    expect(blockedReason(rollout)).toBeUndefined();
    expect(rollout.sent.at(-1)?.view).not.toHaveProperty('blocked');
    expect(blockedReason(rollout.pass(30))).toBe('ProgressDeadlineExceeded');
  });

  test('keeps ProgressDeadlineExceeded and its timestamp if the longer deadline has also expired', () => {
    const rollout = waiting(60).pass(60);
    const { sinceMs } = rollout.state.view.blocked!;
    rollout.pass(40).revise({ progressDeadlineSeconds: 90 });
    expect(rollout.state.view.blocked).toMatchObject({ sinceMs, message: expect.stringContaining('Seconds 90 ') });
  });

  test('never exceeds a removed deadline', () => {
    const rollout = waiting(60).pass(70).revise({ progressDeadlineSeconds: null });
    expect(blockedReason(rollout)).toBeUndefined();
    expect(blockedReason(rollout.pass(1e6))).toBeUndefined();
  });

  test('does not count the pause during which it is edited', () => {
    const rollout = waiting(60).pass(50);
    rollout.say('pause');
    expect(blockedReason(rollout.pass(1_000).revise({ progressDeadlineSeconds: 55 }))).toBeUndefined();
    rollout.say('resume');
    expect(blockedReason(rollout.pass(5))).toBe('ProgressDeadlineExceeded');
  });

  test('keeps the deadline if the revise signal omits it', () => {
    expect(blockedReason(waiting(60).revise({}).pass(60))).toBe('ProgressDeadlineExceeded');
  });

  test('applies the new deadline to later steps', () => {
    const rollout = new RolloutStory([{ partition: 1 }, { partition: 0 }]).revise({ progressDeadlineSeconds: 60 });
    expect(blockedReason(rollout.pass(50).reach(1).pass(59))).toBeUndefined();
    expect(blockedReason(rollout.pass(1))).toBe('ProgressDeadlineExceeded');
  });
});

describe('a revise signal without changes', () => {
  test('resends the allowance, and reached for the earlier sequence number still counts', () => {
    const rollout = new RolloutStory([{ partition: 1 }]);
    const { sequence } = rollout.sent.at(-1)!;
    rollout.revise({});
    expect(rollout.sent.at(-1)?.sequence).toBe(sequence + 1);
    expect(rollout.reach(1, sequence).at).toBe('1 partition');
  });
});
