/** The deadline of a first creation: there is no rollout that would keep one (decision 17). */
import type { Situation } from './snapshot.ts';
import type { Blocker } from './types.ts';

interface Deadline {
  blockers: Blocker[];
  /** Epoch milliseconds at which it is exceeded. */
  endsMs: number[];
}

const NONE: Deadline = { blockers: [], endsMs: [] };

/** Exceeded when none of the first pods is ready in time; `unavailable` says what they wait for. It goes on trying. */
export function creationDeadline({ input, active }: Situation, unavailable: Blocker[]): Deadline {
  const { allowance, hasNeverServed, workload, nowMs } = input;
  const { progressDeadlineSeconds: seconds } = workload.spec;
  const isCounted = allowance === null && hasNeverServed === true && !active.some(({ isReady }) => isReady);
  if (seconds === undefined || !isCounted || active.length === 0) return NONE;
  const sinceMs = active.reduce((first, { createdAtMs }) => Math.min(first, createdAtMs), nowMs) + seconds * 1000;
  if (nowMs < sinceMs) return { ...NONE, endsMs: [sinceMs] };
  const [{ message = '', pod } = {}] = unavailable as [Blocker?];
  const passed = `No pod was ready within progressDeadlineSeconds ${seconds}; it goes on trying: change the template`;
  return {
    ...NONE,
    blockers: [{ reason: 'ProgressDeadlineExceeded', message: `${passed}. ${message}`, pod, sinceMs }],
  };
}
