/** Plans how each old pod reaches the target revision: in place, by recreation or by a metadata patch. */
import { diffRevisions, isPatchPending, type RevisionDiff, withoutRestart } from '../../pods/in-place/state.ts';
import { hasGate } from '../../pods/predicates.ts';
import { isContradicted } from '../../revisions/match-pod-template.ts';
import { gather, itemOf, type Step } from './hooks/lifecycle-hooks.ts';
import { gateBeforeUpdate } from './hooks/pod-hooks.ts';
import { isHeldByHook } from './hooks/post-update.ts';
import type { Choice, DiffOf, Planned } from './kind-planner.ts';
import { isOnLostNode, type PodView } from './pod-view.ts';
import { giveUp, throughGate } from './scale-in.ts';
import type { Situation } from './snapshot.ts';
import type { Blocker, Move } from './types.ts';

export interface UpdatePlan extends Planned {
  /** The UIDs of the pods that this allowance permits to update, whether or not they have started. */
  chosen: Set<string>;
  /** The subset of `chosen` that may not start in this plan. */
  idle: Set<string>;
}

/** If no pod has ever served, a new template becomes stable immediately. Updating to it is not a rollback. */
const isRollback = ({ target, stable, input }: Situation): boolean =>
  target === stable && input.hasNeverServed !== true;

/** Returns a memoized diff against the target revision. A missing revision rules out an in-place update. */
export function diffs(snapshot: Situation): DiffOf {
  const cache = new Map<string, RevisionDiff>();
  const target = snapshot.revisions.get(snapshot.target);
  return (revision) => {
    const cached = cache.get(revision);
    if (cached !== undefined) return cached;
    const from = snapshot.revisions.get(revision);
    const isComparable = from !== undefined && target !== undefined;
    const fullDiff: RevisionDiff = isComparable
      ? diffRevisions(from.template, target.template)
      : { kind: 'other', where: `revision ${revision} (it is gone)` };
    const diff = isRollback(snapshot) ? withoutRestart(fullDiff) : fullDiff;
    cache.set(revision, diff);
    return diff;
  };
}

const getStrategyType = ({ input }: Situation) => input.workload.spec.updateStrategy?.type;

const isInPlaceStrategy = (snapshot: Situation): boolean =>
  getStrategyType(snapshot) === 'InplaceUpdate' || getStrategyType(snapshot) === 'HotPatchUpdate';

/** Whether the update deletes the pod and creates a new one. */
export const isRecreated = (snapshot: Situation, { kind }: RevisionDiff): boolean =>
  kind !== 'none' && (!isInPlaceStrategy(snapshot) || kind === 'restart' || kind === 'other');

/** Whether the update restarts containers or recreates the pod. Either may fix a broken pod. */
export const isMadeAnew = (snapshot: Situation, diff: RevisionDiff): boolean =>
  diff.kind === 'images' || isRecreated(snapshot, diff);

const isFallbackFail = ({ input }: Situation): boolean =>
  input.workload.spec.updateStrategy?.inPlaceUpdateStrategy?.fallback === 'Fail';

function buildNotInPlaceBlocker(snapshot: Situation, view: PodView, field: string): Blocker {
  const isKept = isFallbackFail(snapshot);
  const consequence = isKept ? 'the pod is kept' : 'the pod is recreated';
  const message = `Pod ${view.name} cannot be updated in place because ${field} differs; ${consequence}.`;
  return { reason: 'InPlaceNotPossible', message, pod: view.name, ...(isKept ? {} : { isNotice: true }) };
}

/**
 * Starts an in-place update with the readiness-gate-off patch, or with the image patch if the pod has no readiness
 * gate. A pod that is not serving skips the grace period.
 */
function buildInPlaceMove(snapshot: Situation, view: PodView): Move {
  const reason = `${view.revision} becomes ${snapshot.target}`;
  const item = { ...itemOf(view, reason), revision: snapshot.target, spends: view.isServing };
  if (!hasGate(view.pod)) return { act: 'patch-images', ...item };
  const thenPatch = snapshot.numbers.gracePeriodSeconds === 0 || !view.isServing;
  return { act: 'close-gate', ...item, thenPatch };
}

function updateInPlace(snapshot: Situation, view: PodView): Step {
  const { input, target } = snapshot;
  const hookField = gateBeforeUpdate(input.workload) === 'preinplace' ? ({ gate: 'preinplace' } as const) : {};
  const purpose = { kind: 'update', revision: target, ...hookField } as const;
  const markReason = `run its hook before the update to ${target}`;
  const move = () => buildInPlaceMove(snapshot, view);
  return throughGate(snapshot, view, { purpose, isInPlace: true, markReason, isFree: false, move });
}

/**
 * A hot patch is a single write, with no readiness gate change and no hook. The kubelet either restarts the container
 * or swaps its image.
 */
function hotPatch(snapshot: Situation, view: PodView): Step {
  const { budget, target } = snapshot;
  const isGranted = view.mark === undefined ? budget.take(view) : budget.spendReserved(view);
  if (!isGranted) return {};
  const item = { ...itemOf(view, `${view.revision} becomes ${target}`), revision: target, spends: view.isServing };
  return { move: { act: 'patch-images', ...item, isHot: true } };
}

