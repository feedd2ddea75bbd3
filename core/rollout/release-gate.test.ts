import { describe, expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { resumePointOf } from './initial-state.ts';
import type { RolloutStart } from './state.ts';
import type { Step } from './types.ts';

const safeguards = { release: 'shards' };
const HELD = { revision: 'lobby-new', partition: '100%', paused: true };
const RETURN = { revision: 'lobby-old', partition: 0, paused: false };

const waiting = (steps: Step[] = [], start: Partial<RolloutStart> = {}) =>
  new RolloutScenario(steps, { safeguards, ...start });
function admitted(steps: Step[] = [], start: Partial<RolloutStart> = {}) {
  const rollout = waiting(steps, start).advanceTime(1);
  rollout.sendFromRelease('admit');
  return rollout;
}
const updated = () => admitted().reach(0);
const gateOf = ({ state }: RolloutScenario) => state.view.release?.gate;
const replace = ({ state }: RolloutScenario) => waiting(state.steps, { resumeAt: resumePointOf(state.view) });

describe('before admission', () => {
  test.each<[string, Step[]]>([
    ['no steps', []],
    ['a partition', [{ partition: '50%' }]],
    ['a hook', [{ hook: { templateName: 'check' } }]],
    ['a timed pause', [{ pause: { durationSeconds: 1 } }]],
  ])('with %s, nothing begins and no deadline runs', (_, steps) => {
    const backgroundHook = { templateName: 'errors', hash: 'h' };
    const rollout = waiting(steps, { progressDeadlineSeconds: 5, safeguards: { ...safeguards, backgroundHook } });
    rollout.reach(0).advanceTime(3600);
    expect(rollout.sent.map(({ allowance }) => allowance)).toEqual([HELD]);
    expect(rollout.state.view).toMatchObject({ stepIndex: 0, pause: { reason: 'PausedByRelease' } });
    expect(rollout.state.view.blocked).toBeUndefined();
    expect([rollout.created, rollout.state.background?.status]).toEqual([[], 'pending']);
  });

  test.each(['resume', 'promote'] as const)('%s is rejected, and names the way out', (command) => {
    expect(waiting([{ partition: 1 }]).send(command)).toMatch(/^rejected: .*release\/shards.*holdfast skip/);
  });

  test('confirm is rejected', () => {
    expect(waiting().sendFromRelease('confirm')).toMatch(/^rejected: Not all pods are updated/);
  });

  test('a pause and its resume leave it waiting', () => {
    const rollout = waiting();
    rollout.send('pause');
    rollout.advanceTime(2).send('resume');
    expect([rollout.allowance, gateOf(rollout)]).toEqual([HELD, 'Waiting']);
  });

  test('the pods of an aborted predecessor keep returning, also in a new run', () => {
    const rollout = waiting([], { followsAbort: true });
    expect([rollout.allowance, replace(rollout).allowance]).toEqual([RETURN, RETURN]);
    expect([rollout.reach(0).allowance, gateOf(rollout)]).toEqual([HELD, 'Waiting']);
  });

  test('an admission during that return does not take it for its own pods', () => {
    const rollout = admitted([], { followsAbort: true });
    expect([rollout.allowance?.revision, gateOf(rollout)]).toEqual(['lobby-new', 'Admitted']);
  });

  test('a rollout that skips its steps waits too', () => {
    expect(waiting([{ partition: 1 }], { skipReason: 'rollbackWindow' }).allowance).toEqual(HELD);
  });
});

describe('a return to the stable revision', () => {
  const returning = (start: Partial<RolloutStart> = {}) =>
    waiting([{ pause: {} }], { toRevision: 'lobby-old', rolledBack: true, hasPodsToReturn: true, ...start });

  test('waits, also in a new run, and then needs neither steps nor a confirmation', () => {
    const rollout = returning({ resumeAt: resumePointOf(returning().state.view), hasPodsToReturn: undefined });
    expect([rollout.reach(0).allowance, gateOf(rollout)]).toEqual([{ ...RETURN, paused: true }, 'Waiting']);
    rollout.sendFromRelease('admit');
    expect([rollout.allowance, gateOf(rollout)]).toEqual([RETURN, 'Admitted']);
    expect(rollout.reach(0).result?.outcome).toBe('Completed');
  });

  test.each([{ hasPodsToReturn: undefined }, { followsAbort: true as const }])('does not wait with %o', (start) => {
    expect(returning(start).reach(0).result?.outcome).toBe('Completed');
  });

  test.for([['skip'], ['abort'], ['pause', 'abort', 'abort']] as const)('completes after %s', (commands) => {
    const rollout = returning();
    for (const command of commands) rollout.send(command);
    expect(rollout.reach(0).result?.outcome).toBe('Completed');
  });
});

describe('after the last pod', () => {
  test('it stays open, and new pods get the new revision', () => {
    const rollout = updated().advanceTime(3600);
    expect([gateOf(rollout), rollout.result, rollout.state.view.pause]).toEqual(['Updated', undefined, undefined]);
    expect(rollout.allowance).toEqual({ revision: 'lobby-new', partition: 'spec', paused: false });
  });

  test('confirm completes it', () => {
    const rollout = updated();
    rollout.sendFromRelease('confirm');
    expect(rollout.result?.steps.map(({ what, outcome }) => `${what}: ${outcome}`)).toEqual([
      'admission by the release: done',
      'all pods that the spec allows: done',
      'confirmation by the release: done',
    ]);
  });

  test('abort returns to the stable revision, and retry needs another admission', () => {
    const rollout = updated();
    rollout.send('abort');
    expect(rollout.allowance?.revision).toBe('lobby-old');
    expect(rollout.sendFromRelease('confirm')).toMatch(/^rejected: The rollout is aborted/);
    rollout.send('retry');
    expect(rollout.allowance).toEqual(RETURN);
    expect([rollout.reach(0).allowance, gateOf(rollout)]).toEqual([HELD, 'Waiting']);
  });

  test('the background hook keeps measuring', () => {
    const backgroundHook = { templateName: 'errors', hash: 'h', onFailure: 'abort' as const };
    const rollout = admitted([], { safeguards: { ...safeguards, backgroundHook } }).reach(0);
    expect([gateOf(rollout), rollout.terminated]).toEqual(['Updated', []]);
    expect(rollout.finishHook('Failed', 'errors', 'background-1').state.view.phase).toBe('Aborted');
  });
});

test.each([
  ['skip', (rollout: RolloutScenario) => rollout.send('skip')],
  ['removing the label', (rollout: RolloutScenario) => rollout.revise({ safeguards: undefined })],
])('%s ends both waits', (_, end) => {
  const [first, second] = [waiting(), updated()];
  end(first);
  end(second);
  expect([first.reach(0).result?.outcome, second.result?.outcome]).toEqual(['Completed', 'Completed']);
});

test('a label that is added later holds nothing back', () => {
  expect(new RolloutScenario([]).revise({ safeguards }).reach(0).result?.outcome).toBe('Completed');
});

test('admit can be repeated', () => {
  const rollout = admitted([{ partition: 2 }, { pause: {} }]).reach(2);
  rollout.sendFromRelease('admit');
  expect(rollout.position).toBe('1 pause paused');
});

test('the deletion of the Release is reported until another one admits the rollout', () => {
  const rollout = waiting();
  expect(rollout.sendFromRelease('abandon')).toMatch(/was deleted at 2026-01-01T00:00:00Z.*holdfast skip/);
  expect([rollout.allowance, replace(rollout).state.view.message]).toEqual([HELD, rollout.state.view.message]);
  rollout.sendFromRelease('admit');
  expect(rollout.state.view.release).toEqual({ name: 'shards', gate: 'Admitted' });
});

describe('a run that replaces a terminated one', () => {
  test('waits for admission again, without beginning a pause step', () => {
    const rollout = replace(waiting([{ pause: { durationSeconds: 1 } }])).advanceTime(5);
    expect([rollout.position, rollout.allowance]).toEqual(['0 partition', HELD]);
  });

  test('waits for admission if the lost run never reported', () => {
    expect(waiting([], { resumeAt: resumePointOf(null) }).allowance).toEqual(HELD);
  });

  test('waits for confirmation again, and needs no resume', () => {
    const rollout = replace(updated());
    expect(rollout.allowance?.paused).toBe(false);
    expect([gateOf(rollout.reach(0)), rollout.result]).toEqual(['Updated', undefined]);
  });
});

describe('a withdrawn admission', () => {
  const withdraw = (rollout: RolloutScenario) => rollout.sendFromRelease('admit', { withdraw: true });

  test('pauses the rollout at its step, also in a replaced run, until it is admitted again', () => {
    const rollout = admitted([{ partition: 3 }, { partition: 1 }], { progressDeadlineSeconds: 5 }).reach(3);
    const { movesSinceMs } = rollout.state;
    withdraw(rollout);
    for (const { state } of [rollout.advanceTime(3600), replace(rollout)]) {
      expect(state.allowance).toEqual({ revision: 'lobby-new', partition: 1, paused: true });
      expect(state.view).toMatchObject({ stepIndex: 1, release: { gate: 'Waiting', isWithdrawn: true } });
    }
    rollout.sendFromRelease('admit');
    expect(rollout.state).toMatchObject({ allowance: { partition: 1, paused: false }, movesSinceMs });
    expect([rollout.state.view.release, rollout.state.view.blocked]).toEqual([
      { name: 'shards', gate: 'Admitted' },
      undefined,
    ]);
  });

  test('changes nothing before the admission', () => {
    const rollout = waiting();
    withdraw(rollout);
    expect(rollout.state.allowance).toEqual(HELD);
  });

  test('is rejected in a pause, after the last pod, and after a skip', () => {
    const skipped = waiting();
    skipped.send('skip');
    for (const rollout of [admitted([{ partition: 1, pause: {} }]).reach(1), updated(), skipped])
      expect(withdraw(rollout)).toMatch(/^rejected/);
  });

  test('does not hold up an abort, and a retry starts over', () => {
    const rollout = admitted();
    withdraw(rollout);
    rollout.send('abort');
    expect(rollout.state.allowance).toEqual(RETURN);
    rollout.send('retry');
    expect(rollout.reach(0).state.allowance).toEqual(HELD);
  });
});
