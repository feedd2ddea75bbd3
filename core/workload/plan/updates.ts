/** Plans how each old pod reaches the target revision: in place, by recreation or by a metadata patch. */

import type { HookCause } from '../../../crds/hook-cause.ts';
import { fleetOf } from '../../claims/claim.ts';
import type { StopPermit } from '../../game-stop/types.ts';
import { isGameStatefulSet, updatesInPlace } from '../../kinds.ts';
import { hasAgonesSdk } from '../../pods/agones-sdk.ts';
import { isHotPatchMisplaced } from '../../pods/hot-patch/config.ts';
import {
  diffRevisions,
  isFilesOnly,
  listPatchedContainers,
  type RevisionDiff,
  resizeOf,
  withoutRestart,
} from '../../pods/in-place/diff.ts';
import { lacksRequiredGate } from '../../pods/readiness-gate.ts';
import { listWriters, worldsOf } from '../../pods/worlds.ts';
import { findBackupHold } from '../../restic/on-stop.ts';
import { conflictsWithRevision } from '../../revisions/match-pod-template.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { findLockBlocker } from './claim-locks.ts';
import { buildRestartMove } from './gate.ts';
import { buildMoveBase, collectDecisions, type PodDecision } from './hooks/lifecycle-hooks.ts';
import { getContainersToModify } from './hooks/pod-hooks.ts';
import { isBlockedByPostUpdateHook } from './hooks/post-update.ts';
import { isHotPatch, planHotPatch, staysInService, withProgramRequirement } from './hot-patch.ts';
import type { DiffLookup, PartialPlan, PodSelection } from './kind-planner.ts';
import { isWaitingForDigest, withAdmissionOutcome, withInputRequirements } from './new-inputs.ts';
import { getIgnoredPatchBlockers } from './old-formats.ts';
import { isAtRest, isDown, isOnUnreachableNode, type PodView } from './pod-view.ts';
import { getPullBlockers, planPulls } from './pulls.ts';
import { planResize, withResizeOutcome } from './resize.ts';
import { withSidecarRequirement } from './sidecar-restart.ts';
import type { PlanSnapshot } from './snapshot.ts';
import { findNextStep, planStop } from './stops.ts';
import type { Blocker, Move, Plan } from './types.ts';
import { findVolumeBlocker } from './volume-wait.ts';

export interface UpdatePlan extends PartialPlan {
  /** The UIDs of the pods that this allowance permits to update, whether or not they have started. */
  chosen: Set<string>;
  /** The subset of `chosen` that may not start in this plan. */
  idle: Set<string>;
  pulls?: Plan['pulls'];
}

/** If no pod has ever served, a new template becomes stable immediately. Updating to it is not a rollback. */
const returnsToStable = ({ target, stable, input }: PlanSnapshot): boolean =>
  target === stable && input.hasNeverServed !== true;

/** Returns a memoized diff against the target revision. A missing revision rules out an in-place update. */
export function createDiffLookup(snapshot: PlanSnapshot): DiffLookup {
  const cache = new Map<string, RevisionDiff>();
  const target = snapshot.revisions.get(snapshot.target);
  const compare = (revision: string): RevisionDiff => {
    const cached = cache.get(revision);
    if (cached !== undefined) return cached;
    const from = snapshot.revisions.get(revision);
    const isComparable = from !== undefined && target !== undefined;
    const fullDiff: RevisionDiff = isComparable
      ? diffRevisions(from.template, target.template)
      : { kind: 'other', where: `revision ${revision} (it is gone)` };
    const diff = returnsToStable(snapshot) ? withoutRestart(fullDiff) : fullDiff;
    cache.set(revision, diff);
    return diff;
  };
  const podRules = [
    withSdkRequirement,
    withProgramRequirement,
    withSidecarRequirement,
    withInputRequirements,
    withAdmissionOutcome,
    withRunningRequirement,
    withResizeOutcome,
    withGateRequirement,
    withBackupRequirement,
  ];
  return (view) => {
    let diff = compare(view.revision);
    for (const applyRule of podRules) diff = applyRule(snapshot, view, diff);
    return diff;
  };
}

