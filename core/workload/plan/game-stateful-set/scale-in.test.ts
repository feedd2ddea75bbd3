import { describe, expect, it } from 'vitest';
import type { GameStatefulSetSpec } from '../../../../crds/game-stateful-set.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { iso, NOW } from '../../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulPods,
  statefulSetPlan,
  terminating,
  updating,
} from '../../../../test/support/fixtures/stateful-sets.ts';
import { MOVE_ANNOTATION } from '../../../well-known-keys.ts';

const STABLE = { updateRevision: 'r2', stableRevision: 'r2' };

describe('scale-in', () => {
  const pods = [...statefulPods('uuu'), terminating(aStatefulPod(3, 'r2').build())];

  it('OrderedReady waits for a terminating pod and Parallel does not', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { replicas: 1 }, pods }))).toBe('');
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { replicas: 1, ...PARALLEL }, pods }))).toBe('-2 -1');
  });

  it('OrderedReady deletes one pod at a time, highest ordinal first', () => {
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { replicas: 1 }, pods: statefulPods('uuu') }))).toBe(
      '-2',
    );
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: { replicas: 1 }, pods: statefulPods('uuU') }))).toBe(
      '-2',
    );
  });

  describe('from five to three replicas under OrderedReady', () => {
    const [zero, one, two, three, four] = statefulPods('uuuuu') as [Pod, Pod, Pod, Pod, Pod];
    const starting = (ordinal: number, ageMs: number) => {
      const pod = aStatefulPod(ordinal, 'r2').phase('Pending').notReady(ageMs).build();
      pod.metadata.creationTimestamp = iso(NOW - ageMs);
      return pod;
    };
    const flapping = (ordinal: number, unreadyMs: number) => aStatefulPod(ordinal, 'r2').notReady(unreadyMs).build();
    const lost = aStatefulPod(1, 'r2').node('node-2').notReady().build();
    const planFor = (pods: Pod[], maxUnavailable = 2) =>
      statefulSetPlan({
        ...{ ...STABLE, pods, nodes: { 'node-1': { ready: true }, 'node-2': { ready: false } } },
        spec: { replicas: 3, ...updating({ maxUnavailable }) },
      });

    it.each<[title: string, pods: Pod[], moves: string]>([
      ['deletes the highest pod if the lower pods are in service', [zero, one, two, three, four], '-4'],
      ['waits for a lower pod that is starting', [zero, starting(1, 4_000), two, three, four], ''],
      ['stops waiting for a starting pod after 10 s', [zero, starting(1, 10_000), two, three, four], '-4'],
      ['waits for a lower pod that is not ready', [zero, flapping(1, 4_000), two, three, four], ''],
      ['stops waiting for an unready pod after 10 s', [zero, flapping(1, 10_000), two, three, four], '-4'],
      ['waits for a lower pod on an unreachable node', [zero, lost, two, three, four], ''],
      ['waits for a lower pod that is terminating', [zero, terminating(one), two, three, four], ''],
      [
        'stops waiting for a terminating pod after its grace period',
        [zero, terminating(one, NOW), two, three, four],
        '-4 ',
      ],
      [
        'does not wait for a lower surplus pod that is not ready',
        [zero, one, two, flapping(3, 60_000), starting(4, 0)],
        '-4',
      ],
      ['deletes a stuck surplus pod', [zero, one, two, three, starting(4, 60_000)], '-4'],
      [
        'waits for a terminating surplus pod even after its grace period',
        [zero, one, two, three, terminating(four, NOW - 60_000)],
        '',
      ],
    ])('%s', (_title, pods, moves) => {
      expect(formatOrdinalMoves(planFor(pods))).toBe(moves.trim());
    });

    it('respects the budget if lower pods are stuck', () => {
      const pods = [zero, flapping(1, 60_000), flapping(2, 60_000), three];
      expect(formatOrdinalMoves(planFor(pods, 1))).toBe('');
      expect(formatOrdinalMoves(planFor(pods, 2))).toBe('-3');
    });

    it('plans again when the wait for a pod times out', () => {
      expect(planFor([zero, flapping(1, 4_000), two, three, four]).lookAgainAtMs).toBe(NOW + 6_000);
      expect(planFor([zero, starting(1, 4_000), two, three, four]).lookAgainAtMs).toBe(NOW + 6_000);
      expect(planFor([zero, terminating(one), two, three, four]).lookAgainAtMs).toBe(NOW + 30_000);
    });
  });

  describe('a missing ordinal', () => {
    const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
    const marked = (kind: string) => {
      const mark = JSON.stringify({ kind, revision: 'r2', attempt: '9', hookRun: 'run' });
      return aStatefulPod(4, 'r1')
        .annotated({ [MOVE_ANNOTATION]: mark })
        .build();
    };
    const [, , , three, four] = statefulPods('uuuuu') as [Pod, Pod, Pod, Pod, Pod];
    const all: Partial<GameStatefulSetSpec> = { replicas: 3, ...PARALLEL };

    it.each<[why: string, spec: Partial<GameStatefulSetSpec>, pods: Pod[], moves: string]>([
      [
        'is created while a surplus pod waits for its hook',
        { ...all, preDeleteUpdateStrategy },
        [...statefulPods('-uu'), marked('scale-in')],
        '+0@r2',
      ],
      [
        'is created while a surplus pod has an update mark',
        { ...all, preDeleteUpdateStrategy },
        [...statefulPods('-uu'), marked('update')],
        '+0@r2',
      ],
      [
        'is created while a missing HookTemplate blocks scale-in',
        { ...all, preDeleteUpdateStrategy },
        statefulPods('-uuuu'),
        '+0@r2',
      ],
      ['is created while the budget blocks scale-in', all, statefulPods('U-uu'), '+1@r2'],
      [
        'is created while ordered scale-in waits for a terminating pod',
        { replicas: 3 },
        [...statefulPods('-uu'), three, terminating(four)],
        '+0@r2',
      ],
      [
        'is created while the next pod of an ordered scale-in cannot be deleted',
        { replicas: 3 },
        statefulPods('-u-Uu'),
        '+0@r2',
      ],
      ['waits for surplus pods that this plan deletes', all, statefulPods('-uuuu'), '-4 -3'],
    ])('%s', (_why, spec, pods, moves) => {
      expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec, pods }))).toBe(moves);
    });

    it('is created while the API server rejects the deletes', () => {
      const unresolved = [3, 4].map((ordinal) => ({
        ...{
          act: 'delete' as const,
          outcome: 'refused' as const,
          pod: `lobby-${ordinal}`,
          uid: `uid-lobby-${ordinal}`,
        },
        resourceVersion: '100',
      }));
      expect(
        formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec: all, pods: statefulPods('-uuuu'), unresolved })),
      ).toBe('-4 -3 +0@r2');
    });
  });

  it('deletes a serving surplus pod only if the budget allows', () => {
    const spec = { replicas: 2, ...PARALLEL, ...updating({ maxUnavailable: 1 }) };
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec, pods: statefulPods('UUu') }))).toBe('');
    expect(formatOrdinalMoves(statefulSetPlan({ ...STABLE, spec, pods: statefulPods('uUu') }))).toBe('-2');
  });

  it('unmarks a pod that is no longer surplus', () => {
    const mark = JSON.stringify({ kind: 'scale-in', attempt: '9', hookRun: 'run' });
    const marked = aStatefulPod(1, 'r2').annotated({ 'holdfast.dev/move': mark }).build();
    expect(
      formatOrdinalMoves(
        statefulSetPlan({ ...STABLE, spec: { replicas: 2 }, pods: [aStatefulPod(0, 'r2').build(), marked] }),
      ),
    ).toBe('unmark 1');
  });
});
