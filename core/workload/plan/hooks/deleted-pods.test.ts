import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../../crds/game-deployment.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, planInput } from '../../../../test/support/fixtures/pods.ts';
import { UPDATED_ANNOTATION } from '../../../well-known-keys.ts';
import type { HookCommandState } from '../types.ts';
import { findObsoleteCommandPods } from './deleted-pods.ts';

const join = { metadata: { name: 'join' }, spec: { metrics: [] } } as unknown as HookTemplate;
const spec: Partial<GameDeploymentSpec> = {
  replicas: 4,
  updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2 },
  postInplaceUpdateStrategy: { hook: { templateName: 'join' } },
};
const FAILED_AT = NOW - 1_000;

const awaitingHook = () =>
  aPod('r2')
    .annotated({ [UPDATED_ANNOTATION]: JSON.stringify({ kind: 'updated', attempt: '90', hookRun: 'run' }) })
    .build();
const run = (phase = 'Failed', { uid = 'gone', revision = 'r2' } = {}) =>
  ({
    metadata: {
      name: 'run',
      creationTimestamp: iso(NOW - 3_000),
      labels: {
        'hookrun-type': 'post-inplace-step',
        'workload-revision': revision,
        'instance-id': 'x7k2p',
        'holdfast.dev/pod-uid': uid,
        'holdfast.dev/attempt': '90',
      },
    },
    spec: { metrics: [] },
    status: { phase, finishedAt: iso(FAILED_AT) },
  }) as unknown as HookRun;
const planFor = (given: Pod[], hookRuns: HookRun[], overrides: Parameters<typeof plan>[0] = {}) =>
  plan({ spec, hookTemplates: { join }, pods: given, hookRuns, ...overrides });
const isBlocked = ({ moves, blockers }: ReturnType<typeof plan>) =>
  !moves.some(({ act }) => act === 'close-gate') && blockers.some(({ reason }) => reason === 'PostInplaceHookFailed');

