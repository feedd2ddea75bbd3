import { describe, expect, test } from 'vitest';
import { formatAge } from '../../core/util/age.ts';
import { computeStatus } from '../../core/workload/status/status.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { CONDITION_CASES } from '../../test/support/fixtures/condition-cases.ts';
import { overviewOf } from '../../test/support/fixtures/descriptions.ts';
import { makeInput, makeView, NOW_MS, paused, ROLLOUT_DUE } from '../../test/support/fixtures/status.ts';
import type { RolloutReport } from '../../workflows/rollout/query.ts';
import type { RolloutLookup } from '../client/rollout/lookup.ts';
import type { RolloutOverview } from '../client/rollout/overview.ts';
import { renderRollout as render } from './rollout-page.ts';
import { formatTable } from './table.ts';

const NOW = Date.parse('2030-01-01T00:10:00Z');

const renderRollout = (given: RolloutOverview, nowMs: number) => render(given, nowMs, 80);

const STEPS = [{ partition: 3 }, { pause: {} }, { hook: { templateName: 'drain' } }, { pause: { duration: 5 } }];

const workload = (status: GameDeployment['status'] = {}, generation = 2) =>
  ({
    ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameDeployment' },
    metadata: { namespace: 'games', name: 'lobby', generation },
    spec: { replicas: 5, template: {}, updateStrategy: { canary: { steps: STEPS } } },
    status: { observedGeneration: 2, readyReplicas: 5, updatedReplicas: 2, ...status },
  }) as unknown as GameDeployment;

const report: RolloutReport = {
  ...{ workload: 'gamedeployment/games/lobby', fromRevision: 'r1', toRevision: 'r2', notices: [] },
  steps: [{ partition: 3 }, { pause: {} }, { hook: { templateName: 'drain' } }, { pause: { durationSeconds: 5 } }],
  log: [
    {
      step: 0,
      what: 'partition 3',
      startedAt: '2030-01-01T00:05:00Z',
      endedAt: '2030-01-01T00:06:00Z',
      outcome: 'done',
    },
    { step: 1, what: 'pause until resumed', startedAt: '2030-01-01T00:06:00Z' },
  ],
  view: {
    ...{ number: 4, phase: 'Paused', stepIndex: 1, stepCount: 4, stepsHash: 'h', message: 'Step 1 waits for a user' },
    stepEvents: [{ step: 0, event: 'ended', time: '2030-01-01T00:06:00Z' }],
    pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: NOW - 240_000 },
  },
};

/** The parts of the status that the controller derives from the view of a rollout. */
function statusFor(view: RolloutReport['view']): GameDeployment['status'] {
  const spec = { updateStrategy: { canary: { steps: STEPS } } };
  const planInput = { stableRevision: 'r1', updateRevision: 'r2', nowMs: NOW };
  const input = makeInput({ ...ROLLOUT_DUE, spec, planInput }, { view });
  input.planInput.workload.metadata.generation = 2;
  const { conditions, waiting, pauseConditions, currentStepIndex, canary } = computeStatus(input);
  return { conditions, waiting, pauseConditions, currentStepIndex, canary };
}

const overview = (rollout: RolloutLookup, status?: GameDeployment['status']): RolloutOverview => ({
  ...overviewOf(
    workload({
      ...{ currentRevision: rollout.from === 'result' ? 'r2' : 'r1', updateRevision: 'r2' },
      ...(rollout.from === 'run' && statusFor(rollout.report.view)),
      ...status,
    }),
  ),
  revisions: [
    { name: 'r1', pods: 3, ready: 3 },
    { name: 'r2', pods: 2, ready: 2 },
  ],
  rollout,
});

const PAUSED = `GameDeployment games/lobby: 5 of 5 ready, 2 updated; generation 2

Rollout 4: r1 → r2, Paused for 4m
Step 1 is paused and waits for a user

    STEP   WHAT                          STATE    SINCE   BY
✔   0      partition 3 (pods left old)   done     4m
▶   1      pause                         paused   4m
·   2      hook drain
·   3      pause 5s

[████████░░░░░░░░░░░░] 2/5 updated and ready
REVISION   PODS   READY   ROLE
r1         3      3       stable
r2         2      2       update

CONDITION     STATUS    REASON
Ready         False     PausedByCanaryPauseStep
Available     True      MinimumReplicasAvailable
Progressing   Unknown   RolloutPaused
Paused        True      PausedByCanaryPauseStep
Degraded      False     AsExpected

To resume:
  holdfast resume gamedeployment/lobby -n games --revision r2 --step 1`;

