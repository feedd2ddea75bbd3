/**
 * The workload planner: a pure function from the observed state to the moves that are allowed now. A move is one
 * planned write to one pod. The planner performs no I/O; activities apply the moves.
 *
 * Start at `planWorkload`. The rules that differ between GameDeployment and GameStatefulSet are behind `KindPlanner`.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import { isConfigChanging } from '../../config-maps/template.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { hasOutageCondition } from '../outage/status.ts';
import { isAdoption, planAdoptions, planOrphaning } from './adoption.ts';
import {
  getLostCanaryBlockers,
  getOnDeleteBlockers,
  getRejectedWriteBlockers,
  getScaleOutBlockers,
  getUnavailableBlockers,
  getUnconfirmedUpdateBlockers,
  summarizeBlockers,
} from './blockers.ts';
import { keepLockedRevisions, waitForLocks } from './claim-locks.ts';
import { countPods } from './counts.ts';
import { checkCreationDeadline } from './creation-deadline.ts';
import { addAvoidedNodes, reportFailingNodes } from './failed-starts/failing-nodes.ts';
import { isEmpty } from './failed-starts/history.ts';
import { planReplacements, type Replacements } from './failed-starts/replace.ts';
import { addPostUpdateMarks } from './hooks/drained-pods.ts';
import { planFrozenPostUpdateHooks, planPostUpdateHooks } from './hooks/post-update.ts';
import { filterIdle, planFences, planFrozenUnmarks, planUnmarks } from './hooks/stale-marks.ts';
import { addHostPorts, checkHostPorts, getHostPortBlockers, getReplacedPortBlockers } from './host-ports.ts';
import {
  getAbandonedUpdateBlockers,
  planInPlaceProgress,
  planNextContainers,
  planReturnsInOutage,
} from './in-place-progress.ts';
import { type Extras, type KindPlanner, NO_EXTRAS, type PartialPlan } from './kind-planner.ts';
import { planFrozenReturns, planLeavingServices } from './leave-services.ts';
import { getNextDeadlineMs } from './next-deadline.ts';
import { countPodsInFlight } from './pace.ts';
import { onlyWaitsForPlayers } from './player-wait.ts';
import type { PodView } from './pod-view.ts';
import { RECHECK_MS } from './prewarm-hold.ts';
import { addPlannedStops, listSlowStops, nameSlowStop } from './saves.ts';
import { planScaleIn, withoutSurgeDeletes } from './scale-in.ts';
import { getResolvedLimits, holdForNextPatches, mayBeSuperseded, type PlanSnapshot } from './snapshot.ts';
import { isBrokenSupersededPod } from './superseded-pods.ts';
import { findTrouble } from './trouble.ts';
import type { Move, Plan, PlanInput } from './types.ts';
import { pruneIssuedPods, pruneUnresolvedWrites } from './unresolved-writes.ts';
import { getUpdateFailureBlockers } from './update-failures.ts';
import { planUpdates } from './updates.ts';
import { waitForVolumes } from './volume-wait.ts';

/** The combined result of the planning stages. */
interface Decision extends PartialPlan {
  extras: Extras;
  /** Issued pod names that are no longer needed. */
  retired: string[];
  /** Its moves are among the others. Absent if no pod may be replaced. */
  replacements?: Replacements;
  /** The UIDs of the pods that are chosen for an update. */
  toUpdate?: ReadonlySet<string>;
  pulls?: Plan['pulls'];
}

const EMPTY_DECISION: Decision = {
  moves: [],
  blockers: [],
  extras: NO_EXTRAS,
  retired: [],
};

const SUSPENDED_DECISION: Decision = {
  ...EMPTY_DECISION,
  blockers: [{ reason: 'Suspended', message: 'All pod changes are suspended by the annotation holdfast.dev/suspend.' }],
};

