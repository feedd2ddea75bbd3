import { describe, expect, it } from 'vitest';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods } from '../../../../test/support/fixtures/pods.ts';
import { LIFECYCLE_RUN_TYPES } from '../../../hooks/new-hook-run.ts';
import { ATTEMPT_LABEL, HOOK_RUN_TYPE_LABEL, MOVE_ANNOTATION, POD_UID_LABEL } from '../../../well-known-keys.ts';

describe('lifecycle hooks', () => {
  const template = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
  const withHook = {
    replicas: 2,
    preDeleteUpdateStrategy: { hook: { templateName: 'drain' } },
    updateStrategy: { type: 'InplaceUpdate' as const, maxUnavailable: 1 },
  };
  const mark = { kind: 'update', attempt: '90', hookRun: 'run-1', revision: 'r2' };
  const marked = () =>
    aPod('r1')
      .annotated({ [MOVE_ANNOTATION]: JSON.stringify(mark) })
      .build();
  const run = (pod: Pod, phase: string, attempt = '90') =>
    ({
      metadata: {
        name: 'run-1',
        creationTimestamp: iso(NOW - 1000),
        labels: { [POD_UID_LABEL]: pod.metadata.uid!, [ATTEMPT_LABEL]: attempt },
      },
      spec: { metrics: [] },
      status: { phase },
    }) as never;
  const input = (pod: Pod, hookRuns: never[] = [], overrides = {}) =>
    plan({ spec: withHook, hookTemplates: { drain: template }, pods: [pod, aReadyPod('r1')], hookRuns, ...overrides });

  it('marks a running pod and starts its hook before updating it', () => {
    const result = plan({ spec: withHook, hookTemplates: { drain: template }, pods: pods(2, 'r1') });
    expect(result.moves).toMatchObject([{ act: 'mark', template: 'drain', mark: { kind: 'update', revision: 'r2' } }]);
  });
  it('skips the hook for a pod that is not running', () => {
    const pending = aPod('r1').notReady().unstarted().build();
    const result = plan({ spec: withHook, hookTemplates: { drain: template }, pods: [aReadyPod('r1'), pending] });
    expect(filterMoves(result, 'close-gate').map(({ pod }) => pod)).toEqual([pending.metadata.name]);
  });
  describe('a hook that could not measure', () => {
    const CRASH_LOOP = { state: { waiting: { reason: 'CrashLoopBackOff' } }, restartCount: 3 };
    const exited = { terminated: { exitCode: 1, reason: 'Error' } };
    const recreating = {
      spec: { ...withHook, updateStrategy: { type: 'RollingUpdate', maxUnavailable: 1, maxSurge: 0 } },
    };
    const down = (status: object) =>
      aPod('r1')
        .notReady()
        .annotated({ [MOVE_ANNOTATION]: JSON.stringify(mark) })
        .with((pod) => Object.assign(pod.status!.containerStatuses![0]!, { ...status, ready: false }))
        .build();
    const outcomeOf = (pod: Pod, phase = 'Error', overrides: object = recreating) => {
      const { moves, blockers } = input(pod, [run(pod, phase)], overrides);
      return moves[0]?.act ?? blockers[0]?.reason;
    };

    it.each([
      ['backs off after a crash', CRASH_LOOP],
      ['has just crashed again', { state: exited, restartCount: 1 }],
      ['cannot pull its image', { state: { waiting: { reason: 'ImagePullBackOff' } } }],
    ])('does not hold a pod whose container %s', (_, status) => {
      expect([outcomeOf(down(status)), outcomeOf(down(status), 'Error', {})]).toEqual(['delete', 'close-gate']);
    });
    it('holds a pod after its first crash', () => {
      expect(outcomeOf(down({ state: exited, restartCount: 0 }))).toBe('GateFailed');
    });
  });
  it('reserves a budget slot while the hook runs', () => {
    const pod = marked();
    const result = input(pod, [run(pod, 'Running')]);
    expect(result.moves).toEqual([]);
    expect(result.blockers[0]).toMatchObject({ reason: 'GateWaiting', pod: pod.metadata.name, sinceMs: NOW - 1000 });
  });
  it('starts the update when the hook succeeds', () => {
    const pod = marked();
    expect(input(pod, [run(pod, 'Successful')]).moves).toMatchObject([{ act: 'close-gate', pod: pod.metadata.name }]);
  });
  it('ignores the success of another attempt and creates the missing run', () => {
    const pod = marked();
    expect(input(pod, [run(pod, 'Successful', '80')]).moves).toMatchObject([{ act: 'mark', mark }]);
  });
  it('waits for retry or skip after a failure', () => {
    const pod = marked();
    const failed = input(pod, [run(pod, 'Failed')]);
    expect(failed.moves).toEqual([]);
    expect(failed.blockers[0]).toMatchObject({ reason: 'GateFailed', pod: pod.metadata.name, sinceMs: NOW - 1000 });
    expect(input(pod, [run(pod, 'Failed')], { gates: { retriedAtMs: NOW } }).moves).toMatchObject([
      { act: 'mark', mark: { attempt: '100' } },
    ]);
    expect(input(pod, [run(pod, 'Failed')], { gates: { skippedAtMs: NOW } }).moves).toMatchObject([
      { act: 'close-gate' },
    ]);
  });
  it.each([
    ['predelete', [{ act: 'mark', mark: { attempt: '100' } }]],
    ['preinplace', []],
    ['postinplace', []],
  ] as const)('applies retry: true only to runs of the same hook: %s', (hookType, moves) => {
    const pod = marked();
    const failed = run(pod, 'Failed') as HookRun;
    Object.assign(failed.metadata.labels!, { [HOOK_RUN_TYPE_LABEL]: LIFECYCLE_RUN_TYPES.predelete });
    const gates = { hooks: { [hookType]: { retriedAtMs: NOW } } };
    expect(input(pod, [failed as never], { gates }).moves).toMatchObject(moves);
  });
  it('does not apply a command to a run that fails after it', () => {
    const pod = marked();
    const late = run(pod, 'Failed') as { status: object };
    late.status = { ...late.status, finishedAt: iso(NOW) };
    for (const gates of [{ skippedAtMs: NOW - 500 }, { retriedAtMs: NOW - 500 }]) {
      const result = input(pod, [late as never], { gates });
      expect([result.moves, result.blockers[0]?.reason]).toEqual([[], 'GateFailed']);
    }
  });
  it('keeps marks after a loss of state until the rollout resends the allowance', () => {
    const pod = marked();
    const lost = { allowance: null };
    expect(input(pod, [run(pod, 'Running')], lost).moves).toEqual([]);
    const none = { ...lost, updateRevision: 'r1', stableRevision: 'r1' };
    expect(input(pod, [run(pod, 'Running')], none).moves).toMatchObject([{ act: 'unmark' }]);
  });
  it('reports a missing HookTemplate and blocks updates, but not scale-out', () => {
    const result = plan({ spec: { ...withHook, replicas: 3 }, pods: pods(2, 'r1') });
    expect(result.blockers.map(({ reason }) => reason)).toContain('HookTemplateMissing');
    expect(result.moves.map(({ act }) => act)).toEqual(['create']);
  });
  it('reports an unresolved argument with its field path', () => {
    const needsUrl = {
      metadata: { name: 'drain' },
      spec: { metrics: [], args: [{ name: 'url' }] },
    } as unknown as HookTemplate;
    const result = plan({ spec: withHook, hookTemplates: { drain: needsUrl }, pods: pods(2, 'r1') });
    expect(result.blockers.find(({ reason }) => reason === 'HookArgumentUnresolved')?.message).toContain(
      'spec.args url',
    );
  });
  it('runs the hook on scale-in and removes the mark on scale-out', () => {
    const spec = { ...withHook, replicas: 1 };
    const pod = aPod('r1')
      .annotated({ [MOVE_ANNOTATION]: JSON.stringify({ ...mark, kind: 'scale-in' }) })
      .build();
    const base = {
      spec,
      hookTemplates: { drain: template },
      updateRevision: 'r1',
      allowance: null,
      hookRuns: [run(pod, 'Running')],
    };
    expect(plan({ ...base, pods: pods(2, 'r1'), hookRuns: [] }).moves).toMatchObject([
      { act: 'mark', mark: { kind: 'scale-in' } },
    ]);
    expect(plan({ ...base, pods: [pod, aReadyPod('r1')] }).moves).toEqual([]);
    expect(plan({ ...base, spec: withHook, pods: [pod, aReadyPod('r1')] }).moves).toMatchObject([
      { act: 'unmark', pod: pod.metadata.name },
    ]);
  });
  it('removes a mark for a superseded target revision', () => {
    const pod = aPod('r1')
      .annotated({ [MOVE_ANNOTATION]: JSON.stringify({ ...mark, revision: 'r9' }) })
      .build();
    expect(
      input(pod, [run(pod, 'Successful')], { allowance: { revision: 'r2', partition: 0, paused: true } }).moves,
    ).toMatchObject([{ act: 'unmark' }]);
  });
});
