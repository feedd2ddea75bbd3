import { describe, expect, it } from 'vitest';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { anIndexedPod, planWithIndexes, rangeOf } from '../../../../test/support/fixtures/indexes.ts';
import { filterMoves, type plan } from '../../../../test/support/fixtures/plans.ts';
import { iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import { MOVE_ANNOTATION } from '../../../well-known-keys.ts';

const drain = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
const BUDGET = { maxUnavailable: 1 };
const SURGE = { maxUnavailable: 0, maxSurge: 1 };

/** A pod created `seconds` ago. */
const aged = (index: number, seconds: number, name: string) =>
  anIndexedPod(index, 'r2', `lobby-${name}`).with(({ metadata }) => {
    metadata.creationTimestamp = iso(NOW - seconds * 1_000);
  });
const zero = aged(0, 500, 'zero').build();
const older = aged(1, 400, 'older').build();
const younger = aged(1, 300, 'younger').build();
const two = aged(2, 10, 'two').build();

const planFor = (pods: Pod[], updateStrategy: object = BUDGET, overrides: Parameters<typeof planWithIndexes>[1] = {}) =>
  planWithIndexes(rangeOf(0, 3), { ...overrides, pods, spec: { replicas: 3, updateStrategy, ...overrides.spec } });
const movesOf = ({ moves }: ReturnType<typeof plan>) =>
  moves.map((move) => (move.act === 'create' ? `create #${move.index}` : `${move.act} ${move.pod.slice(6)}`));

describe('duplicate indexes after a late create', () => {
  it('replaces the younger pod within the budget, using a free index', () => {
    const result = planFor([zero, older, younger]);
    const reason = 'it shares its index with pod lobby-older, so it is replaced';
    expect(result.moves).toMatchObject([{ act: 'delete', pod: 'lobby-younger', spends: true, reason }]);
    expect(result.reached).toBe(false);
    expect(movesOf(planFor([zero, older]))).toEqual(['create #2']);
  });

  it('keeps the oldest of three pods, regardless of input order', () => {
    const third = aged(1, 200, 'third').build();
    for (const pods of [
      [zero, older, younger, third],
      [third, younger, zero, older],
    ]) {
      const result = planFor(pods, { maxUnavailable: 2 });
      expect(movesOf(result).sort()).toEqual(['delete third', 'delete younger']);
      for (const { reason } of result.moves) expect(reason).toContain('with pod lobby-older,');
    }
  });

  it('waits if the budget is exhausted', () => {
    const unready = aged(2, 200, 'unready').notReady().build();
    expect(movesOf(planFor([zero, older, younger, unready], BUDGET, { spec: { replicas: 4 } }))).toEqual([]);
  });

  it('creates a surge pod first if maxUnavailable is 0', () => {
    expect(movesOf(planFor([zero, older, younger], SURGE))).toEqual(['create #2']);
    expect(movesOf(planFor([zero, older, younger, two], SURGE))).toEqual(['delete younger']);
    expect(planFor([zero, older, two], SURGE)).toMatchObject({ moves: [], reached: true });
  });

  it('deletes the pod that is not serving, regardless of age and budget', () => {
    const idle = aged(1, 400, 'idle').notReady().build();
    expect(movesOf(planFor([zero, idle, younger], SURGE))).toEqual(['delete idle', 'create #2']);
  });

  it('treats a pod on an unreachable node as serving and deletes the younger pod within the budget', () => {
    const lost = aged(1, 400, 'lost').node('node-9').notReady().build();
    expect(movesOf(planFor([zero, lost, younger]))).toEqual([]);
    expect(movesOf(planFor([zero, lost, younger], { maxUnavailable: 2 }))).toEqual(['delete younger']);
  });

  it('runs the pre-delete hook and keeps the choice if the other pod stops serving', () => {
    const spec = { preDeleteUpdateStrategy: { hook: { templateName: 'drain' } } };
    const withHook = { spec, hookTemplates: { drain } };
    const [mark] = filterMoves(planFor([zero, older, younger], BUDGET, withHook), 'mark');
    expect(mark).toMatchObject({ pod: 'lobby-younger', mark: { kind: 'scale-in' } });
    const marked = aged(1, 300, 'younger').annotated({
      [MOVE_ANNOTATION]: JSON.stringify('mark' in mark! && mark.mark),
    });
    const idle = aged(1, 400, 'older').notReady();
    const then = planFor([zero, idle.build(), marked.build()], BUDGET, withHook);
    expect(then.moves.filter(({ act, pod }) => act === 'unmark' || pod === 'lobby-older')).toEqual([]);
  });

  it.each([
    ['while paused', { allowance: { revision: 'r2', partition: 0, paused: true } }],
    ['under OnDelete', { spec: { updateStrategy: { type: 'OnDelete' as const, ...BUDGET } } }],
    ['during a rollout', { updateRevision: 'r3', allowance: { revision: 'r3', partition: 2, paused: false } }],
  ])('also replaces the duplicate %s', (_when, overrides) => {
    expect(movesOf(planFor([zero, older, younger], BUDGET, overrides))).toEqual(['delete younger']);
  });

  it('deletes the duplicate first on scale-in', () => {
    const result = planFor([zero, older, younger, two]);
    expect(movesOf(result)).toEqual(['delete younger']);
  });

  it('keeps the duplicate if the other pod is terminating or in podsToDelete', () => {
    const terminating = aged(1, 400, 'older').with(({ metadata }) => {
      metadata.deletionTimestamp = iso(NOW);
    });
    expect(movesOf(planFor([zero, terminating.build(), younger, two]))).toEqual([]);
    const named = { spec: { scaleStrategy: { podsToDelete: ['lobby-older'] } } };
    expect(movesOf(planFor([zero, older, younger], { maxUnavailable: 3 }, named))).toEqual(['delete older']);
  });
});