/** The CRD refuses the in-place types with `fleet.agonesSdk`, but an abort can lead to an earlier revision that has it. */
function withSdkRequirement(snapshot: PlanSnapshot, { pod }: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images' || !isInPlaceStrategy(snapshot) || !hasAgonesSdk(pod)) return diff;
  return { kind: 'other', where: 'spec.containers', cause: 'a game with the Agones SDK is never restarted in place' };
}

/** The kubelet does not start a container that has exited for good, not even for a new image. */
function withRunningRequirement(_: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images') return diff;
  const exited = view.exited.find(({ name }) => listPatchedContainers(diff).includes(name));
  if (exited === undefined) return diff;
  return {
    kind: 'other',
    where: `container ${exited.name}`,
    cause: 'it has exited, and its restartPolicy keeps it stopped',
  };
}

/** A drained game may exit during its grace period. Its update then goes on as a recreation. */
export const hasExitedBeforePatch = ({ target, input }: PlanSnapshot, { pod, exited }: PodView): boolean =>
  exited.some(({ name }) => getContainersToModify(pod, target, input.revisions).includes(name));

/** A pod that cannot be taken out of service for a restart needs a new pod. A hot patch never uses the gate. */
function withGateRequirement(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images' || !lacksRequiredGate(snapshot.input.workload, view.pod)) return diff;
  if (isHotPatch(snapshot, view, diff)) return diff;
  const cause = 'it was created under RollingUpdate, without the gate that takes it out of service for a restart';
  return { kind: 'other', where: 'spec.readinessGates', cause };
}

/** The kubelet would start the new container as soon as the old one has exited, and leave no time for the backup. */
function withBackupRequirement(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): RevisionDiff {
  if (diff.kind !== 'images' || snapshot.input.workload.spec.backupOnStop === undefined) return diff;
  const restartsWriter = listPatchedContainers(diff).some((name) => listWriters(view.pod).includes(name));
  return restartsWriter && !isHotPatch(snapshot, view, diff) ? { ...diff, kind: 'restart' } : diff;
}

export const isInPlaceStrategy = ({ input }: PlanSnapshot): boolean => updatesInPlace(input.workload);

/** Whether the update deletes the pod and creates a new one. */
export const isRecreated = (snapshot: PlanSnapshot, diff: RevisionDiff): boolean =>
  diff.kind !== 'none' &&
  !isFilesOnly(diff) &&
  (!isInPlaceStrategy(snapshot) || diff.kind === 'restart' || diff.kind === 'other');

/** Whether the update restarts containers or recreates the pod. Either may fix a broken pod. */
export const isRestartedOrRecreated = (snapshot: PlanSnapshot, diff: RevisionDiff): boolean =>
  diff.kind === 'images' || isRecreated(snapshot, diff);

export const isFallbackFail = ({ input }: PlanSnapshot): boolean =>
  input.workload.spec.updateStrategy?.inPlaceUpdateStrategy?.fallback === 'Fail';

function buildNotInPlaceBlocker(
  snapshot: PlanSnapshot,
  view: PodView,
  { where, cause }: Extract<RevisionDiff, { kind: 'other' }>,
): Blocker {
  const isKept = isFallbackFail(snapshot);
  const consequence = isKept ? 'the pod is kept' : 'the pod is recreated';
  const detail = cause === undefined ? '' : ` (${cause})`;
  const message = `Pod ${view.name} cannot be updated in place because ${where} differs${detail}; ${consequence}.`;
  return { reason: 'InPlaceNotPossible', message, pod: view.name, ...(isKept ? {} : { isNotice: true }) };
}

