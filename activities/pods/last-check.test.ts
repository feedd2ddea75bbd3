import { expect, it } from 'vitest';
import type { Move } from '../../core/workload/plan/types.ts';
import { anAttempt, moveTargetOf, PodActivityFixture } from '../../test/support/fixtures/pod-activities.ts';
import { aPod } from '../../test/support/fixtures/pods.ts';
import { runMoves } from './moves.ts';

it.each([
  ['deletes a pod whose game has not started', false, 1],
  ['keeps a silent server whose start the store has missed', true, 0],
])('%s', async (_title, hasStarted, done) => {
  const fixture = new PodActivityFixture();
  const running = aPod('r1', 'lobby-a').build();
  const pending = fixture.adopt({ ...running, status: { phase: 'Pending' } });
  fixture.cluster.isWatchPaused = true;
  const pod = hasStarted ? fixture.adopt(running) : pending;
  const move: Move = { act: 'delete', ...moveTargetOf(pod), spends: true, mustBeEmpty: true };
  expect(await runMoves(fixture.ports, fixture.moveRequest([move]), anAttempt())).toMatchObject({ done });
});
