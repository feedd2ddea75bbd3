/** Plans the deletion of Failed and Succeeded pods. They run no hook. */
import { isClaimed } from '../../claims/claim.ts';
import { conditionOf } from '../../pods/predicates.ts';
import { parseTimestampMs } from '../../util/timestamps.ts';
import { buildMoveBase } from './hooks/lifecycle-hooks.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Move } from './types.ts';

/** Without a readiness probe, a server that exits right after its start is Ready for a moment too. */
const MIN_SERVICE_MS = 5_000;

/**
 * Whether the pod had been available before it succeeded, as a server does whose match is over. The Ready condition of a
 * pod that was never ready has not changed since before its containers started.
 */
function hasServed({ pod }: PodView, minReadySeconds: number): boolean {
  if (pod.status?.phase !== 'Succeeded') return false;
  const starts = (pod.status.containerStatuses ?? []).map(({ state }) =>
    parseTimestampMs(state?.terminated?.startedAt),
  );
  const endMs = parseTimestampMs(conditionOf(pod, 'Ready')?.lastTransitionTime);
  return starts.length > 0 && endMs - Math.max(...starts) >= Math.max(MIN_SERVICE_MS, minReadySeconds * 1000);
}

function buildDelete(view: PodView): Move {
  const detail = view.pod.status?.reason ?? view.pod.status?.phase ?? 'Failed';
  return { act: 'delete', ...buildMoveBase(view, `it will not run again (${detail})`), spends: false, cause: 'failed' };
}

function buildCleanup(view: PodView): Move {
  if (!isClaimed(view.pod)) return buildDelete(view);
  const isFailed = view.pod.status?.phase === 'Failed';
  const base = buildMoveBase(view, isFailed ? 'it failed during its match' : 'its match is over');
  return { act: 'delete', ...base, spends: false, ...(isFailed && { cause: 'failed-match' }) };
}

/** Failures wait for their backoff, and count in `replacesFailed`. Other creates do not wait for that backoff. */
export function planTerminalDeletes(
  { input, limits, finished }: PlanSnapshot,
  views: PodView[],
): { moves: Move[]; replacesFailed: number } {
  const served = views.filter((view) => hasServed(view, limits.minReadySeconds));
  const due = (input.failures?.untilMs ?? 0) > input.nowMs ? served : views;
  return {
    moves: [...due.map(buildDelete), ...finished.map(buildCleanup)],
    replacesFailed: due.length - served.length,
  };
}