const updateInPlace = (snapshot: PlanSnapshot, view: PodView): PodDecision =>
  planStop(snapshot, view, {
    cause: 'restart',
    revision: snapshot.target,
    markReason: `run its hook before the update to ${snapshot.target}`,
    move: (permit) => buildRestartMove(snapshot, view, permit),
  });

/** The old process keeps its resources while its hook runs, which can take a whole match. */
function isWaitingForHook(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): boolean {
  if (diff.kind !== 'images' || diff.resize === undefined || isHotPatch(snapshot, view, diff)) return false;
  return findNextStep(snapshot, view, { cause: 'restart', revision: snapshot.target }).next !== 'stop';
}

const isRestartedInPlace = (snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): boolean =>
  isInPlaceStrategy(snapshot) && diff.kind === 'images' && !isHotPatch(snapshot, view, diff);

export const buildRecreation = (view: PodView, reason: string, permit: StopPermit): Move => ({
  act: 'delete',
  ...buildMoveBase(view, reason),
  spends: view.isServing,
  cause: 'update',
  permit,
});

function recreate(snapshot: PlanSnapshot, view: PodView, hookCause?: HookCause): PodDecision {
  const { input, target } = snapshot;
  const blocker = findVolumeBlocker(input, view.name, target) ?? findLockBlocker(input, view.name, target);
  if (blocker !== undefined) return { blocker };
  const hold = findBackupHold(view.pod, input.workload.spec.backupOnStop);
  if (hold !== undefined) return { blocker: { ...hold, pod: view.name } };
  // test/model/post-update-blocks.ts recognizes a recreation by the wording of this reason.
  const reason = `${view.revision} becomes ${snapshot.target}`;
  return planStop(snapshot, view, {
    cause: 'recreate',
    hookCause,
    revision: snapshot.target,
    markReason: reason,
    move: (permit) => buildRecreation(view, reason, permit),
  });
}

function updatePod(snapshot: PlanSnapshot, view: PodView, diff: RevisionDiff): PodDecision {
  // The revision label identifies the pending restart and the closed gate, so it must not change until both are over.
  const relabel = (reason: string): PodDecision =>
    view.stage.stage !== 'none'
      ? {}
      : { move: { act: 'patch-metadata', ...buildMoveBase(view, reason), revision: snapshot.target } };
  const mayResize = !isRecreated(snapshot, diff) && !isWaitingForHook(snapshot, view, diff);
  const resize = mayResize ? planResize(snapshot, view, diff) : undefined;
  if (resize !== undefined) return resize;
  // Two revisions can define the same pod, and a different name alone must not restart it.
  if (diff.kind === 'none') return relabel('both revisions define the same pod');
  if (!isInPlaceStrategy(snapshot) && !isFilesOnly(diff)) return recreate(snapshot, view);
  switch (diff.kind) {
    case 'metadata':
      return relabel('only metadata differs');
    case 'images':
      if (isWaitingForDigest(snapshot, view, diff)) return {};
      return isHotPatch(snapshot, view, diff) ? planHotPatch(snapshot, view, diff) : updateInPlace(snapshot, view);
    case 'restart':
      return recreate(snapshot, view);
    case 'other':
      // A blocker from the hook is more urgent and overrides this one.
      return { blocker: buildNotInPlaceBlocker(snapshot, view, diff), ...recreate(snapshot, view) };
  }
}

export const isInGracePeriodFor = ({ stage }: PodView, target: string): boolean =>
  stage.stage === 'grace' && stage.revision === target;

/** Whether the pod's revision is missing and nothing in the pod differs from the target template. */
function mayAlreadyMatchTarget({ input, revisions, target }: PlanSnapshot, { pod, revision }: PodView): boolean {
  if (revisions.has(revision)) return false;
  const to = revisions.get(target);
  return to !== undefined && !conflictsWithRevision(input.workload, to, pod);
}