/** Plans the next moves for a workload, along with the counts and blockers that its status reports. */
export function planWorkload<W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  input: PlanInput<W>,
): Plan {
  const plan = planOnce(kind, input);
  if (plan.retired.length === 0 || plan.moves.length > 0) return plan;
  // The retired names counted as pods. Without a move no event follows, so their replacements must be planned now.
  const unresolved = pruneUnresolvedWrites(input.unresolved, input.pods, plan.retired);
  const issued = pruneIssuedPods(input.issued, input.pods, { unresolved, isQuorum: false, retired: plan.retired });
  const next = planWorkload(kind, { ...input, issued, unresolved });
  return { ...next, retired: [...plan.retired, ...next.retired], worlds: plan.worlds };
}

function planOnce<W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  observed: PlanInput<W>,
): Plan {
  const { input, blockers: specErrors } = checkHostPorts(observed);
  const snapshot = kind.buildSnapshot(input);
  const decision = keepWorlds(snapshot, decide(kind, snapshot));
  const saves = addPlannedStops(snapshot, decision.moves);
  const unavailable = getUnavailableBlockers(snapshot);
  const onDelete = snapshot.isOnDelete ? getOnDeleteBlockers(snapshot, kind.getPodsBeyondPartition(snapshot)) : [];
  const creation = snapshot.isFrozen ? { blockers: [], endsMs: [] } : checkCreationDeadline(snapshot, unavailable);
  const hasPendingHooks = snapshot.marked.length > 0 || snapshot.awaitingPostUpdateHook.length > 0;
  const reached = isReached(kind, snapshot, decision.moves);
  const { trouble, recheckAtMs = 0 } = findTrouble(snapshot, decision.blockers, reached);
  const { failures = snapshot.startFailures, blockers: waits = [], deadlinesMs = [] } = decision.replacements ?? {};
  const failingNodes = reportFailingNodes(snapshot);
  const plan: Plan = {
    moves: addAvoidedNodes(snapshot, addHostPorts(snapshot, addPostUpdateMarks(snapshot, decision.moves))),
    retired: decision.retired,
    counts: {
      ...countPods(snapshot),
      ...(onlyWaitsForPlayers(snapshot, decision.toUpdate) && { waitsForPlayers: true }),
    },
    podCount: snapshot.views.length,
    podsInFlight: countPodsInFlight(snapshot.views, input.nowMs),
    resolved: getResolvedLimits(snapshot),
    reached,
    ...(trouble && { trouble }),
    blockers: summarizeBlockers([
      // The rollout hears only of the first blocker.
      ...getLostCanaryBlockers(snapshot, decision.moves),
      ...getSaveBlockers(snapshot, decision),
      ...specErrors,
      ...getReplacedPortBlockers(snapshot),
      ...getUpdateFailureBlockers(snapshot),
      ...creation.blockers,
      ...decision.blockers,
      ...getHostPortBlockers(snapshot),
      ...(waits.length > 0 ? waits : unavailable),
      ...getUnconfirmedUpdateBlockers(snapshot),
      ...onDelete,
      ...getScaleOutBlockers(snapshot),
      ...failingNodes.blockers,
    ]),
    inTransition:
      unavailable.length + snapshot.unavailable.length > 0 ||
      hasPendingHooks ||
      decision.extras.isWaiting ||
      snapshot.resizing.length > 0,
    ...((saves || !isEmpty(failures)) && { startFailures: { ...failures, ...(saves && { saves }) } }),
    lookAgainAtMs: getNextDeadlineMs(snapshot, [
      recheckAtMs,
      decision.pulls ? input.nowMs + RECHECK_MS : 0,
      ...decision.extras.deadlinesMs,
      ...deadlinesMs,
      ...failingNodes.deadlinesMs,
      ...listSlowStops(snapshot).map(({ fromMs }) => fromMs),
      ...kind.getCreateRetryTimesMs(snapshot),
      ...creation.endsMs,
    ]),
    worlds: snapshot.worlds,
    ...(decision.pulls && { pulls: decision.pulls }),
  };
  return nameSlowStop(snapshot, kind.finish?.(snapshot, plan) ?? plan);
}

const isReached = <W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  snapshot: S,
  moves: Move[],
): boolean =>
  getScaleOutBlockers(snapshot).length === 0 &&
  !snapshot.prewarm.isHolding &&
  snapshot.hold.forSave === undefined &&
  !mayBeSuperseded(snapshot.input, snapshot.target) &&
  !moves.some(isAdoption) &&
  kind.isAllowanceReached(snapshot, moves);

