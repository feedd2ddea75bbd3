import { expect, test } from 'vitest';
import type { RolloutStart } from '../../../core/rollout/state.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { stepEvents } from '../../../crds/step-events.ts';
import { RolloutScenario } from '../../../test/support/fixtures/rollout.ts';
import { makeInput, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import type { AppliedCommand } from '../commands/applied.ts';
import { fromGameWorkload } from '../overview/rollout.ts';
import { describeSteps } from './steps.ts';

const STEPS = [{ partition: 2, hook: { templateName: 'errors' }, pause: {} }, { pause: {} }, { pause: {} }];

const atHook = (start?: Partial<RolloutStart>): RolloutScenario => new RolloutScenario(STEPS, start).reach(2);

/** From the status that the controller would write for the workflow's state. */
function summarize({ state }: RolloutScenario, applied: AppliedCommand[] = []): string[] {
  const spec = { updateStrategy: { canary: { steps: STEPS } } };
  const input = makeInput({ ...ROLLOUT_DUE, spec }, { view: state.view });
  const workload = { ...input.planInput.workload, status: computeStatus(input) } as GameWorkload;
  return describeSteps(fromGameWorkload(workload), applied).map(({ state, passedFailure, commands }) =>
    [
      passedFailure ? `${state} after a failure` : state,
      ...commands.map(({ verb, by, isVerified }) => `${verb} by ${by}${isVerified ? '!' : ''}`),
    ].join(', '),
  );
}

function atSecondPause(start?: Partial<RolloutStart>): RolloutScenario {
  const rollout = atHook(start).finishHook('Successful').reach(2);
  rollout.send('resume', { by: 'ana', commandUid: 'u' });
  return rollout.reach(2);
}

test('a retry after an abort begins without the names of the earlier attempt', () => {
  const rollout = atSecondPause();
  rollout.send('abort', { by: 'bob' });
  expect(summarize(rollout)).toEqual(['done, resume by ana', 'current, abort by bob', 'pending', 'pending']);
  rollout.send('retry', { by: 'bob' });
  expect(summarize(rollout)).toEqual(['current', 'pending', 'pending', 'pending']);
});

test('the retry of a hook erases no name', () => {
  const rollout = atHook();
  rollout.send('pause', { by: 'ana' });
  rollout.send('resume', { by: 'bob' });
  rollout.reach(2).finishHook('Failed').send('retry', { by: 'eve' });
  expect(summarize(rollout)[0]).toBe('current, pause by ana, resume by bob, retry by eve');
});

test('a resume by annotation is named', () => {
  const rollout = atSecondPause().advanceTime(5).revise({ resumeToken: 'lobby-new/1' });
  expect(summarize(rollout)[1]).toContain('resume by annotation holdfast.dev/resume');
});

test.each([
  [{ uid: 'u', user: 'ana', verb: 'resume' }, '!'],
  [{ uid: 'u', user: 'eve', verb: 'resume' }, ''],
  [{ uid: 'u', user: 'ana', verb: 'pause' }, ''],
  [{ uid: 'other', user: 'ana', verb: 'resume' }, ''],
])('only the Command that carried it proves a name: %j', (command, mark) => {
  expect(summarize(atSecondPause(), [{ name: 'c', ...command }])[0]).toBe(`done, resume by ana${mark}`);
});

test('a step is done only if it is known to have run', () => {
  const promoted = atSecondPause();
  promoted.send('promote', { by: 'bob' });
  expect(summarize(promoted)).toEqual(['done, resume by ana', 'skipped, promote by bob', 'skipped', 'current']);
  const failed = atHook().finishHook('Failed');
  failed.send('skip', { by: 'bob' });
  failed.reach(2).send('resume', { by: 'ana' });
  expect(summarize(failed.reach(2))[0]).toBe('skipped after a failure, skip by bob, resume by ana');
  const replaced = new RolloutScenario(STEPS, { resumeAt: { stepIndex: 2, paused: true, aborted: false } });
  expect(summarize(replaced)).toEqual(['past', 'past', 'current', 'pending']);
});

test('an edited step that runs again has not been acted on', () => {
  const rollout = atSecondPause().edit([{ ...STEPS[0], partition: 3 }, ...STEPS.slice(1)]);
  expect(summarize(rollout)[0]).toBe('current');
});

test('the events fit the status, whatever is sent', () => {
  const rollout = atHook();
  for (let count = 0; count < 40; count += 1)
    for (const verb of ['pause', 'resume'] as const) rollout.advanceTime(5).send(verb, { by: 'x'.repeat(5_000) });
  expect(stepEvents.parse(rollout.state.view.stepEvents)).toHaveLength(64);
});
