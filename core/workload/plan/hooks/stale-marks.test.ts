import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../../../crds/hook-phase.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aReadyPod, plan } from '../../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW, planInput } from '../../../../test/support/fixtures/pods.ts';
import {
  aPartlyUpdatedPod,
  aStatefulPod,
  formatOrdinalMoves,
  statefulSetPlan,
  updating,
} from '../../../../test/support/fixtures/stateful-sets.ts';
import {
  ATTEMPT_LABEL,
  MOVE_ANNOTATION,
  POD_UID_LABEL,
  SUSPEND_ANNOTATION,
  UPDATED_ANNOTATION,
} from '../../../well-known-keys.ts';
import { planGameDeployment } from '../game-deployment/planner.ts';

const drain = { metadata: { name: 'drain' }, spec: { metrics: [] } } as unknown as HookTemplate;
const hookTemplates = { drain };
const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
const MARK = JSON.stringify({ kind: 'update', revision: 'r2', attempt: '90', hookRun: 'run' });

describe('under OrderedReady, a marked pod that holds the budget slot a surplus pod needs', () => {
  const marked = aStatefulPod(1, 'r1').annotated({ [MOVE_ANNOTATION]: MARK });
  // Ordinal 0 is reserved, so the slots are 1 and 2. Pod 2 is missing and pod 3 is surplus.
  const planFor = (pods: Pod[], maxUnavailable = 1) =>
    formatOrdinalMoves(
      statefulSetPlan({
        spec: { replicas: 2, reserveOrders: [0], preDeleteUpdateStrategy, ...updating({ maxUnavailable }) },
        ...{ hookTemplates, pods },
      }),
    );
  const surplus = aStatefulPod(3, 'r2').build();

  it('is unmarked so that the surplus pod can be deleted', () => {
    expect(planFor([marked.build(), surplus])).toBe('unmark 1 +2@r2');
  });

  it('keeps its mark if the budget covers both', () => {
    expect(planFor([marked.build(), surplus], 2)).toBe('mark 3 +2@r2');
  });

  it('is also unmarked if it is surplus itself but not next in order', () => {
    const slot = aStatefulPod(2, 'r2').build();
    const pods = [marked.build(), slot, surplus];
    const spec = { replicas: 3, reserveOrders: [0, 1, 3], preDeleteUpdateStrategy, ...updating({ maxUnavailable: 1 }) };
    expect(formatOrdinalMoves(statefulSetPlan({ spec, hookTemplates, pods }))).toBe('unmark 1 +4@r2');
  });

  it('keeps its mark if an unavailable third pod uses up the budget anyway', () => {
    const broken = aStatefulPod(2, 'r2').node('node-2').notReady().build();
    expect(planFor([marked.build(), broken, surplus])).toBe('');
  });
});

describe('under OrderedReady, a marked pod that waits for a partly updated pod', () => {
  const planFor = (maxUnavailable: number) => {
    const marked = aStatefulPod(1, 'r1')
      .annotated({ [MOVE_ANNOTATION]: MARK })
      .build();
    const spec = { replicas: 2, preDeleteUpdateStrategy, ...updating({ maxUnavailable }, 'InplaceUpdate') };
    return formatOrdinalMoves(statefulSetPlan({ spec, hookTemplates, pods: [aPartlyUpdatedPod(0, false), marked] }));
  };

  it('is unmarked to free budget for the next container', () => {
    expect(planFor(1)).toBe('unmark 1');
  });

  it('keeps its mark if the budget covers both', () => {
    expect(planFor(2)).toBe('patch-images 0');
  });
});

describe('under OrderedReady, a partly updated surplus pod', () => {
  const spec = { replicas: 2, reserveOrders: [0, 1], ...updating({ maxUnavailable: 1 }, 'InplaceUpdate') };

  it('finishes its update if another pod is deleted first and needs the budget', () => {
    const pods = [aPartlyUpdatedPod(0, true), ...[1, 2].map((ordinal) => aStatefulPod(ordinal, 'r1').build())];
    expect(formatOrdinalMoves(statefulSetPlan({ spec, pods: pods.slice(0, 2) }))).toBe('patch-images 0 +2@r2');
  });

  it('is deleted without finishing if it is next in order', () => {
    expect(
      formatOrdinalMoves(
        statefulSetPlan({
          spec,
          pods: [aPartlyUpdatedPod(0, true), aStatefulPod(2, 'r2').build(), aStatefulPod(3, 'r2').build()],
        }),
      ),
    ).toBe('-0');
  });
});