test('names the images and the cause of each revision, including an update that has no pods yet', () => {
  const revisions = [{ name: 'r1', pods: 5, ready: 5, images: ['game:1', 'proxy:7'] }];
  const revisionWithoutPods = { name: 'r2', pods: 0, ready: 0, images: ['game:2'], changeCause: 'new map' };
  expect(renderRollout({ ...overview({ from: 'nothing' }), revisions, revisionWithoutPods }, NOW)).toContain(
    `REVISION   PODS   READY   ROLE     IMAGES            CHANGE-CAUSE
r1         5      5       stable   game:1, proxy:7
r2         0      0       update   game:2            new map`,
  );
});

test('shows the steps, pods, wait reason and resume commands of a paused rollout', () => {
  const rollout = { from: 'run', report, startedAt: '2030-01-01T00:05:00Z' } as const;
  expect(renderRollout(overview(rollout), NOW)).toBe(PAUSED);
});

test("counts a weighted canary's pods, which come on top of the replicas", () => {
  const status = { replicas: 7, readyReplicas: 7, traffic: { weight: 50 } } as GameDeployment['status'];
  expect(renderRollout(overview({ from: 'nothing' }, status), NOW)).toContain('7 of 7 ready');
});

test('adds a non-default Temporal namespace to the suggested commands', () => {
  const rollout = { from: 'run', report, startedAt: '2030-01-01T00:05:00Z' } as const;
  const pageIn = (temporalNamespace: string) => renderRollout({ ...overview(rollout), temporalNamespace }, NOW);
  expect(pageIn('default')).toBe(PAUSED);
  expect(pageIn('staging')).toContain(`To resume:
  holdfast resume gamedeployment/lobby -n games --temporal-namespace staging \\
    --revision r2 --step 1`);
});

const pageOf = (view: RolloutReport['view']) =>
  renderRollout(overview({ from: 'run', report: { ...report, view }, startedAt: '2030-01-01T00:05:00Z' }), NOW);

test('suggests retry, skip and abort after a failed hook', () => {
  const page = pageOf({ ...report.view, pause: { reason: 'PausedByStepBasedHook', startedAtMs: NOW } });
  expect(page).toContain(`To run the hook again:
  holdfast retry gamedeployment/lobby -n games --revision r2 --step 1
To continue without it:
  holdfast skip gamedeployment/lobby -n games --revision r2 --step 1
To roll all pods back:
  holdfast abort gamedeployment/lobby -n games`);
});

test('marks the step of a failed hook, and points to its HookRun', () => {
  const startedAt = '2030-01-01T00:06:00Z';
  const pause = { reason: 'PausedByStepBasedHook', startedAtMs: NOW } as const;
  const view = { ...report.view, stepIndex: 2, hookRun: 'canary-r2-2', pause };
  const log = [
    { step: 2, what: 'hook drain', startedAt, outcome: 'failed' as const },
    { step: 2, what: 'pause', startedAt },
  ];
  const page = renderRollout(overview({ from: 'run', report: { ...report, view, log }, startedAt }), NOW);
  expect(page).toMatch(/^✘ +2 +hook drain +failed/m);
  expect(page).toContain('\n  holdfast get hookrun/canary-r2-2 -n games\n');
});

test('shows the time that a pause has left, and a reason as plain text', () => {
  const pause = { ...report.view.pause!, startedAtMs: NOW - 2_000, endsAtMs: NOW + 3_000 };
  expect(pageOf({ ...report.view, stepIndex: 3, pause })).toContain('Timed pause for 2s, 3s left');
  const held = { ...report.view, pause: { reason: 'PausedByUser', startedAtMs: NOW } } as const;
  expect(pageOf({ ...held, summary: 'Paused by ana (final\u001b[2J)' })).toContain('Paused by ana (final [2J)');
});

test('suggests only a spec edit if the spec pauses the rollout', () => {
  const view = { ...report.view, pause: { reason: 'PausedByUser' as const, startedAtMs: NOW } };
  const given = overview({ from: 'run', report: { ...report, view }, startedAt: '2030-01-01T00:05:00Z' });
  const { workload } = given;
  const updateStrategy = { ...workload.spec.updateStrategy, paused: true };
  const held = { ...workload, spec: { ...workload.spec, updateStrategy } } as typeof workload;
  expect(renderRollout({ ...given, workload: held }, NOW)).toMatch(
    /\n\nTo resume, set spec\.updateStrategy\.paused to false\.$/,
  );
});

