import { assert, expect, test } from 'vitest';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { aCountingRun } from '../../test/support/fixtures/game-pods.ts';
import { backOff, claim, MatchFixture } from '../../test/support/fixtures/matches.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { PLAYERS_HOOK } from '../players/wait.ts';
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

const decide = (input: Partial<RemovalInput>) =>
  decideRemoval({ pod, workload, hook, template, resultValidMs: 60_000, nowMs: NOW, ...input });

function run(phase: HookPhase, secondsAgo = 0, labels = {}): HookRun {
  const mark = { kind: 'scale-in', attempt: '1', hookRun: 'run' } as Mark;
  const built = buildHookRunForMark(pod, mark, { workload, template, revisions: [] });
  assert(built !== undefined && 'hookRun' in built);
  Object.assign(built.hookRun.metadata.labels!, labels);
  return { ...built.hookRun, status: { phase, finishedAt: iso(NOW - secondsAgo * 1000) } };
}

test('starts the run that a scale-in would, owned by the pod and kept long enough to be read', () => {
  const decision = decide({});
  assert(decision.action === 'start');
  const { spec, metadata } = decision.hookRun;
  expect(spec).toEqual({ ...run('Running').spec, ttlSecondsAfterFinished: 3600 });
  expect(metadata.name).toBe(removalRunName(pod, hook));
  expect(metadata.ownerReferences).toMatchObject([{ kind: 'Pod', uid: pod.metadata.uid }]);
});

test.each<[string, Partial<RemovalInput>]>([
  ['its own run', { removalRun: run('Successful', 59) }],
  ["the workload's run", { workloadRun: run('Successful') }],
  ['one of two runs', { workloadRun: run('Running'), removalRun: run('Successful') }],
])('allows after a recent success of %s', (_, input) => {
  expect(decide(input)).toEqual({ action: 'allow' });
});

test.each<[string, Partial<RemovalInput>]>([
  ['an old success', { removalRun: run('Successful', 60) }],
  ["an old success of the workload's run", { workloadRun: run('Successful', 60) }],
  ['an old failure', { removalRun: run('Failed', 60) }],
  ['a success for another pod', { workloadRun: run('Successful', 0, { [POD_UID_LABEL]: 'other' }) }],
  ['a pre-update success', { workloadRun: run('Successful', 0, { [HOOK_RUN_TYPE_LABEL]: 'pre-inplace-step' }) }],
])('starts a run after %s', (_, input) => {
  expect(decide(input).action).toBe('start');
});

test.each<[string, Partial<RemovalInput>]>([
  ['HookRun run is running', { workloadRun: run('Running') }],
  ['ended as Error. To run it again, delete it or wait 45 s', { removalRun: run('Error', 15) }],
  ['holdfast retry gamedeployment/lobby -n default --pod lobby-a', { workloadRun: run('Failed', 600) }],
  ['spec.preDeleteUpdateStrategy.hook.templateName: HookTemplate "drain"', { template: undefined }],
  ['spec.preDeleteUpdateStrategy.hook.args: ', { hook: { templateName: 'drain' } }],
])('refuses with: %s', (reason, input) => {
  expect(decide(input)).toEqual({ action: 'refuse', reason: expect.stringContaining(reason) });
});

test('with spec.players, a success counts only while the server is empty', () => {
  const input = {
    workload: aWorkload({ players: { protocol: 'A2S', port: 1 } }),
    hook: PLAYERS_HOOK,
    template: undefined,
  };
  const { spec, status } = aCountingRun(0, 'Successful', { value: '0' });
  const removalRun = { ...run('Successful'), spec, status };
  expect(decide({ ...input, removalRun })).toEqual({ action: 'allow', mustBeEmpty: true });
  expect(decide({ ...input, removalRun, hasFailedLastCheck: true })).toMatchObject({
    action: 'start',
    hookRun: { spec: { metrics: [{ provider: { players: {} } }] } },
  });
});

test('a game that cannot start goes once its hook gets no answer, unless a match may have survived in the helper', () => {
  const match = new MatchFixture({ hasHelper: true });
  match.write(backOff('game'));
  const actionOf = (removalRun?: HookRun) => decide({ pod: match.cluster.pod('lobby-a')!, removalRun }).action;
  expect([actionOf(), actionOf(run('Running')), actionOf(run('Error'))]).toEqual(['start', 'refuse', 'allow']);
  match.write(claim('match-1'));
  expect(actionOf(run('Error'))).toBe('refuse');
});
