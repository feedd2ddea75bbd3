/** The CLI and the dashboard decide by the fields of a status, and not by its messages. */
import { describe, expect, test } from 'vitest';
import { withoutAttention } from '../../../core/outcome/attention.ts';
import type { WaitingStatus } from '../../../core/outcome/waiting.ts';
import { planRelease } from '../../../core/release/planner.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { toFirstSeenTimes } from '../../../core/workload/status/blocked-since.ts';
import { computeStatusEvents } from '../../../core/workload/status/events.ts';
import { stalledStatus } from '../../../core/workload/status/stalled.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { SimulatedDeployment } from '../../../test/support/fixtures/deployments.ts';
import { ReleaseScenario, stageOf } from '../../../test/support/fixtures/release.ts';
import { makeInput, makeView, NOW_MS, paused, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import { toReleaseRow } from '../../client/overview/release-row.ts';
import { fromDeployment, fromGameWorkload } from '../../client/overview/rollout.ts';
import { toWorkloadRow } from '../../client/overview/workload-row.ts';
import { judgeRelease } from '../../client/release/outcome.ts';
import { meaningOf } from '../protocol/pages.ts';
import { listReleaseActions } from './release/actions.ts';
import { listActions } from './workload/actions.ts';

const MISLEADING = 'Creating the initial pods: CrashLoopBackOff; restart them yourself with `holdfast skip it`.';

const reworded = <T extends { status?: WaitingStatus }>(object: T, message: string): T => ({
  ...object,
  status: { ...object.status, conditions: object.status?.conditions?.map((each) => ({ ...each, message })) },
});

/** As a release before 0.4.0 wrote it. */
const pruned = <T extends { status?: WaitingStatus }>(object: T): T => ({
  ...object,
  status: {
    ...object.status,
    waiting: undefined,
    commands: undefined,
    conditions: withoutAttention(object.status?.conditions),
  },
});

const stored = (input: ReturnType<typeof makeInput>) =>
  ({ ...input.planInput.workload, status: computeStatus(input) }) as GameWorkload;
const creating = makeInput({ counts: { ready: 0, available: 0 } });
creating.planInput.hasNeverServed = true;
const atPause = makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep'), pauseTrouble: 'A write failed.' });
const crash = {
  reason: 'PodsNotReady',
  message: 'game: CrashLoopBackOff',
} as const;

describe.each([
  ['creates its first pods', creating, ['PodsNotReady', 'InitialCreation']],
  ['returns to its stable revision', makeInput({}, { view: makeView() }), ['RolloutInProgress']],
  ['is paused', atPause, ['PausedByCanaryPauseStep']],
  ['has a failed hook', makeInput(ROLLOUT_DUE, { view: paused('PausedByStepBasedHook') }), ['PausedByStepBasedHook']],
  ['is aborted', makeInput(ROLLOUT_DUE, { view: makeView({ phase: 'Aborted' }) }), ['RolloutAborted']],
  ['has a crashing pod', makeInput({ blockers: [crash] }), ['PodsNotReady']],
  [
    'has two causes',
    makeInput(
      { ...ROLLOUT_DUE, blockers: [{ reason: 'GateFailed', message: 'No' }] },
      { view: paused('PausedByUser') },
    ),
    ['GateFailed', 'PausedByUser'],
  ],
])('a game workload that %s', (_, input, reasons) => {
  const workload = stored(input);
  const decide = (object: GameWorkload) => {
    const rollout = fromGameWorkload(object);
    const row = toWorkloadRow(rollout);
    return [
      rollout.outcome,
      rollout.open,
      listActions(rollout).map(meaningOf),
      { ...row, status: { ...row.status, message: undefined } },
      toFirstSeenTimes(rollout.waits),
    ];
  };

  test('is judged the same in other words', () => {
    expect(workload.status?.waiting?.map(({ reason }) => reason)).toEqual(reasons);
    for (const message of ['Other words.', MISLEADING])
      expect(decide(reworded(workload, message))).toEqual(decide(workload));
  });

  test('does not look healthy without the fields, and gets them without an event', () => {
    const old = pruned(workload);
    expect(toWorkloadRow(fromGameWorkload(old)).status.tone).not.toBe('healthy');
    const next = computeStatus({ ...input, planInput: { ...input.planInput, workload: old } });
    expect(next).toEqual(workload.status);
    expect(computeStatusEvents(old.status!, next)).toEqual([]);
  });
});

test('a partial status keeps the waits of the conditions that it leaves alone', () => {
  const { waiting } = stalledStatus(
    reworded(stored(atPause), 'Other words.'),
    { reason: 'RevisionRefused', message: 'No' },
    NOW_MS,
  );
  expect(waiting).toMatchObject([
    { reason: 'RevisionRefused', conditions: ['Stalled', 'Ready'], summary: 'No' },
    { conditions: ['Paused', 'Progressing'], summary: 'Step 1 is paused and waits for a user', verbs: ['resume'] },
  ]);
});

test("a Deployment's wait comes from the fields of its record", async () => {
  const view = { phase: 'Aborted', message: 'Stopped. Try once more', summary: 'Stopped' } as const;
  const { deployment, sets } = new SimulatedDeployment({}, [10], { steps: [{ pause: {} }] })
    .settle()
    .setImage(2)
    .allow('80%', view)
    .settle();
  const { outcome, waits, workload } = await fromDeployment(deployment, sets);
  expect(outcome.message).toBe('Stopped');
  expect(waits[0]).toEqual({ reason: 'RolloutAborted', conditions: ['Stalled'], summary: 'Stopped' });
  expect(workload.status?.commands).toMatchObject({ verbs: ['retry'], revision: sets[1]?.metadata.name });
});

test("a Deployment's condition that is a write behind its record still has a summary", async () => {
  const view = { phase: 'Aborted', message: 'Stopped. Try once more', summary: 'Stopped' } as const;
  const app = new SimulatedDeployment({}, [10], { steps: [{ pause: {} }] }).settle().setImage(2);
  app
    .allow('80%', view)
    .settle()
    .allow('100%', { ...view, message: 'Back. Try once more', summary: 'Back' });
  expect(findCondition(app.deployment.status?.conditions, 'Stalled')?.message).toBe('Stopped. Try once more.');
  expect((await fromDeployment(app.deployment, app.sets)).outcome.message).toBe('Back');
});

const start = (fields = {}) => new ReleaseScenario([stageOf('a', fields), stageOf('b')], ['a-1', 'b-1']).settle();

describe.each([
  ['moves', () => start(), undefined],
  ['is paused', () => start({ pause: {} }).finish(), ['resume', 'abort']],
  ['is outside its window', () => start({ windows: [{ start: '04:00', minutes: 10 }] }), ['skip']],
  ['is blocked', () => start({ hook: { templateName: 'gone' } }), ['skip']],
  ['has a failed workload', () => start().set('a-1', { state: 'Failed' }).settle(), ['retry', 'skip', 'abort']],
  ['has a failed VM', () => start().set('a-1', { state: 'Failed', kind: 'ComputeNode' }).settle(), ['skip']],
])('a Release that %s', (_, create, verbs) => {
  test('has the same commands in other words', () => {
    const { release } = create();
    expect(release.status?.waiting?.[0]?.verbs).toEqual(verbs);
    for (const message of ['Other words.', MISLEADING]) {
      expect(judgeRelease(reworded(release, message)).actions).toEqual(judgeRelease(release).actions);
      expect(listReleaseActions(reworded(release, message))).toEqual(listReleaseActions(release));
    }
  });

  test('has no buttons and does not look healthy without the fields, and gets them without an event', () => {
    const scenario = create();
    const { waiting, commands } = scenario.release.status!;
    scenario.release = pruned(scenario.release);
    expect(listReleaseActions(scenario.release)).toEqual([]);
    expect(toReleaseRow(scenario.release).status.tone).not.toBe('healthy');
    expect(planRelease(scenario.input())).toMatchObject({ isChanged: true, status: { waiting, commands }, events: [] });
  });
});
