import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { findNextRead } from './evidence.ts';
import { resumePointOf } from './initial-state.ts';
import { toSafeguards } from './safeguards.ts';
import type { RolloutStart } from './state.ts';
import type { BackgroundHook, Step } from './types.ts';

const STEPS: Step[] = [{ partition: 4, pause: { durationSeconds: 60 } }, { hook: { templateName: 'check' } }];
const RUN = 'background-1';

const guardedBy = (hook: Partial<BackgroundHook> = {}) => ({
  safeguards: { backgroundHook: { templateName: 'errors', hash: 'a', ...hook } },
});
const start = (hook: Partial<BackgroundHook> = {}, steps = STEPS, rest: Partial<RolloutStart> = {}) =>
  new RolloutScenario(steps, { ...guardedBy(hook), ...rest });
const statusOf = ({ state }: RolloutScenario) => state.view.backgroundHook?.status;
const fail = (rollout: RolloutScenario) => rollout.finishHook('Failed', 'value 3', RUN);
const toLastPods = (rollout: RolloutScenario) => rollout.reach().advanceTime(60).reach().finishHook('Successful');

const STATES: [string, (rollout: RolloutScenario) => unknown][] = [
  ['a pause step', (rollout) => rollout.reach()],
  ['a step hook', (rollout) => rollout.reach().advanceTime(60).reach()],
  ['the pause of a failed step hook', (rollout) => rollout.reach().advanceTime(60).reach().finishHook('Failed')],
  ['the last pods', toLastPods],
  ['a pause command', (rollout) => rollout.reach().send('pause')],
  ['a pause in the spec', (rollout) => rollout.reach().revise({ pausedByUser: true })],
];

describe('the start', () => {
  test("waits for the step's pods", () => {
    const rollout = start();
    expect(statusOf(rollout)).toBe('pending');
    expect(rollout.reach().state.view.backgroundHook).toEqual({ attempt: 1, status: 'running', hookRun: RUN });
  });

  test('is at fromStep', () => {
    const rollout = start({ fromStep: 1 }, [{ partition: 4 }, { partition: 2 }, { pause: {} }]);
    expect([statusOf(rollout.reach()), statusOf(rollout.reach())]).toEqual(['pending', 'running']);
  });

  test('is by default at the first step that updates pods', () => {
    const steps = [{ hook: { templateName: 'check' } }, { partition: 4, pause: {} }];
    const rollout = start({}, steps).finishHook('Successful');
    expect([statusOf(rollout), statusOf(rollout.reach())]).toEqual(['pending', 'running']);
    expect(statusOf(start({ fromStep: 0 }, steps))).toBe('running');
  });

  test('is immediate without steps', () => {
    expect(statusOf(start({}, []))).toBe('running');
  });

  test.each<Partial<RolloutStart>>([
    { rolledBack: true },
    { fromRevision: 'lobby-new' },
    { skipReason: 'rollbackWindow' },
  ])('never comes with %o', (rest) => {
    const rollout = start({}, [], rest).reach();
    expect([statusOf(rollout), rollout.result?.outcome]).toEqual([undefined, 'Completed']);
  });
});

describe('a failure', () => {
  test.each(STATES)('aborts during %s', (_name, prepare) => {
    const rollout = start({ onFailure: 'abort' });
    prepare(rollout);
    expect(fail(rollout).allowance).toEqual({ revision: 'lobby-old', partition: 0, paused: false });
    expect(rollout.state.view.abortedBecause).toBe(
      'background hook errors failed: value 3 (HookRun background-1 is Failed)',
    );
  });

  test.each(STATES)('pauses during %s, and nothing but a command ends that', (_name, prepare) => {
    const rollout = start();
    prepare(rollout);
    const { stepIndex } = rollout.state;
    fail(rollout).advanceTime(600).finishHook('Successful').reach().revise({ pausedByUser: false, pauseLifted: true });
    expect(rollout.allowance?.paused).toBe(true);
    expect(rollout.currentWait?.untilMs).toBeUndefined();
    expect(rollout.state.view).toMatchObject({
      stepIndex,
      pause: { reason: 'PausedByStepBasedHook' },
      message: expect.stringContaining(
        'background hook errors failed: value 3 (HookRun background-1 is Failed); run the hook again',
      ),
    });
  });

  test('includes a HookRun that cannot be created', () => {
    const rollout = start();
    rollout.backgroundResponse = () => ({ blocked: 'HookTemplateMissing', message: 'no such template' });
    expect(rollout.reach().state.view.message).toContain('background hook errors failed: no such template');
  });

  test('is passed by skip, which leaves the pause step', () => {
    const rollout = fail(start().reach());
    expect(rollout.send('skip')).toContain('Continuing without background hook errors');
    expect([rollout.position, statusOf(rollout)]).toEqual(['0 pause paused', 'ended']);
  });

  test('outlasts the resume that ends a pause command', () => {
    const rollout = start().reach();
    rollout.send('pause');
    fail(rollout).send('resume');
    expect(statusOf(rollout)).toBe('failed');
  });

  test('is retried with another HookRun, and the rest of a timed pause', () => {
    const rollout = fail(start().reach().advanceTime(20)).advanceTime(600);
    expect(rollout.send('retry')).toContain('Retrying background hook errors, attempt 2');
    expect(fail(rollout).state.view.backgroundHook).toEqual({ attempt: 2, status: 'running', hookRun: 'background-2' });
    expect([rollout.advanceTime(39).position, rollout.advanceTime(1).position]).toEqual(['0 pause paused', '1 hook']);
  });

  test('whose signal is lost is found at the next step', () => {
    const rollout = start().reach();
    rollout.backgroundPhase = 'Gone';
    expect(statusOf(rollout.advanceTime(60))).toBe('failed');
  });

  test('whose signal is lost keeps the rollout from completing', () => {
    const rollout = toLastPods(start({ onFailure: 'abort' }));
    rollout.backgroundPhase = 'Failed';
    expect(rollout.reach().state.view.phase).toBe('Aborted');
  });

  test('is not ruled out by a read that began before the last pods were available', () => {
    const rollout = toLastPods(start());
    const { request } = findNextRead({ ...rollout.state, part: 'check' })!;
    rollout.backgroundPhase = undefined;
    expect(rollout.reach().evidenceRead(request, {}).state.view.phase).toBe('Progressing');
  });

  test("does not displace the early result of a step's hook", () => {
    const rollout = start({}, [{ partition: 4, hook: { templateName: 'check' } }, { partition: 1 }]);
    rollout.hookRunResponse = rollout.backgroundResponse = () => undefined;
    fail(rollout.reach().finishHook('Successful', undefined, 'run'));
    expect(rollout.hookCreated({ stepIndex: 0, attempt: 1 }, { hookRun: 'run' }).position).toBe('0 check');
  });
});

