/**
 * Implements `spec.players.maxWaitSeconds`. A stop can take several HookRuns, and each hands the start of the wait to the
 * next. The limit is read from the workload, so an edit applies to the waits in progress. A person can end a wait sooner.
 */

import { WAITING_SINCE_ANNOTATION } from '../../crds/api.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import type { ObjectMeta, Pod } from '../../crds/kubernetes.ts';
import { isClaimedForMatch, isListedForDeletion } from '../claims/claim.ts';
import type { WaitEnd } from '../pods/marks.ts';
import { parseTimestampMs } from '../util/timestamps.ts';

/** RFC 3339. The first run of a deletion has no annotation. */
export const waitingSinceOf = ({ metadata }: HookRun): string | undefined =>
  metadata.annotations?.[WAITING_SINCE_ANNOTATION] ?? metadata.creationTimestamp;

export const waitingSinceMsOf = (run: HookRun): number => parseTimestampMs(waitingSinceOf(run));

export function withWaitingSince(run: HookRun, since: string | undefined): HookRun {
  if (since === undefined) return run;
  const annotations = { ...run.metadata.annotations, [WAITING_SINCE_ANNOTATION]: since };
  return { ...run, metadata: { ...run.metadata, annotations } };
}

/** On the hook's last attempt. An annotation on the pod has no time, so the run records that it has begun afterwards. */
const WAIT_END_ANNOTATION = 'holdfast.dev/wait-ended-by';

export const waitEndOf = (run: { metadata?: ObjectMeta } | undefined): WaitEnd | undefined =>
  run?.metadata?.annotations?.[WAIT_END_ANNOTATION] as WaitEnd | undefined;

export function withWaitEnd(run: HookRun, end: WaitEnd | undefined): HookRun {
  if (end === undefined) return run;
  const annotations = { ...run.metadata.annotations, [WAIT_END_ANNOTATION]: end };
  return { ...run, metadata: { ...run.metadata, annotations } };
}

/** Infinite without a limit, and during a matchmaker's claim, even an expired one. */
export function findDeadlineMs(pod: Pod, workload: WorkloadOrGuard, sinceMs: number): number {
  const { maxWaitSeconds = Number.POSITIVE_INFINITY } = workload.spec.players ?? {};
  const isMatch = isClaimedForMatch(pod) && !isListedForDeletion(pod, workload);
  return isMatch ? Number.POSITIVE_INFINITY : sinceMs + maxWaitSeconds * 1000;
}

export const hasWaitedTooLong = (pod: Pod, workload: WorkloadOrGuard, sinceMs: number, nowMs: number): boolean =>
  findDeadlineMs(pod, workload, sinceMs) <= nowMs;
