import { describe, expect, test } from 'vitest';
import type { ContainerStatus } from '../../crds/kubernetes.ts';
import { SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { plan } from '../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, planInput } from '../../test/support/fixtures/pods.ts';
import { judgePods } from '../deployment/attention.ts';
import { IN_PLACE_STATE_ANNOTATION, MOVE_ANNOTATION } from '../well-known-keys.ts';
import { buildPlanSnapshot } from '../workload/plan/snapshot.ts';
import { findTrouble } from '../workload/plan/trouble.ts';
import type { PlanInput } from '../workload/plan/types.ts';
import { toAttentionCondition } from './attention.ts';
import { findPodTrouble } from './pod-trouble.ts';

const unready = (container: Partial<ContainerStatus> = {}, name = 'p', revision = 'new') =>
  aPod(revision, name)
    .notReady(0)
    .with((pod) => Object.assign(pod.status!.containerStatuses![0]!, { ready: false }, container));
const waiting = (reason: string, message?: string) => ({ state: { waiting: { reason, message } } });
const CRASHED = {
  ...waiting('CrashLoopBackOff', 'back-off 40s'),
  lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } },
};
const unscheduled = () =>
  aPod('new', 'p')
    .notReady(0)
    .node(undefined)
    .condition({ type: 'PodScheduled', status: 'False', message: 'Insufficient cpu', lastTransitionTime: iso(NOW) });
const slowStarter = unready({ state: { running: { startedAt: iso(NOW) } } }).with((pod) => {
  pod.spec.containers[0]!.startupProbe = { failureThreshold: 30, periodSeconds: 10 };
});

const NOT_READY = 'Pod p is not ready: container game is running, but is not passing its readiness probe';

test.each([
  [
    unready(waiting('ImagePullBackOff', 'not found')),
    30,
    'PodsFailing',
    'ImagePullBackOff in container game of pod p: not found',
  ],
  [
    unready(CRASHED),
    30,
    'PodsFailing',
    'CrashLoopBackOff in container game of pod p: it exited with code 137 (OOMKilled)',
  ],
  [unscheduled(), 120, 'PodsUnschedulable', 'Pod p cannot be scheduled: Insufficient cpu'],
  [unready(), 120, 'PodsNotReady', NOT_READY],
  [unready({ state: { running: { startedAt: iso(NOW + 200_000) } } }), 320, 'PodsNotReady', NOT_READY],
  [unready({ started: false }), 120, 'PodsNotReady', NOT_READY.replace('readiness', 'startup')],
  [slowStarter, 420, 'PodsNotReady', NOT_READY],
  [unready(waiting('ContainerCreating')), 600, 'PodsNotReady', 'Pod p has not started: ContainerCreating'],
])('pod %# is trouble after %2$i s', (pod, seconds, reason, message) => {
  const dueAtMs = NOW + 1000 * seconds;
  expect(findPodTrouble([pod.build()], [], dueAtMs - 1)).toEqual({ recheckAtMs: dueAtMs });
  expect(findPodTrouble([pod.build()], [], dueAtMs)).toEqual({ trouble: { reason, message } });
});

test('the same pod is named in any order, and a failing one comes first', () => {
  const pods = [unready({}, 'a'), unready(CRASHED, 'c'), unready(CRASHED, 'b')].map((pod) => pod.build());
  for (const each of [pods, pods.toReversed()])
    expect(findPodTrouble(each, [], NOW + 600_000).trouble?.message).toContain('of pod b:');
});

test('a verdict outlasts the attempt between two back-offs, but not its pod', () => {
  const { trouble } = findPodTrouble([unready(CRASHED).build()], [], NOW + 30_000);
  const stored = [toAttentionCondition(trouble!, [], NOW + 30_000)];
  for (const attempt of [{ restartCount: 3 }, waiting('ErrImagePull')]) {
    expect(findPodTrouble([unready(attempt).build()], stored, NOW + 80_000)).toEqual({ trouble });
    expect(findPodTrouble([unready(attempt).notReady(-40_000).build()], stored, NOW + 80_000).trouble).toBeUndefined();
  }
});

const FAILING = [toAttentionCondition({ reason: 'PodsFailing', message: 'A crash loop' }, [], NOW - 60_000)];
const crashedRun = { terminated: { exitCode: 1, startedAt: iso(NOW - 20_000), finishedAt: iso(NOW - 10_000) } };
const restarted = { restartCount: 4, lastState: crashedRun, state: { running: { startedAt: iso(NOW) } } };

test('a crash loop stays a verdict until the pod has run for two minutes', () => {
  const pod = unready(restarted).readyFor(0).build();
  const trouble = { reason: 'PodsFailing', message: 'A crash loop' };
  expect(findPodTrouble([pod], FAILING, NOW + 119_000)).toEqual({ trouble, recheckAtMs: NOW + 120_000 });
  expect(findPodTrouble([pod], FAILING, NOW + 120_000).trouble).toBeUndefined();
  expect(findPodTrouble([pod], [], NOW).trouble).toBeUndefined();
});