/** In outage mode, the revisions are still changed after the plan. */
function keepWorlds(snapshot: PlanSnapshot, decision: Decision): Decision {
  const { input, worlds, limits, old, target } = snapshot;
  const broken = old.filter((view) => worlds.keeps(view.name) && isBrokenSupersededPod(view, snapshot));
  const repairs = new Map(broken.map(({ uid }) => [uid, target]));
  const wanted = keepLockedRevisions(input, decision.moves);
  const moves = input.isOutage ? wanted : worlds.apply(wanted, limits.partition, repairs);
  return { ...decision, ...waitForLocks(input, { moves, blockers: decision.blockers }) };
}

/** A GameStatefulSet reports its terminating pods itself. */
const getSaveBlockers = ({ hold: { forSave } }: PlanSnapshot, { blockers }: Decision): Plan['blockers'] =>
  forSave && !blockers.some(({ reason }) => reason === forSave.reason) ? [forSave] : [];

/** Suspension overrides everything else. Adoption comes next, because the pod count is uncertain until it is done. */
function decide<W extends GameWorkload, S extends PlanSnapshot>(kind: KindPlanner<W, S>, snapshot: S): Decision {
  if (snapshot.input.isOutage) return decideDuringOutage(kind, snapshot);
  if (snapshot.isFrozen) return decideFrozen(snapshot);
  const adoptions = planAdoptions(snapshot.input);
  if (adoptions.length === 0) return planMoves(kind, snapshot);
  return { ...EMPTY_DECISION, moves: adoptions, blockers: getRejectedWriteBlockers(snapshot) };
}

/** Also deletes what the kind has to clean up. None of these pods is serving. */
function planFailedPods<W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  snapshot: S,
  terminal: PodView[],
): Replacements {
  const { worlds, stable, limits, isPaused, target } = snapshot;
  const keepsRevision = ({ name, revision }: PodView): boolean =>
    (isPaused || revision === target || limits.partition > 0) &&
    revision !== stable &&
    worlds.revisionFor(name, stable, limits.partition) === revision;
  const replacements = planReplacements(snapshot, terminal, (failed) =>
    new Set(failed.filter(keepsRevision)).union(kind.findRepeats(snapshot, failed)),
  );
  return { ...replacements, moves: [...replacements.moves, ...(kind.planCleanup?.(snapshot) ?? [])] };
}

/** Leaves every pod alone that may have players. Orphans count as pods, so they need not be adopted first. */
function decideDuringOutage<W extends GameWorkload, S extends PlanSnapshot>(
  kind: KindPlanner<W, S>,
  snapshot: S,
): Decision {
  const { isFrozen, input, active, limits } = snapshot;
  if (isFrozen) return SUSPENDED_DECISION;
  const needsRoom = isGameStatefulSet(input.workload) || active.length < limits.replicas;
  const replacements = planFailedPods(kind, snapshot, needsRoom ? kind.chooseTerminalPods(snapshot) : []);
  const orphans = new Set(input.orphans?.map(({ metadata }) => metadata.name));
  const deletes = replacements.moves.filter(({ pod }) => !orphans.has(pod));
  const { moves, blockers } = waitForVolumes(input, kind.planCreates(snapshot, []));
  const retired = kind.getRetiredNames(snapshot, []);
  return {
    ...EMPTY_DECISION,
    moves: [...appendMoves(deletes, planReturnsInOutage(snapshot)), ...moves],
    blockers,
    retired,
    replacements,
  };
}

/** A suspended workload only returns drained pods to service. One that is being deleted does nothing. */
function decideFrozen(snapshot: PlanSnapshot): Decision {
  if (snapshot.input.workload.metadata.deletionTimestamp !== undefined) return SUSPENDED_DECISION;
  const { moves, blockers } = planFrozenPostUpdateHooks(snapshot);
  return {
    ...SUSPENDED_DECISION,
    moves: appendMoves([...planFrozenUnmarks(snapshot), ...moves], planFrozenReturns(snapshot)),
    blockers: [...SUSPENDED_DECISION.blockers, ...blockers],
  };
}

