/**
 * Keeps a rollout from killing one save after another: it waits while an old server with a volume stops, and halts if one
 * was killed. A deleted pod takes the evidence with it, so the plan remembers each stop until it has seen how that ended.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { terminationGraceSecondsOf } from '../../pods/containers.ts';
import { findLongerGrace } from '../../pods/grace-period.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import { findKill, isStillStopping } from '../../pods/killed.ts';
import { hasWorld } from '../../pods/worlds.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import type { Saves } from './failed-starts/types.ts';
import type { PodView } from './pod-view.ts';
import type { RolloutHold } from './rollout-hold.ts';
import type { Move, PlanInput } from './types.ts';

/** Bounds the workflow's state. */
const MAX_STOPPING = 20;

/** Returns what to remember. A new template starts afresh. */
export function watchSaves(input: PlanInput<GameWorkload>, views: readonly PodView[]): Saves | undefined {
  const { updateRevision: revision, stableRevision, startFailures, gates, nowMs } = input;
  if (revision === stableRevision) return undefined;
  const known = startFailures?.saves?.revision === revision ? startFailures.saves : undefined;
  const deleted = views.filter(({ isTerminating, pod }) => isTerminating && pod.metadata.deletionGracePeriodSeconds);
  const stopped = [
    ...deleted.filter((view) => view.revision !== revision),
    ...views.filter((view) => view.hasSigkillExit && view.isActive && view.revision === revision),
  ].filter(({ pod, isActive }) => hasWorld(pod) && (!isActive || imagePatchOf(pod)?.revision === revision));
  const [seen] = stopped.flatMap(({ pod }) => findKill(pod) ?? []);
  // A planned delete may never have been sent.
  const isGone = (uid: string): boolean =>
    !views.some((view) => view.uid === uid && (!view.isTerminating || deleted.includes(view)));
  const unseen = known?.stopping.find(({ uid, atMs }) => atMs <= nowMs && isGone(uid));
  const kill = known?.kill ?? (seen ? { pod: seen.pod, atMs: seen.atMs } : unseen && { ...unseen, isUnseen: true });
  if (kill !== undefined) {
    const isSkipped =
      known?.isSkipped || [gates, gates.pods?.[kill.pod]].some((each) => (each?.skippedAtMs ?? 0) >= kill.atMs);
    return { revision, stopping: [], kill, isSkipped };
  }
  // A lost node reports nothing, and says nothing about the other servers.
  const stopping = stopped
    .filter(({ pod, isNodeReady }) => isNodeReady && isStillStopping(pod))
    .slice(0, MAX_STOPPING)
    .map(({ name, uid, pod }) => ({ pod: name, uid, atMs: parseTimestampMs(pod.metadata.deletionTimestamp) }));
  return stopping.length > 0 ? { revision, stopping } : undefined;
}

/** Adds the stops that `moves` begin. If the controller goes down right after them, it never sees these pods terminate. */
export function addPlannedStops(
  { input, views, saves }: { input: PlanInput<GameWorkload>; views: readonly PodView[]; saves: Saves | undefined },
  moves: readonly Move[],
): Saves | undefined {
  const { updateRevision: revision, stableRevision, workload, nowMs } = input;
  const deletes = new Set(moves.flatMap((move) => (move.act === 'delete' ? move.uid : [])));
  if (deletes.size === 0 || revision === stableRevision || saves?.kill !== undefined) return saves;
  const planned = views
    .filter((view) => deletes.has(view.uid) && view.isActive && view.isNodeReady && view.revision !== revision)
    .filter(({ pod }) => hasWorld(pod))
    .flatMap(({ name, uid, pod }) => {
      const seconds = findLongerGrace(workload, pod) ?? terminationGraceSecondsOf(pod.spec);
      return isStillStopping(pod, seconds) ? { pod: name, uid, atMs: nowMs + seconds * 1000 } : [];
    });
  const stopping = [...(saves?.stopping ?? []), ...planned].slice(0, MAX_STOPPING);
  return stopping.length > 0 ? { revision, stopping } : undefined;
}

/** A return to the stable revision is never held, and neither is a rollout that has no save left to lose. */
export function holdForSaves(hold: RolloutHold, saves: Saves | undefined, old: PodView[], target: string): RolloutHold {
  if (saves?.revision !== target || saves.isSkipped || !old.some(({ pod }) => hasWorld(pod))) return hold;
  const { kill, stopping } = saves;
  if (kill === undefined) {
    const { pod } = stopping[0]!;
    const message = `Pod ${pod} may still be saving, so the next server waits.`;
    // A pod that is gone by then has stopped in time.
    const deadlinesMs = [...hold.deadlinesMs, ...stopping.map(({ atMs }) => atMs - TIMESTAMP_RESOLUTION_MS)];
    return { ...hold, isHolding: true, deadlinesMs, forSave: { reason: 'PodTerminating', message, pod } };
  }
  const message =
    `Pod ${kill.pod} ${kill.isUnseen ? 'was not seen to stop before' : 'was killed at'} the end of its grace period and may not have saved, so no further server is updated. ` +
    'Raise terminationGracePeriodSeconds in the template, or send skip to update the other servers even if they are killed.';
  const forSave = { reason: 'KilledAfterGracePeriod', message, pod: kill.pod } as const;
  return { ...hold, isHolding: true, isFailing: true, isLasting: true, forSave };
}
