/** Applies progressDeadlineSeconds to the initial creation, which has no rollout to track the deadline. */

import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker } from './types.ts';

interface Deadline {
  blockers: Blocker[];
  /** The deadline in epoch milliseconds, if it is still ahead. */
  endsMs: number[];
}

const NONE: Deadline = { blockers: [], endsMs: [] };

/** Reports a blocker if no pod becomes ready in time, with the cause from `unavailable`. Creation continues. */
export function checkCreationDeadline(
  { input, active, outsideBuffer }: PlanSnapshot,
  unavailable: Blocker[],
): Deadline {
  const { allowance, hasNeverServed, workload, nowMs } = input;
  const { progressDeadlineSeconds: seconds } = workload.spec;
  const isServing = (): boolean => [...active, ...outsideBuffer].some(({ isReady }) => isReady);
  const applies = allowance === null && hasNeverServed === true && !isServing();
  if (seconds === undefined || !applies || active.length === 0) return NONE;
  const sinceMs = active.reduce((first, { createdAtMs }) => Math.min(first, createdAtMs), nowMs) + seconds * 1000;
  if (nowMs < sinceMs) return { ...NONE, endsMs: [sinceMs] };
  const [{ message = '', pod } = {}] = unavailable as [Blocker?];
  const summary = `No pod was ready within progressDeadlineSeconds ${seconds}; still retrying: change the template`;
  return {
    ...NONE,
    blockers: [{ reason: 'ProgressDeadlineExceeded', message: `${summary}. ${message}`, pod, sinceMs }],
  };
}
