import { expect, test } from 'vitest';
import { NO_STALE_STATUSES } from '../../../../core/outcome/stale-statuses.ts';
import { revisionOf } from '../../../../core/pods/predicates.ts';
import type { StatusInput } from '../../../../core/workload/status/assessment.ts';
import { computeStatus } from '../../../../core/workload/status/status.ts';
import { CLAIM_LABEL, JOINS_ANNOTATION, PLAYERS_CLAIM, PLAYERS_LABEL, STATE_LABEL } from '../../../../crds/api.ts';
import type { GameWorkload } from '../../../../crds/game-workload.ts';
import { pods as podType } from '../../../../kubernetes/resource-types.ts';
import { aFleetPod } from '../../../../test/support/fixtures/fleet-pods.ts';
import { aPod, iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import { makeInput, makeView, NOW_MS, paused, ROLLOUT_DUE } from '../../../../test/support/fixtures/status.ts';
import { addServerPlayers } from '../../../client/overview/freshness.ts';
import { fromGameWorkload, type Rollout } from '../../../client/overview/rollout.ts';
import { toWorkloadRow } from '../../../client/overview/workload-row.ts';
import { findRole } from '../../../client/revisions/history.ts';
import { describeZones } from '../../../client/workload/held-ordinals.ts';
import { toServers } from '../../../client/workload/servers.ts';
import type { Server } from '../../../client/workload/view.ts';
import { explainPod } from '../diagnosis/pod-trouble.ts';
import { trimOf } from '../trim.ts';
import { listActions } from './actions.ts';
import { toPods } from './pods.ts';

const canary = { steps: [{ partition: 3 }, { pause: {} }, { pause: { duration: 600 } }] };

/** With the status that the controller would write. */
function rolloutOf(view: StatusInput['view'], overrides: Parameters<typeof makeInput>[0] = ROLLOUT_DUE) {
  const input = makeInput({ spec: { updateStrategy: { canary } }, ...overrides }, { view });
  return fromGameWorkload({ ...input.planInput.workload, status: computeStatus(input) } as GameWorkload);
}

const timed = { ...paused('PausedByCanaryPauseStep', NOW_MS + 540_000), stepIndex: 2 };
const queued = { ...paused('PausedByRelease'), stepIndex: 0, release: { name: 'shards', gate: 'Waiting' } } as const;
const gateFailed = { blockers: [{ reason: 'GateFailed', message: 'A hook has failed', pods: [] }] } as object;

test.each([
  ['steady', rolloutOf(null, {}), 'healthy Healthy', []],
  ['updating', rolloutOf(makeView()), 'progressing Updating', ['pause ?', 'promote 0?', 'abort 0?']],
  ['past its steps', rolloutOf(makeView({ stepIndex: 3 })), 'progressing Updating', ['pause ?', 'abort 3?']],
  ['paused', rolloutOf(paused('PausedByCanaryPauseStep')), 'waiting Paused', ['resume 1', 'promote 1?', 'abort 1?']],
  ['in a timed pause', rolloutOf(timed), 'progressing Timed pause', ['resume 2', 'pause ?', 'promote 2?', 'abort 2?']],
  [
    'stopped by its hook',
    rolloutOf(paused('PausedByStepBasedHook')),
    'failed Check failed',
    ['retry 1', 'skip 1?', 'promote 1?', 'abort 1?'],
  ],
  ['aborted', rolloutOf(makeView({ phase: 'Aborted' })), 'failed Aborted', ['retry 0?']],
  ['waiting for a Release', rolloutOf(queued), 'queued Queued', ['skip 0?', 'abort 0?']],
  ['scaling in past a failed hook', rolloutOf(null, gateFailed), 'failed Hook failed', ['retry ', 'skip ?']],
])('a workload that is %s has its state and its buttons', (_, rollout, state, buttons) => {
  const { status } = toWorkloadRow(rollout);
  expect(`${status.tone} ${status.label}`).toBe(state);
  const actions = listActions(rollout);
  expect(actions.map(({ verb, step = '', consequence }) => `${verb} ${step}${consequence ? '?' : ''}`)).toEqual(
    buttons,
  );
  for (const { revision } of actions) expect(revision).toBe(rollout.open && 'lobby-new');
});

test('resuming a canary whose pods fail is not the obvious button, and asks first', () => {
  const input = makeInput(
    { ...ROLLOUT_DUE, spec: { updateStrategy: { canary } } },
    { view: paused('PausedByCanaryPauseStep') },
  );
  input.plan.trouble = { reason: 'PodsFailing', message: 'A crash loop' };
  const [resume] = listActions(
    fromGameWorkload({ ...input.planInput.workload, status: computeStatus(input) } as GameWorkload),
  );
  expect(resume).toMatchObject({
    verb: 'resume',
    emphasis: undefined,
    consequence: expect.stringContaining('more pods will get it'),
    failure: { id: 'PodsFailing' },
  });
});

test.each([
  ['has pods', 3, 3, 'RolloutCompleted', 'stable'],
  ['is scaled to zero', 0, 0, 'RolloutCompleted', 'stable'],
  ['has pods, although a policy now refuses more', 3, 2, 'InvalidTemplate', 'stable'],
  ['gets no pod for lack of quota', 3, 0, 'PodCreateFailed', 'update'],
  ['is invalid', 3, 0, 'InvalidTemplate', 'invalid'],
])('the role of an only revision that %s', (_, desired, replicas, reason, role) => {
  const status = { currentRevision: 'a', updateRevision: 'a', replicas, conditions: [{ type: 'Progressing', reason }] };
  expect(findRole({ workload: { spec: { replicas: desired }, status } } as Rollout, 'a')).toBe(role);
});

test('a timed pause has its start and its end', () => {
  const { since = '', until = '' } = toWorkloadRow(rolloutOf(timed)).status;
  expect([Date.parse(since) - NOW_MS, Date.parse(until) - NOW_MS]).toEqual([-60_000, 540_000]);
});

test('only abort is offered while the status is about an earlier spec', () => {
  const { workload } = rolloutOf(paused('PausedByCanaryPauseStep'));
  const edited = { ...workload, metadata: { ...workload.metadata, generation: 8 } } as GameWorkload;
  expect(listActions(fromGameWorkload(edited)).map(({ verb }) => verb)).toEqual(['abort']);
});

test('all pods are counted, and those in trouble are listed first', () => {
  const crashing = aPod('new', 'z-crash').notReady();
  crashing.pod.status!.containerStatuses![0]!.state = { waiting: { reason: 'CrashLoopBackOff' } };
  const all = [
    ...Array.from({ length: 150 }, () => aPod('old')),
    ...[crashing, aPod('new', 'z-slow').notReady(), aPod('old', 'z-draining'), aPod('foreign')],
  ].map((pod) => trimOf(podType)!(pod.build()));
  const { total, revisions, pods } = toPods(all, {
    findRevision: ({ metadata }) =>
      ['old', 'new'].find((each) => each === metadata.labels?.['controller-revision-hash']),
    roleOf: (revision) => (revision === 'new' ? 'update' : 'stable'),
    status: { preDeleteHookCondition: [{ podName: 'z-draining', phase: 'Running' }] },
    phases: new Map([['z-draining', 'Saving']]),
  });
  expect([total, pods.length]).toEqual([153, 100]);
  expect(revisions.map(({ counts }) => counts)).toEqual([
    { Failing: 1, 'Not ready': 1 },
    { Ready: 150, Saving: 1 },
  ]);
  expect(pods.slice(0, 3).map(({ name, detail }) => [name, detail])).toEqual([
    ['z-crash', 'game: CrashLoopBackOff'],
    ['z-draining', 'Pre-delete hook: Running'],
    ['z-slow', undefined],
  ]);
});

const labelsOf = (rollout: Rollout) => listActions(rollout).map(({ label }) => label);

test.each([
  ['updating', makeView(), ['Retry pod hooks', 'Skip pod hooks', 'Pause']],
  ['at a pause', paused('PausedByCanaryPauseStep'), ['Retry pod hooks', 'Skip pause']],
  ['in a step hook', makeView({ hookRun: 'run' }), ['Retry pod hooks', 'Pause', 'Skip hook']],
])('while %s, a failed pod hook is skipped only if skip would mean that hook', (_, view, labels) => {
  expect(labelsOf(rolloutOf(view, { ...ROLLOUT_DUE, ...gateFailed }))).toEqual([...labels, 'Promote', 'Abort']);
});

test('a return to the stable revision can be paused and resumed', () => {
  expect(labelsOf(rolloutOf(makeView({ stepIndex: 3 }), {}))).toEqual(['Pause']);
  expect(labelsOf(rolloutOf(paused('PausedByUser'), {}))).toEqual(['Resume']);
});

test.each([
  ['skip', 'PausedByCanaryPauseStep', 'A check failed at step 0, and ana skipped it.'],
  ['retry', 'PausedByCanaryPauseStep', undefined],
] as const)('after a failure and a %s, going on asks first if the failure stands', (event, reason, message) => {
  const stepEvents = [{ step: 0, event, time: iso(NOW), by: 'ana', afterFailure: true }];
  const [resume, promote] = listActions(rolloutOf({ ...paused(reason), stepEvents }));
  expect([resume?.failure?.message, promote?.failure?.message]).toEqual([message, message]);
  expect([resume?.emphasis, resume?.consequence === undefined]).toEqual(
    message ? [undefined, false] : ['primary', true],
  );
});

test('the update of a released zone can be aborted', () => {
  const rollout = rolloutOf(makeView());
  const status = {
    ...rollout.workload.status,
    currentRevision: rollout.workload.status?.updateRevision,
    releasedOrdinals: [{ ordinal: 2, revision: 'r1' }],
  };
  const released = fromGameWorkload({ ...rollout.workload, status } as GameWorkload);
  expect(released.open?.isRollback).toBe(true);
  expect(listActions(released).at(-1)).toMatchObject({
    verb: 'abort',
    consequence: expect.stringMatching(/^Released zones return .*-2 at r1\.$/),
  });
});

test('the pods of held and named zones say so', () => {
  const status = { currentRevision: 'r2', heldOrdinals: [{ ordinal: 1, revision: 'r1' }] };
  const steps = [{ ordinals: [0, 1] }, { pause: {} }, { ordinals: [0, 2] }];
  const rollout = { workload: { metadata: { name: 'zone' }, spec: {}, status }, steps } as Rollout;
  const all = [0, 1, 2, 3].map((ordinal) => aPod(ordinal === 1 ? 'r1' : 'r2', `zone-${ordinal}`).build());
  const context = { findRevision: revisionOf, roleOf: findRole.bind(undefined, rollout), status: {} };
  const { pods, revisions } = toPods(all, { ...context, zones: describeZones(rollout) });
  expect(Object.fromEntries(pods.map(({ name, zone }) => [name, zone]))).toEqual({
    'zone-0': 'Named in step 0',
    'zone-1': 'Held',
    'zone-2': 'Named in step 2',
  });
  expect(revisions.map(({ role }) => role)).toEqual(['stable', 'held']);
});

test.each<[Server['state'], number | undefined, string]>([
  ['occupied', 7, '7 players'],
  ['occupied', undefined, 'Has players, count unknown'],
  ['empty', 0, 'No players'],
  ['empty', undefined, 'Players unknown'],
])('the row of a server that is %s, with the count %s', (state, players, text) => {
  const pod = aPod('r1', 'a').build();
  pod.metadata.labels![PLAYERS_LABEL] = state;
  const servers = [{ name: 'a', key: 'a', state, players }];
  const { pods } = toPods([pod], { findRevision: revisionOf, roleOf: () => 'old', status: {}, servers });
  expect(pods[0]?.players).toBe(text);
});

test('shows free and claimed pods, and takes a finished match for no failure', () => {
  const claimed = aFleetPod('r1', 'claimed', 'lobby-a').with(({ status }) => {
    status!.podIPs = [{ ip: '192.0.2.1' }];
  });
  const ended = aFleetPod('r1', 'claimed').phase('Succeeded').build();
  const all = [claimed.build(), ended, aFleetPod('r2', 'free').build()].map(trimOf(podType)!);
  const { revisions, pods } = toPods(all, { findRevision: revisionOf, roleOf: () => 'old', status: {} });
  expect(revisions.map(({ counts }) => counts)).toEqual([{ Claimed: 1, Terminating: 1 }, { Free: 1 }]);
  expect(pods[1]).toMatchObject({ claim: 'match-of-lobby-a', address: ['PodIP 192.0.2.1'] });
  expect(explainPod(ended, NOW)).toBeUndefined();
});

test('names the joins that hold a pod, instead of its released claim', () => {
  const pod = trimOf(podType)!(
    aFleetPod('r1', 'claimed')
      .annotated({ [JOINS_ANNOTATION]: 'a b' })
      .build(),
  );
  const { pods } = toPods([pod], { findRevision: revisionOf, roleOf: () => 'old', status: {} });
  expect(pods[0]?.claim).toBe('a and 1 more');
});

test.each<[string, string | undefined, object]>([
  ['empty', undefined, { state: 'Ready', players: 'No players' }],
  ['occupied', undefined, { state: 'Occupied', players: 'Has players, count unknown' }],
  ['occupied', PLAYERS_CLAIM, { state: 'Occupied', players: 'Has players, count unknown' }],
  ['occupied', 'm-1', { state: 'Claimed', players: 'Has players, count unknown', claim: 'm-1' }],
  ['silent', PLAYERS_CLAIM, { state: 'Not ready', players: 'Its game is silent, and may have players' }],
])('a server that is %s, with the claim %s', (label, id, expected) => {
  const pod = aPod('r1').build();
  Object.assign(
    pod.metadata.labels!,
    { [PLAYERS_LABEL]: label },
    id && { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: id },
  );
  const servers = addServerPlayers(NO_STALE_STATUSES, 'games', toServers([pod], []));
  const { pods } = toPods([pod], { findRevision: revisionOf, roleOf: () => 'stable', status: {}, servers });
  expect(pods.map(({ state, players, claim }) => ({ state, players, claim }))).toEqual([expected]);
});

test('a rollback has no button that leads to the revision that it is leaving', () => {
  const labelsOf = (view: StatusInput['view']): string[] => {
    const rollout = rolloutOf(view);
    const { status } = rollout.workload;
    status!.previousRevisions = [status!.updateRevision!];
    return listActions(rollout).map(({ label }) => label);
  };
  expect(labelsOf(makeView({ stepIndex: 3 }))).toEqual(['Pause']);
  expect(labelsOf(makeView({ phase: 'Aborted' }))).toEqual(['Continue the rollback']);
});
