import { expect, it } from 'vitest';
import {
  aMarkedPod,
  aRunOf,
  DRAINED,
  HOOKED_KINDS,
  planWithHooks,
} from '../../../../test/support/fixtures/hooked-pods.ts';
import { NOW } from '../../../../test/support/fixtures/pods.ts';
import { findUnusedHookRuns } from './unused-runs.ts';

/** Pods that all wait for their hook. Counts how often the metadata of a pod or a HookRun is read. */
function drainingPods(count: number) {
  const counter = { reads: 0 };
  const counted = <T extends { metadata: object }>({ metadata, ...rest }: T): T =>
    Object.defineProperty(rest as T, 'metadata', {
      get() {
        counter.reads += 1;
        return metadata;
      },
    });
  const marks = Array.from({ length: count }, (_, ordinal) => ({ ...DRAINED, hookRun: `leave-${ordinal}` }));
  const pods = marks.map((mark, ordinal) => counted(aMarkedPod(ordinal, 'r1', mark)));
  const hookRuns = marks.map((mark, ordinal) => counted(aRunOf(ordinal, mark, 'Running')));
  return { pods, hookRuns, readsPerPod: () => counter.reads / count };
}

it.each(HOOKED_KINDS)('plans ten times the hooks with as many reads per pod (%s)', (kind) => {
  const [small, large] = [50, 500].map((count) => {
    const { pods, hookRuns, readsPerPod } = drainingPods(count);
    planWithHooks(kind, { pods, hookRuns, budget: { maxUnavailable: count } });
    return readsPerPod();
  });
  expect(large).toBeLessThanOrEqual(1.2 * small!);
});

it('checks ten times the HookRuns for use with as many reads per pod', () => {
  const [small, large] = [50, 500].map((count) => {
    const { pods, hookRuns, readsPerPod } = drainingPods(count);
    expect(findUnusedHookRuns({ pods, hookRuns, revisions: [], nowMs: NOW })).toEqual([]);
    return readsPerPod();
  });
  expect(large).toBeLessThanOrEqual(1.2 * small!);
});
