import { describe, expect, it } from 'vitest';
import { CLAIM_LABEL, PLAYERS_CLAIM, PLAYERS_SINCE_ANNOTATION, STATE_LABEL } from '../../../crds/api.ts';
import { aCountingRun, aGamePod, PLAYERS, UPDATE, WAITING } from '../../../test/support/fixtures/game-pods.ts';
import { HOOKED_KINDS, type HookedOverrides, planWithHooks } from '../../../test/support/fixtures/hooked-pods.ts';
import { iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { formatOrdinalMoves } from '../../../test/support/fixtures/stateful-sets.ts';

type Builder = ReturnType<typeof aGamePod>;

function planOf(
  kind: (typeof HOOKED_KINDS)[number],
  pods: Builder[],
  changes = {},
  observed: Partial<HookedOverrides> = {},
) {
  const spec = { players: PLAYERS, preInplaceUpdateStrategy: {}, postInplaceUpdateStrategy: {}, ...changes };
  return planWithHooks(kind, {
    pods: pods.map((pod) => pod.build()),
    spec,
    budget: { maxUnavailable: 1, maxSurge: 0 },
    ...observed,
  });
}
const movesOf = (...args: Parameters<typeof planOf>) => formatOrdinalMoves(planOf(...args));
const updated = (ordinal: number, state: Parameters<typeof aGamePod>[1] = 'empty') =>
  aGamePod(ordinal, state, undefined, 'r2');

describe.each(HOOKED_KINDS)('%s', (kind) => {
  it('updates the empty server first', () => {
    expect(movesOf(kind, [aGamePod(0, 'occupied'), aGamePod(1, 'empty'), aGamePod(2, 'occupied')])).toBe(
      'close-gate 1',
    );
  });

  it('waits for an occupied server with a HookRun, which holds up no server that empties', () => {
    expect(planOf(kind, [aGamePod(0, 'occupied'), aGamePod(1, 'occupied')]).moves).toMatchObject([
      { act: 'mark', template: 'holdfast-players', mark: { onlyWaits: true } },
    ]);
    const observed = { hookRuns: [aCountingRun(1, 'Running')] };
    expect(planOf(kind, [aGamePod(0, 'occupied'), aGamePod(1, 'occupied', WAITING)], {}, observed)).toMatchObject({
      moves: [],
      blockers: [
        {
          reason: 'GateWaiting',
          message: 'Pod lobby-1 has players, and waits for them to leave.',
          waitsForPlayers: true,
        },
      ],
    });
    expect(movesOf(kind, [aGamePod(0, 'empty'), aGamePod(1, 'occupied', WAITING)], {}, observed)).toMatch(
      /^close-gate 0/,
    );
  });

  it("holds up no empty server with a user's hook either, and drains no more than the budget", () => {
    const spec = { preInplaceUpdateStrategy: { hook: { templateName: 'leave' } } };
    const draining = aGamePod(1, 'occupied', { ...UPDATE, gate: 'preinplace', untilEmpty: true });
    const observed = { hookRuns: [aCountingRun(1, 'Running')] };
    expect(movesOf(kind, [aGamePod(0, 'empty'), draining], spec, observed)).toMatch(/^mark 0/);
    expect(movesOf(kind, [aGamePod(0, 'occupied'), draining], spec, observed)).toBe('');
  });

  it('updates empty servers beside a silent one, which takes no slot of the budget', () => {
    const observed = { hookRuns: [aCountingRun(1, 'Running')], budget: { maxUnavailable: 1, maxSurge: 0 } };
    expect(movesOf(kind, [aGamePod(0, 'empty'), aGamePod(1, 'silent', WAITING)], {}, observed)).toMatch(
      /^close-gate 0/,
    );
  });

  it('scales in the empty server first', () => {
    const pods = [updated(0, 'occupied'), updated(1), updated(2, 'occupied')];
    expect(movesOf(kind, pods, { replicas: 1 })).toMatch(/^-1/);
  });

  it.each(['silent', 'starting'] as const)('keeps a running server that is %s, and reports it', (state) => {
    const hookRuns = [aCountingRun(0, 'Running', { phase: 'Error' }, 3_600_000)];
    expect(planOf(kind, [aGamePod(0, state, WAITING)], {}, { hookRuns })).toMatchObject({
      moves: [],
      trouble: { reason: 'ServerSilent' },
    });
  });
});

it('a scale-in during an update takes an empty updated server, and not the occupied old one', () => {
  const pods = [aGamePod(0, 'occupied', WAITING), updated(1), updated(2, 'occupied')];
  expect(movesOf('GameDeployment', pods, { replicas: 2 }, { hookRuns: [aCountingRun(0, 'Running')] })).toBe('-1');
});

it('a canary step turns to a server that has emptied', () => {
  const observed = {
    hookRuns: [aCountingRun(0, 'Running')],
    allowance: { revision: 'r2', partition: 1, paused: false },
  };
  expect(movesOf('GameDeployment', [aGamePod(0, 'occupied', WAITING), aGamePod(1, 'empty')], {}, observed)).toBe(
    'close-gate 1 unmark 0',
  );
});

it('at most ten occupied servers wait at a time', () => {
  const pods = Array.from({ length: 40 }, (_, ordinal) => aGamePod(ordinal, 'occupied'));
  expect(planOf('GameDeployment', pods, {}, { budget: { maxUnavailable: 30, maxSurge: 0 } }).moves).toHaveLength(10);
});

it('a fleet replaces an unready server without a hook only if it is known to be empty', () => {
  const deletes = (['empty', 'occupied', 'silent'] as const).map((state) =>
    movesOf('GameDeployment', [updated(0, state).notReady(900_000), updated(1)], { fleet: { maxPods: 2 } }),
  );
  expect(deletes).toEqual(['-0', '', '']);
});

it('counts a pod as available once its game has answered for minReadySeconds', () => {
  const young = updated(1).annotated({ [PLAYERS_SINCE_ANNOTATION]: iso(NOW - 4_000) });
  expect(planOf('GameDeployment', [updated(0, 'starting'), young, updated(2)], { minReadySeconds: 10 })).toMatchObject({
    counts: { ready: 2, available: 1 },
    reached: false,
    lookAgainAtMs: NOW + 6_000,
  });
});

it("a player on a fleet's new server does not shorten minReadySeconds", () => {
  const planAfter = (ms: number) => {
    const pod = updated(0, 'occupied')
      .readyFor(ms)
      .with(({ metadata }) =>
        Object.assign(metadata.labels!, { [STATE_LABEL]: 'claimed', [CLAIM_LABEL]: PLAYERS_CLAIM }),
      );
    return planOf('GameDeployment', [pod], { fleet: { maxPods: 1 }, minReadySeconds: 60 });
  };
  expect([planAfter(2_000), planAfter(60_000)]).toMatchObject([
    { reached: false, lookAgainAtMs: NOW + 58_000 },
    { reached: true },
  ]);
});
