/**
 * Keeps a rollout from losing one save after another: it waits while an old server with a world stops, and halts if one was
 * killed or has failed. A deleted pod takes the evidence with it, so the plan remembers each stop until it has seen how that ended.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { terminationGraceSecondsOf } from '../../pods/containers.ts';
import { isAnyRunning } from '../../pods/game-containers.ts';
import { findLostSave, findSlowStop } from '../../pods/game-end.ts';
import { findLongerGrace } from '../../pods/grace-period.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import { deletionRequestedAtMs, revisionOf } from '../../pods/predicates.ts';
import { describeSaveWait, describeUnseenStop, hasSaveToLose } from '../../pods/saves.ts';
import { hasWorld, listWriters } from '../../pods/worlds.ts';
import { factsOf } from '../../reasons.ts';
import { isControlledBy } from '../../util/ownership.ts';
import { parseTimestampMs, TIMESTAMP_RESOLUTION_MS } from '../../util/timestamps.ts';
import type { Saves } from './failed-starts/types.ts';
import type { PodView } from './pod-view.ts';
import { type KnownRevisions, listRestarts } from './restarted-containers.ts';
import type { RolloutHold } from './rollout-hold.ts';
import type { Blocker, Move, Plan, PlanInput } from './types.ts';

type Observed = { input: PlanInput<GameWorkload>; views: readonly PodView[] };

/** Bounds the workflow's state. */
const MAX_STOPPING = 20;

/** Returns what to remember. A new template starts afresh. */
export function watchSaves(input: PlanInput<GameWorkload>, views: readonly PodView[]): Saves | undefined {
  const { updateRevision: revision, stableRevision, startFailures, gates, workload, nowMs } = input;
  if (revision === stableRevision) return undefined;
  const known = startFailures?.saves?.revision === revision ? startFailures.saves : undefined;
  const deleted = views.filter(({ isTerminating, pod }) => isTerminating && pod.metadata.deletionGracePeriodSeconds);
  const stopped = [
    ...deleted.filter((view) => view.revision !== revision),
    ...views.filter((view) => view.hasUncleanExit && view.isActive && view.revision === revision),
  ].filter(({ pod, isActive }) => hasWorld(pod) && (!isActive || imagePatchOf(pod)?.revision === revision));
  const ended = (input.listEndedPods?.() ?? []).flatMap(({ pod, rollout }) => {
    const isOfRollout = rollout === revision || known?.stopping.some(({ uid }) => uid === pod.metadata.uid);
    return isOfRollout && isControlledBy(pod, workload.metadata) && revisionOf(pod) !== revision ? pod : [];
  });
  // An earlier rollout of this template has had its own halt, and the skip of that would hold for this one.
  const sinceMs = gates.target?.revision === revision ? gates.target.sinceMs - TIMESTAMP_RESOLUTION_MS : 0;
  const [lost] = [
    ...stopped.flatMap(({ pod }) => findLostSave(pod) ?? []),
    ...ended.flatMap((pod) => findLostSave(pod) ?? []).filter(({ atMs }) => atMs >= sinceMs),
  ];
  const seen = lost && {
    pod: lost.pod,
    atMs: lost.atMs,
    ...(lost.verdict === 'failed' && { exitCode: lost.exitCode }),
  };
  // A planned delete may never have been sent.
  const isUnseen = (uid: string): boolean =>
    !views.some((view) => view.uid === uid && (!view.isTerminating || deleted.includes(view))) &&
    !ended.some(({ metadata }) => metadata.uid === uid);
  const unseen = known?.stopping.find(
    ({ uid, atMs, sinceMs = atMs }) => (atMs <= nowMs || sinceMs < (input.seesEndsSinceMs ?? 0)) && isUnseen(uid),
  );
  const kill =
    known?.kill ?? seen ?? (unseen && { pod: unseen.pod, atMs: Math.min(unseen.atMs, nowMs), isUnseen: true });
  if (kill !== undefined) {
    const isSkipped =
      known?.isSkipped || [gates, gates.pods?.[kill.pod]].some((each) => (each?.skippedAtMs ?? 0) >= kill.atMs);
    return { revision, stopping: [], kill, isSkipped };
  }
  // A lost node reports nothing, and says nothing about the other servers.
  const stopping = stopped
    .filter(({ pod, isNodeReady }) => isNodeReady && hasSaveToLose(pod))
    .map(({ name, uid, pod }): Saves['stopping'][number] => ({
      pod: name,
      uid,
      atMs: parseTimestampMs(pod.metadata.deletionTimestamp),
      sinceMs: deletionRequestedAtMs(pod),
    }))
    .concat(listRestarting(views, revision))
    .slice(0, MAX_STOPPING);
  return stopping.length > 0 ? { revision, stopping } : undefined;
}