test('an in-place update gives a failing pod a fresh start', () => {
  const state = JSON.stringify({ revision: 'new', updateTimestamp: iso(NOW - 5_000) });
  for (const container of [restarted, { ...CRASHED, lastState: crashedRun }]) {
    const pod = unready(container).notReady(300_000);
    expect(findPodTrouble([pod.build()], FAILING, NOW).trouble?.reason).toBe('PodsFailing');
    pod.annotated({ [IN_PLACE_STATE_ANNOTATION]: state });
    expect(findPodTrouble([pod.build()], FAILING, NOW).trouble).toBeUndefined();
  }
});

const rejected = (name: string) =>
  aPod('new', name).with((pod) =>
    Object.assign(pod.status!, { phase: 'Failed', reason: 'OutOfcpu', message: 'No room' }),
  );
const REJECTED = { reason: 'PodsFailing', message: 'Pods keep ending as OutOfcpu: No room' };

test("a Deployment's pods that the kubelet keeps rejecting are trouble", () => {
  const { deployment, sets } = new SimulatedDeployment({}, [[10, 9]], {});
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 's', uid: sets[0]!.metadata.uid!, controller: true },
  ];
  const pods = ['a', 'b', 'c'].map((name) =>
    rejected(name)
      .with(({ metadata }) => Object.assign(metadata, { ownerReferences, creationTimestamp: iso(NOW) }))
      .build(),
  );
  expect(judgePods(deployment, sets, pods, NOW)).toEqual(REJECTED);
  expect(judgePods(deployment, sets, pods.slice(1), NOW)).toBeUndefined();
  expect(judgePods(deployment, sets, pods, NOW + 600_000)).toBeUndefined();
});

describe('in the plan of a game workload', () => {
  const crashing = (revision: string) => unready(CRASHED, 'p', revision);
  const planWith = (pod: ReturnType<typeof aPod>, changes: object = {}) =>
    plan({
      spec: { replicas: 2 },
      pods: [aPod('old', 'a').build(), pod.build()],
      stableRevision: 'old',
      updateRevision: 'new',
      allowance: { revision: 'new', partition: 1, paused: false },
      nowMs: NOW + 60_000,
      ...changes,
    });

  test('the time at which a pod becomes trouble is a deadline', () =>
    expect(planWith(crashing('new'), { nowMs: NOW + 20_000 }).lookAgainAtMs).toBe(NOW + 30_000));

  test('a failing canary is trouble, until it is reverted', () => {
    expect(planWith(crashing('new')).trouble?.reason).toBe('PodsFailing');
    expect(planWith(crashing('new'), { updateRevision: 'old', allowance: null }).trouble).toBeUndefined();
  });

  test('a failing stable pod is no trouble of the fix, unless a pause keeps it', () => {
    expect(planWith(crashing('old')).trouble).toBeUndefined();
    const pods = [aPod('new', 'a').build(), crashing('old').build()];
    expect(planWith(crashing('old'), { pods }).trouble?.reason).toBe('PodsFailing');
  });

  test('pods that the kubelet keeps rejecting are trouble', () => {
    const troubleAfter = (times: number[]) => {
      let state: Partial<PlanInput> = {};
      for (const ms of times)
        state = { startFailures: planWith(rejected('p'), { ...state, nowMs: NOW + ms }).startFailures };
      return planWith(rejected('p'), { ...state, nowMs: NOW + 30_000 }).trouble;
    };
    expect([troubleAfter([0]), troubleAfter([0, 2_000])]).toEqual([undefined, REJECTED]);
  });

  test.each([
    ['WaitsForIndex', { pod: 'p' }],
    ['PodTerminating', { pod: 'p' }],
    ['ClaimTerminating', { pod: 'other', deletedAtMs: NOW }],
  ] as const)('%s is trouble once the deletion is two minutes overdue', (reason, fields) => {
    const pods = [
      aPod('new', 'p')
        .with(({ metadata }) => Object.assign(metadata, { deletionTimestamp: iso(NOW) }))
        .build(),
    ];
    const limits = { limits: { replicas: 1, maxUnavailable: 1, minReadySeconds: 0 }, partition: undefined } as never;
    const at = (nowMs: number) =>
      findTrouble(
        buildPlanSnapshot(planInput({ pods, nowMs }), limits),
        [{ reason, message: 'Waits', ...fields }],
        false,
      );
    expect(at(NOW + 119_000)).toEqual({ recheckAtMs: NOW + 120_000 });
    expect(at(NOW + 120_000)).toEqual({ trouble: { reason, message: 'Waits' } });
  });

  test('a draining pod is no trouble', () => {
    const mark = JSON.stringify({ kind: 'delete', attempt: 'a', hookRun: 'h' });
    const nowMs = NOW + 600_000;
    expect(planWith(unready(), { nowMs }).trouble?.reason).toBe('PodsNotReady');
    expect(planWith(unready().annotated({ [MOVE_ANNOTATION]: mark }), { nowMs }).trouble).toBeUndefined();
  });
});
