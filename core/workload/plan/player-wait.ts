/** Tells a Release whether one of its members has nothing to do until players leave. See docs/adr/0054-player-counts.md. */
import { isWaitMark } from '../../pods/marks.ts';
import { hasReleaseLabel } from '../../release-label.ts';
import { evaluateLifecycleHookRun, findHookRun } from './hooks/lifecycle-hooks.ts';
import { yieldsToEmptyPods } from './occupied-pods.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';

/** No pod is out of service for an update, or about to be. A scale-in goes on without admission, so it does not count. */
function isAtRest(snapshot: PlanSnapshot): boolean {
  const { input, limits, active, unavailable, updating, resizing, awaitingPostUpdateHook, withUnresolvedWrite } =
    snapshot;
  const isExcused = (view: PodView): boolean =>
    view.mark?.kind === 'scale-in' || (view.revision !== input.updateRevision && yieldsToEmptyPods(view));
  const busy = [updating, resizing, awaitingPostUpdateHook, withUnresolvedWrite];
  // An updated pod can be available between its crashes.
  if (snapshot.hold.isHolding) return false;
  return active.length >= limits.replicas && busy.every(({ length }) => length === 0) && unavailable.every(isExcused);
}

/** `chosen` has the UIDs of the pods that the allowance lets be updated. Before admission there are none, and any may be next. */
export function onlyWaitsForPlayers(snapshot: PlanSnapshot, chosen: ReadonlySet<string> = new Set()): boolean {
  const { input, active, marked, isPaused } = snapshot;
  if (input.workload.spec.players === undefined || !hasReleaseLabel(input.workload)) return false;
  const next = active.filter(({ uid, revision }) =>
    chosen.size > 0 ? chosen.has(uid) : revision !== input.updateRevision,
  );
  if (next.length === 0 || !next.every(yieldsToEmptyPods) || !isAtRest(snapshot)) return false;
  const waits = marked.filter(({ mark }) => mark.kind === 'update');
  // A user's hook may be sending the players away, which is a part of the update.
  const isOpenWait = (view: (typeof waits)[number]): boolean =>
    isWaitMark(view.mark) &&
    evaluateLifecycleHookRun(snapshot, view.name, findHookRun(snapshot, view, view.mark)).state === 'waiting';
  return (isPaused || waits.length > 0) && waits.every(isOpenWait);
}