function getMissingRevisionBlockers(snapshot: PlanSnapshot): Blocker[] {
  const ambiguous = snapshot.old.filter((view) => mayAlreadyMatchTarget(snapshot, view));
  return ambiguous.map(({ name, revision }) => {
    const problem = `has revision ${revision}, which no longer exists, and may already be running ${snapshot.target}`;
    const message = `Pod ${name} ${problem}: it is left unchanged; delete it to have it replaced.`;
    return { reason: 'RevisionMissing', message, pod: name };
  });
}

/** Excludes pods on unreachable nodes, pods that may already match the target, and pods kept by `fallback: Fail`. */
export function isUpdatable(snapshot: PlanSnapshot, view: PodView, diffOf: DiffLookup): boolean {
  return !isOnUnreachableNode(view) && !mayAlreadyMatchTarget(snapshot, view) && !isKept(snapshot, view, diffOf);
}

const isKept = (snapshot: PlanSnapshot, view: PodView, diffOf: DiffLookup): boolean =>
  isInPlaceStrategy(snapshot) && isFallbackFail(snapshot) && diffOf(view).kind === 'other';

/**
 * Returns the pods that the update takes out of service, and that therefore need a surge. Excludes pods kept by
 * `fallback: Fail`, patched by their loader or reloaded. Also excludes metadata-only updates, unless an earlier update of the
 * pod is unfinished. In a fleet a resize counts, because it withdraws the pod's offer.
 */
export function filterDisruptedByUpdate(snapshot: PlanSnapshot, old: PodView[]): PodView[] {
  const diffOf = createDiffLookup(snapshot);
  const isFleet = fleetOf(snapshot.input.workload) !== undefined;
  return old.filter((view) => {
    const diff = diffOf(view);
    const isDisrupted =
      view.stage.stage !== 'none' ||
      isRestartedOrRecreated(snapshot, diff) ||
      (isFleet && resizeOf(diff) !== undefined);
    return isDisrupted && !isKept(snapshot, view, diffOf) && !staysInService(snapshot, view, diff);
  });
}

/**
 * The kubelet stops a container before it pulls, so a server that stays on its node waits for that node's pull. A world
 * on a claim or a directory may have to return to its node. A pod that is down or out of service has nothing to lose.
 */
function awaitsPull(snapshot: PlanSnapshot, view: PodView, diffOf: DiffLookup): boolean {
  if (!snapshot.prewarm.pulls?.awaitsPull(view.pod) || isInGracePeriodFor(view, snapshot.target)) return false;
  if (view.isPending || (isDown(view) && !view.mayHavePlayers)) return false;
  if (!isRecreated(snapshot, diffOf(view))) return true;
  return worldsOf(view.pod).some(({ kind }) => kind !== 'share') && keepsPlacement(snapshot, view);
}

/** Otherwise the server may be leaving a node that cannot pull or run the new image. */
function keepsPlacement({ revisions, target }: PlanSnapshot, { revision }: PodView): boolean {
  const [from, to] = [revision, target].map((name) => revisions.get(name)?.template.spec);
  const isSame = (field: string): boolean =>
    canonicalJson(from?.[field] ?? null) === canonicalJson(to?.[field] ?? null);
  return from === undefined || ['nodeSelector', 'affinity', 'nodeName', 'runtimeClassName'].every(isSame);
}

const NO_UPDATES: UpdatePlan = { moves: [], blockers: [], chosen: new Set(), idle: new Set() };

/** Whether no update may start until the user intervenes or a failed post-update hook succeeds. */
export const areUpdatesHalted = (snapshot: PlanSnapshot): boolean =>
  snapshot.isPaused ||
  isBlockedByPostUpdateHook(snapshot) ||
  getIgnoredPatchBlockers(snapshot).length > 0 ||
  // Ignoring the annotation would restart the containers that the user meant to keep running.
  isHotPatchMisplaced(snapshot.input.workload);

/**
 * Starts nothing while updates are halted. Pods that wait for a hook then stay chosen, and `planInPlaceProgress`
 * finishes the updates in progress.
 */
