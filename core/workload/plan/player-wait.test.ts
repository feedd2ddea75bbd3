import { describe, expect, it } from 'vitest';
import { aCountingRun, aGamePod, PLAYERS, UPDATE, WAITING } from '../../../test/support/fixtures/game-pods.ts';
import { HOOKED_KINDS, type HookedOverrides, planWithHooks } from '../../../test/support/fixtures/hooked-pods.ts';
import type { PlayerState } from '../../pods/player-state.ts';
import { RELEASE_LABEL } from '../../well-known-keys.ts';

type Builder = ReturnType<typeof aGamePod>;

const UNADMITTED = { allowance: { revision: 'r2', partition: '100%', paused: true } };
const WITHDRAWN = { allowance: { revision: 'r2', partition: 0, paused: true } };
const waiting = (state: PlayerState = 'occupied') => aGamePod(0, state, WAITING);
const updated = (state: PlayerState = 'empty', ordinal = 1) => aGamePod(ordinal, state, undefined, 'r2');

describe.each(HOOKED_KINDS)('a member of a Release, as %s', (kind) => {
  const waits = (pods: Builder[], { spec, ...observed }: Partial<HookedOverrides> = {}) =>
    planWithHooks(kind, {
      pods: pods.map((pod) => pod.build()),
      spec: { preInplaceUpdateStrategy: {}, ...{ players: PLAYERS }, ...spec },
      budget: { maxUnavailable: 1, maxSurge: 0 },
      labels: { [RELEASE_LABEL]: 'shards' },
      hookRuns: [aCountingRun(0, 'Running')],
      ...observed,
    }).counts.waitsForPlayers === true;

  it('would wait after its admission only if no server is empty', () => {
    expect(waits([aGamePod(0, 'occupied'), aGamePod(1, 'occupied')], UNADMITTED)).toBe(true);
    expect(waits([aGamePod(0, 'occupied'), aGamePod(1, 'empty')], UNADMITTED)).toBe(false);
  });

  describe.each([
    ['admitted', {}],
    ['withdrawn', WITHDRAWN],
  ])('once %s', (_, allowance) => {
    it('waits until the next server is empty, or its wait has ended', () => {
      expect(waits([waiting(), updated()], allowance)).toBe(true);
      expect(waits([waiting('empty'), updated()], allowance)).toBe(false);
      expect(waits([waiting(), aGamePod(1, 'empty')], allowance)).toBe(false);
      expect(waits([waiting(), updated()], { ...allowance, hookRuns: [aCountingRun(0, 'Successful')] })).toBe(false);
    });

    it('waits on an occupied server that is not ready', () => {
      expect(waits([waiting().notReady(900_000), updated()], allowance)).toBe(true);
    });

    it('is busy while an updated pod is not available, or a pod is missing', () => {
      expect(waits([waiting(), updated('starting')], allowance)).toBe(false);
      expect(waits([waiting(), updated('silent')], allowance)).toBe(false);
      expect(waits([waiting()], { ...allowance, spec: { replicas: 2 } })).toBe(false);
    });

    it("is busy while the user's hook runs", () => {
      const pod = aGamePod(0, 'occupied', { ...UPDATE, gate: 'preinplace', untilEmpty: true });
      const spec = { preInplaceUpdateStrategy: { hook: { templateName: 'leave' } } };
      expect(waits([pod], { ...allowance, spec })).toBe(false);
    });

    // Otherwise it would be admitted again, create the pod again, and so on.
    it('waits with a surge pod, which a withdrawal removes', () => {
      const surge = { ...allowance, spec: { replicas: 1 }, budget: { maxUnavailable: 0, maxSurge: 1 } };
      expect(waits([waiting(), updated()], surge)).toBe(true);
    });
  });
});
