import { describe, expect, it } from 'vitest';
import { gameDeploymentStatusSchema } from '../../../crds/game-deployment.ts';
import type { GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { makeInput, makeView, NOW_MS } from '../../../test/support/fixtures/status.ts';
import { decisionOf, readStoredDecision } from '../../rollout/behind.ts';
import { hashSteps } from '../../rollout/steps-hash.ts';
import { MOVE_ANNOTATION, UPDATED_ANNOTATION } from '../../well-known-keys.ts';
import type { StatusInput } from './assessment.ts';
import { hookConditions } from './hook-conditions.ts';
import { computeStatus, equalStatus } from './status.ts';

const steps = [{ partition: 3 }, { pause: {} }];
const canary = { updateStrategy: { canary: { steps } } };
const due = { planInput: { stableRevision: 'lobby-old' } };

describe('computeStatus', () => {
  it('computes a full status that matches the schema', () => {
    const status = computeStatus(makeInput({ counts: { waiting: 1, updating: 2, unavailable: 3 } }, { moving: true }));
    expect(status).toMatchObject({
      observedGeneration: 7,
      replicas: 5,
      readyReplicas: 5,
      availableReplicas: 5,
      updatedReplicas: 5,
      updatedReadyReplicas: 5,
      waitingReplicas: 1,
      updatingReplicas: 2,
      unavailableReplicas: 3,
      moving: true,
      updateStrategy: { type: 'RollingUpdate', partition: 0, maxUnavailable: 2, maxSurge: 0 },
      currentRevision: 'lobby-new',
      updateRevision: 'lobby-new',
      labelSelector: 'a=1,b=2',
      canary: { revision: 'lobby-new' },
    });
    expect(gameDeploymentStatusSchema.strict().parse(status)).toEqual(status);
  });

  it('formats labelSelector independently of key order', () => {
    const texts = [
      { a: '1', b: '2' },
      { b: '2', a: '1' },
    ].map((matchLabels) => computeStatus(makeInput({ spec: { selector: { matchLabels } } })).labelSelector);
    expect(texts).toEqual(['a=1,b=2', 'a=1,b=2']);
  });

  it('is unchanged when recomputed later, so that no write is needed', () => {
    const first = computeStatus(makeInput());
    const later = makeInput({ status: first, planInput: { nowMs: NOW_MS + 60_000 } });
    expect(equalStatus(first, computeStatus(later))).toBe(true);
    expect(equalStatus(undefined, first)).toBe(false);
  });
});

describe('rollout status', () => {
  it('lists a pause command after the failure that hides it', () => {
    const view = makeView({ pause: { reason: 'PausedByStepBasedHook', startedAtMs: NOW_MS }, hasPauseCommand: true });
    const status = computeStatus(makeInput({ ...due, spec: canary }, { view, sequences: { rollout: 5 } }));
    expect(status.pauseConditions?.map(({ reason }) => reason)).toEqual(['PausedByStepBasedHook', 'PausedByUser']);
    expect(readStoredDecision(status)).toEqual(
      decisionOf({ from: 'lobby-old', to: 'lobby-new' }, { sequence: 5, view }),
    );
  });

  it('shows the step, pause and HookRun that the rollout reports', () => {
    const pause = { reason: 'PausedByStepBasedHook' as const, startedAtMs: NOW_MS };
    const view = makeView({ stepIndex: 4, hookRun: 'canary-x', pause, consumedResume: ['lobby-new/1'] });
    expect(computeStatus(makeInput({ ...due, spec: canary }, { view, consumedResume: ['lobby-old/1'] }))).toMatchObject(
      {
        currentStepIndex: 4,
        currentStepHash: 'hash',
        pauseConditions: [{ reason: 'PausedByStepBasedHook', startTime: '2026-11-30T06:00:00Z' }],
        canary: { revision: 'lobby-old', currentStepHookRun: 'canary-x' },
        consumedResume: ['lobby-old/1', 'lobby-new/1'],
      },
    );
  });

  it('sets the step index past the last step after completion', () => {
    const status = computeStatus(makeInput({ spec: canary }, { view: makeView({ phase: 'Completed' }) }));
    expect(status).toMatchObject({ currentStepIndex: 2, currentStepHash: hashSteps(steps) });
    expect(status).not.toHaveProperty('pauseConditions');
  });

  it('omits the step fields if the spec has no steps', () => {
    const status = computeStatus(makeInput(due, { view: makeView({ stepCount: 0 }) }));
    expect(status).not.toHaveProperty('currentStepIndex');
    expect(status).not.toHaveProperty('currentStepHash');
  });

  it('starts at step 0 for a new template', () => {
    const status = { updateRevision: 'lobby-old', currentStepIndex: 2 };
    expect(computeStatus(makeInput({ ...due, spec: canary, status }))).toMatchObject({ currentStepIndex: 0 });
  });

  it('keeps the stored rollout state until the rollout reports', () => {
    const status = {
      updateRevision: 'lobby-new',
      currentStepIndex: 3,
      currentStepHash: 'theirs',
      pauseConditions: [{ reason: 'PausedByCanaryPauseStep' as const, startTime: '2026-11-30T05:00:00Z' }],
      canary: { revision: 'lobby-old' },
      conditions: [{ type: 'Paused', status: 'True' as const, reason: 'PausedByCanaryPauseStep', message: 'Theirs.' }],
    };
    const next = computeStatus(makeInput({ ...due, spec: canary, status }));
    const { conditions, ...fields } = status;
    expect(next).toMatchObject(fields);
    expect(next.conditions).toContainEqual(conditions[0]);
  });

  it('keeps the previous collisionCount', () => {
    const status = { collisionCount: 2 };
    expect(computeStatus(makeInput({ status })).collisionCount).toBe(2);
    expect(computeStatus(makeInput({ status }, { collisionCount: 3 })).collisionCount).toBe(3);
  });

  it.each<[title: string, status: GameWorkloadStatus, replicas: number, want: boolean]>([
    ['sets createdInFull once all pods exist, even without createBatch', {}, 5, true],
    ['keeps createdInFull true when pods are lost', { createdInFull: true }, 3, true],
    ['sets createdInFull false until all pods exist', {}, 4, false],
    [
      'keeps createdInFull false while pods are still missing',
      { createdInFull: false, currentRevision: 'r1' },
      4,
      false,
    ],
    ['assumes createdInFull for a status written by another operator', { currentRevision: 'r1' }, 1, true],
    ['assumes createdInFull for a canary started by another operator', { canary: { revision: 'r1' } }, 1, true],
  ])('%s', (_title, status, replicas, want) => {
    expect(computeStatus(makeInput({ status, counts: { replicas } })).createdInFull).toBe(want);
  });

  it('keeps the 20 newest consumed resume values', () => {
    const consumedResume = Array.from({ length: 30 }, (_, index) => `r/${index}`);
    const kept = computeStatus(makeInput({}, { consumedResume: ['x'.repeat(600), ...consumedResume] })).consumedResume;
    expect(kept).toEqual(consumedResume.slice(-20));
  });

  it('keeps consumed resume values after the workflow loses its state', () => {
    const status = computeStatus(makeInput({ status: { consumedResume: ['r/1'] } }, { consumedResume: ['r/2'] }));
    expect(status.consumedResume).toEqual(['r/1', 'r/2']);
  });
});

describe('a GameStatefulSet', () => {
  const statefulSetInput = (planInput: object = {}) => {
    const input = makeInput({ planInput: { stableRevision: 'lobby-old', ...planInput } });
    const workload = { ...input.planInput.workload, kind: 'GameStatefulSet' };
    return { ...input, planInput: { ...input.planInput, workload } } as StatusInput;
  };
  const atPartition = (plan: StatusInput['plan']) => ({
    ...plan,
    counts: { ...plan.counts, updated: 2, perRevision: { 'lobby-old': 3, 'lobby-new': 2 } },
    resolved: { ...plan.resolved, partition: 3 },
  });

  it('reports 3 current, 2 updated and 5 ready for 5 replicas at partition 3', () => {
    const input = statefulSetInput();
    const status = computeStatus({ ...input, plan: atPartition(input.plan) } as StatusInput);
    expect(status).toMatchObject({ currentReplicas: 3, updatedReplicas: 2, readyReplicas: 5, replicas: 5 });
  });

  it('refers to rollingUpdate.partition in the PartitionReached message', () => {
    const input = statefulSetInput();
    const { conditions } = computeStatus({ ...input, plan: atPartition(input.plan) } as StatusInput);
    expect(conditions?.find(({ type }) => type === 'Ready')).toMatchObject({
      reason: 'PartitionReached',
      message: expect.stringContaining('spec.updateStrategy.rollingUpdate.partition'),
    });
  });

  it('a GameDeployment has no currentReplicas', () => {
    expect(computeStatus(makeInput())).not.toHaveProperty('currentReplicas');
  });
});

describe('hookConditions', () => {
  const pod = (name: string, hookRun?: string): Pod => ({
    metadata: {
      name,
      annotations:
        hookRun === undefined ? {} : { [MOVE_ANNOTATION]: JSON.stringify({ kind: 'scale-in', attempt: '1', hookRun }) },
    },
    spec: { containers: [] },
  });
  const run = (name: string, phase: 'Running' | 'Failed'): HookRun =>
    ({ metadata: { name }, status: { phase, startedAt: '2026-11-30T05:00:00Z' } }) as HookRun;

  it('keeps the order of listed pods and drops deleted pods', () => {
    const previous = ['p1', 'p0', 'p2'].map((podName) => ({ podName }));
    const kept = hookConditions([pod('p0', 'r0'), pod('p1', 'r1')], [run('r0', 'Running'), run('r1', 'Failed')], {
      preDeleteHookCondition: previous,
    });
    expect(kept.preDeleteHookCondition).toEqual([
      { podName: 'p1', startTime: '2026-11-30T05:00:00Z', phase: 'Failed' },
      { podName: 'p0', startTime: '2026-11-30T05:00:00Z', phase: 'Running' },
    ]);
  });

  it('lists marked pods only, new ones last, and a run that does not exist yet as Pending', () => {
    const pods = [pod('a', 'r'), pod('b'), pod('z', 'r')];
    expect(hookConditions(pods, [], { preDeleteHookCondition: [{ podName: 'z' }] }).preDeleteHookCondition).toEqual([
      { podName: 'z', phase: 'Pending' },
      { podName: 'a', phase: 'Pending' },
    ]);
  });

  it('lists each hook type separately, and a post-update hook only once its HookRun exists', () => {
    const marked = (name: string, annotation: string, mark: object): Pod => ({
      metadata: { name, annotations: { [annotation]: JSON.stringify({ attempt: '1', hookRun: name, ...mark }) } },
      spec: { containers: [] },
    });
    const pods = [
      marked('before', MOVE_ANNOTATION, { kind: 'update', gate: 'preinplace' }),
      marked('after', UPDATED_ANNOTATION, { kind: 'updated' }),
      marked('not-yet', UPDATED_ANNOTATION, { kind: 'updated' }),
    ];
    const lists = hookConditions(pods, [run('before', 'Running'), run('after', 'Failed')], {});
    const names = Object.values(lists).map((list) => list?.map(({ podName }) => podName));
    expect(names).toEqual([[], ['before'], ['after']]);
  });
});