export function planUpdates(
  snapshot: PlanSnapshot,
  chooseCandidates: (diffOf: DiffLookup) => PodSelection,
): UpdatePlan {
  if (snapshot.isOnDelete) return NO_UPDATES;
  const diffOf = createDiffLookup(snapshot);
  const isKnown = snapshot.revisions.has(snapshot.target);
  const candidates: PodSelection = isKnown ? chooseCandidates(diffOf) : { chosen: [], now: [] };
  const chosen = new Set(candidates.chosen.map(({ uid }) => uid));
  if (areUpdatesHalted(snapshot))
    return { ...NO_UPDATES, chosen, idle: chosen, pulls: planPulls(snapshot, [], () => false) };
  const pulling: PodView[] = [];
  const { moves, blockers } = decideInTurn(snapshot, candidates.now, (view) => {
    if (awaitsPull(snapshot, view, diffOf)) {
      pulling.push(view);
      return {};
    }
    if (isInGracePeriodFor(view, snapshot.target) && !hasExitedBeforePatch(snapshot, view)) return {};
    const diff = diffOf(view);
    if (!candidates.surplus?.has(view)) return updatePod(snapshot, view, diff);
    // A scale-in may have left this ordinal among the surge, and it may get no further pod.
    const hookCause = isGameStatefulSet(snapshot.input.workload) ? 'ScaleIn' : undefined;
    const isDeleted = isRestartedInPlace(snapshot, view, diff) || (hookCause && isRecreated(snapshot, diff));
    return isDeleted ? recreate(snapshot, view, hookCause) : updatePod(snapshot, view, diff);
  });
  // Blocked pods can stay at the head of the queue for long, while those behind them are updated.
  const blocked = new Set(blockers.filter(({ isNotice }) => !isNotice).map(({ pod }) => pod));
  const queue = (candidates.queue ?? candidates.chosen).filter(({ name }) => !blocked.has(name));
  return {
    moves: snapshot.hold.isHolding ? moves.filter(({ act }) => act === 'end-hook') : moves,
    blockers: [
      ...blockers,
      ...getKeptPodBlockers(snapshot, diffOf),
      ...getMissingRevisionBlockers(snapshot),
      ...(moves.length > 0 ? [] : getPullBlockers(snapshot, pulling)),
    ],
    chosen,
    idle: snapshot.hold.isLasting ? chosen : getIdleUids(candidates).union(new Set(pulling.map(({ uid }) => uid))),
    pulls: planPulls(snapshot, queue, (view) => awaitsPull(snapshot, view, diffOf)),
  };
}

/**
 * Once a pod at rest only waits for the budget, so do the others of its revision. Deciding each of them would be the largest
 * part of a plan with thousands of old pods.
 */
function decideInTurn({ budget }: PlanSnapshot, views: PodView[], decide: (view: PodView) => PodDecision): PartialPlan {
  const decisions: PodDecision[] = [];
  const waiting = new Set<string>();
  const lacksBudget = (view: PodView): boolean => isAtRest(view) && budget.hasRefusedLike(view);
  for (const view of views) {
    if (waiting.has(view.revision) && lacksBudget(view)) continue;
    const decision = decide(view);
    if (decision.move ?? decision.blocker) decisions.push(decision);
    else if (lacksBudget(view)) waiting.add(view.revision);
  }
  return collectDecisions(decisions);
}

function getIdleUids({ chosen, now }: PodSelection): Set<string> {
  if (now === chosen) return new Set();
  const starting = new Set(now);
  return new Set(chosen.filter((view) => !starting.has(view)).map(({ uid }) => uid));
}

function getKeptPodBlockers(snapshot: PlanSnapshot, diffOf: DiffLookup): Blocker[] {
  if (!isInPlaceStrategy(snapshot) || !isFallbackFail(snapshot)) return [];
  return snapshot.old.flatMap((view) => {
    const diff = diffOf(view);
    return diff.kind === 'other' ? [buildNotInPlaceBlocker(snapshot, view, diff)] : [];
  });
}
