import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import { exited } from '../../../test/support/fixtures/stopping-worlds.ts';
import { controllerReferenceTo } from '../../util/ownership.ts';
import { IN_PLACE_STATE_ANNOTATION } from '../../well-known-keys.ts';
import { newWorkloadState } from '../state.ts';
import { resetBackoffs, withMovesInFlight } from '../state-updates.ts';

type Changes = Parameters<typeof plan>[0];

const aWorld = (revision: string, name: string) =>
  aPod(revision, name).with(({ spec }) => {
    spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'worlds' } }];
    Object.assign(spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
  });

const planWith = (first: Pod, changes: Changes = {}) =>
  plan({
    spec: { replicas: 2, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1 } },
    pods: [first, aWorld('r1', 'lobby-b').build()],
    ...changes,
  });

describe('after an update in place', () => {
  const updated = (exitCode: number): Pod =>
    aWorld('r2', 'lobby-a')
      .annotated({
        [IN_PLACE_STATE_ANNOTATION]: JSON.stringify({
          revision: 'r2',
          updateTimestamp: iso(NOW - 900_000),
          lastContainerStatuses: { game: { containerID: 'old', imageID: 'old', specImage: 'game:r1' } },
        }),
      })
      .with(({ status }) => {
        const terminated = { exitCode, containerID: 'old', finishedAt: iso(NOW - 870_000) };
        status!.containerStatuses![0]!.lastState = { terminated };
      })
      .build();
  const NEXT = [{ pod: 'lobby-b' }];

  it('the next server goes if the first has saved', () => {
    expect(planWith(updated(0)).moves).toMatchObject(NEXT);
  });

  it('a kill halts the rollout, with the pod, the cause and the way on', () => {
    const { moves, blockers, reached } = planWith(updated(137));
    expect([moves, reached]).toEqual([[], false]);
    expect(blockers[0]).toMatchObject({
      reason: 'KilledAfterGracePeriod',
      message: expect.stringMatching(/lobby-a was killed .*terminationGracePeriodSeconds.*skip/),
    });
  });

  it('so does a failed save, with its exit code', () => {
    expect(planWith(updated(1))).toMatchObject({
      moves: [],
      blockers: [{ reason: 'SaveFailed', message: expect.stringMatching(/lobby-a exited with code 1 .*skip/) }],
    });
  });

  it('the halt outlasts the evidence on the pod', () => {
    const { startFailures } = planWith(updated(137));
    expect(planWith(updated(0), { startFailures }).moves).toEqual([]);
  });

  it.each<[string, Changes['gates'], object[]]>([
    ['a skip', { skippedAtMs: NOW }, NEXT],
    ['a skip of that pod', { pods: { 'lobby-a': { skippedAtMs: NOW } } }, NEXT],
    ['an earlier skip', { skippedAtMs: NOW - 880_000 }, []],
    ['a retry', { retriedAtMs: NOW }, []],
  ])('%s', (_, gates, moves) => {
    expect(planWith(updated(137), { gates }).moves).toMatchObject(moves);
  });

  it('an abort goes ahead', () => {
    const allowance = { revision: 'r1', partition: 0, paused: false };
    expect(planWith(updated(137), { allowance }).moves).toMatchObject([{ pod: 'lobby-a' }]);
  });

  it('the kill of the last server holds nothing', () => {
    const result = plan({ spec: { replicas: 1 }, pods: [updated(137)] });
    expect(result).toMatchObject({ reached: true, blockers: [] });
  });
});

