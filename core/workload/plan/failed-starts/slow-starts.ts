/** Decides how long a fleet waits for a pod that shows no failure, and may only be slow. */
import { STARTING_AFTER_MS, STUCK_AFTER_MS } from '../../../outcome/pod-trouble.ts';
import { listStartsMs } from '../../../pods/containers.ts';
import { findCutOffSidecar } from '../../../pods/cut-off-sidecar.ts';
import { isPingOverdue } from '../../../pods/silent-game.ts';
import { isAvailableOrClaimed, type PodView } from '../pod-view.ts';
import type { PlanInput } from '../types.ts';
import type { SlowStart, StartFailures } from './types.ts';

/** A shorter start could not extend any limit. */
const MIN_SLOW_MS = STUCK_AFTER_MS / 2;
/** A pod's status has only its latest change to Ready, which may be long after its start. */
const MAX_SHOWN_MS = 3 * STARTING_AFTER_MS;
const MAX_REVISIONS = 4;

interface Observed {
  input: Pick<PlanInput, 'nowMs'>;
  views: readonly PodView[];
  startFailures: StartFailures;
}

/** When the last of its containers started. NaN until then. */
const getStartMs = ({ pod }: PodView): number => Math.max(...(listStartsMs(pod) ?? [Number.NaN]));

/** Replaces the entry of the pod's revision, unless that is from a newer pod. */
export function recordStart(before: SlowStart[], view: PodView, endMs: number): SlowStart[] {
  const { revision, createdAtMs } = view;
  if (before.some((each) => each.revision === revision && each.createdAtMs > createdAtMs)) return before;
  const others = before.filter((each) => each.revision !== revision);
  const tookMs = endMs - getStartMs(view);
  return tookMs > MIN_SLOW_MS ? [...others, { revision, createdAtMs, tookMs }].slice(-MAX_REVISIONS) : others;
}

/** The pod that has shown a slow start may be gone when the next one needs that time. */
export function readSlowStarts(before: SlowStart[], views: readonly PodView[]): SlowStart[] {
  const newest = new Map<string, PodView>();
  for (const view of views)
    if (view.isReady && view.createdAtMs >= (newest.get(view.revision)?.createdAtMs ?? 0))
      newest.set(view.revision, view);
  // A pod that turns ready again later has not started again.
  const isKnown = ({ revision, createdAtMs }: PodView): boolean =>
    before.some((each) => each.revision === revision && each.createdAtMs === createdAtMs);
  const news = [...newest.values()].filter((view) => !isKnown(view));
  return news.reduce(
    (all, view) => recordStart(all, view, Math.min(view.readySinceMs, getStartMs(view) + MAX_SHOWN_MS)),
    before,
  );
}

/** `dueAtMs` is when the pod needs attention. Each pod that is given up doubles the time of the next, so any start can succeed. */
export function getSlowStartEndMs(snapshot: Observed, view: PodView, dueAtMs: number): number {
  const { views, startFailures, input } = snapshot;
  const { revision, createdAtMs, pod } = view;
  const isNewerPodUp = views.some(
    (other) => other.revision === revision && other.createdAtMs > createdAtMs && isAvailableOrClaimed(other),
  );
  const behindAtMs = isNewerPodUp ? createdAtMs + STARTING_AFTER_MS : Number.POSITIVE_INFINITY;
  const { tookMs = 0 } = startFailures.slowStarts?.find((each) => each.revision === revision) ?? {};
  const hungAtMs = getStartMs(view) + Math.max(2 * tookMs, isPingOverdue(pod) ? 0 : STARTING_AFTER_MS);
  // A replacement would wait for a node, an image or the API server too.
  const isWaiting = Number.isNaN(hungAtMs) || findCutOffSidecar(pod, input.nowMs);
  return Math.max(dueAtMs, isWaiting ? behindAtMs : Math.min(behindAtMs, hungAtMs));
}