describe('a failed post-update hook whose pod goes away', () => {
  const old = [aReadyPod('r1'), aReadyPod('r1'), aReadyPod('r1')];

  it.each<[string, string, (pod: Pod) => Pod[]]>([
    ['has failed', 'delete', (pod) => [{ ...pod, status: { ...pod.status, phase: 'Failed' } }]],
    ['is terminating', 'create', (pod) => [{ ...pod, metadata: { ...pod.metadata, deletionTimestamp: iso(NOW) } }]],
    ['is gone', 'create', () => []],
  ])('blocks updates but replaces the pod if it %s', (_title, expectedAct, remainingPods) => {
    const pod = awaitingHook();
    const result = planFor([...remainingPods(pod), ...old], [run('Failed', { uid: pod.metadata.uid! })]);
    expect([isBlocked(result), result.moves.map(({ act }) => act)]).toEqual([true, [expectedAct]]);
  });

  it('blocks updates while the pod is crash-looping', () => {
    const state = {
      ...{ revision: 'r2', updateTimestamp: iso(NOW - 60_000), podGeneration: 1 },
      lastContainerStatuses: { game: { imageID: 'sha256:r1', containerID: 'containerd://before', restartCount: 0 } },
    };
    const pod = awaitingHook();
    pod.metadata.annotations!['inplace-update-state'] = JSON.stringify(state);
    const failedRun = run('Failed', { uid: pod.metadata.uid! });
    expect(isBlocked(planFor([pod, ...old], [failedRun]))).toBe(true);
    const crashing = structuredClone(pod);
    const [status] = crashing.status!.containerStatuses!;
    Object.assign(status!, { ready: false, state: { waiting: { reason: 'CrashLoopBackOff' } } });
    const result = planFor([crashing, ...old], [failedRun]);
    expect(result.blockers.map(({ message }) => message)).toContainEqual(
      expect.stringMatching(`^HookRun run of pod ${pod.metadata.name} ended Failed; send retry or skip, as with `),
    );
    expect(isBlocked(result)).toBe(true);
  });

  it('reports the pod and the remedies', () => {
    const [first] = planFor([aReadyPod('r2'), ...old], [run()]).blockers;
    expect(first?.pod).toMatch(/-x7k2p$/);
    const retry = `holdfast retry gamedeployment/lobby -n default --pod ${first?.pod}`;
    expect(first?.message).toBe(
      `HookRun run of pod ${first?.pod} ended Failed, and the pod is gone; send retry or skip, as with \`${retry}\`, abort the rollout, or delete the HookRun.`,
    );
  });

  it('keeps the allowance from being reached even if no pod awaits a hook', () => {
    const all = [aReadyPod('r2'), aReadyPod('r2'), aReadyPod('r2'), aReadyPod('r2')];
    expect([planFor(all, [run()]).reached, planFor(all, []).reached]).toEqual([false, true]);
  });

  it.each<[string, HookCommandState, boolean]>([
    ['retry', { retriedAtMs: FAILED_AT }, false],
    ['skip', { skippedAtMs: FAILED_AT }, false],
    ['retry: true on this hook', { hooks: { postinplace: { retriedAtMs: FAILED_AT } } }, false],
    ['retry: true on another hook', { hooks: { predelete: { retriedAtMs: FAILED_AT } } }, true],
    ['a later abort or template change', { target: { revision: 'r2', sinceMs: FAILED_AT } }, false],
    ['an attempt that started before the failure', { target: { revision: 'r2', sinceMs: FAILED_AT - 1 } }, true],
    ['a command issued before the failure', { skippedAtMs: FAILED_AT - 1, retriedAtMs: FAILED_AT - 1 }, true],
  ])('is cleared only by a later command that applies to it: %s', (_title, gates, blocked) => {
    expect(isBlocked(planFor([aReadyPod('r2'), ...old], [run()], { gates }))).toBe(blocked);
  });

  it('is cleared by a command that names the deleted pod', () => {
    const pod = planFor([aReadyPod('r2'), ...old], [run()]).blockers[0]!.pod!;
    const skipped = (name: string) => ({ gates: { pods: { [name]: { skippedAtMs: NOW } } } });
    expect(isBlocked(planFor([aReadyPod('r2'), ...old], [run()], skipped(pod)))).toBe(false);
    expect(isBlocked(planFor([aReadyPod('r2'), ...old], [run()], skipped('another')))).toBe(true);
  });

  it.each<[string, HookRun]>([
    ['of another revision', run('Failed', { revision: 'r0' })],
    ['that succeeded', run('Successful')],
    ['that the controller terminated', run('Terminated')],
    ['that is being deleted', { ...run(), metadata: { ...run().metadata, deletionTimestamp: iso(NOW) } }],
  ])('a run %s does not block updates', (_title, other) => {
    const result = planFor([aReadyPod('r2'), ...old], [other]);
    expect([isBlocked(result), filterMoves(result, 'close-gate').length]).toEqual([false, 2]);
  });

  it('a run that the user aborted blocks updates', () => {
    expect(
      isBlocked(planFor([aReadyPod('r2'), ...old], [run('Terminated')], { gates: { abortedAtMs: NOW - 2_000 } })),
    ).toBe(true);
  });

  it('is ignored if the pod exists and its retry has succeeded', () => {
    const pod = aReadyPod('r2');
    expect(isBlocked(planFor([pod, ...old], [run('Failed', { uid: pod.metadata.uid! })]))).toBe(false);
  });

  it('does not block a rollback, or updates after the hook is removed from the spec', () => {
    const without = { spec: { ...spec, postInplaceUpdateStrategy: {} } };
    expect(isBlocked(planFor([aReadyPod('r2'), ...old], [run()], without))).toBe(false);
    const back = { allowance: { revision: 'r1', partition: 0, paused: false } };
    const result = planFor([aReadyPod('r2'), ...old], [run(), run('Failed', { revision: 'r1' })], back);
    expect(filterMoves(result, 'close-gate')).toHaveLength(1);
  });
});

describe('hook commands for single pods', () => {
  it('become obsolete once the pod and its HookRuns are gone', () => {
    const pod = aReadyPod('r2');
    const named = ['lobby-x7k2p', pod.metadata.name, 'lobby-gone'];
    const gates = { pods: Object.fromEntries(named.map((name) => [name, { skippedAtMs: NOW }])) };
    expect(findObsoleteCommandPods(planInput({ pods: [pod], hookRuns: [run()], gates }))).toEqual(['lobby-gone']);
    expect(findObsoleteCommandPods(planInput({ pods: [], hookRuns: [], gates }))).toEqual(named);
    expect(findObsoleteCommandPods(planInput({ pods: [pod] }))).toEqual([]);
  });
});
