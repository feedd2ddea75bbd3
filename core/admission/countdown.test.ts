import { assert, expect, test } from 'vitest';
import { COUNTDOWN_ANNOTATION, EVICTION_REFUSED_ANNOTATION, PLAYERS_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import { aPod, aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { buildClaimPatch } from '../claims/claim.ts';
import { formatQuery } from '../players/recorded-query.ts';
import { WAIT_HOOK, WAIT_TEMPLATE } from '../players/wait.ts';
import { CORDON_TAINT, HOOK_RUN_TYPE_LABEL, MOVE_ANNOTATION } from '../well-known-keys.ts';
import { buildCountdownRun, formatTimeLeft, planCountdown, type WaitingServer } from './countdown.ts';
import { buildRemovalRun, forDependency, isRemovalRun, ownedByPod } from './removal-run.ts';

const query = { protocol: 'A2S', port: 1 } as const;
const players = { ...query, maxWaitSeconds: 900, countdown: { secondsBefore: [10, 600, 60] } };
const labels = { [HOOK_RUN_TYPE_LABEL]: 'pre-delete-step' };
const run = {
  metadata: { name: 'run', creationTimestamp: iso(NOW), labels },
  spec: {},
} as unknown as HookRun;
const cordoned = { spec: { unschedulable: true, taints: [{ key: CORDON_TAINT, effect: 'NoSchedule' }] } } as Node;

function aServer(changes: Partial<WaitingServer> = {}): WaitingServer {
  const pod = aPod('r1').build();
  pod.metadata.labels = { ...pod.metadata.labels, [PLAYERS_LABEL]: 'occupied' };
  pod.metadata.annotations = { [MOVE_ANNOTATION]: JSON.stringify({ kind: 'update', attempt: '1', hookRun: 'run' }) };
  return { pod, workload: aWorkload({ players }), runs: [run], ...changes };
}

/** What a leader announces that looks at these seconds of the wait. */
const announce = (server: WaitingServer, ...seconds: number[]): number[] =>
  seconds.flatMap((second) => {
    const { announcement } = planCountdown(server, NOW + second * 1000);
    if (announcement) server.pod.metadata.annotations![COUNTDOWN_ANNOTATION] = announcement.record;
    return announcement?.secondsLeft ?? [];
  });

test.each([
  ['each time once', [0, 299, 300, 301, 500, 841.5, 842, 890, 895, 900, 901], [600, 60, 10]],
  ['the true time after a gap, once', [855, 856, 890], [45, 10]],
  ['no late time just before the next', [888, 890], [10]],
  ["nothing again if the next leader's clock is behind", [840, 830, 845], [60]],
  ['nothing after the deadline', [900], []],
])('announces %s', (_, seconds, expected) => expect(announce(aServer(), ...seconds)).toEqual(expected));

test('a wait that is shorter than the first time is announced once it has lasted a moment', () => {
  const workload = aWorkload({ players: { ...players, maxWaitSeconds: 50 } });
  expect(announce(aServer({ workload }), 0, 2, 5, 10, 40)).toEqual([45, 10]);
});

test('says when the next time is due', () =>
  expect([0, 300, 890].map((second) => planCountdown(aServer(), NOW + second * 1000).nextInMs)).toEqual([
    300_000,
    540_000,
    Number.POSITIVE_INFINITY,
  ]));

test('a player who joins an empty server is told, and so is everybody after an edit of the limit', () => {
  const server = aServer();
  server.pod.metadata.labels![PLAYERS_LABEL] = 'empty';
  expect(announce(server, 300)).toEqual([]);
  server.pod.metadata.labels![PLAYERS_LABEL] = 'occupied';
  expect(announce(server, 400)).toEqual([500]);
  server.workload = aWorkload({ players: { ...players, maxWaitSeconds: 800 } });
  expect(announce(server, 410)).toEqual([390]);
});

test.each<[string, (server: WaitingServer) => unknown]>([
  ['a pause', (server) => Object.assign(server.workload.spec, { updateStrategy: { paused: true } })],
  [
    'a suspension',
    ({ workload }) => Object.assign(workload.metadata, { annotations: { 'holdfast.dev/suspend': 'true' } }),
  ],
  [
    'an abort of the wait',
    (server) => Object.assign(server, { runs: [{ ...run, spec: { ...run.spec, terminate: true } }] }),
  ],
  [
    'a claim',
    ({ pod }) => Object.assign(pod.metadata.labels!, (buildClaimPatch(pod, 'match', NOW) as Pod).metadata.labels),
  ],
])('%s silences the countdown', (_, edit) => {
  const server = aServer();
  edit(server);
  expect(announce(server, 300)).toEqual([]);
});

test.each([
  ['goes on', cordoned, 250, [600]],
  ['was given up', cordoned, 100, []],
  ['has ended with an uncordon', undefined, 250, []],
])('a drain that %s', (_, node, refusedAt, expected) => {
  const server = aServer({ node });
  server.pod.metadata.annotations = { [EVICTION_REFUSED_ANNOTATION]: iso(NOW + refusedAt * 1000) };
  expect(announce({ ...server, runs: [ownedByPod(run, server.pod)] }, 300)).toEqual(expected);
});

test.each([
  ['has reached its deadline', 900, 1_000, 1_300, [600]],
  ['has found the server empty', 60, undefined, 300, []],
])('the wait of a router that is still held, and that %s, counts no more', (_, endsAt, ownStart, second, expected) => {
  const at = (seconds: number): string => iso(NOW + seconds * 1000);
  const server = aServer({ node: cordoned });
  server.pod.metadata.annotations = { [EVICTION_REFUSED_ANNOTATION]: at(second) };
  const built = buildRemovalRun(server.pod, WAIT_HOOK, WAIT_TEMPLATE);
  assert('hookRun' in built);
  const wait: HookRun = { ...forDependency(built.hookRun), status: { phase: 'Successful', finishedAt: at(endsAt) } };
  wait.metadata.creationTimestamp = at(0);
  const own = ownStart ? [{ ...run, metadata: { ...run.metadata, creationTimestamp: at(ownStart) } }] : [];
  expect(announce({ ...server, runs: [wait, ...own] }, second)).toEqual(expected);
});

test.each([
  [1, '1 second'],
  [59, '59 seconds'],
  [90, '1 minute 30 seconds'],
  [600, '10 minutes'],
  [3_659, '1 hour'],
  [7_325, '2 hours 2 minutes'],
  [360_000, '100 hours'],
])('%i s are %s', (seconds, text) => expect(formatTimeLeft(seconds)).toBe(text));

test('the hook gets the time left, and no stop takes its run for its own', () => {
  const { pod } = aServer();
  const template = {
    metadata: { name: 'say' },
    spec: { args: [{ name: 'port' }], metrics: [] as object[] },
  } as HookTemplate;
  const build = (args?: { name: string; value: string }[], found?: HookTemplate) =>
    buildCountdownRun(pod, { templateName: 'say', args }, found, { secondsLeft: 60, record: '1-60' });
  const built = build([{ name: 'port', value: '1' }], template);
  assert(typeof built !== 'string');
  const args = Object.fromEntries(built.spec.args!.map(({ name, value }) => [name, value]));
  expect(args).toMatchObject({ port: '1', PodName: pod.metadata.name, SecondsLeft: '60', TimeLeft: '1 minute' });
  expect([built.spec.activeDeadlineSeconds, isRemovalRun(built)]).toEqual([60, false]);
  expect([build([], template), build()]).toEqual([
    expect.stringContaining('port has no value'),
    expect.stringContaining('does not exist'),
  ]);
});

test('a revision does not record the countdown', () => expect(formatQuery(players)).toBe(formatQuery(query)));
