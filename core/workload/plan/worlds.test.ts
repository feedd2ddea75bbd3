import { describe, expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { aPod, iso, NOW, planInput, revision } from '../../../test/support/fixtures/pods.ts';
import {
  formatOrdinalMoves,
  PARALLEL,
  type StatefulSetOverrides,
  statefulSetPlanInput,
  terminating,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { toNewerWorlds } from '../../pods/world-record.ts';
import { planDuringOutage } from '../outage/plan.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { planGameStatefulSet } from './game-stateful-set/planner.ts';
import type { PlanInput } from './types.ts';
import { Worlds } from './worlds.ts';

const mount = (spec: Pod['spec']) => {
  spec.volumes = [{ name: 'data', hostPath: { path: '/srv/world' } }];
  Object.assign(spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
};
const withWorld = (name: string, number: number, image?: string) => {
  const result = revision(name, number, image);
  mount(result.template.spec);
  return result;
};
const revisions = [withWorld('r1', 1), withWorld('r2', 2), withWorld('r3', 3)];
const server = (ordinal: number, name: string) => aPod(name, `lobby-${ordinal}`).with(({ spec }) => mount(spec));
const waiting = (reason: string, containerID?: string) =>
  server(1, 'r2')
    .notReady()
    .with(({ status }) =>
      Object.assign(status!.containerStatuses![0]!, { containerID, state: { waiting: { reason } } }),
    );
const crashing = () => waiting('CrashLoopBackOff', 'new').build();
const OLD = server(0, 'r1').build();
const RAN = { newerWorlds: [{ revision: 'r2', ordinals: '1' }] };
const UNSTARTED = { newerWorlds: [{ revision: 'r2', ordinals: '1', unstarted: true }] };
const PAUSED = { revision: 'r2', partition: 0, paused: true };
const ABORTED = { revision: 'r1', partition: 0, paused: false };
const AUTOMATIC = { allowance: ABORTED, isAbortAutomatic: true } as const;

const inputOf = ({ spec, ...rest }: StatefulSetOverrides) =>
  statefulSetPlanInput({ revisions, createdInFull: true, spec: { replicas: 2, ...PARALLEL, ...spec }, ...rest });
const plan = (changes: StatefulSetOverrides) => planGameStatefulSet(inputOf(changes));
const moves = (changes: StatefulSetOverrides) => formatOrdinalMoves(plan(changes));
const recordOf = (changes: StatefulSetOverrides) => toNewerWorlds(new Worlds(inputOf(changes)).record);

describe('a replaced pod', () => {
  const NEWER_CANARY = { updateRevision: 'r3', allowance: { revision: 'r3', partition: 2, paused: false } };

  test.each<[string, StatefulSetOverrides, string]>([
    ['in a pause', { allowance: PAUSED }, '+0@r1 +1@r2'],
    ['before the first allowance', { allowance: null }, '+0@r1 +1@r2'],
    ['below a newer canary', NEWER_CANARY, '+0@r1 +1@r2'],
    [
      'in a newer canary',
      { ...NEWER_CANARY, allowance: { revision: 'r3', partition: 1, paused: false } },
      '+0@r1 +1@r3',
    ],
    ['whose revision was deleted', { ...NEWER_CANARY, revisions: revisions.toSpliced(1, 1) }, '+0@r1 +1@r3'],
    ['after an automatic abort', AUTOMATIC, '+0@r1 +1@r2'],
    ['after the abort of a person', { allowance: ABORTED }, '+0@r1 +1@r1'],
    [
      'after a revert',
      { allowance: null, updateRevision: 'r1', revisions: [withWorld('r1', 4), revisions[1]!] },
      '+0@r1 +1@r1',
    ],
    [
      'if old versions read worlds',
      { allowance: PAUSED, spec: { updateStrategy: { oldVersionsReadWorlds: true } } },
      '+0@r1 +1@r1',
    ],
    ['without a world', { allowance: PAUSED, revisions: [revision('r1', 1), revision('r2', 2)] }, '+0@r1 +1@r1'],
  ])('%s', (_, changes, expected) => expect(moves({ status: RAN, ...changes })).toBe(expected));

  test('in outage mode, after a failure', () => {
    const pauseConditions = [{ reason: 'PausedForWorlds' as const }];
    const input = inputOf({
      isOutage: true,
      status: { ...RAN, currentRevision: 'r1', updateRevision: 'r2', pauseConditions },
    });
    expect(formatOrdinalMoves(planDuringOutage(input, (each) => planGameStatefulSet(each as typeof input)))).toBe(
      '+0@r1 +1@r2',
    );
  });

  test.each([
    [1, [], 'r2'],
    [2, [server(0, 'r2').build()], 'r2'],
    [2, [OLD], 'r1'],
  ])('of a paused GameDeployment with %i replicas', (replicas, pods, expected) => {
    const input = planInput({
      revisions,
      allowance: PAUSED,
      pods,
      spec: { replicas, updateStrategy: { maxSurge: 0 } },
    });
    const workload = { ...input.workload, status: { newerWorlds: [{ revision: 'r2' }] } };
    expect(planGameDeployment({ ...input, workload } as PlanInput).moves).toMatchObject([{ revision: expected }]);
  });

  test('that is broken and superseded gets the fix, once the canary has begun', () => {
    const pods = [OLD, crashing(), server(2, 'r3').build()];
    const at = (partition: number) => ({
      pods,
      updateRevision: 'r3',
      spec: { replicas: 3 },
      allowance: { revision: 'r3', partition, paused: false },
    });
    expect(moves(at(3))).toBe('');
    expect(plan(at(2)).moves).toMatchObject([{ act: 'delete', pod: 'lobby-1', world: { revision: 'r3' } }]);
    const status = { newerWorlds: [{ revision: 'r3', ordinals: '1-2' }] };
    expect(recordOf({ ...at(2), status, pods: pods.with(1, terminating(crashing())) })).toEqual(status.newerWorlds);
    expect(moves({ ...at(2), status, pods: pods.toSpliced(1, 1) })).toBe('+1@r3');
  });
});

describe('the record', () => {
  test('is stored before a pod is created or patched', () => {
    const world = { revision: 'r2', unstarted: true };
    expect(plan({ pods: [OLD] }).moves).toMatchObject([{ act: 'create', world }]);
    const spec = { replicas: 1, updateStrategy: { type: 'InplaceUpdate' as const } };
    expect(plan({ pods: [OLD], spec }).moves).toMatchObject([{ act: 'close-gate', world }]);
  });

  test('takes a pod that came and went unseen for one that has run', () => {
    expect(plan({ pods: [OLD], status: UNSTARTED, allowance: PAUSED }).moves[0]?.world).toEqual({ revision: 'r2' });
  });

  test('follows the pods, also those that an earlier release has updated', () => {
    const pods = [0, 1, 2, 4].map((ordinal) => server(ordinal, 'r2').build());
    expect(recordOf({ pods })).toEqual([{ revision: 'r2', ordinals: '0-2,4' }]);
    expect(recordOf({ pods, stableRevision: 'r2' })).toBeUndefined();
    expect(recordOf({ pods: [server(1, 'r1').build()], status: UNSTARTED })).toBeUndefined();
  });

  test('keeps an entry while its patch may be under way, and drops that of a refused pod', () => {
    const patch = { act: 'patch-images', pod: 'lobby-1', outcome: 'unknown' } as const;
    expect(recordOf({ pods: [server(1, 'r1').build()], status: UNSTARTED, unresolved: [patch] })).toEqual(
      UNSTARTED.newerWorlds,
    );
    expect(
      recordOf({ status: UNSTARTED, unresolved: [{ ...patch, act: 'create', outcome: 'refused' }] }),
    ).toBeUndefined();
  });

  test('has no restart', () => {
    const restart = withWorld('r2', 2, 'game:r1');
    restart.template.metadata!.annotations = { 'kubectl.kubernetes.io/restartedAt': iso(NOW) };
    expect(recordOf({ pods: [server(1, 'r2').build()], revisions: [revisions[0]!, restart] })).toBeUndefined();
  });
});

describe('an automatic abort', () => {
  const inPlace = (containerID: string, reason: string) => {
    const state = {
      revision: 'r2',
      updateTimestamp: iso(NOW - 900_000),
      lastContainerStatuses: { game: { containerID: 'old', imageID: 'old', specImage: 'game:r1' } },
    };
    return waiting(reason, containerID)
      .annotated({ 'inplace-update-state': JSON.stringify(state) })
      .build();
  };
  const safeguardOf = (changes: StatefulSetOverrides) =>
    new Worlds(inputOf(changes)).withSafeguard(undefined)?.keepsWorlds;

  test('is withheld until the pods show that it is harmless', () => expect(safeguardOf({ pods: [OLD] })).toEqual({}));

  test.each<[string, Pod, object]>([
    ['has crashed', crashing(), UNSTARTED],
    ['has crashed after a patch', inPlace('new', 'CrashLoopBackOff'), UNSTARTED],
    ['may be starting', waiting('ContainerCreating').build(), UNSTARTED],
    ['cannot start, after one that did', waiting('ImagePullBackOff').build(), RAN],
  ])('leaves a pod that %s', (_, pod, status) => {
    const changes = { ...AUTOMATIC, pods: [OLD, pod], status };
    expect([moves(changes), safeguardOf(changes)]).toEqual(['', { names: 'the directory /srv/world' }]);
  });

  test.each<[string, Pod]>([
    ['lacks its image', waiting('ImagePullBackOff').build()],
    ['lacks its image after a patch', inPlace('old', 'ImagePullBackOff')],
    ['has no node', waiting('').node(undefined).phase('Pending').build()],
  ])('replaces a pod that %s', (_, pod) => {
    const changes = { ...AUTOMATIC, pods: [OLD, pod], status: UNSTARTED };
    expect(safeguardOf(changes)).toBeUndefined();
    expect(plan(changes).moves).toMatchObject([{ act: 'delete', pod: 'lobby-1', world: null }]);
    expect(recordOf({ ...changes, pods: [terminating(pod)], status: {} })).toBeUndefined();
  });
});