function updatePod(snapshot: Situation, view: PodView, diff: RevisionDiff): Step {
  const { target: revision } = snapshot;
  // test/model/post-update-blocks.ts recognizes a recreation by the wording of this reason.
  const recreate = () => giveUp(snapshot, view, { kind: 'update', revision }, `${view.revision} becomes ${revision}`);
  // The revision label identifies the pending restart, so it must not change until that restart is confirmed.
  const relabel = (reason: string): Step =>
    isPatchPending(view.pod, snapshot.input.nowMs)
      ? {}
      : { move: { act: 'patch-metadata', ...itemOf(view, reason), revision: snapshot.target } };
  // Revisions recorded by an earlier release can be equivalent under the current rules. A different name alone must not
  // restart a pod.
  if (diff.kind === 'none') return relabel('both revisions define the same pod');
  if (!isInPlaceStrategy(snapshot)) return recreate();
  switch (diff.kind) {
    case 'metadata':
      return relabel('only metadata differs');
    case 'images':
      return getStrategyType(snapshot) === 'HotPatchUpdate' ? hotPatch(snapshot, view) : updateInPlace(snapshot, view);
    case 'restart':
      return recreate();
    case 'other':
      // A blocker from the hook is more urgent and overrides this one.
      return { blocker: buildNotInPlaceBlocker(snapshot, view, diff.where), ...recreate() };
  }
}

export const isInGraceFor = ({ stage }: PodView, target: string): boolean =>
  stage.stage === 'grace' && stage.revision === target;

/** Whether the pod's revision is missing and nothing in the pod differs from the target template. */
function mayAlreadyMatchTarget({ input, revisions, target }: Situation, { pod, revision }: PodView): boolean {
  if (revisions.has(revision)) return false;
  const to = revisions.get(target);
  return to !== undefined && !isContradicted(input.workload, to, pod);
}

function getMissingRevisionBlockers(snapshot: Situation): Blocker[] {
  const ambiguous = snapshot.old.filter((view) => mayAlreadyMatchTarget(snapshot, view));
  return ambiguous.map(({ name, revision }) => {
    const problem = `has revision ${revision}, which no longer exists, and may already be running ${snapshot.target}`;
    const message = `Pod ${name} ${problem}: it is left unchanged; delete it to have it replaced.`;
    return { reason: 'RevisionMissing', message, pod: name };
  });
}

/** Excludes pods on unreachable nodes, pods that may already match the target, and pods kept by `fallback: Fail`. */
export function isMovable(snapshot: Situation, view: PodView, diffOf: DiffOf): boolean {
  return !isOnLostNode(view) && !mayAlreadyMatchTarget(snapshot, view) && !isKept(snapshot, view, diffOf);
}

const isKept = (snapshot: Situation, { revision }: PodView, diffOf: DiffOf): boolean =>
  isInPlaceStrategy(snapshot) && isFallbackFail(snapshot) && diffOf(revision).kind === 'other';

/**
 * Returns the pods that the update takes out of service, and that therefore need a surge. Excludes pods kept by
 * `fallback: Fail`. Also excludes metadata-only updates, unless an earlier update of the pod is unfinished.
 */
export function toBeUpdated(snapshot: Situation, old: PodView[]): PodView[] {
  const diffOf = diffs(snapshot);
  const isDisrupted = ({ revision, stage }: PodView) =>
    stage.stage !== 'none' || isMadeAnew(snapshot, diffOf(revision));
  return old.filter((view) => isDisrupted(view) && !isKept(snapshot, view, diffOf));
}

const NO_UPDATES: UpdatePlan = { moves: [], blockers: [], chosen: new Set(), idle: new Set() };

/** Whether no update may start until the user intervenes or a failed post-update hook succeeds. */
export const isStandingStill = (snapshot: Situation): boolean => snapshot.isPaused || isHeldByHook(snapshot);

/**
 * Starts nothing while updates are halted. Pods that wait for a hook then stay chosen, and `planInPlaceProgress`
 * finishes the updates in progress.
 */
export function planUpdates(snapshot: Situation, chooseCandidates: (diffOf: DiffOf) => Choice): UpdatePlan {
  if (snapshot.isByHand) return NO_UPDATES;
  const diffOf = diffs(snapshot);
  const isKnown = snapshot.revisions.has(snapshot.target);
  const candidates = isKnown ? chooseCandidates(diffOf) : { chosen: [], now: [] };
  const chosen = new Set(candidates.chosen.map(({ uid }) => uid));
  if (isStandingStill(snapshot)) return { moves: [], blockers: [], chosen, idle: chosen };
  const decisions = candidates.now
    .filter((view) => !isInGraceFor(view, snapshot.target))
    .map((view) => updatePod(snapshot, view, diffOf(view.revision)));
  const { moves, blockers } = gather(decisions);
  return {
    moves,
    blockers: [...blockers, ...getKeptPodBlockers(snapshot, diffOf), ...getMissingRevisionBlockers(snapshot)],
    chosen,
    idle: getIdleUids(candidates),
  };
}

function getIdleUids({ chosen, now }: Choice): Set<string> {
  if (now === chosen) return new Set();
  const starting = new Set(now);
  return new Set(chosen.filter((view) => !starting.has(view)).map(({ uid }) => uid));
}

function getKeptPodBlockers(snapshot: Situation, diffOf: DiffOf): Blocker[] {
  if (!isInPlaceStrategy(snapshot) || !isFallbackFail(snapshot)) return [];
  return snapshot.old.flatMap((view) => {
    const diff = diffOf(view.revision);
    return diff.kind === 'other' ? [buildNotInPlaceBlocker(snapshot, view, diff.where)] : [];
  });
}
