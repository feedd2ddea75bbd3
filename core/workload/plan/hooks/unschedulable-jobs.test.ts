import { describe, expect, test } from 'vitest';
import type { HookPhase } from '../../../../crds/hook-phase.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import {
  aMarkedPod,
  aRunOf,
  DRAINED,
  HOOKED_KINDS,
  planWithHooks,
} from '../../../../test/support/fixtures/hooked-pods.ts';

function aRun(phase: HookPhase, unschedulable?: true): HookRun {
  const message = 'is waiting for Job copy. Pod copy-x cannot be scheduled: claim "of-castle" not found.';
  const metricResults = [{ name: 'copy', phase, message, measurements: [{ phase, message, unschedulable }] }];
  const spec = { metrics: [], args: [{ name: 'room', value: 'castle' }] };
  return { ...aRunOf(0, DRAINED, phase), spec, status: { phase, metricResults } };
}

describe.each(HOOKED_KINDS)('%s', (kind) => {
  const troubleOf = (run: HookRun) =>
    planWithHooks(kind, { pods: [aMarkedPod(0, 'r1', DRAINED)], hookRuns: [run] }).trouble;

  test("needs attention for a Job without a node, with the scheduler's message but no argument's value", () => {
    expect(troubleOf(aRun('Running', true))).toEqual({
      reason: 'PodsUnschedulable',
      message: `HookRun ${DRAINED.hookRun} is waiting for Job copy. Pod copy-x cannot be scheduled: claim "of-{{args.room}}" not found`,
    });
  });

  test('needs none for a Job that runs, or whose run has ended', () => {
    expect([troubleOf(aRun('Running')), troubleOf(aRun('Terminated', true))]).toEqual([undefined, undefined]);
  });
});
