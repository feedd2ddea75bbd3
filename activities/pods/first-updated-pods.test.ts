import { expect, it } from 'vitest';
import type { Mark } from '../../core/pods/marks.ts';
import type { PlayerState } from '../../core/pods/player-state.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import { PLAYERS_SINCE_ANNOTATION } from '../../crds/api.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { anAttempt, moveTargetOf, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { runMoves } from './moves.ts';

const UPDATED_AT = NOW - 20_000;
const SCALE_IN: Mark = { kind: 'scale-in', attempt: '90', hookRun: 'run' };

interface Canary {
  /** Its label when the move is sent, which can be newer than the plan. */
  state: PlayerState;
  sinceMs?: number;
  mark?: Mark;
  answers?: boolean;
}

/** Sends a move that replaces an empty old server. */
async function isNextServerUpdated({ state, sinceMs = NOW, mark, answers = false }: Canary): Promise<boolean> {
  const fixture = new PodActivityFixture({ players: PLAYERS });
  const canary = aGamePod(0, state, mark, 'r2')
    .annotated({ [PLAYERS_SINCE_ANNOTATION]: iso(sinceMs) })
    .with(({ metadata, spec }) => {
      metadata.creationTimestamp = iso(UPDATED_AT);
      spec.containers[0]!.ports = [{ name: 'game', containerPort: 8304 }];
    });
  fixture.adopt(canary.build());
  const next = fixture.adopt(aGamePod(1, 'empty').build());
  const queryPlayers = async ({ port }: { port: number }) =>
    port === 8304 && !answers ? { problem: 'no reply' } : { players: 0 };
  const move = { act: 'delete', ...moveTargetOf(next), cause: 'update', spends: true, permit: 'empty' } as Move;
  const { done } = await runMoves({ ...fixture.ports, queryPlayers }, fixture.moveRequest([move]), anAttempt());
  return done === 1;
}

it.each<[string, Canary]>([
  ['is still labeled empty', { state: 'empty' }],
  ['was labeled silent after the plan', { state: 'silent' }],
])('no further server is updated beside a frozen canary that %s', async (_, canary) => {
  expect(await isNextServerUpdated(canary)).toBe(false);
});

it.each<[string, Canary]>([
  ['answers', { state: 'empty', answers: true }],
  ['answers again', { state: 'silent', answers: true }],
  ['is starting', { state: 'starting' }],
  ['was silent before its update', { state: 'silent', sinceMs: UPDATED_AT - 1_000 }],
  ['may have been stopped by the hook of a scale-in', { state: 'silent', mark: SCALE_IN }],
])('a planned update goes on beside an updated server that %s', async (_, canary) => {
  expect(await isNextServerUpdated(canary)).toBe(true);
});