/** The worlds that are updated in place, and whose old game has not been seen to exit. */
const listRestarting = (views: readonly PodView[], target: string): Saves['stopping'] =>
  views.flatMap(({ name, uid, pod, revision, isActive, isNodeReady, stage }) => {
    if (!isActive || !isNodeReady || revision !== target || stage.stage !== 'restarting' || !findSlowStop(pod))
      return [];
    const patchedAtMs = parseTimestampMs(imagePatchOf(pod)?.updateTimestamp);
    return { pod: name, uid, atMs: patchedAtMs + terminationGraceSecondsOf(pod.spec) * 1000 };
  });

/** Adds the stops that `moves` begin. If the controller goes down right after them, it never sees these pods terminate. */
export function addPlannedStops(
  { input, views, saves }: Observed & { saves: Saves | undefined },
  moves: readonly Move[],
): Saves | undefined {
  const { updateRevision: revision, stableRevision, workload, nowMs } = input;
  const deletes = new Set(moves.flatMap((move) => (move.act === 'delete' ? move.uid : [])));
  if (deletes.size === 0 || revision === stableRevision || saves?.kill !== undefined) return saves;
  const planned = views
    .filter((view) => deletes.has(view.uid) && view.isActive && view.isNodeReady && view.revision !== revision)
    .flatMap(({ name, uid, pod }) => {
      const seconds = findLongerGrace(workload, pod) ?? terminationGraceSecondsOf(pod.spec);
      return hasSaveToLose(pod, seconds) ? { pod: name, uid, atMs: nowMs + seconds * 1000, sinceMs: nowMs } : [];
    });
  const stopping = [...(saves?.stopping ?? []), ...planned].slice(0, MAX_STOPPING);
  return stopping.length > 0 ? { revision, stopping } : undefined;
}

type Watched = KnownRevisions & { saves: Saves | undefined; target: string };

/**
 * Whether the pod's update in place has begun, and must not yet stop a container that writes to its world. A restart of
 * another server does not hold it, because the patches of one batch are seconds apart.
 */
export function waitsForSave(watched: Watched, view: PodView): boolean {
  const { saves, target } = watched;
  const { stage, pod, name } = view;
  if (saves?.revision !== target || saves.isSkipped || (stage.stage !== 'grace' && stage.stage !== 'next'))
    return false;
  if (saves.kill ? saves.kill.pod === name : saves.stopping.every(({ sinceMs }) => sinceMs === undefined)) return false;
  const restarts = listRestarts(watched, view, stage.stage === 'grace' ? stage.revision : view.revision);
  return isAnyRunning(
    pod,
    listWriters(pod).filter((writer) => restarts?.includes(writer) ?? true),
  );
}

/** A return to the stable revision is never held, and neither is a rollout that has no save left to lose. */
export function holdForSaves(hold: RolloutHold, { saves, target }: Watched, toStop: PodView[]): RolloutHold {
  if (saves?.revision !== target || saves.isSkipped || !toStop.some(({ pod }) => hasWorld(pod))) return hold;
  const { kill, stopping } = saves;
  if (kill === undefined) {
    const { pod } = stopping[0]!;
    const message = describeSaveWait(pod);
    // A pod that is gone by then has stopped in time.
    const deadlinesMs = [...hold.deadlinesMs, ...stopping.map(({ atMs }) => atMs - TIMESTAMP_RESOLUTION_MS)];
    return { ...hold, isHolding: true, deadlinesMs, forSave: { reason: 'PodTerminating', message, pod } };
  }
  return { ...hold, isHolding: true, isFailing: true, isLasting: true, forSave: describeHalt(kill) };
}

function describeHalt({ pod, isUnseen, exitCode }: NonNullable<Saves['kill']>): Blocker {
  if (exitCode !== undefined) {
    const message =
      `Pod ${pod} exited with code ${exitCode} when it was stopped and may not have saved, so no further server is updated. ` +
      'Correct the cause, such as a full volume, and send skip to update the other servers.';
    return { reason: 'SaveFailed', message, pod };
  }
  const message = isUnseen
    ? `${describeUnseenStop(pod)}, so no further server is updated. Check its world, and send skip to update the other servers.`
    : `Pod ${pod} was killed at the end of its grace period and may not have saved, so no further server is updated. ` +
      'Raise terminationGracePeriodSeconds in the template, or send skip to update the other servers even if they are killed.';
  return { reason: 'KilledAfterGracePeriod', message, pod };
}

export const listSlowStops = ({ views }: Observed): { fromMs: number; message: string }[] =>
  views.flatMap(({ pod, isNodeReady, isTerminating, stage }) =>
    isNodeReady && (isTerminating || stage.stage === 'restarting') ? (findSlowStop(pod) ?? []) : [],
  );

/** A slow stop shows as one of several routine waits, such as that for its pod, its volume or its readiness. */
export function nameSlowStop(observed: Observed, plan: Plan): Plan {
  const [first, ...rest] = plan.blockers;
  if (first === undefined || !factsOf(first.reason).isRoutine || !factsOf(first.reason).isRetried) return plan;
  const slow = listSlowStops(observed).find(({ fromMs }) => fromMs <= observed.input.nowMs);
  return slow ? { ...plan, blockers: [{ ...first, message: `${first.message} ${slow.message}` }, ...rest] } : plan;
}
