import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { PLAYERS_SINCE_ANNOTATION, RETIRED_BY_ANNOTATION, STATE_LABEL } from '../../crds/api.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aCountingRun, aGamePod, COUNT, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { merge } from '../../test/support/strategic-merge.ts';
import { WAIT_NAME } from '../hooks/names.ts';
import { withWaitEnd } from '../players/deadline.ts';
import { HOST_PORTS_ANNOTATION } from '../pods/host-ports.ts';
import type { PlayerState } from '../pods/player-state.ts';
import { decideStop } from './decide.ts';
import { findStopHookType } from './hook.ts';
import type { Stop, StopCause } from './types.ts';

const HOOK = { hook: { templateName: 'drain' } };
const HOOKS = { 'pre-delete': { preDeleteUpdateStrategy: HOOK }, 'pre-update': { preInplaceUpdateStrategy: HOOK } };
const OCCUPIED = aGamePod(0, 'occupied').build();

function outcomeOf(spec: object, facts: Partial<Stop> = {}) {
  const workload = aWorkload({ players: PLAYERS, ...spec });
  const decision = decideStop({ cause: 'restart', pod: OCCUPIED, workload, isNodeReady: true, nowMs: NOW, ...facts });
  return decision.next === 'stop' ? decision.permit : decision.next;
}

const ROWS: [string, Partial<Stop> & { cause: StopCause }][] = [
  ['An in-place update', { cause: 'restart' }],
  ['A later step', { cause: 'restart', finishesUpdate: true }],
  ['A hot patch', { cause: 'hotPatch' }],
  ['an outdated pod', { cause: 'recreate' }],
  ['A scale-in', { cause: 'scaleIn' }],
  ['An eviction', { cause: 'eviction' }],
  ['Any other failed start', { cause: 'cleanup' }],
];

function describeHook(facts: (typeof ROWS)[number][1]): string {
  const both = { ...HOOKS['pre-delete'], ...HOOKS['pre-update'] };
  const names = Object.entries(HOOKS).flatMap(([name, spec]) => (outcomeOf(spec, facts) === 'hook' ? name : []));
  if (names.length === 0) return 'none';
  if (findStopHookType(aWorkload({ players: PLAYERS, ...both }), facts.cause) === 'preinplace') names.reverse();
  const text = names.join(', or else ');
  const isAlways = outcomeOf(both, { ...facts, pod: aGamePod(0, 'starting').build() }) === 'hook';
  return isAlways ? text : `${text}; only if somebody has played since`;
}

it("the manual's table says what each cause waits for", () => {
  const page = readFileSync(new URL('../../docs/reference/stopping-a-game.md', import.meta.url), 'utf8');
  const table = page.split('\n\n').find((block) => block.startsWith('| Cause'))!;
  const rows = table.split('\n').map((row) => row.split(/ *\| */).slice(1, -1));
  const claimed = merge(OCCUPIED, { metadata: { labels: { [STATE_LABEL]: 'claimed' } } }) as Pod;
  expect(rows.slice(2)).toEqual(
    ROWS.map(([name, facts]) => [
      expect.stringContaining(name),
      outcomeOf({}, { ...facts, pod: claimed }) === 'claim' ? 'waits' : 'no',
      describeHook(facts),
      outcomeOf({}, facts) === 'players' ? 'waits' : 'no',
    ]),
  );
});

const TWO = aCountingRun(0, 'Successful', { value: '2' });
const ONLY_RECORDS = { ...TWO, spec: { metrics: [{ ...COUNT, successCondition: undefined }] } };

it.each([
  ['has given up waiting', 'passed', TWO, 'waived'],
  ['only records the count', 'passed', ONLY_RECORDS, 'players'],
  ['was aborted while it waited, and skipped', 'skipped', aCountingRun(0, 'Terminated'), 'hook'],
  ['was skipped in its last attempt', 'skipped', withWaitEnd(aCountingRun(0, 'Terminated'), 'skip'), 'waived'],
  ['ran out of time, and was skipped', 'skipped', aCountingRun(0, 'Error'), 'players'],
] as const)('a hook that counts players and %s', (_, state, hookRun, expected) => {
  expect(outcomeOf(HOOKS['pre-delete'], { run: { kind: 'hook', state, hookRun } })).toBe(expected);
});

it('a hook runs again if its wait could not start soon after it', () => {
  const run = { kind: 'hook', state: 'passed', hookRun: ONLY_RECORDS } as const;
  expect(outcomeOf(HOOKS['pre-delete'], { run, nowMs: NOW + 120_000 })).toBe('hook');
});

