import { assert, expect, it, vi } from 'vitest';
import { buildRemovalRun } from '../../core/admission/removal-run.ts';
import type { LastCheck } from '../../core/game-stop/types.ts';
import { playerStateOf } from '../../core/pods/player-state.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aGamePod, PLAYERS, WAITING } from '../../test/support/fixtures/game-pods.ts';
import { anAttempt, moveTargetOf, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { runMoves } from './moves.ts';

/** The store has missed the start of the game. */
async function deleteWith(check: LastCheck, players?: number) {
  const fixture = new PodActivityFixture({ players: PLAYERS });
  const running = aGamePod(0, 'starting', WAITING).build();
  fixture.adopt({ ...running, status: { phase: 'Pending' } });
  fixture.cluster.isWatchPaused = true;
  const pod = fixture.adopt(running);
  const record = vi.fn();
  const queryPlayers = async () => (players === undefined ? { problem: 'no reply' } : { players });
  const move = { act: 'delete', ...moveTargetOf(pod), spends: true, permit: check } as Move;
  await runMoves({ ...fixture.ports, queryPlayers, recorder: { record } }, fixture.moveRequest([move]), anAttempt());
  const after = fixture.cluster.pod(move.pod);
  return { state: after && isActive(after) ? playerStateOf(after) : 'deleted', events: record.mock.calls.flat() };
}

it.each([
  ['empty', 0, 'deleted'],
  ['empty', undefined, 'starting'],
  ['empty', 1, 'occupied'],
  ['notOccupied', undefined, 'deleted'],
  ['notOccupied', 1, 'occupied'],
  ['stopped', undefined, 'deleted'],
  ['waived', 0, 'deleted'],
  ['silent', undefined, 'deleted'],
  ['silent', 0, 'empty'],
  ['unanswered', undefined, 'deleted'],
  ['unanswered', 0, 'empty'],
  ['silent', 1, 'occupied'],
] as const)('with the permit %s and the answer %s, the pod is %s', async (check, players, state) => {
  const isUncounted = state === 'deleted' && players === undefined && check !== 'stopped';
  const events = isUncounted ? [{ reason: check === 'silent' ? 'PlayersCutOff' : 'StoppedWithoutCount' }] : [];
  expect(await deleteWith(check, players)).toMatchObject({ state, events });
});

it('a waived stop says how many players it cuts off', async () => {
  const { state, events } = await deleteWith('waived', 3);
  expect([state, events]).toMatchObject(['deleted', [{ reason: 'PlayersCutOff' }]]);
  expect(JSON.stringify(events)).toContain('cuts off 3 players');
});

it.each([
  ['has begun its next step', 20_000, 1],
  ['is still between two steps', 0, 0],
])("a stop asks whether a removal's hook %s, which the cache may not show", async (_, erredAgoMs, podsLeft) => {
  const fixture = new PodActivityFixture();
  const pod = fixture.adopt(aGamePod(0, 'empty').build());
  const metrics = [{ name: 'save', provider: { web: { url: 'http://game' } } }];
  const built = buildRemovalRun(pod, { templateName: 'save' }, {
    metadata: { name: 'save' },
    spec: { metrics },
  } as never);
  assert('hookRun' in built);
  const putRun = (erredAtMs: number) => {
    const measurements = [{ phase: 'Error', finishedAt: iso(erredAtMs) }];
    const metricResults = [{ name: 'save', phase: 'Running', consecutiveError: 1, measurements }];
    fixture.cluster.put('hookruns', { ...built.hookRun, status: { phase: 'Running', metricResults } } as never);
  };
  putRun(NOW);
  fixture.cluster.isWatchPaused = true;
  putRun(NOW - erredAgoMs);
  await runMoves(
    fixture.ports,
    fixture.moveRequest([{ act: 'delete', ...moveTargetOf(pod), spends: true }]),
    anAttempt(),
  );
  expect(fixture.cluster.all<Pod>('pods').filter(isActive)).toHaveLength(podsLeft);
});