describe('while a deleted server stops', () => {
  const stopping = aWorld('r1', 'lobby-a')
    .with(({ metadata }) =>
      Object.assign(metadata, { deletionTimestamp: iso(NOW + 60_000), deletionGracePeriodSeconds: 600 }),
    )
    .node('lonely')
    .build();
  const others = [aWorld('r2', 'lobby-c').build(), aWorld('r1', 'lobby-b').build()];
  const planOn = (node: { ready: boolean } | undefined) =>
    planWith(stopping, {
      pods: [stopping, ...others],
      nodes: { 'node-1': { ready: true }, ...(node && { lonely: node }) },
    });

  it('the next one waits, and the plan looks again just before the period ends', () => {
    expect(planOn({ ready: true })).toMatchObject({
      moves: [],
      blockers: [{ reason: 'PodTerminating', pod: 'lobby-a' }],
      lookAgainAtMs: NOW + 59_000,
    });
  });

  it('the wait names a game that may ignore SIGTERM', () => {
    expect(planOn({ ready: true }).blockers[0]!.message).toMatch(/container game ignores SIGTERM.*"exec"/);
  });

  describe('a pod that has ended and gone between two plans', () => {
    const planAfter = (exitCode: number, rollout: string, changes: Changes = {}) => {
      const pod = structuredClone(stopping);
      pod.metadata.ownerReferences = [controllerReferenceTo(aWorkload())];
      exited(exitCode, 0)(pod);
      return planWith(stopping, { pods: others, listEndedPods: () => [{ pod, rollout }], ...changes });
    };
    const FAILED = [{ reason: 'SaveFailed', pod: 'lobby-a' }];

    it('halts the rollout in which it has failed, and no later one', () => {
      expect([planAfter(1, 'r2').blockers, planAfter(1, 'r1').blockers]).toMatchObject([FAILED, []]);
    });

    it('halts the rollout that has stopped it, even if the status lagged', () => {
      expect(planAfter(1, 'r1', { startFailures: planOn({ ready: true }).startFailures }).blockers).toMatchObject(
        FAILED,
      );
    });

    it('halts nothing if it has saved, although a sidecar has used up the period', () => {
      const { startFailures } = planOn({ ready: true });
      expect(planAfter(0, 'r2', { startFailures, nowMs: NOW + 61_000 }).blockers).toEqual([]);
    });
  });

  it.each([{ ready: false }, undefined])('a lost node holds nothing (%j)', (node) => {
    expect(planOn(node).moves).toMatchObject([{ pod: 'lobby-b' }]);
  });

  it.each([
    [30_000, []],
    [61_000, [{ reason: 'KilledAfterGracePeriod', message: expect.stringContaining('not seen') }]],
  ])('a pod that is found gone after %i ms', (afterMs, blockers) => {
    const { startFailures } = planOn({ ready: true });
    expect(planWith(stopping, { pods: others, startFailures, nowMs: NOW + afterMs }).blockers).toMatchObject(blockers);
  });
});

describe('if the controller goes down right after it has planned a delete', () => {
  const spec = { replicas: 2, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1, maxSurge: 0 } } as const;
  const old = ['lobby-a', 'lobby-b'].map((name) => aWorld('r1', name).build());
  const first = plan({ spec, pods: old });
  const left = old.filter(({ metadata }) => metadata.name !== first.moves[0]!.pod);
  const replaced = [...left, aWorld('r2', 'lobby-c').build()];
  const recover = () => {
    const state = newWorkloadState();
    resetBackoffs(state, first);
    return withMovesInFlight(state, first.moves);
  };
  const planAfter = (afterMs: number, pods: Pod[], { startFailures } = recover()) =>
    plan({ spec, pods, startFailures, nowMs: NOW + afterMs });
  const GOES_ON = { moves: [{ act: 'delete' }], blockers: [] };

  it('a pod that is found gone after its grace period halts the rollout', () => {
    expect(planAfter(601_000, replaced)).toMatchObject({
      moves: [],
      blockers: [{ reason: 'KilledAfterGracePeriod', pod: first.moves[0]!.pod }],
    });
  });

  it('a pod that is found gone in time does not', () => {
    expect(planAfter(599_000, replaced)).toMatchObject(GOES_ON);
  });

  it('nor does a delete that was never sent', () => {
    expect(planAfter(601_000, old)).toMatchObject(GOES_ON);
  });

  it('a stop in time is forgotten even if the replacement is refused', () => {
    const state = recover();
    resetBackoffs(state, planAfter(10_000, left));
    expect(planAfter(601_000, replaced, state)).toMatchObject(GOES_ON);
  });
});

describe('the scale-in that ends a surge', () => {
  const pods = [...['c', 'd', 'e'].map((id) => aWorld('r2', `lobby-${id}`).build()), aWorld('r1', 'lobby-b').build()];
  const saves = { revision: 'r2', stopping: [], kill: { pod: 'lobby-a', atMs: NOW } };
  const halted = { startFailures: { streaks: [], nodes: [], ports: [], saves } };
  const movesOf = (replicas: number, changes: Changes) => {
    const updateStrategy = { type: 'InplaceUpdate', maxUnavailable: 0, maxSurge: 2 } as const;
    return plan({ spec: { replicas, updateStrategy }, pods, ...changes }).moves;
  };

  it('waits after a kill', () => {
    expect(movesOf(2, {})).toMatchObject([
      { act: 'delete', pod: 'lobby-b', reason: expect.stringContaining('more pods') },
    ]);
    expect(movesOf(2, halted)).toEqual([]);
  });

  it('is told from a scale-in to zero', () => {
    expect(movesOf(0, halted).map(({ pod }) => pod)).toContain('lobby-b');
  });
});