it('a Pending pod keeps its hook when that has just sent its players away', () => {
  const pod = aGamePod(0, 'occupied').phase('Pending').build();
  pod.spec.containers.unshift({ name: 'unpulled' });
  const spec = { ...HOOKS['pre-delete'], players: { ...PLAYERS, protocol: 'HTTP' } };
  expect(outcomeOf(spec, { cause: 'eviction', pod, count: 0 })).toBe('hook');
});

it('a pod that lacks a container of spec.players.containers depends on all that it has', () => {
  const outcomes = ['game', 'renamed'].map((name) =>
    outcomeOf({ players: { ...PLAYERS, containers: [name] } }, { restarts: ['backup'] }),
  );
  expect(outcomes).toEqual(['none', 'players']);
});

function aShutDownPod(state: PlayerState, ageMs = 30_000): Pod {
  const annotations = { [RETIRED_BY_ANNOTATION]: 'shutdown', [PLAYERS_SINCE_ANNOTATION]: iso(NOW - ageMs) };
  const metadata = { labels: { [STATE_LABEL]: 'retired' }, annotations };
  return merge(aGamePod(0, state).build(), {
    metadata,
    status: { conditions: [{ type: 'Ready', status: 'False' }] },
  }) as Pod;
}

const anOpenHook = (hookRun: HookRun) => ({ kind: 'hook', state: 'open', hookRun }) as const;
const UNANSWERED = anOpenHook(aCountingRun(0, 'Running', { phase: 'Error' }));
const OUTLASTED = aCountingRun(0, 'Running');
OUTLASTED.status!.metricResults = [{ name: WAIT_NAME, phase: 'Running', failed: 1 }];

it.each<[string, Partial<Stop>, string]>([
  ['is silent, and so is its hook', { run: UNANSWERED }, 'notOccupied'],
  ['has only just missed a query', { pod: aShutDownPod('silent', 2_000), run: UNANSWERED }, 'hook'],
  ['had players when its hook failed', { run: anOpenHook(aCountingRun(0, 'Error', { value: '2' })) }, 'notOccupied'],
  [
    'is outdated, and has a slow hook that works',
    { cause: 'recreate', pod: aShutDownPod('empty'), run: anOpenHook(aCountingRun(0, 'Running', {}, 60_000)) },
    'hook',
  ],
  [
    'has had players since its hook',
    { count: 0, run: { kind: 'wait', state: 'open', afterHook: 'passed', hookRun: OUTLASTED } },
    'hook',
  ],
])('a game that has called Shutdown and %s', (_, facts, expected) => {
  expect(outcomeOf(HOOKS['pre-delete'], { cause: 'scaleIn', pod: aShutDownPod('silent'), ...facts })).toBe(expected);
});

const CRASHED = { waiting: { reason: 'CrashLoopBackOff' } };
const FINISHED = { terminated: { exitCode: 0 } };

it.each<[object, PlayerState, string[] | undefined, string]>([
  [CRASHED, 'starting', undefined, 'notOccupied'],
  [CRASHED, 'silent', undefined, 'players'],
  [CRASHED, 'silent', ['game'], 'stopped'],
  [FINISHED, 'occupied', undefined, 'players'],
  [FINISHED, 'silent', undefined, 'notOccupied'],
])('a game that is %j and %s beside its exporter, with the containers %j', (state, label, containers, expected) => {
  const pod = aGamePod(0, label)
    .annotated({ [HOST_PORTS_ANNOTATION]: '{"game":7000}' })
    .with(({ spec, status }) => {
      const [game] = status!.containerStatuses!;
      spec.restartPolicy = 'OnFailure';
      spec.containers.push({ name: 'exporter', ports: [{ containerPort: 9100 }] });
      status!.containerStatuses = [
        { ...game!, state },
        { ...game!, name: 'exporter' },
      ];
    })
    .build();
  expect(outcomeOf({ players: { protocol: 'HTTP', port: 9100, containers } }, { pod })).toBe(expected);
});

it.each([
  [undefined, 'claim'],
  [['game'], 'stopped'],
])(
  'an eviction of a claimed pod whose game crashes beside a sidecar, with the containers %j',
  (containers, expected) => {
    const pod = aGamePod(0, 'starting')
      .with(({ metadata, spec, status }) => {
        const [game] = status!.containerStatuses!;
        metadata.labels![STATE_LABEL] = 'claimed';
        spec.containers.push({ name: 'logs' });
        status!.containerStatuses = [
          { ...game!, state: CRASHED },
          { ...game!, name: 'logs' },
        ];
      })
      .build();
    expect(outcomeOf({ players: { ...PLAYERS, containers } }, { cause: 'eviction', pod })).toBe(expected);
  },
);