/**
 * Until the leader removes the outage condition, it may be creating the same pods. An apply that scales up from zero
 * must start its own revision, and not the one before.
 */
const mustCreatesWait = ({ input: { workload }, active }: PlanSnapshot): boolean =>
  hasOutageCondition(workload) || (active.length === 0 && isConfigChanging(workload));

/**
 * Runs the planning stages. They draw on the same mutable `snapshot.budget`, so their order is their priority:
 * scale-in first, then partly updated pods, then new updates.
 */
function planMoves<W extends GameWorkload, S extends PlanSnapshot>(kind: KindPlanner<W, S>, snapshot: S): Decision {
  const toDelete = withoutSurgeDeletes(snapshot, kind.choosePodsToDelete(snapshot));
  const scaleIn = planScaleIn(snapshot, toDelete, (view) => ({
    reason: kind.describeDeletion(snapshot, view),
    cause: kind.findDeletionCause?.(snapshot, view) ?? 'Update',
  }));
  // Partly updated pods are finished even if they will be deleted later. Left out of service, they would hold the
  // budget that the earlier deletes need.
  const nextContainers = planNextContainers(snapshot, toDelete.now);
  const update = planUpdates(holdForNextPatches(snapshot, nextContainers), (diffOf) =>
    kind.choosePodsToUpdate(snapshot, toDelete.chosen, diffOf),
  );
  const creates = mustCreatesWait(snapshot)
    ? EMPTY_DECISION
    : waitForVolumes(snapshot.input, kind.planCreates(snapshot, scaleIn.moves));
  const extras = kind.planExtras(snapshot);
  const replacements = planFailedPods(kind, snapshot, kind.chooseTerminalPods(snapshot));

  // A pod gets at most one move, so each of the following stages skips the pods that already have one.
  const moves = appendMoves(replacements.moves, [...scaleIn.moves, ...nextContainers, ...update.moves]);
  const withExtras = appendMoves(moves, extras.moves);

  // Advance the in-place updates in progress, except on pods that are about to be deleted.
  const busyUids = uidsOf(withExtras);
  for (const { uid } of toDelete.now) busyUids.add(uid);
  const progress = planInPlaceProgress(snapshot, update.chosen, busyUids);
  const withProgress = [...withExtras, ...progress.moves];

  // Remove stale marks, run post-update hooks, orphan unselected pods and fence unresolved writes.
  const unmarks = planUnmarks(snapshot, {
    toDelete,
    update,
    moving: uidsOf(withProgress),
    waitingForBudget: scaleIn.waitingForBudget,
  });
  const withUnmarks = [...withProgress, ...unmarks];
  const postUpdate = planPostUpdateHooks(snapshot, uidsOf(withUnmarks));
  const withHooks = [...withUnmarks, ...postUpdate.moves];
  const idle = new Set(filterIdle({ toDelete, update }, snapshot.marked));
  const leaving = planLeavingServices(
    snapshot,
    snapshot.marked.filter((view) => !idle.has(view)),
    uidsOf(withHooks),
  );
  const existingPodMoves = [...withHooks, ...leaving.moves, ...planOrphaning(snapshot.input)];
  const fences = planFences(snapshot, uidsOf(existingPodMoves));

  const blockers = [scaleIn, update, progress, creates, extras, postUpdate, leaving, snapshot.prewarm].flatMap(
    (part) => part.blockers,
  );
  return {
    moves: [...existingPodMoves, ...fences, ...creates.moves],
    blockers: [...blockers, ...getRejectedWriteBlockers(snapshot), ...getAbandonedUpdateBlockers(snapshot, busyUids)],
    extras,
    retired: kind.getRetiredNames(snapshot, scaleIn.moves),
    replacements,
    toUpdate: update.chosen,
    pulls: update.pulls,
  };
}

function uidsOf(moves: Move[]): Set<string> {
  const uids = new Set<string>();
  for (const move of moves) if ('uid' in move) uids.add(move.uid);
  return uids;
}

function appendMoves(moves: Move[], later: Move[]): Move[] {
  const moved = uidsOf(moves);
  return [...moves, ...later.filter((move) => !('uid' in move) || !moved.has(move.uid))];
}
