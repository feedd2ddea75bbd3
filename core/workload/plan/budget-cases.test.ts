/** Whole plans in which the rank of a pod that is not available decides. */
import { expect, it } from 'vitest';
import { PLAYERS_LABEL } from '../../../crds/api.ts';
import { aFreePod } from '../../../test/support/fixtures/claims.ts';
import { filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods, revision } from '../../../test/support/fixtures/pods.ts';
import { GATE_WAITING_REASON, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';

const times = <T>(length: number, build: () => T): T[] => Array.from({ length }, build);

/** Ready, and patched to the revision without a restart so far. */
const aPatchedPod = (name: string, recorded: object = {}) =>
  aPod(name).with(({ metadata, spec, status }) => {
    const { imageID, containerID } = status!.containerStatuses![0]!;
    const lastContainerStatuses = { game: { imageID, containerID, ...recorded } };
    const state = { revision: name, updateTimestamp: iso(NOW - 1_000), podGeneration: 2, lastContainerStatuses };
    metadata.annotations![IN_PLACE_STATE_ANNOTATION] = JSON.stringify(state);
    delete spec.readinessGates;
  });

it.each([
  { free: 0, young: 10, replicas: 2, deletes: 8 },
  { free: 3, young: 7, replicas: 4, deletes: 6 },
])('a fleet scales in the pods that it does not offer yet: %j', ({ free, young, replicas, deletes }) => {
  const result = plan({
    stableRevision: 'r2',
    spec: { replicas, minReadySeconds: 300, fleet: { maxPods: 20 }, updateStrategy: { maxUnavailable: 1 } },
    pods: [...times(free, () => aFreePod('r2').build()), ...times(young, () => aPod('r2').readyFor(5_000).build())],
  });
  expect(filterMoves(result, 'delete')).toHaveLength(deletes);
});

it('a pod that a newer update has patched again makes no room for the next', () => {
  const patchesOf = (...names: string[]) =>
    plan({
      revisions: [1, 2, 3].map((number) => revision(`r${number}`, number)),
      updateRevision: 'r3',
      allowance: { revision: 'r3', partition: 0, paused: false },
      spec: { replicas: 3, updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 1 } },
      pods: names.map((name) => aPatchedPod(name).build()),
    }).moves.map(({ act }) => act);
  expect([patchesOf('r2', 'r2', 'r2'), patchesOf('r3', 'r2', 'r2')]).toEqual([['patch-images'], []]);
});

it.each([
  { maxUnavailable: 0, others: 2, acts: ['delete'] },
  { maxUnavailable: 1, others: 2, acts: ['delete'] },
  { maxUnavailable: 1, others: 1, acts: ['create'] },
])('a serving pod whose restart has failed is recreated within the budget: %j', ({ maxUnavailable, others, acts }) => {
  const stuck = aPatchedPod('r2', { mustRestart: 'running', specImage: 'game:r2' }).build();
  const result = plan({
    spec: { replicas: 3, updateStrategy: { type: 'InplaceUpdate', maxUnavailable, maxSurge: 1 } },
    pods: [...pods(others, 'r2'), stuck],
  });
  expect(result.moves.map(({ act }) => act)).toEqual(acts);
});

it.each([
  ['has just failed a probe', aPod('r1').notReady(2_000), []],
  [
    'has left its Services',
    aPod('r1')
      .notReady()
      .condition({ type: READINESS_GATE, status: 'False', reason: GATE_WAITING_REASON })
      .with(({ metadata }) => Object.assign(metadata.labels!, { [PLAYERS_LABEL]: 'empty' })),
    ['open-gate'],
  ],
])('the pods of a lost node make no room for the last one, which %s', (_, last, acts) => {
  const result = plan({
    nodes: { 'node-1': { ready: true }, lost: { ready: false } },
    spec: { replicas: 3, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1 } },
    pods: [...times(2, () => aPod('r1').node('lost').notReady().build()), last.build()],
  });
  expect(result.moves.map(({ act }) => act)).toEqual(acts);
});