test('suggests a new template for an aborted rollout, and only then retry', () => {
  const { pause: _, ...view } = report.view;
  expect(pageOf({ ...view, phase: 'Aborted' })).toMatch(/^✘ +1 +pause +aborted/m);
  expect(pageOf({ ...view, phase: 'Aborted' })).toMatch(
    /fix or revert the template.*\n {2}holdfast rollback gamedeployment\/lobby -n games\nIf it was not at fault, .*\n {2}holdfast retry .* --revision r2 --step 1$/,
  );
});

describe('when Temporal is unavailable', () => {
  const page = renderRollout(
    overview(
      { from: 'status', why: 'no worker responded' },
      {
        ...{ currentStepIndex: 1, pauseConditions: [{ reason: 'PausedByCanaryPauseStep' }] },
        conditions: [{ type: 'Progressing', status: 'Unknown', reason: 'RolloutPaused', message: 'Step 1 waits.' }],
      },
    ),
    NOW,
  );

  test('reports the error and falls back to the workload status', () => {
    expect(page).toContain('Rollout r1 → r2, according to the workload status\nTemporal: no worker responded');
    expect(page).toMatch(/RolloutPaused +Step 1 waits$/m);
    expect(page).toMatch(/▶ +1 +pause +paused/);
    expect(page).toContain('holdfast resume gamedeployment/lobby -n games --revision r2 --step 1');
  });
});

test('shows the step log of a finished rollout with users and durations', () => {
  const result = {
    ...({ outcome: 'Completed', number: 4, fromRevision: 'r1', toRevision: 'r2' } as const),
    ...{ startedAt: '2030-01-01T00:00:00Z', endedAt: '2030-01-01T00:02:30Z' },
    steps: [
      {
        ...({ step: 1, what: 'pause until resumed', outcome: 'resumed', by: 'ana', reason: 'looks good' } as const),
        ...{ startedAt: '2030-01-01T00:00:00Z', endedAt: '2030-01-01T00:01:00Z' },
      },
    ],
  };
  const page = renderRollout(overview({ from: 'result', result }), NOW);
  expect(page).toContain('Rollout 4: r1 → r2\nCompleted at 2030-01-01T00:02:30Z after 2m');
  expect(page).toMatch(/✔ +1 +pause until resumed +resumed +60s +ana +looks good/);
  expect(page).not.toContain('To resume');
});

test('reports a generation that the controller has not observed', () => {
  const page = renderRollout({ ...overview({ from: 'nothing' }), workload: workload({}, 3) }, NOW);
  expect(page).toContain('generation 3, not yet\n  observed by the controller (observed generation 2)');
});

test('prints a message shared by several conditions once', () => {
  const conditions = ['Degraded', 'Stalled'].map((type) => ({
    type,
    status: 'True' as const,
    reason: 'R',
    message: 'Long.',
  }));
  const page = renderRollout(overview({ from: 'nothing' }, { conditions }), NOW);
  expect(page.match(/Long/g)).toHaveLength(1);
});

test('counts a pause from its own start, not from that of the rollout or the step', () => {
  const page = pageOf({ ...report.view, pause: { reason: 'PausedByCanaryPauseStep', startedAtMs: NOW - 3_000 } });
  expect(page).toContain('Paused for 3s');
  expect(page).toMatch(/▶ +1 +pause +paused +3s/);
});

describe.each(['run', 'status'] as const)(
  'with the conditions of the controller, and the state from the %s',
  (from) => {
    const pageFor = (input: Parameters<typeof computeStatus>[0]) => {
      const { view, planInput } = input;
      const toRevision = planInput.updateRevision;
      const rollout: RolloutLookup =
        from === 'run' && view
          ? { from, report: { ...report, toRevision, view }, startedAt: '' }
          : { from: 'status', why: 'down' };
      const stored = { ...planInput.workload, status: computeStatus(input) } as GameDeployment;
      const given = { ...overviewOf(stored), revisions: overview(rollout).revisions, rollout };
      return renderRollout(given, NOW_MS);
    };

    test.each(CONDITION_CASES)('fits 80 columns and repeats no command: %s', (_, input) => {
      const page = pageFor(input);
      expect(page.split('\n').filter((line) => line.length > 80)).toEqual([]);
      const commands = page.match(/holdfast(?: \w+|\.dev\/resume)|temporal workflow/g) ?? [];
      expect(commands).toEqual([...new Set(commands)]);
      expect(commands).not.toContain('temporal workflow');
      expect(page).not.toContain('lags');
    });

    test('a rollback whose pods are refused does not blame the status', () => {
      const blockers = [{ reason: 'PodCreateFailed' as const, message: 'Quota exceeded.' }];
      expect(pageFor(makeInput({ blockers }, { view: makeView() }))).not.toContain('lags');
    });

    test('keeps an error that follows the ways to resume', () => {
      const view = paused('PausedByCanaryPauseStep');
      expect(pageFor(makeInput(ROLLOUT_DUE, { view, pauseTrouble: 'Forbidden' }))).toContain('Forbidden');
    });
  },
);