describe('a pod marked for update that competes for budget with a pod in podsToDelete', () => {
  const marked = aPod('r1', 'lobby-marked')
    .annotated({ [MOVE_ANNOTATION]: MARK })
    .build();
  const named = aPod('r1', 'lobby-named').build();
  const planFor = (paused: boolean, podsToDelete = ['lobby-named']) =>
    plan({
      spec: {
        replicas: 3,
        preDeleteUpdateStrategy,
        updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1, paused },
        scaleStrategy: { podsToDelete },
      },
      ...{ hookTemplates, pods: [marked, named, aReadyPod('r1')] },
    }).moves.map(({ act, pod }) => `${act} ${pod}`);

  it('is unmarked while paused, so that scaling continues', () => {
    expect(planFor(true)).toEqual(['unmark lobby-marked']);
  });

  it('gets its missing HookRun created while not paused', () => {
    expect(planFor(false)).toEqual(['mark lobby-marked']);
  });

  it('keeps its mark while paused if no other pod needs the budget', () => {
    expect(planFor(true, [])).toEqual([]);
  });
});

describe('a marked pod whose update is delayed', () => {
  const marked = aPod('r1', 'lobby-marked')
    .annotated({ [MOVE_ANNOTATION]: MARK })
    .build();
  const labels = { [POD_UID_LABEL]: marked.metadata.uid!, [ATTEMPT_LABEL]: '90' };
  const run = (phase: HookPhase): HookRun => ({
    ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun', spec: { metrics: [] } },
    metadata: { name: 'run', labels, creationTimestamp: iso(NOW - 60_000) },
    status: { phase },
  });
  const planFor = (
    phase: HookPhase,
    overrides: object = { allowance: { revision: 'r2', partition: 0, paused: true } },
    spec = {},
  ) =>
    plan({
      spec: {
        replicas: 2,
        preDeleteUpdateStrategy,
        updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 1 },
        ...spec,
      },
      ...{ hookTemplates, pods: [marked, aReadyPod('r1')], hookRuns: [run(phase)], ...overrides },
    }).moves.map(({ act, pod, reason }) => `${act} ${pod}: ${reason}`);
  const unmarked = ['unmark lobby-marked: its hook result would be stale when updates resume'];

  it.each<[HookPhase, string[]]>([
    ['Successful', unmarked],
    ['Running', []],
    ['Failed', []],
  ])('is unmarked while paused only if its hook succeeded: %s', (phase, moves) => {
    expect(planFor(phase)).toEqual(moves);
  });

  it('keeps its mark if the user skipped the hook', () => {
    const paused = { allowance: { revision: 'r2', partition: 0, paused: true } };
    expect(planFor('Failed', { ...paused, gates: { skippedAtMs: NOW } })).toEqual([]);
  });

  it('is unmarked if a failed post-update hook blocks updates', () => {
    const postUpdateMark = { kind: 'updated', attempt: '7', hookRun: 'after' };
    const updated = aPod('r2')
      .annotated({ [UPDATED_ANNOTATION]: JSON.stringify(postUpdateMark) })
      .build();
    const failed = {
      ...run('Failed'),
      metadata: {
        name: 'after',
        creationTimestamp: iso(NOW - 60_000),
        labels: { [POD_UID_LABEL]: updated.metadata.uid!, [ATTEMPT_LABEL]: '7' },
      },
    };
    const postInplaceUpdateStrategy = { hook: { templateName: 'drain' } };
    const pods = [marked, updated];
    const held = { pods, hookRuns: [run('Successful'), failed] };
    expect(planFor('Successful', held, { postInplaceUpdateStrategy })).toEqual(unmarked);
  });

  const markedAt = (ordinal: number) => aStatefulPod(ordinal, 'r1').annotated({ [MOVE_ANNOTATION]: MARK });
  /** Plans three OrderedReady replicas after the hook of `chosen` has succeeded. */
  const planOrdered = (chosen: Pod, others: Pod[], maxUnavailable = 1) => {
    const chosenLabels = { ...labels, [POD_UID_LABEL]: chosen.metadata.uid! };
    return formatOrdinalMoves(
      statefulSetPlan({
        spec: { replicas: 3, preDeleteUpdateStrategy, ...updating({ maxUnavailable }) },
        ...{ hookTemplates, hookRuns: [{ ...run('Successful'), metadata: { name: 'run', labels: chosenLabels } }] },
        ...{ pods: [...others, chosen], nodes: { 'node-1': { ready: true }, 'node-2': { ready: false } } },
      }),
    );
  };

  it('is unmarked if another pod is stuck, because players may return', () => {
    const others = [aStatefulPod(0, 'r1').build(), aStatefulPod(2, 'r2').notReady(3_600_000).build()];
    expect(planOrdered(markedAt(1).build(), others)).toBe('unmark 1');
  });

  it.each([
    { who: 'the pod itself', lower: 'oo', unreadyMs: 2_000 },
    { who: 'a lower pod', lower: 'Oo', unreadyMs: 0 },
  ])('keeps its hook result if $who is briefly unready', ({ lower, unreadyMs }) => {
    const chosen = unreadyMs > 0 ? markedAt(2).notReady(unreadyMs) : markedAt(2);
    const others = [...lower].map((letter, at) =>
      (letter === 'O' ? aStatefulPod(at, 'r1').notReady(1_000) : aStatefulPod(at, 'r1')).build(),
    );
    expect(planOrdered(chosen.build(), others)).not.toContain('unmark');
  });

  it.each([
    { node: 'node-1', title: 'is deleted when it is next in order', moves: '-2' },
    {
      node: 'node-2',
      title: 'is unmarked if an unreachable lower pod would block its recreation',
      moves: 'unmark 2',
    },
  ])('$title', ({ node, moves }) => {
    const lowest = aStatefulPod(0, 'r1').node(node);
    const others = [(node === 'node-1' ? lowest : lowest.notReady()).build(), aStatefulPod(1, 'r1').build()];
    expect(planOrdered(markedAt(2).build(), others, 2)).toBe(moves);
  });

  it('is updated as soon as nothing halts updates', () => {
    expect(planFor('Successful', {})).toEqual([expect.stringContaining('close-gate lobby-marked')]);
  });
});

