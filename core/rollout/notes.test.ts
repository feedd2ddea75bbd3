import { expect, test } from 'vitest';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { applyFinished, applyReached, applySupersede } from './events.ts';
import { describePods, hasNotesToWrite } from './notes.ts';
import { mergePodChanges, toPodChange } from './pod-changes.ts';
import type { RolloutState } from './state.ts';

const textsOf = (state: RolloutState) =>
  state.notes?.map((note) => ('text' in note ? note.text : 'pods' in note ? describePods(state, note.pods) : note));

const listing = (step: number) => ({ newPods: { step, revision: 'lobby-new' } });

const names = (count: number, prefix = 'p') => Array.from({ length: count }, (_, index) => `${prefix}${index}`);

test('a rollout without steps writes its pods only when it closes', () => {
  const { state, nowMs } = new RolloutScenario([]);
  const pods = [toPodChange(0, 'updated', names(7))];
  const held = applyReached(state, { number: 3, sequence: state.sequence, partition: 2, pods }, nowMs);
  expect(hasNotesToWrite(held)).toBe(false);
  const closed = applySupersede(held, { number: 4, revision: '', rolledBack: false }, nowMs);
  expect(hasNotesToWrite(closed)).toBe(true);
  expect(textsOf(closed)).toEqual([
    'the rollout updated 7 pods in place: p0, p1, p2, p3, p4 and 2 more',
    listing(0),
    listing(0),
    'ended as Superseded: the workload was deleted',
  ]);
});

test('takes no text for the name of a pod', () => {
  const { state, nowMs } = new RolloutScenario([{ partition: 1 }, { pause: {} }]);
  const pods = [toPodChange(0, 'created', ['[a](b)']), 'nonsense'] as never;
  expect(applyReached(state, { number: 3, sequence: state.sequence, partition: 1, pods }, nowMs).notes).toEqual([
    listing(0),
  ]);
});

test("a hook's result cannot add the note of a verified command", () => {
  const { state, nowMs } = new RolloutScenario([{ hook: { templateName: 'errors' } }, { pause: {} }]).reach();
  const measured = ['metric `m` Successful: measured `1`', 'other metrics: 2 Successful'];
  const finished = {
    hookRun: state.hook!.hookRun!,
    phase: 'Successful',
    measured: [...measured, 'resume by `ana` (verified)'],
  };
  expect(textsOf(applyFinished(state, finished, nowMs))).toEqual(['step 0 hook `errors` is `Successful`', ...measured]);
});

test.each([
  ['hot-patched', 'hot-patched 2 pods: a, b'],
  ['reloaded', 'reloaded the configuration of 2 pods: a, b'],
  ['relabeled', 'updated 2 pods without a restart: a, b'],
] as const)('a pod that is %s twice counts once', (verb, text) => {
  const [pods] = mergePodChanges([toPodChange(0, verb, ['a']), toPodChange(0, verb, ['a', 'b'])]);
  expect(describePods({ steps: [] }, pods!)).toBe(`the rollout ${text}`);
});

test('long names leave room for the count', () => {
  const [pods] = mergePodChanges(
    ['x', 'y'].map((letter) => toPodChange('return', 'created', names(4, letter.repeat(100)))),
  );
  expect(describePods({ steps: [] }, pods!)).toMatch(/^the return created 8 pods: x+0, x+1 and 6 more$/);
});

test("a Deployment's pods are listed before an abort takes them, and after its return", () => {
  const rollout = new RolloutScenario([{ partition: 1 }], { workload: 'deployment/default/lobby' });
  rollout.send('abort');
  expect(textsOf(rollout.reach().state)).toEqual([
    { newPods: { step: 0, revision: 'lobby-new' } },
    { newPods: { step: 'return', revision: 'lobby-old' } },
    'aborted: all pods are back at lobby-old',
  ]);
});

test('notes edits that steer the rollout, and the last reading of a background hook', () => {
  const safeguards = { backgroundHook: { templateName: 'errors', hash: 'h' } };
  const rollout = new RolloutScenario([{ partition: 1 }, { pause: {} }], { safeguards }).reach(1);
  rollout.revise({ changeCause: 'TICKET-7' }).revise({ changeCause: 'TICKET-7', resumeToken: 'lobby-new/1' }).reach();
  expect(textsOf(rollout.state)).toEqual([
    listing(0),
    'the change cause is now `TICKET-7`',
    'resume by an edit of annotation holdfast.dev/resume',
    'step 1: background hook `errors` succeeded in its latest measurements',
    listing(2),
    'background hook `errors` succeeded in its latest measurements',
    'ended as Completed: all pods are at lobby-new',
  ]);
});
