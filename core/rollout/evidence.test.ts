import { describe, expect, test } from 'vitest';
import { RolloutScenario, SCENARIO_START_MS } from '../../test/support/fixtures/rollout.ts';
import { resumePointOf } from './initial-state.ts';
import type { RolloutStart } from './state.ts';
import type { Step } from './types.ts';

const STEPS: Step[] = [{ canaryPods: 1 }, { pause: { durationSeconds: 45 } }];
const measured = (onFailure?: 'abort') => ({
  safeguards: { backgroundHook: { templateName: 'errors', hash: 'a', onFailure } },
});
const FAILED_ONCE = { hook: { phase: 'Running' }, missing: 'the latest measurement of metric errors is Failed' };
const atPause = (start: Partial<RolloutStart> = {}, steps = STEPS) => new RolloutScenario(steps, start).reach(2);
const updatesAll = ({ allowance }: RolloutScenario) => allowance?.partition === 0 && allowance.revision === 'lobby-new';

describe('a background hook whose latest measurement has not succeeded', () => {
  const failingOnce = (steps = STEPS) => {
    const rollout = new RolloutScenario(steps, measured('abort'));
    rollout.readEvidence = () => FAILED_ONCE;
    return rollout.reach(2);
  };

  test('keeps the rollout at its last step, until one succeeds', () => {
    const rollout = failingOnce().advanceTime(45).advanceTime(3600);
    expect(rollout.state.view.message).toBe(
      'Step 1 is waiting for background hook errors: the latest measurement of metric errors is Failed',
    );
    expect(rollout.send('resume')).toMatch(/^rejected/);
    expect(updatesAll(rollout)).toBe(false);
    rollout.readEvidence = () => ({ hook: { phase: 'Running' } });
    expect(updatesAll(rollout.advanceTime(60))).toBe(true);
  });

  test.each([
    ['a larger step', (rollout: RolloutScenario) => rollout.advanceTime(45)],
    ['a resume', (rollout: RolloutScenario) => rollout.send('resume')],
    ['an edit that removes the last steps', (rollout: RolloutScenario) => rollout.edit(STEPS.slice(0, 1))],
    ['an edit that removes the pause', (rollout: RolloutScenario) => rollout.edit([STEPS[0]!, { canaryPods: '100%' }])],
    ['an edit that removes all steps', (rollout: RolloutScenario) => rollout.edit([])],
    ['an edit of the first step', (rollout: RolloutScenario) => rollout.edit([{ canaryPods: 9 }, STEPS[1]!])],
    [
      'a retry after such an edit and a crash',
      (rollout: RolloutScenario) =>
        rollout.revise({ safeguards: measured().safeguards }).edit([]).crash().send('retry'),
    ],
  ])('is not passed by %s', (_, act) => {
    const rollout = failingOnce([...STEPS, { canaryPods: '100%' }]);
    act(rollout);
    expect([rollout.state.part, rollout.allowance?.canaryPods]).toEqual(['check', 1]);
    rollout.readEvidence = () => ({});
    expect(rollout.advanceTime(60).allowance?.canaryPods).not.toBe(1);
  });

  test.each([
    [{ canaryPods: 5 }, { canaryPods: 2 }, { canaryPods: 2 }],
    [{ canaryPods: '50%' }, { canaryPods: '10%' }, { partition: '90%' }],
    [{ weight: 50 }, { weight: 5 }, { traffic: { weight: 5 } }],
  ])('does not delay an edit from %j to %j', (before, after, allowance) => {
    expect(failingOnce([before, STEPS[1]!]).edit([after, STEPS[1]!]).allowance).toMatchObject(allowance);
  });

  test('is not passed by a skip for the failed hook of a pod', () => {
    const rollout = failingOnce().advanceTime(45).block('GateFailed');
    expect([rollout.send('skip'), rollout.state.part]).toEqual([expect.stringMatching(/^Forwarded/), 'check']);
  });

  test.each(['skip', 'promote'] as const)('is passed by %s', (command) => {
    const rollout = failingOnce().advanceTime(45);
    rollout.send(command);
    expect(updatesAll(rollout)).toBe(true);
  });

  test('aborts once the hook fails, even if its signal is lost', () => {
    const rollout = failingOnce().advanceTime(45);
    rollout.readEvidence = () => ({ hook: { phase: 'Failed' } });
    expect(rollout.advanceTime(1).state.view.phase).toBe('Aborted');
  });

  test('keeps a rollout without steps from completing', () => {
    const rollout = failingOnce([]).reach().advanceTime(600);
    expect(rollout.state.view.message).toMatch(/^The final update is waiting for background hook errors/);
    rollout.readEvidence = () => ({});
    expect(rollout.advanceTime(60).result?.outcome).toBe('Completed');
  });

  test('is read about once a minute in a long wait', () => {
    const rollout = failingOnce().advanceTime(45);
    let reads = 0;
    rollout.readEvidence = () => {
      reads += 1;
      return FAILED_ONCE;
    };
    for (let second = 0; second < 3600; second += 1) rollout.advanceTime(1);
    expect(reads).toBeLessThan(85);
  });
});

