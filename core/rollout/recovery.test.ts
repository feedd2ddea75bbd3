import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { decisionOf, isRolloutBehind, memoryOf } from './behind.ts';
import { resumePointOf } from './initial-state.ts';
import type { Step } from './types.ts';

const STEPS: Step[] = [
  { partition: 3 },
  { pause: {} },
  { partition: 2 },
  { pause: { durationSeconds: 60 } },
  { hook: { templateName: 'check' } },
];

describe('a rollout that replaces a terminated workflow run', () => {
  test('pauses again at the same pause step', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 1, paused: true, aborted: false } });
    expect([rollout.position, rollout.allowance]).toEqual([
      '1 pause paused',
      { revision: 'lobby-new', partition: 3, paused: true },
    ]);
  });

  test('is held at any other step, and runs that step after resume', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 4, paused: true, aborted: false } });
    expect([rollout.position, rollout.created.length]).toEqual(['4 partition held', 0]);
    rollout.send('resume');
    expect([rollout.position, rollout.reach(2).created.length]).toEqual(['4 hook', 1]);
  });

  test('reports why it is held and how to resume', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 0, paused: true, aborted: false } });
    const { pause, message } = rollout.state.view;
    expect([pause?.reason, rollout.allowance?.paused]).toEqual(['PausedByLostRun', true]);
    expect(message).toMatch(
      /^Held at .* because its workflow run was lost; resuming repeats step 0; .*holdfast resume/,
    );
    expect(rollout.currentWait?.summary).toBe('step 0: held because its workflow run was lost');
    expect(rollout.state.log.at(-1)).toMatchObject({ what: 'hold after the run was lost', by: 'holdfast' });
    rollout.send('resume');
    expect(rollout.state.log.at(-2)).toMatchObject({ what: 'hold after the run was lost', outcome: 'resumed' });
  });

  test('reports PausedByUser if a user had paused it', () => {
    const resumeAt = { stepIndex: 0, paused: true, aborted: false, pausedBy: 'PausedByUser' as const };
    expect(new RolloutScenario(STEPS, { resumeAt }).state.view).toMatchObject({
      pause: { reason: 'PausedByUser' },
      message: expect.stringContaining('it was paused when its workflow run was lost'),
    });
  });

  test('pauses again at the pause of a combined step, and needs only one resume', () => {
    const resumeAt = { stepIndex: 0, paused: true, aborted: false, pausedBy: 'PausedByCanaryPauseStep' as const };
    const rollout = new RolloutScenario([{ partition: 2, pause: {} }, { partition: 1 }], { resumeAt });
    expect(rollout.reach(2).position).toBe('0 pause paused');
    rollout.send('resume');
    expect(rollout.position).toBe('1 partition');
  });

  describe('at a hook that had failed', () => {
    const resumeAt = {
      ...{ stepIndex: 4, paused: true, aborted: false, pausedBy: 'PausedByStepBasedHook' as const },
      ...{ hookRun: 'run-4-2', hookAttempt: 2 },
    };
    const recovered = () => new RolloutScenario(STEPS, { resumeAt });

    test('reports the failed HookRun and waits', () => {
      const rollout = recovered();
      expect([rollout.position, rollout.created]).toEqual(['4 hook paused', []]);
      const { pause, hookRun, message } = rollout.state.view;
      expect([pause?.reason, hookRun]).toEqual(['PausedByStepBasedHook', 'run-4-2']);
      expect(message).toMatch(/^Step 4 .* because HookRun run-4-2 did not succeed before .*; run the hook again/);
    });

    test('retry uses a new attempt number', () => {
      const rollout = recovered();
      rollout.send('retry');
      expect(rollout.reach(2).created).toEqual([{ stepIndex: 4, attempt: 3 }]);
    });

    test('skip continues without the hook', () => {
      const rollout = recovered();
      rollout.send('skip');
      expect(rollout.position).toBe('5 partition');
    });

    test('does not wait for a hook that has since been removed from the step', () => {
      const rollout = new RolloutScenario([...STEPS.slice(0, 4), { partition: 1 }], { resumeAt });
      expect([rollout.position, rollout.state.view.pause?.reason]).toEqual(['4 partition held', 'PausedByLostRun']);
    });
  });

  test('continues at its step if it was not paused', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 2, paused: false, aborted: false } });
    expect([rollout.position, rollout.allowance?.partition]).toEqual(['2 partition', 2]);
  });

  test('uses higher sequence numbers than the terminated run', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 0, paused: false, aborted: false } });
    expect(rollout.sent[0]?.sequence).toBeGreaterThan(1e12);
    expect(rollout.reach(3).sent.at(-1)?.sequence).toBe(rollout.sent[0]!.sequence + 1);
  });

  test('stays aborted', () => {
    const rollout = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 2, paused: false, aborted: true } });
    expect(rollout.allowance).toEqual({ revision: 'lobby-old', partition: 0, paused: false });
    expect(rollout.state.view.phase).toBe('Aborted');
  });

  test('ignores a resume annotation that may already have been applied', () => {
    const resumeAt = { stepIndex: 1, paused: true, aborted: false };
    const rollout = new RolloutScenario(STEPS, { resumeAt, resumeToken: 'lobby-new/1' });
    expect(rollout.revise({ resumeToken: 'lobby-new/1' }).position).toBe('1 pause paused');
  });
});

describe.each<[string, (rollout: RolloutScenario) => RolloutScenario]>([
  ["the step's hook has failed", (rollout) => rollout.finishHook('Failed')],
  ['the background hook has failed', (rollout) => rollout.finishHook('Failed', 'value 3', 'background-1')],
  ['a canary pod has crashed', (rollout) => rollout.crash()],
])('a pause command during which %s', (_, fail) => {
  const steps: Step[] = [{ partition: 3, hook: { templateName: 'check' } }, { partition: 1 }];
  const safeguards = { backgroundHook: { templateName: 'errors', hash: 'a' } };
  const begin = () => new RolloutScenario(steps, { safeguards }).reach(3);
  const rebuild = ({ state }: RolloutScenario) =>
    new RolloutScenario(steps, { safeguards, resumeAt: resumePointOf(state.view) });

  function pauseAndFail(): RolloutScenario {
    const rollout = begin();
    rollout.send('pause');
    return fail(rollout.advanceTime(1));
  }

  test.each(['retry', 'skip'] as const)('outlasts two rebuilds and %s', (verb) => {
    const rollout = rebuild(rebuild(pauseAndFail()));
    expect(rollout.state.view.pause?.reason).toBe('PausedByStepBasedHook');
    rollout.send(verb);
    expect([rollout.state.view.pause?.reason, rollout.allowance?.paused]).toEqual(['PausedByUser', true]);
    rollout.send('resume');
    expect(rollout.allowance?.paused).toBe(false);
  });

  test('does not return after resume', () => {
    const rollout = pauseAndFail();
    rollout.send('resume');
    expect(rebuild(rollout).state.hold).toBeUndefined();
  });

  test('shows that a restored run with only the failure is behind', () => {
    const stored = decisionOf({ from: 'lobby-old', to: 'lobby-new' }, pauseAndFail().state);
    expect(isRolloutBehind(memoryOf(fail(begin().advanceTime(60)).state), stored)).toBe(true);
  });
});
