import { describe, expect, test } from 'vitest';
import { type HookRunResponse, RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import type { RolloutStart } from './state.ts';
import type { Step } from './types.ts';

const STEPS: Step[] = [{ hook: { templateName: 'check' } }, { partition: 1 }];

const inFlight = () => {
  const rollout = new RolloutScenario([]);
  rollout.hookRunResponse = () => undefined;
  return rollout.edit(STEPS);
};
const request = { stepIndex: 0, attempt: 1 };
const run: HookRunResponse = { hookRun: 'run-0-1' };

describe('a hook step', () => {
  test.each(['Failed', 'Error', 'Inconclusive', 'Terminated'])('%s pauses with the reason', (phase) => {
    const rollout = new RolloutScenario(STEPS).finishHook(phase, 'value 3');
    expect(rollout.state.view).toMatchObject({ phase: 'Paused', pause: { reason: 'PausedByStepBasedHook' } });
    expect(rollout.state.view.message).toContain(`because value 3 (HookRun run-0-1 is ${phase})`);
  });

  test('pauses if the HookRun is deleted', () => {
    const { view } = new RolloutScenario(STEPS).finishHook('Gone').state;
    expect(view).toMatchObject({ phase: 'Paused', pause: { reason: 'PausedByStepBasedHook' } });
    expect(view.summary).toBe('Step 0 is paused because HookRun run-0-1 was deleted before it finished');
  });

  test('drops the final period of the HookRun message in the pause message', () => {
    const rollout = new RolloutScenario(STEPS).finishHook('Failed', 'Value 3.');
    expect(rollout.state.view.message).toContain('because Value 3 (HookRun run-0-1 is Failed); run');
  });

  test.each(['Failed', 'Error'])('%s aborts with the reason if onFailure is abort', (phase) => {
    const rollout = new RolloutScenario([{ hook: { templateName: 'check' }, onFailure: 'abort' }, { partition: 1 }]);
    rollout.finishHook(phase, 'value 3');
    expect(rollout.allowance).toEqual({ revision: 'lobby-old', partition: 0, paused: false });
    expect(rollout.state.view).toMatchObject({
      phase: 'Aborted',
      abortedBecause: `value 3 (HookRun run-0-1 is ${phase}) at step 0`,
      message: expect.stringMatching(/^Aborted because value 3 .*: pods are returning to lobby-old/),
    });
    expect(rollout.state.log.at(-1)).toMatchObject({ what: 'back to lobby-old', by: 'onFailure: abort' });
    expect(rollout.send('retry')).toContain('Started again at step 0');
    expect(rollout.finishHook('Successful').position).toBe('1 partition');
  });

  test('aborts only after resume if the hook fails during a user pause', () => {
    const rollout = new RolloutScenario([{ hook: { templateName: 'check' }, onFailure: 'abort' }]);
    rollout.send('pause');
    expect(rollout.finishHook('Failed').state.view.phase).toBe('Paused');
    rollout.advanceTime(1).send('resume');
    expect(rollout.state.view.phase).toBe('Aborted');
  });

  test('ignores the result of another HookRun', () => {
    expect(new RolloutScenario(STEPS).finishHook('Successful', undefined, 'run-0-7').position).toBe('0 hook');
  });

  test('retry runs the hook again with the next attempt number', () => {
    const rollout = new RolloutScenario(STEPS).finishHook('Failed');
    expect(rollout.send('retry')).toContain('Retrying hook check of step 0, attempt 2');
    expect(rollout.finishHook('Successful', undefined, 'run-0-1').position).toBe('0 hook');
    expect(rollout.finishHook('Successful').position).toBe('1 partition');
  });

  test('pauses with the reason if the HookRun cannot be created', () => {
    const rollout = new RolloutScenario([]);
    rollout.hookRunResponse = () => ({ blocked: 'HookTemplateMissing', message: 'HookTemplate check does not exist' });
    rollout.edit(STEPS);
    expect(rollout.position).toBe('0 hook paused');
    expect(rollout.state.view.message).toContain('because HookTemplate check does not exist');
  });

  test('accepts a result that arrives before the create call returns', () => {
    const rollout = inFlight().finishHook('Successful', undefined, 'run-0-1');
    expect(rollout.position).toBe('0 hook');
    expect(rollout.hookCreated(request, run).position).toBe('1 partition');
  });

  test('accepts the result of a finished HookRun that a repeated create call returns', () => {
    expect(inFlight().hookCreated(request, { ...run, phase: 'Successful' }).position).toBe('1 partition');
  });

  test('terminates a HookRun that is no longer needed when the create call returns', () => {
    const rollout = inFlight();
    rollout.send('skip');
    rollout.hookCreated(request, run);
    expect([rollout.position, rollout.terminated]).toEqual(['1 partition', ['run-0-1']]);
  });

  test('keeps the rollout open while a create call is in flight', () => {
    const rollout = inFlight().supersede();
    expect(rollout.result).toBeUndefined();
    rollout.hookCreated(request, run);
    expect([rollout.result?.outcome, rollout.terminated]).toEqual(['Superseded', ['run-0-1']]);
  });

  test('creates no HookRun during a user pause', () => {
    const rollout = new RolloutScenario([{ partition: 1 }, ...STEPS]);
    rollout.send('pause');
    rollout.advanceTime(1).reach(1);
    expect(rollout.created).toEqual([]);
  });
});

describe('a hook step with canary pods', () => {
  const hook = { templateName: 'check' };
  const afterPause = (start: Partial<RolloutStart> = {}) =>
    new RolloutScenario([{ partition: 2 }, { pause: { durationSeconds: 20 } }, { hook }], start)
      .reach(2)
      .advanceTime(20);

  test.each(['gamedeployment', 'gamestatefulset', 'deployment'])('of a %s waits for them after a pause', (kind) => {
    const rollout = afterPause({ workload: `${kind}/default/lobby` });
    expect(rollout.created).toEqual([]);
    expect(rollout.state.view.message).toBe('Step 2 starts hook check once the pods at lobby-new are available');
    expect(rollout.reach(2).created).toEqual([{ stepIndex: 2, attempt: 1 }]);
  });

  test('starts at once when their partition is reached', () => {
    expect(new RolloutScenario([{ partition: 2 }, { hook }]).advanceTime(5).reach(2).created).toHaveLength(1);
  });

  test('does not rely on a report from before the previous hook ended', () => {
    const rollout = new RolloutScenario([{ partition: 2, hook }, { hook }]).reach(2).reach(2);
    const earlier = rollout.state.sequence;
    rollout.advanceTime(60).finishHook('Successful');
    expect(rollout.reach(2, earlier).created).toHaveLength(1);
    expect(rollout.reach(2).created).toHaveLength(2);
  });

  test('waits for them before a retry', () => {
    const rollout = afterPause().reach(2).finishHook('Failed');
    rollout.send('retry');
    expect(rollout.created).toHaveLength(1);
    expect(rollout.reach(2).created).toHaveLength(2);
  });

  test('counts the wait against the progress deadline, but not the hook', () => {
    const rollout = afterPause({ progressDeadlineSeconds: 30 }).advanceTime(30);
    expect(rollout.state.view.blocked?.reason).toBe('ProgressDeadlineExceeded');
    expect(rollout.reach(2).advanceTime(60).state.view.blocked).toBeUndefined();
  });

  test('can be skipped while it waits, unless a lifecycle hook has failed', () => {
    expect(afterPause().send('skip')).toContain('Skipped the hook of step 2');
    expect(afterPause().block('GateFailed').send('skip')).toContain('Forwarded to the workload');
  });
});
