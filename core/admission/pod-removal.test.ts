import { assert, describe, expect, test } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { backOff, claim, MatchFixture } from '../../test/support/fixtures/matches.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { lastClaimOf, withLastClaim } from '../game-stop/outdated-run.ts';
import type { Count, Stop } from '../game-stop/types.ts';
import { WAIT_NAME } from '../hooks/names.ts';
import { WAIT_TEMPLATE } from '../players/wait.ts';
import type { Mark } from '../pods/marks.ts';
import { HOOK_RUN_TYPE_LABEL, POD_UID_LABEL } from '../well-known-keys.ts';
import { buildHookRunForMark } from '../workload/plan/hooks/hook-runs.ts';
import { decideRemoval, type RemovalInput } from './pod-removal.ts';
import { removalRunName } from './removal-run.ts';

const hook = { templateName: 'drain', args: [{ name: 'port', value: '80' }], ttlSecondsAfterFinished: 0 };
const workload = aWorkload({ preDeleteUpdateStrategy: { hook } });
const pod = aPod('r1', 'lobby-a').build();
const template = {
  metadata: { name: 'drain' },
  spec: { args: [{ name: 'PodName' }, { name: 'port' }], metrics: [{ name: 'players' }], activeDeadlineSeconds: 9 },
} as HookTemplate;

const stop: Stop = { cause: 'eviction', pod, workload, isNodeReady: true, nowMs: NOW };
const decide = (input: Partial<RemovalInput>, facts: Partial<Stop> = {}) =>
  decideRemoval({ stop: { ...stop, ...facts }, template, resultValidMs: 60_000, requester: 'Drain', ...input });

function run(phase: HookPhase, secondsAgo = 0, labels = {}): HookRun {
  const mark = { kind: 'scale-in', attempt: '1', hookRun: 'run' } as Mark;
  const built = buildHookRunForMark(pod, mark, { workload, template, revisions: [] });
  assert(built !== undefined && 'hookRun' in built);
  Object.assign(built.hookRun.metadata.labels!, labels);
  return { ...built.hookRun, status: { phase, finishedAt: iso(NOW - secondsAgo * 1000) } };
}

test('starts the run that a scale-in would, owned by the pod and kept long enough to be read', () => {
  const decision = decide({}, { hookCause: 'ScaleIn' });
  assert(decision.action === 'start');
  const { spec, metadata } = decision.hookRun;
  expect(spec).toEqual({ ...run('Running').spec, ttlSecondsAfterFinished: 3600 });
  expect(metadata.name).toBe(removalRunName(pod, workload));
  expect(metadata.ownerReferences).toMatchObject([{ kind: 'Pod', uid: pod.metadata.uid }]);
});

test.each<[string, Partial<RemovalInput>]>([
  ['its own run', { removalRun: run('Successful', 59) }],
  ["the workload's run", { workloadRun: run('Successful') }],
  ['one of two runs', { workloadRun: run('Running'), removalRun: run('Successful') }],
])('allows after a recent success of %s', (_, input) => {
  expect(decide(input)).toEqual({ action: 'allow', grounds: expect.objectContaining({ hook: 'passed' }) });
});

test.each<[string, Partial<RemovalInput>]>([
  ['an old success', { removalRun: run('Successful', 60) }],
  ["an old success of the workload's run", { workloadRun: run('Successful', 60) }],
  ['an old failure', { removalRun: run('Failed', 60) }],
  ['a success for another pod', { workloadRun: run('Successful', 0, { [POD_UID_LABEL]: 'other' }) }],
  ['a pre-update success', { workloadRun: run('Successful', 20, { [HOOK_RUN_TYPE_LABEL]: 'pre-inplace-step' }) }],
])('starts a run after %s', (_, input) => {
  expect(decide(input).action).toBe('start');
});

test.each<[string, Partial<RemovalInput>]>([
  ['HookRun run is running', { workloadRun: run('Running') }],
  ['ended as Error. To run it again, delete it or wait 45 s', { removalRun: run('Error', 15) }],
  ['holdfast retry gamedeployment/lobby -n default --pod lobby-a', { workloadRun: run('Failed', 600) }],
  ['spec.preDeleteUpdateStrategy.hook.templateName: HookTemplate "drain"', { template: undefined }],
  [
    'spec.preDeleteUpdateStrategy.hook.args: ',
    { stop: { ...stop, workload: aWorkload({ preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } }) } },
  ],
])('refuses with: %s', (reason, input) => {
  expect(decide(input)).toEqual({ action: 'refuse', reason: expect.stringContaining(reason) });
});

describe('with spec.players', () => {
  const counting = aWorkload({ ...workload.spec, players: PLAYERS });
  const wait = (phase: HookPhase, failed = 0): HookRun => {
    const { status, ...rest } = run(phase);
    const metricResults = [{ name: WAIT_NAME, phase, failed }];
    return { ...rest, spec: WAIT_TEMPLATE.spec, status: { ...status, metricResults } };
  };

  test.each<[string, HookRun | undefined, Count, string]>([
    ['the hook comes first', undefined, 2, 'players'],
    ['an empty server goes after its hook', run('Successful'), 0, 'allow'],
    ['an occupied one gets the wait', run('Successful'), 2, WAIT_NAME],
    ['so does a silent one', run('Successful'), 'silent', WAIT_NAME],
    ['the wait goes on', wait('Running'), 2, 'refuse'],
    ['the hook runs again if people went on playing', wait('Successful', 1), 0, 'players'],
    ['and if somebody has joined since', wait('Successful'), 1, 'players'],
    ['but not otherwise', wait('Successful'), 0, 'allow'],
  ])('%s', (_, removalRun, count, expected) => {
    const decision = decide({ removalRun }, { workload: counting, count });
    expect(decision.action === 'start' ? decision.hookRun.spec.metrics[0]?.name : decision.action).toBe(expected);
  });

  test('an override says how many players it cuts off', () => {
    expect(decide({}, { workload: counting, count: 2, isOverridden: true })).toEqual({
      action: 'allow',
      grounds: expect.objectContaining({ permit: 'waived', hook: 'unawaited' }),
      warning: 'Stopping the game in pod lobby-a cuts off 2 players.',
    });
  });
});

test('a game that cannot start goes once its hook gets no answer, unless a match may have survived in the helper', () => {
  const match = new MatchFixture({ hasHelper: true });
  const expired = aWorkload({ ...workload.spec, fleet: { maxPods: 2, claimSeconds: 0 } });
  match.write(backOff('game'));
  const actionOf = (removalRun?: HookRun) =>
    decide({ removalRun }, { pod: match.cluster.pod('lobby-a')!, workload: expired }).action;
  expect([actionOf(), actionOf(run('Running')), actionOf(run('Error'))]).toEqual(['start', 'refuse', 'allow']);
  match.write(claim('match-1'));
  expect(actionOf(withLastClaim(run('Error'), lastClaimOf(match.cluster.pod('lobby-a')!)))).toBe('refuse');
});
