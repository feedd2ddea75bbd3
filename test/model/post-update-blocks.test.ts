import { describe, expect, it } from 'vitest';
import type { Mark } from '../../core/pods/marks.ts';
import { UPDATED_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { HookPhase } from '../../crds/hook-phase.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aPermit, aPod } from '../support/fixtures/pods.ts';
import { EPOCH_MS, ModelApi } from './api-server.ts';
import { RandomHooks } from './hook-results.ts';
import { beginsUpdate, PostUpdateBlocks } from './post-update-blocks.ts';
import { Random } from './random.ts';

const FAILED_MS = EPOCH_MS + 10_000;
const UID = 'lobby-a/1';

function failedRun(revision = 'r2', phase: HookPhase = 'Failed', name = 'run'): HookRun {
  const labels = { 'hookrun-type': 'post-inplace-step', 'workload-revision': revision, 'holdfast.dev/pod-uid': UID };
  const status = { phase, finishedAt: new Date(FAILED_MS).toISOString() };
  return { metadata: { name, labels }, spec: { metrics: [] }, status } as unknown as HookRun;
}

function podWithPendingHook(hookRun: string, overrides: Partial<Mark> = {}): Pod {
  const annotation = JSON.stringify({ kind: 'updated', attempt: '1', hookRun, ...overrides });
  const { metadata, ...pod } = aPod('r2', 'lobby-a')
    .annotated({ [UPDATED_ANNOTATION]: annotation })
    .build();
  return { ...pod, metadata: { ...metadata, uid: UID } };
}

interface Given {
  runs?: HookRun[];
  pod?: Pod;
  /** When r2 became the target revision. */
  targetMs?: number;
  command?: 'retry' | 'skip';
}

function isBlocked({ runs = [failedRun()], pod, targetMs = EPOCH_MS, command }: Given, untilMs = FAILED_MS): boolean {
  const api = new ModelApi();
  if (pod !== undefined) api.put('lobby-a', pod);
  const hooks = new RandomHooks(new Random(1));
  const blocks = new PostUpdateBlocks(api, hooks);
  api.nowMs = targetMs;
  blocks.setTarget('r2');
  hooks.runs = runs;
  if (command !== undefined) hooks.sendCommand(command, undefined, FAILED_MS);
  return blocks.findBlockingRun(untilMs) !== undefined;
}

describe('a failed post-update hook', () => {
  it.each<[title: string, given: Given, blocked: boolean]>([
    ['blocks updates while its pod exists', { pod: podWithPendingHook('run') }, true],
    ['blocks updates after its pod is gone', {}, true],
    ['does not block another revision', { runs: [failedRun('r4')] }, false],
    ['does not block a later rollout to the same revision', { targetMs: FAILED_MS }, false],
    ['does not block if the controller terminated it', { runs: [failedRun('r2', 'Terminated')] }, false],
    ['is cleared by skip', { pod: podWithPendingHook('run'), command: 'skip' }, false],
    ['is cleared by retry if its pod is gone', { command: 'retry' }, false],
    [
      'blocks until its retry succeeds',
      { pod: podWithPendingHook('again', { isRetry: true }), command: 'retry' },
      true,
    ],
    [
      'does not block if it belongs to an earlier update',
      { pod: podWithPendingHook('again'), command: 'retry' },
      false,
    ],
    [
      'is cleared by a successful retry',
      {
        ...{ pod: podWithPendingHook('again', { isRetry: true }), command: 'retry' },
        runs: [failedRun(), failedRun('r2', 'Successful', 'again')],
      },
      false,
    ],
  ])('%s', (_title, given, blocked) => {
    expect(isBlocked(given)).toBe(blocked);
  });

  it('does not block before the time of the failure', () => {
    expect(isBlocked({}, FAILED_MS - 1)).toBe(false);
  });
});

describe('beginsUpdate', () => {
  const pod = aPod('r1').build();
  const item = { pod: pod.metadata.name, uid: '', resourceVersion: '', spends: true, permit: aPermit() };
  it.each<[title: string, move: Move, begins: boolean]>([
    [
      'is true for a readiness-gate-off patch',
      { act: 'close-gate', ...item, reason: '', revision: 'r2', thenPatch: true },
      true,
    ],
    [
      'is true for an image patch with no readiness-gate-off patch before it',
      { act: 'patch-images', ...item, reason: '', revision: 'r2' },
      true,
    ],
    ['is true for a delete that recreates the pod', { act: 'delete', ...item, reason: 'r1 becomes r2' }, true],
    ['is false for a scale-in', { act: 'delete', ...item, reason: 'surplus' }, false],
    [
      'is false for the next container of an update in progress',
      { act: 'patch-images', ...item, reason: '', revision: 'r1' },
      false,
    ],
  ])('%s', (_title, move, begins) => {
    expect(beginsUpdate(pod, move)).toBe(begins);
  });
});