test('keeps a cell with newlines on one table row', () => {
  expect(formatTable(['A', 'B'], [['x\ny', 'z']])).toBe('A     B\nx y   z');
});

test.each([
  [119_000, '119s'],
  [120_000, '2m'],
  [7_200_000, '2h'],
  [172_800_000, '2d'],
  [-5_000, '0s'],
])('formats an age of %d ms as %s', (ms, want) => {
  expect(formatAge(0, ms)).toBe(want);
});

test('takes the update revision from the running rollout if the status lags', () => {
  const page = renderRollout(
    overview({ from: 'run', report, startedAt: '2030-01-01T00:05:00Z' }, { updateRevision: 'r1' }),
    NOW,
  );
  expect(page).toMatch(/^r1 +3 +3 +stable$/m);
  expect(page).toMatch(/^r2 +2 +2 +update$/m);
  expect(page).toContain('The status lags behind the rollout: Step 1 waits for a user');
  expect(page).not.toContain('holdfast resume');
});

describe.each(['Waiting', 'Updated'] as const)('a member of a Release at the gate %s', (gate) => {
  const release = { name: 'shards', gate };
  const pause = gate === 'Waiting' ? ({ reason: 'PausedByRelease', startedAtMs: NOW } as const) : undefined;
  const view = { ...report.view, stepIndex: pause ? 0 : 4, pause, release };
  const conditions = [
    { type: 'Paused', status: 'True', reason: 'PausedByRelease', message: '', lastTransitionTime: '' } as const,
  ];

  test.each<RolloutLookup>([
    { from: 'run', report: { ...report, view }, startedAt: '2030-01-01T00:05:00Z' },
    { from: 'status', why: 'no worker responded' },
  ])('is pointed to the Release and to skip, according to the $from', (rollout) => {
    const given = overview(rollout, { release, conditions, pauseConditions: pause && [{ reason: pause.reason }] });
    given.workload.metadata.labels = { 'holdfast.dev/release': 'shards' };
    given.workload.metadata.annotations = { 'holdfast.dev/version': '1.42' };
    const page = renderRollout(given, NOW);
    expect(page).toContain(`Member of release/shards at version 1.42; gate: ${gate}`);
    expect(page.match(/(?:holdfast|kubectl) \S+ \S+/g)).toEqual([
      'holdfast get release/shards',
      'holdfast skip gamedeployment/lobby',
    ]);
    expect(page).not.toContain('▶');
  });
});

test('after the abort of a rollback, no advice leads to the revision that it was leaving', () => {
  const aborted: RolloutReport = { ...report, view: { ...report.view, phase: 'Aborted', pause: undefined } };
  const page = renderRollout(
    overview({ from: 'run', report: aborted, startedAt: '' }, { previousRevisions: ['r2'] }),
    NOW,
  );
  expect(page).toContain('To go on with the rollback:');
  expect(page).not.toContain('holdfast rollback');
});

test('names who has acted on each step, also without Temporal', () => {
  const time = '2030-01-01T00:09:00Z';
  const stepEvents = [
    ...[1, 2].map((step) => ({ step, event: 'ended', time })),
    { step: 1, event: 'resume', time, by: 'ana' },
    { step: 2, event: 'retry', time, by: 'bob', afterFailure: true },
    { step: 2, event: 'skip', time, by: 'eve', afterFailure: true },
  ];
  const status = statusFor({ ...report.view, stepIndex: 3, stepEvents });
  const page = renderRollout(overview({ from: 'status', why: 'down' }, status), NOW);
  expect(page).toMatch(
    /^- +0 .* past\n✔ +1 +pause +resumed +60s +ana\n✘ +2 +hook drain +failed, skipped +60s +bob, eve$/m,
  );
});

test('a first revision from which no pod can be created is not called stable', () => {
  const conditions = [{ type: 'Progressing', status: 'False' as const, reason: 'InvalidTemplate' }];
  const given = overview({ from: 'nothing' }, { currentRevision: 'r2', replicas: 0, conditions });
  expect(renderRollout(given, NOW)).toMatch(/^r2 .* invalid$/m);
});
