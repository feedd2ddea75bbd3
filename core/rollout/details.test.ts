import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { recordIgnoredMessage } from './commands.ts';
import { renderRolloutDetails } from './details.ts';
import type { RolloutCommand } from './types.ts';

const STEPS = [{ partition: 3 }, { pause: {} }, { hook: { templateName: 'check' }, pause: { durationSeconds: 60 } }];

describe('current details', () => {
  test('show the pause, the resume command, the steps and the step log', () => {
    const rollout = new RolloutScenario(STEPS).reach(3);
    expect(renderRolloutDetails(rollout.state)).toMatchInlineSnapshot(`
      "**gamedeployment/default/lobby** rollout 3: lobby-old → lobby-new

      **Paused**: \`Step 1 is paused since 2026-01-01T00:00:00Z until someone resumes it\`

      To resume: \`temporal workflow signal -w gamedeployment/default/lobby/rollout --name resume --input '{"revision":"lobby-new","step":1}'\`

      Steps:
      - step 0, partition 3: done
      - step 1, pause: **now** (pause)
      - step 2, hook \`check\`, pause 60 s
      - step 3, all pods

      Log:
      - step 0, \`partition 3\`: done (2026-01-01T00:00:00.000Z to 2026-01-01T00:00:00.000Z)
      - step 1, \`pause until resumed\`: open (since 2026-01-01T00:00:00.000Z)"
    `);
  });

  test('offer retry and skip after a failed hook', () => {
    const rollout = new RolloutScenario([{ hook: { templateName: 'check' } }]).finishHook('Failed');
    const command = (name: string) =>
      `-w gamedeployment/default/lobby/rollout --name ${name} --input '{"revision":"lobby-new","step":0}'`;
    for (const name of ['retry', 'skip']) expect(renderRolloutDetails(rollout.state)).toContain(command(name));
  });

  describe('say how a step with a failed hook ended', () => {
    const failed = () => new RolloutScenario([{ hook: { templateName: 'check' } }, { pause: {} }]).finishHook('Failed');
    const after = (...commands: RolloutCommand[]) => {
      const rollout = failed();
      for (const command of commands) rollout.send(command);
      return rollout;
    };
    const endsOf = ({ state }: RolloutScenario) =>
      [...renderRolloutDetails(state).matchAll(/^- step \d, (?:hook `check`|pause): (\w.*)$/gm)].map(([, end]) => end);

    test('after a skip', () => expect(endsOf(after('skip'))).toEqual(['skipped after a failure']));

    test('after a promotion', () => expect(endsOf(after('promote'))).toEqual(['skipped after a failure', 'skipped']));

    test('after a retry that passes', () => expect(endsOf(after('retry').finishHook('Successful'))).toEqual(['done']));

    test('after a skip in an earlier attempt', () =>
      expect(endsOf(after('skip', 'abort', 'retry').reach().finishHook('Successful'))).toEqual(['done']));
  });

  test('show the blocker', () => {
    const rollout = new RolloutScenario(STEPS).block('PodsNotReady', 'lobby-7 is not ready');
    expect(renderRolloutDetails(rollout.state)).toContain(
      'Blocked since 2026-01-01T00:00:00Z: `lobby-7 is not ready` (`PodsNotReady`).',
    );
  });

  test('list ignored messages as text', () => {
    const state = recordIgnoredMessage(new RolloutScenario(STEPS).state, 'unknown signal `![a](b)\n# c', 0);
    expect(renderRolloutDetails(state)).toContain("- 1970-01-01T00:00:00Z `unknown signal '![a](b) # c`");
  });
});

describe('timers', () => {
  test('have a summary that describes each wait', () => {
    const rollout = new RolloutScenario(STEPS);
    const summaries = [rollout.currentWait?.summary];
    for (const act of [
      () => rollout.reach(3),
      () => rollout.send('resume'),
      () => rollout.reach(3),
      () => rollout.finishHook('Successful'),
      () => rollout.advanceTime(60),
    ]) {
      act();
      summaries.push(rollout.currentWait?.summary);
    }
    expect(summaries).toMatchInlineSnapshot(`
      [
        "step 0: partition 3",
        "step 1: paused until resumed",
        "step 2: before the hook",
        "step 2: hook check",
        "step 2: pause 60 s",
        "all pods",
      ]
    `);
  });

  test('keep running while the wait is unchanged', () => {
    const rollout = new RolloutScenario([{ partition: 3 }]);
    const before = rollout.currentWait;
    expect(rollout.block('PodsNotReady').advanceTime(5).currentWait?.key).toBe(before?.key);
  });
});