describe('the end', () => {
  test.each<[string, (rollout: RolloutScenario) => unknown]>([
    ['completion', (rollout) => toLastPods(rollout).reach()],
    ['promote', (rollout) => rollout.reach().send('promote')],
    ['abort', (rollout) => rollout.reach().send('abort')],
    ['a new template', (rollout) => rollout.reach().supersede()],
    ['its removal', (rollout) => rollout.reach().revise({ safeguards: undefined })],
  ])('by %s terminates the HookRun, and is no failure', (_name, end) => {
    const rollout = start();
    end(rollout);
    rollout.finishHook('Terminated', undefined, RUN);
    expect(rollout.terminated).toEqual([RUN]);
    expect(rollout.state.log.map(({ outcome }) => outcome)).not.toContain('failed');
  });

  test('terminates a HookRun that was still being created', () => {
    const rollout = start();
    rollout.backgroundResponse = () => undefined;
    expect(rollout.reach().supersede().result).toBeUndefined();
    expect(rollout.backgroundCreated(1, { hookRun: RUN }).terminated).toEqual([RUN]);
  });

  test('by success lets the rollout continue', () => {
    const rollout = start().reach().finishHook('Successful', undefined, RUN);
    expect(toLastPods(rollout).reach().result?.outcome).toBe('Completed');
    expect(rollout.terminated).toEqual([]);
  });

  test('by abort is followed by another HookRun after retry', () => {
    const rollout = fail(start({ onFailure: 'abort' }).reach());
    rollout.send('retry');
    expect(rollout.reach().state.view.backgroundHook?.hookRun).toBe('background-2');
  });
});

describe('an edit', () => {
  test('of the arguments starts another HookRun', () => {
    const rollout = start()
      .reach()
      .revise(guardedBy({ hash: 'b' }));
    expect([rollout.terminated, rollout.state.view.backgroundHook?.hookRun]).toEqual([[RUN], 'background-2']);
  });

  test('of the steps or of onFailure keeps the HookRun', () => {
    const rollout = start()
      .reach()
      .edit([{ partition: 3 }])
      .revise(guardedBy({ onFailure: 'abort' }));
    expect(fail(rollout).state.view.phase).toBe('Aborted');
  });

  test('can add the hook to an open rollout', () => {
    expect(statusOf(new RolloutScenario(STEPS).reach().revise(guardedBy()))).toBe('running');
  });
});

describe('a run that replaces a lost one', () => {
  const replace = ({ state }: RolloutScenario) => start({}, STEPS, { resumeAt: resumePointOf(state.view) });

  test('keeps the HookRun', () => {
    expect(statusOf(fail(replace(start().reach())))).toBe('failed');
  });

  test("keeps a failure, and does not take it for that of the step's hook", () => {
    const rollout = replace(fail(start().reach().advanceTime(60)));
    expect(rollout.state.view.message).toContain('HookRun background-1 did not succeed');
    rollout.send('retry');
    expect([rollout.position, rollout.state.view.backgroundHook?.hookRun]).toEqual(['1 hook', 'background-2']);
  });
});

test('the workflow gets no arguments, and no field without a safeguard', () => {
  const withValue = (value: string) =>
    toSafeguards({ backgroundHook: { templateName: 'errors', args: [{ name: 'token', value }] } });
  expect(JSON.stringify(withValue('secret'))).not.toContain('secret');
  expect(withValue('a')).not.toEqual(withValue('b'));
  expect(toSafeguards({ steps: [], progressDeadlineAbort: false })).toStrictEqual({});
});
