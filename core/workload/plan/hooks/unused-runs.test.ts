import { describe, expect, it } from 'vitest';
import type { HookPhase } from '../../../../crds/hook-phase.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aPod, iso, NOW, planInput } from '../../../../test/support/fixtures/pods.ts';
import { HOOK_RUN_TYPE_LABEL, MOVE_ANNOTATION, POD_UID_LABEL, UPDATED_ANNOTATION } from '../../../well-known-keys.ts';
import { findUnusedHookRuns } from './unused-runs.ts';

const MINUTE = 60_000;

function aRun(name: string, labels: Record<string, string>, phase: HookPhase, ageMs = 5 * MINUTE): HookRun {
  const times = { creationTimestamp: iso(NOW - ageMs) };
  const status = { phase, ...(phase === 'Running' ? {} : { finishedAt: iso(NOW - ageMs + 1_000) }) };
  return { metadata: { name, labels, ...times }, spec: { metrics: [] }, status } as unknown as HookRun;
}

const podRun = (name: string, uid: string, phase: HookPhase, ageMs?: number) =>
  aRun(name, { [HOOK_RUN_TYPE_LABEL]: 'pre-delete-step', [POD_UID_LABEL]: uid }, phase, ageMs);
const waiting = (annotation: string, hookRun: string): Pod =>
  aPod('r1', 'lobby-a')
    .annotated({ [annotation]: JSON.stringify({ attempt: '1', hookRun }) })
    .build();

const names = (changes: Parameters<typeof planInput>[0]) =>
  findUnusedHookRuns(planInput(changes)).map(({ metadata }) => metadata.name);

describe('unused HookRuns', () => {
  it.each(['Running', 'Successful', 'Failed'] as const)(
    'keeps a %s run that a pre-update or post-update mark refers to',
    (phase) => {
      const hookRuns = [podRun('run', 'uid-lobby-a', phase)];
      expect(names({ hookRuns, pods: [waiting(MOVE_ANNOTATION, 'run')] })).toEqual([]);
      expect(names({ hookRuns, pods: [waiting(UPDATED_ANNOTATION, 'run')] })).toEqual([]);
    },
  );

  it.each([
    ['whose pod is gone', []],
    [
      'whose pod is terminating',
      [
        {
          ...waiting(MOVE_ANNOTATION, 'run'),
          metadata: { ...waiting(MOVE_ANNOTATION, 'run').metadata, deletionTimestamp: iso(NOW) },
        },
      ],
    ],
    ['of another attempt', [waiting(MOVE_ANNOTATION, 'run-2')]],
    [
      'of an earlier pod with the same name',
      [{ ...waiting(MOVE_ANNOTATION, 'run'), metadata: { ...waiting(MOVE_ANNOTATION, 'run').metadata, uid: 'other' } }],
    ],
  ])('removes a run %s', (_title, pods) => {
    for (const phase of ['Running', 'Successful'] as const)
      expect(names({ hookRuns: [podRun('run', 'uid-lobby-a', phase)], pods })).toEqual(['run']);
  });

  it('keeps a recent run, whose mark may not be in the cache yet', () => {
    expect(names({ hookRuns: [podRun('run', 'gone', 'Successful', 59_000)] })).toEqual([]);
  });

  it('keeps the last twenty failed runs', () => {
    const hookRuns = Array.from({ length: 23 }, (_, at) => podRun(`run-${at}`, 'gone', 'Error', (at + 2) * MINUTE));
    expect(names({ hookRuns })).toEqual(['run-20', 'run-21', 'run-22']);
  });

  it('limits failed runs separately for each hook type', () => {
    const before = Array.from({ length: 23 }, (_, at) => podRun(`run-${at}`, 'gone', 'Failed', (at + 2) * MINUTE));
    const labels = { [HOOK_RUN_TYPE_LABEL]: 'post-inplace-step', [POD_UID_LABEL]: 'gone' };
    const after = aRun('after', labels, 'Failed', 60 * MINUTE);
    expect(names({ hookRuns: [...before, after] })).toEqual(['run-20', 'run-21', 'run-22']);
  });

  it('removes finished canary step runs with their revision', () => {
    const stepRun = (name: string, revision: string, phase: HookPhase = 'Failed') =>
      aRun(
        name,
        { [HOOK_RUN_TYPE_LABEL]: 'canary-step', 'workload-revision': revision, 'holdfast.dev/attempt': '1' },
        phase,
      );
    const hookRuns = [stepRun('of-r2', 'r2'), stepRun('of-r0', 'r0'), stepRun('runs', 'r0', 'Running')];
    expect(names({ hookRuns })).toEqual(['of-r0']);
  });

  it('keeps runs created by BCS operators', () => {
    const labels = [{ [HOOK_RUN_TYPE_LABEL]: 'pre-delete-step' }, { [HOOK_RUN_TYPE_LABEL]: 'canary-step' }];
    expect(names({ hookRuns: labels.map((each, at) => aRun(`run-${at}`, each, 'Successful')) })).toEqual([]);
  });
});
