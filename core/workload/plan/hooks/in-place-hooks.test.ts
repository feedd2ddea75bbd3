import { describe, expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../../../crds/game-deployment.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, pods } from '../../../../test/support/fixtures/pods.ts';
import type { Mark } from '../../../pods/marks.ts';
import { passedHookRuns } from '../../../preview/simulated-pods.ts';
import { ATTEMPT_LABEL, MOVE_ANNOTATION, POD_UID_LABEL, UPDATED_ANNOTATION } from '../../../well-known-keys.ts';

const template = (name: string, args?: { name: string }[]) =>
  ({ metadata: { name }, spec: { metrics: [], ...(args && { args }) } }) as unknown as HookTemplate;
const hookTemplates = { drain: template('drain'), leave: template('leave'), join: template('join') };
const hook = (templateName: string) => ({ hook: { templateName } });

const spec: Partial<GameDeploymentSpec> = {
  replicas: 2,
  updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1 },
  preDeleteUpdateStrategy: hook('drain'),
  preInplaceUpdateStrategy: hook('leave'),
  postInplaceUpdateStrategy: hook('join'),
};

/** Leaves room for an update beside a pod that awaits its post-update hook. */
const twoSlots: typeof spec = { ...spec, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2 } };

const marked = (mark: Partial<Mark>, revision = 'r1') =>
  aPod(revision)
    .annotated({ [MOVE_ANNOTATION]: JSON.stringify({ kind: 'update', attempt: '90', hookRun: 'run', ...mark }) })
    .build();
const updated = (revision = 'r2') =>
  aPod(revision)
    .annotated({ [UPDATED_ANNOTATION]: JSON.stringify({ kind: 'updated', attempt: '90', hookRun: 'run' }) })
    .build();
const run = (pod: Pod, phase: string, attempt = '90') =>
  ({
    metadata: {
      name: 'run',
      creationTimestamp: iso(NOW - 1_000),
      labels: { [POD_UID_LABEL]: pod.metadata.uid!, [ATTEMPT_LABEL]: attempt },
    },
    spec: { metrics: [] },
    status: { phase, finishedAt: iso(NOW - 500) },
  }) as never;
const planFor = (given: Pod[], hookRuns: never[] = [], overrides: Parameters<typeof plan>[0] = {}) =>
  plan({ spec, hookTemplates, pods: given, hookRuns, ...overrides });

describe('the pre-update hook', () => {
  it('uses preInplace if configured, and records that in the mark', () => {
    expect(planFor(pods(2, 'r1')).moves).toMatchObject([
      {
        act: 'mark',
        template: 'leave',
        mark: { kind: 'update', gate: 'preinplace', revision: 'r2', hookRun: expect.stringMatching(/^preinplace-r1-/) },
      },
    ]);
  });

  it('falls back to preDelete', () => {
    const { moves } = planFor(pods(2, 'r1'), [], { spec: { ...spec, preInplaceUpdateStrategy: {} } });
    expect(moves).toMatchObject([{ act: 'mark', template: 'drain', mark: { kind: 'update' } }]);
    expect(moves[0]).not.toHaveProperty('mark.gate');
  });

  it('uses preDelete if the update recreates the pod', () => {
    const recreated = { ...spec, updateStrategy: { type: 'RollingUpdate' as const, maxUnavailable: 1 } };
    expect(planFor(pods(2, 'r1'), [], { spec: recreated }).moves).toMatchObject([{ act: 'mark', template: 'drain' }]);
  });

  it('requires a preInplace success, and re-marks a pod that passed only preDelete', () => {
    const right = marked({ gate: 'preinplace', revision: 'r2' });
    expect(planFor([right, aReadyPod('r1')], [run(right, 'Successful')]).moves).toMatchObject([
      { act: 'close-gate', pod: right.metadata.name },
    ]);
    const wrong = marked({ revision: 'r2' });
    expect(planFor([wrong, aReadyPod('r1')], [run(wrong, 'Successful')]).moves).toMatchObject([
      { act: 'mark', pod: wrong.metadata.name, mark: { gate: 'preinplace' } },
    ]);
  });

  it('does not approve a scale-in', () => {
    const pod = marked({ gate: 'preinplace', revision: 'r2' });
    const fewer = { spec: { ...spec, replicas: 1 }, allowance: { revision: 'r2', partition: 1, paused: true } };
    const { moves } = planFor([pod, aPod('r1').readyFor(9_999_999).build()], [run(pod, 'Successful')], fewer);
    expect(filterMoves(plan({ spec, hookTemplates, pods: [pod] }), 'delete')).toEqual([]);
    expect(moves.filter(({ act }) => act === 'delete')).toEqual([]);
  });

  it.each([
    ['receives the modified containers as arguments', { name: 'ModifiedContainer[0]' }, 'mark'],
    ['reports a ModifiedContainer index that is out of range', { name: 'ModifiedContainer[1]' }, undefined],
  ])('%s', (_title, argument, act) => {
    const templates = { ...hookTemplates, leave: template('leave', [argument]) };
    const result = planFor(pods(2, 'r1'), [], { hookTemplates: templates });
    expect(result.moves[0]?.act).toBe(act);
    expect(result.blockers.map(({ reason }) => reason)).toEqual(act ? [] : ['HookArgumentUnresolved']);
  });

  it('runs only for running pods', () => {
    const pending = aPod('r1').notReady().unstarted().build();
    const result = planFor([aReadyPod('r1'), pending], [], {
      spec: { ...spec, updateStrategy: { ...spec.updateStrategy, maxUnavailable: 2 } },
    });
    expect(filterMoves(result, 'close-gate').map(({ pod }) => pod)).toEqual([pending.metadata.name]);
    expect(filterMoves(result, 'mark')).toHaveLength(1);
  });

  it('reports a HookTemplate that is deleted before the run is created, without retrying', () => {
    const pod = marked({ gate: 'preinplace', revision: 'r2' });
    const result = planFor([pod, aReadyPod('r1')], [], { hookTemplates: {} });
    expect([result.moves, result.blockers[0]?.reason]).toEqual([[], 'HookTemplateMissing']);
    expect(result.blockers[0]?.message).toContain('spec.preInplaceUpdateStrategy.hook.templateName');
  });
});

