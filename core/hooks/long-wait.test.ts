import { expect, test } from 'vitest';
import type { HookRun } from '../../crds/hook-run.ts';
import { isLongWait } from './long-wait.ts';

test.each([
  ['pre-delete-step', 60, undefined, true],
  ['pre-inplace-step', 60, undefined, true],
  ['pre-delete-step', 59, undefined, false],
  ['pre-delete-step', 2_699, 3_600, true],
  ['pre-delete-step', 2_700, 3_600, false],
  ['post-inplace-step', 600, undefined, false],
  ['canary-step', 600, undefined, false],
])(
  'a %s hook after %i s, with a deadline of %s s, is a long wait: %s',
  (type, seconds, activeDeadlineSeconds, want) => {
    const run = {
      metadata: { name: 'run', labels: { 'hookrun-type': type } },
      spec: { metrics: [], activeDeadlineSeconds },
      status: { startedAt: new Date(0).toISOString() },
    } as unknown as HookRun;
    expect(isLongWait(run, seconds * 1000)).toBe(want);
  },
);
