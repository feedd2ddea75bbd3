import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../../crds/hook-phase.ts';
import {
  aMarkedPod,
  aRunOf,
  DRAINED,
  HOOKED_KINDS,
  type HookedOverrides,
  planWithHooks,
  UPDATED,
} from '../../../test/support/fixtures/hooked-pods.ts';
import { formatOrdinalMoves } from '../../../test/support/fixtures/stateful-sets.ts';

const ABORTED = { allowance: { revision: 'r1', partition: 0, paused: false } };

describe.each(HOOKED_KINDS)('a pod that awaits its post-update hook (%s)', (kind) => {
  /** `o` is an old pod and `u` an updated one. A capital letter is a pod whose post-update hook is in `phase`. */
  function planFor(letters: string, phase: HookPhase, changes: Partial<HookedOverrides> = {}) {
    const awaits = (letter: string) => letter === letter.toUpperCase();
    const pods = [...letters].map((letter, ordinal) =>
      aMarkedPod(ordinal, letter.toLowerCase() === 'o' ? 'r1' : 'r2', ...(awaits(letter) ? [UPDATED] : [])),
    );
    const hookRuns = [...letters].flatMap((letter, ordinal) =>
      awaits(letter) ? [aRunOf(ordinal, UPDATED, phase)] : [],
    );
    return planWithHooks(kind, { pods, hookRuns, ...changes, spec: { preInplaceUpdateStrategy: {}, ...changes.spec } });
  }
  const movesOf = (...args: Parameters<typeof planFor>) => formatOrdinalMoves(planFor(...args));

  it('counts against maxUnavailable until its mark is removed', () => {
    expect([movesOf('oU', 'Running'), movesOf('oU', 'Successful'), movesOf('ou', 'Successful')]).toEqual([
      '',
      'unmark 1',
      'close-gate 0',
    ]);
  });

  it('leaves the other slots free, except under OrderedReady', () => {
    expect(movesOf('oU', 'Running', { budget: { maxUnavailable: 2 } })).toBe(
      kind === 'OrderedReady' ? '' : 'close-gate 0',
    );
  });

  it.each(['Running', 'Failed'] as const)('is rolled back first if the hook is %s', (phase) => {
    expect(movesOf('oUu', phase, ABORTED)).toBe('close-gate 1');
  });

  it('is rolled back with maxUnavailable 0, in the room that the surge pod makes', () => {
    // OrderedReady has no surge, so it resolves maxUnavailable to 1 and deletes the extra pod.
    const surging = { ...ABORTED, budget: { maxUnavailable: 0, maxSurge: 1 }, spec: { replicas: 3 } };
    expect(movesOf('oUuu', 'Failed', surging)).toBe(kind === 'OrderedReady' ? '-3 close-gate 1' : 'close-gate 1');
  });

  it('is rolled back within maxUnavailable if more hooks have failed than it allows', () => {
    expect(planFor('UUU', 'Failed', ABORTED).moves.map(({ act }) => act)).toEqual(['close-gate']);
  });

  it('is drained within maxUnavailable if more hooks have failed than it allows', () => {
    const draining = { ...DRAINED, revision: 'r1' };
    const pods = [aMarkedPod(0, 'r2', UPDATED), aMarkedPod(1, 'r2', UPDATED), aMarkedPod(2, 'r2', UPDATED, draining)];
    const hookRuns = [...[0, 1, 2].map((ordinal) => aRunOf(ordinal, UPDATED, 'Failed')), aRunOf(2, DRAINED, 'Running')];
    const { moves } = planWithHooks(kind, { ...ABORTED, pods, hookRuns });
    expect(moves.filter(({ act, pod }) => act === 'mark' && pod !== 'lobby-2')).toEqual([]);
  });

  it('is not blocked by a marked pod that waits for the same slot', () => {
    const pods = [aMarkedPod(0, 'r2', UPDATED), aMarkedPod(1, 'r2', { ...DRAINED, revision: 'r1' })];
    const hookRuns = [aRunOf(0, UPDATED, 'Failed'), aRunOf(1, DRAINED, 'Successful')];
    expect(formatOrdinalMoves(planWithHooks(kind, { ...ABORTED, pods, hookRuns }))).toBe(
      kind === 'OrderedReady' ? 'mark 0 unmark 1' : 'mark 0',
    );
  });

  it('is reported if its failure at the stable revision holds up a rollback', () => {
    expect(planFor('uO', 'Failed', ABORTED)).toMatchObject({
      moves: [],
      blockers: [{ reason: 'PostInplaceHookFailed', pod: 'lobby-1' }],
    });
  });

  it('does not stop a scale-in, and goes first in a GameDeployment', () => {
    expect(movesOf('uUu', 'Failed', { spec: { replicas: 2 } })).toBe(kind === 'GameDeployment' ? '-1' : '-2');
  });
});