test('a canary that is unavailable at the end of its pause runs into the progress deadline', () => {
  const rollout = new RolloutScenario(STEPS, { progressDeadlineSeconds: 60 }).reach(2);
  rollout.staysAvailable = false;
  expect(rollout.advanceTime(45).advanceTime(60).state.view.blocked?.reason).toBe('ProgressDeadlineExceeded');
  expect([updatesAll(rollout), updatesAll(rollout.reach(2))]).toEqual([false, true]);
});

describe('a crash of a canary pod', () => {
  const crash = { message: 'pod lobby-a crashed', endedAtMs: SCENARIO_START_MS + 5_000 };

  test.each([
    ['signaled', (rollout: RolloutScenario) => rollout.advanceTime(5).crash()],
    ['found at the end of the step', (rollout: RolloutScenario) => (rollout.readEvidence = () => ({ crash }))],
  ])('that is %s is not passed by time or by resume', (_, act) => {
    const rollout = atPause();
    act(rollout);
    rollout.advanceTime(3600);
    expect(rollout.state.view.summary).toBe('Step 1 is paused because pod lobby-a crashed');
    expect(rollout.send('resume')).toMatch(/^rejected: .*retry or skip/);
    expect(rollout.allowance).toMatchObject({ canaryPods: 1, paused: true });
  });

  test.each([
    [measured('abort'), STEPS],
    [{ safeguards: { progressDeadlineAbort: true as const } }, STEPS],
    [{}, [...STEPS, { hook: { templateName: 'smoke' }, onFailure: 'abort' as const }]],
  ])('aborts with %j and %j', (start, steps) => {
    expect(atPause(start, steps).crash().state.view.abortedBecause).toBe('pod lobby-a crashed');
  });

  test('is forgotten by retry, which repeats the pause, but the next one is not', () => {
    const rollout = atPause();
    rollout.readEvidence = () => ({ crash });
    rollout.advanceTime(45).send('retry');
    expect(rollout.reach(2).advanceTime(44).position).toBe('1 pause paused');
    expect(rollout.state.crash).toBeUndefined();
    expect(rollout.crash().state.view.hasCrashed).toBe(true);
    rollout.send('retry');
    expect(updatesAll(rollout.reach(2).advanceTime(45))).toBe(true);
  });

  test('is passed by skip, and so are the later ones', () => {
    const rollout = atPause().crash();
    rollout.send('skip');
    expect(updatesAll(rollout.advanceTime(5).crash().advanceTime(40))).toBe(true);
  });

  test('outlasts the loss of the workflow run', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: resumePointOf(atPause().crash().state.view) });
    expect(rollout.advanceTime(60).send('resume')).toMatch(/^rejected: .*retry or skip/);
  });

  test('does not count before the rollout, at another revision, after the steps or in a rollback', () => {
    const rollouts = [
      atPause().crash('old', SCENARIO_START_MS - 2_000),
      atPause().crash('other', undefined, 'lobby-old'),
      atPause().advanceTime(45).crash(),
      new RolloutScenario(STEPS, { ...measured('abort'), skipReason: 'rollbackWindow' }).crash(),
    ];
    expect(rollouts.map(({ state }) => state.crash ?? state.aborted)).toEqual(rollouts.map(() => undefined));
  });
});