describe('while holdfast.dev/suspend is set, a pod whose hook', () => {
  const chosen = (kind: 'update' | 'scale-in') =>
    aPod('r1', `lobby-${kind}`).annotated({
      [MOVE_ANNOTATION]: JSON.stringify({ kind, revision: 'r2', attempt: '90', hookRun: `run-${kind}` }),
    });
  const runFor = ({ metadata }: Pod, kind: string, phase: HookPhase): HookRun => ({
    ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'HookRun', spec: { metrics: [] } },
    metadata: { name: `run-${kind}`, labels: { [POD_UID_LABEL]: metadata.uid!, [ATTEMPT_LABEL]: '90' } },
    status: { phase },
  });
  const planFor = (phase: HookPhase, overrides: { gates?: object; deletionTimestamp?: string } = {}) => {
    const kinds = ['update', 'scale-in'] as const;
    const pods = kinds.map((kind) => chosen(kind).build());
    const hookRuns = kinds.map((kind, at) => runFor(pods[at]!, kind, phase));
    const { gates = {}, deletionTimestamp } = overrides;
    const input = planInput({ spec: { replicas: 1, preDeleteUpdateStrategy }, hookTemplates, pods, hookRuns, gates });
    const metadata = { ...input.workload.metadata, annotations: { [SUSPEND_ANNOTATION]: 'true' }, deletionTimestamp };
    const { moves } = planGameDeployment({ ...input, workload: { ...input.workload, metadata } });
    return moves.map(({ act, pod, reason }) => `${act} ${pod}: ${reason}`);
  };
  const staleReason = 'its hook result would be stale when the suspension ends';

  it.each<[string, HookPhase, string[]]>([
    [
      'succeeded is unmarked',
      'Successful',
      [`unmark lobby-update: ${staleReason}`, `unmark lobby-scale-in: ${staleReason}`],
    ],
    ['is running keeps its mark', 'Running', []],
    ['has failed keeps its mark', 'Failed', []],
  ])('%s', (_title, phase, moves) => {
    expect(planFor(phase)).toEqual(moves);
  });

  it('was skipped keeps its mark', () => {
    expect(planFor('Failed', { gates: { skippedAtMs: NOW } })).toEqual([]);
  });

  it('succeeded keeps its mark if the workload is being deleted', () => {
    expect(planFor('Successful', { deletionTimestamp: iso(NOW) })).toEqual([]);
  });
});