describe('the post-update hook', () => {
  it('starts only after the update completes', () => {
    const pod = updated();
    expect(planFor([pod, aReadyPod('r2')]).moves).toMatchObject([
      { act: 'mark', pod: pod.metadata.name, template: 'join', mark: { kind: 'updated', hookRun: 'run' } },
    ]);
    const restarting = updated();
    restarting.metadata.annotations!['inplace-update-state'] = JSON.stringify({
      revision: 'r2',
      updateTimestamp: iso(NOW),
      lastContainerStatuses: { game: { containerID: restarting.status!.containerStatuses![0]!.containerID } },
    });
    expect(filterMoves(planFor([restarting, aReadyPod('r2')]), 'mark')).toEqual([]);
  });

  it('holds a slot of the budget while it runs, and keeps the allowance from being reached', () => {
    const pod = updated();
    const result = planFor([pod, aReadyPod('r1')], [run(pod, 'Running')]);
    expect(result.moves).toEqual([]);
    const last = planFor([pod, aReadyPod('r2')], [run(pod, 'Running')]);
    expect([last.moves, last.reached, last.blockers[0]?.reason]).toEqual([[], false, 'GateWaiting']);
    expect(planFor([aReadyPod('r2'), aReadyPod('r2')]).reached).toBe(true);
  });

  it('removes the mark on success', () => {
    const pod = updated();
    expect(planFor([pod, aReadyPod('r2')], [run(pod, 'Successful')]).moves).toMatchObject([
      { act: 'unmark', kind: 'updated', pod: pod.metadata.name, hookRun: 'run' },
    ]);
  });

  it('ignores the result of another attempt', () => {
    const pod = updated();
    expect(planFor([pod, aReadyPod('r2')], [run(pod, 'Successful', '80')]).moves).toMatchObject([{ act: 'mark' }]);
  });

  it('blocks updates on failure, but not scaling or pod replacement', () => {
    const pod = updated();
    const result = planFor([pod, aReadyPod('r1')], [run(pod, 'Failed')], { spec: twoSlots });
    expect(result.moves).toEqual([]);
    expect(result.blockers[0]).toMatchObject({ reason: 'PostInplaceHookFailed', pod: pod.metadata.name });
    expect(result.blockers[0]?.message).toMatch(
      /ended Failed; send retry or skip, as with `holdfast retry gamedeployment\/lobby -n \S+ --pod \S+`\.$/,
    );
    const overrides = planFor([pod, aReadyPod('r1')], [run(pod, 'Failed')], { spec: { ...spec, replicas: 3 } });
    expect(overrides.moves).toMatchObject([{ act: 'create' }]);
    const broken = planFor([pod, aPod('r1').phase('Failed').build()], [run(pod, 'Failed')]);
    expect(broken.moves.map(({ act }) => act)).toEqual(['delete']);
  });

  it('includes a non-default Temporal namespace in the suggested command', () => {
    const pod = updated();
    const [blocker] = planFor([pod, aReadyPod('r1')], [run(pod, 'Failed')], { temporalNamespace: 'staging' }).blockers;
    const [command] = /`holdfast retry [^`]+`/.exec(blocker!.message) ?? [];
    expect(command).toContain(' --temporal-namespace staging ');
  });

  it('finishes updates in progress and keeps marks on failure', () => {
    const pod = updated();
    const chosen = marked({ gate: 'preinplace', revision: 'r2' });
    expect(planFor([pod, chosen], [run(pod, 'Failed')]).moves).toEqual([]);
    const closed = aPod('r1')
      .condition({
        type: 'InPlaceUpdateReady',
        status: 'False',
        reason: 'StartInPlaceUpdate',
        message: 'r2',
        lastTransitionTime: iso(NOW - 9_000),
      })
      .notReady()
      .build();
    closed.metadata.annotations = { ...closed.metadata.annotations, ...chosen.metadata.annotations };
    const runs = [run(pod, 'Failed'), ...passedHookRuns(closed)] as never[];
    expect(planFor([pod, closed], runs).moves).toMatchObject([{ act: 'patch-images' }]);
  });

  it.each([
    ['retry starts a new run', { retriedAtMs: NOW }, { act: 'mark', mark: { kind: 'updated', attempt: '100' } }],
    ['skip removes the mark', { skippedAtMs: NOW }, { act: 'unmark', kind: 'updated' }],
  ])('%s', (_title, gates, move) => {
    const pod = updated();
    expect(planFor([pod, aReadyPod('r2')], [run(pod, 'Error')], { gates }).moves).toMatchObject([move]);
  });

  it('blocks updates until a retry succeeds', () => {
    const retried = updated();
    const mark = { kind: 'updated', attempt: '90', hookRun: 'run', isRetry: true };
    retried.metadata.annotations![UPDATED_ANNOTATION] = JSON.stringify(mark);
    expect(planFor([retried, aReadyPod('r1')], [run(retried, 'Running')], { spec: twoSlots }).moves).toEqual([]);
    const again = planFor([retried, aReadyPod('r1')], [run(retried, 'Failed')], { gates: { retriedAtMs: NOW } });
    expect(again.moves).toMatchObject([{ act: 'mark', mark: { isRetry: true, attempt: '100' } }]);
    const passed = planFor([retried, aReadyPod('r1')], [run(retried, 'Successful')], { spec: twoSlots });
    expect(filterMoves(passed, 'mark')).toMatchObject([{ template: 'leave' }]);
  });

  it('does not block another target revision or a rollback', () => {
    const pod = updated();
    const back = { allowance: { revision: 'r1', partition: 0, paused: false } };
    const result = planFor([pod, aReadyPod('r1')], [run(pod, 'Failed')], back);
    expect(result.moves).toMatchObject([{ act: 'mark', pod: pod.metadata.name, mark: { revision: 'r1' } }]);
    expect(result.blockers.map(({ reason }) => reason)).not.toContain('PostInplaceHookFailed');
    const stable = updated('r1');
    expect(
      planFor([stable, aReadyPod('r2')], [run(stable, 'Failed')], { ...back, spec: twoSlots }).moves,
    ).toMatchObject([{ act: 'mark' }]);
  });

  it('blocks updates if its HookTemplate is missing', () => {
    const { drain, leave } = hookTemplates;
    const result = planFor([updated(), aReadyPod('r1')], [], { hookTemplates: { drain, leave }, spec: twoSlots });
    expect([result.moves, result.blockers[0]?.reason]).toEqual([[], 'HookTemplateMissing']);
    expect(result.blockers[0]?.message).toMatch(
      /^spec\.postInplaceUpdateStrategy\.hook\.templateName: .* this cannot be skipped: /,
    );
  });

  it('removes the mark if the hook is removed from the spec', () => {
    expect(
      planFor([updated(), aReadyPod('r2')], [], { spec: { ...spec, postInplaceUpdateStrategy: {} } }).moves,
    ).toMatchObject([{ act: 'unmark', kind: 'updated' }]);
  });
});

describe('hook commands for a single pod', () => {
  it.each([['retriedAtMs'], ['skippedAtMs']] as const)('%s applies only to the named pod', (command) => {
    const pod = marked({ gate: 'preinplace', revision: 'r2' });
    const gates = (name: string) => ({ gates: { pods: { [name]: { [command]: NOW } } } });
    const failed = [run(pod, 'Failed')];
    expect(planFor([pod, aReadyPod('r1')], failed, gates('another')).blockers[0]?.reason).toBe('GateFailed');
    expect(planFor([pod, aReadyPod('r1')], failed, gates(pod.metadata.name)).moves).toHaveLength(1);
  });

  it.each([
    ['before an update', () => marked({ gate: 'preinplace', revision: 'r2' })],
    ['after an update', () => updated()],
  ])('abort terminates a hook that runs %s, which then counts as failed', (_title, podOf) => {
    const pod = podOf();
    const gates = { gates: { pods: { [pod.metadata.name]: { abortedAtMs: NOW - 900 } } } };
    expect(planFor([pod, aReadyPod('r2')], [run(pod, 'Running')], gates).moves).toMatchObject([
      { act: 'end-hook', hookRun: 'run' },
    ]);
    const terminating = { ...(run(pod, 'Running') as object), spec: { metrics: [], terminate: true } } as never;
    expect(planFor([pod, aReadyPod('r2')], [terminating], gates).moves).toEqual([]);
    const ended = planFor([pod, aReadyPod('r2')], [run(pod, 'Terminated')], gates);
    expect(ended.moves).toEqual([]);
    expect(ended.blockers[0]?.reason).toMatch(/Failed$/);
  });

  it('abort does not affect a hook that starts later', () => {
    const pod = updated();
    const gates = { gates: { abortedAtMs: NOW - 1_001 } };
    expect(planFor([pod, aReadyPod('r2')], [run(pod, 'Running')], gates).moves).toEqual([]);
  });
});
