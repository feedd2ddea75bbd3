/**
 * The invariants of docs/write-protocol.md. Each check takes the context of one controller write and
 * returns a violation message, or undefined if the invariant holds.
 */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookCause } from '../../../crds/hook-cause.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isStartedFrom } from '../container-images.ts';
import type { HookHistory, TrackedRun } from './hook-history.ts';
import {
  countsTowardMaxPods,
  getLimits,
  getMinReadySeconds,
  getPosition,
  getSplitAtStep,
  isStatefulSet,
  ordinalOf,
  resolvePartition,
  type Split,
  sizesCanary,
} from './limits.ts';
import { checkOrdinalPartition } from './ordinals.ts';
import { changedImages, isActive, isGateClosed, isUnreadyAtItsGeneration, revisionOf } from './pod-predicates.ts';
import { countsAsAvailable, hasPendingHook, type TrackedPod } from './pod-replay.ts';
import { type SentCommand, wasCommandSent } from './sent-commands.ts';

/** One controller write and the cluster state when it committed. */
export interface WriteContext {
  /** The pod before the write. Undefined for a create. */
  before: TrackedPod | undefined;
  after: Pod;
  /** All pods of the workload before the write. */
  pods: readonly TrackedPod[];
  /** The workload versions in effect during the last `graceMs`, newest first. Never empty. */
  inForce: readonly GameWorkload[];
  /** The workload versions written shortly after this write, oldest first. */
  following: readonly GameWorkload[];
  /** First revision any pod of the workload ever had. */
  firstRevision: string | undefined;
  hooks: HookHistory;
  commands: readonly SentCommand[];
  /** `<namespace>/<name>` of the workload, and its uid. */
  key: string;
  owner: string;
  /** When `postInplaceUpdateStrategy.retry` last became true. */
  retriedMs(): number;
  /** When `status.updateRevision` was last written with a value other than this revision. */
  targetSinceMs(revision: string): number;
  receivedMs: number;
  respondedMs: number;
  /** How long the controller may take to notice external changes. */
  graceMs: number;
  /** Whether the pod's node was unreachable at any time in the last `graceMs`. */
  isNodeUnreachable: boolean;
  /** Whether the API server has refused to create a pod of the workload before this write. */
  hasRefusedPods: boolean;
  /** A partition supplied by the test. Overrides the one derived from the status. */
  knownPartition: Split | undefined;
}

/** How a write can reduce availability. `gate` is the readiness-gate-off patch. */
type Disruption = 'delete' | 'gate' | 'image' | 'none';

export function classifyDisruption({ before, after }: Pick<WriteContext, 'before' | 'after'>): Disruption {
  if (!before || !isActive(before.object)) return 'none';
  if (after.metadata.deletionTimestamp !== undefined) return 'delete';
  if (isGateClosed(before.object)) return 'none';
  if (isGateClosed(after)) return 'gate';
  return changedImages(before.object, after).length > 0 ? 'image' : 'none';
}

/** The revision that the write creates or relabels the pod with. Undefined for other writes. */
export function getNewRevision({ before, after }: Pick<WriteContext, 'before' | 'after'>): string | undefined {
  const revision = revisionOf(after);
  if (after.metadata.deletionTimestamp !== undefined) return undefined;
  return before && revisionOf(before.object) === revision ? undefined : revision;
}

/**
 * The pod was already unavailable, or available − 1 ≥ replicas − maxUnavailable. Pods with a pending post-update hook do
 * not count as available, unless the write is to one of them.
 */
export function checkBudget(context: WriteContext): string | undefined {
  const { before, pods, inForce, receivedMs, respondedMs, graceMs } = context;
  const minReadyValues = inForce.map(getMinReadySeconds);
  // Reaching minReadySeconds does not change the resourceVersion, so compare-and-swap cannot detect it.
  if (!before || !countsAsAvailable(before, Math.max(...minReadyValues), receivedMs - graceMs)) return undefined;
  const minReady = Math.min(...minReadyValues);
  const since = receivedMs - graceMs;
  const counted = hasPendingHook(before.object) ? pods : pods.filter(({ object }) => !hasPendingHook(object));
  const available = counted.filter(
    (pod) => countsAsAvailable(pod, minReady, respondedMs) || (pod.lostAvailableMs ?? 0) > since,
  );
  const limits = inForce.map(getLimits);
  const lowest = limits.reduce((a, b) => (minAvailable(b) < minAvailable(a) ? b : a));
  if (available.length - 1 >= minAvailable(lowest)) return undefined;
  const minimum = `${lowest.replicas} replicas − ${lowest.maxUnavailable} maxUnavailable = ${minAvailable(lowest)}`;
  return `available pods drop from ${available.length} to ${available.length - 1}, below ${minimum}`;
}

function minAvailable({ replicas, maxUnavailable }: { replicas: number; maxUnavailable: number }): number {
  return replicas - maxUnavailable;
}

/** At a create, active + 1 ≤ replicas + maxSurge. */
export function checkSurge({ pods, inForce, receivedMs, graceMs }: WriteContext): string | undefined {
  const since = receivedMs - graceMs;
  const existing = pods.filter(({ object, gainedActiveMs = 0 }) => isActive(object) && gainedActiveMs <= since);
  const active = existing.filter(({ object }) =>
    inForce.some((workload) => countsTowardMaxPods(workload, object)),
  ).length;
  const limits = inForce.map(getLimits);
  const highest = limits.reduce((a, b) => (b.replicas + b.maxSurge > a.replicas + a.maxSurge ? b : a));
  if (active + 1 <= highest.replicas + highest.maxSurge) return undefined;
  const maximum = `${highest.replicas} replicas + ${highest.maxSurge} maxSurge = ${highest.replicas + highest.maxSurge}`;
  return `active pods rise from ${active} to ${active + 1}, above ${maximum}`;
}

/**
 * An update must leave at least `partition` old active pods. A create at the new revision is also allowed if the new
 * pods stay within `replicas - partition`. Writes at the stable revision (rollback, abort, pod replacement) are exempt.
 * Once a create is refused, a step that sizes the canary bounds the updated pods instead. A named ordinal may
 * always be updated, and a held one never.
 */
export function checkPartition(context: WriteContext, revision: string): string | undefined {
  const held = findHeldRevisions(context);
  if (held !== undefined) return held.includes(revision) ? undefined : `its ordinal is held at ${held.join(' or ')}`;
  if (isReturnOfReleased(context, revision) || isStable(context, revision) || isNamedByStep(context)) return undefined;
  const { before, pods, receivedMs, graceMs } = context;
  const replicas = Math.max(...context.inForce.map((workload) => getLimits(workload).replicas));
  const splits = listSplits(context, revision);
  if (splits.some((each) => isWithinCanarySize(context, revision, ...each))) return undefined;
  const partition = Math.min(...splits.map((each) => resolvePartition(...each)));
  const ordinalResult = checkOrdinalPartition(context, partition);
  if (ordinalResult !== undefined) return ordinalResult.violation;
  const since = receivedMs - graceMs;
  const old = pods.filter((pod) => revisionOf(pod.object) !== revision && wasActiveSince(pod, since)).length;
  const updated = pods.filter(({ object }) => revisionOf(object) === revision && isActive(object)).length;
  const left = before ? old - 1 : old;
  if (left >= partition || (!before && updated + 1 <= replicas - partition)) return undefined;
  return `leaves ${left} of ${old} old active pods, below partition ${partition} (${updated} pods are at ${revision})`;
}

/** Undefined unless each recent spec holds the pod's ordinal, and each recent status has its revision. */
function findHeldRevisions({ inForce, after }: WriteContext): string[] | undefined {
  const revisions = inForce.map((workload) => {
    if (!isStatefulSet(workload) || !workload.spec.updateStrategy?.heldOrdinals?.includes(ordinalOf(after)))
      return undefined;
    return workload.status?.heldOrdinals?.find(({ ordinal }) => ordinal === ordinalOf(after))?.revision;
  });
  return revisions.length > 0 && revisions.every((each) => each !== undefined) ? [...new Set(revisions)] : undefined;
}

const isReturnOfReleased = ({ inForce, after }: WriteContext, revision: string): boolean =>
  inForce.some(
    (workload) =>
      isStatefulSet(workload) &&
      workload.status?.releasedOrdinals?.some(
        (each) => each.ordinal === ordinalOf(after) && each.revision === revision,
      ),
  );

const isNamedByStep = ({ inForce, following, after }: WriteContext): boolean =>
  [...inForce, ...upToNextStep(inForce[0], following)].some(({ spec, status }) =>
    spec.updateStrategy?.canary?.steps
      ?.slice(0, (status?.currentStepIndex ?? 0) + 1)
      .some(({ ordinals }) => ordinals?.includes(ordinalOf(after))),
  );

export function wasActiveSince({ object, lostActiveMs = 0 }: TrackedPod, since: number): boolean {
  return isActive(object) || lostActiveMs > since;
}

/** Uses the stable revision in the status, or the workload's first revision if the status has none yet. */
export function isStable({ inForce, firstRevision }: WriteContext, revision: string): boolean {
  const reported = inForce.flatMap(({ status }) => [status?.canary?.revision, status?.currentRevision]).filter(Boolean);
  return reported.length > 0 ? reported.includes(revision) : revision === firstRevision;
}

/** The known partition, or those of all step indexes that the status reported for this revision, for each recent spec. */
function listSplits({ inForce, following, knownPartition }: WriteContext, revision: string): [Split, GameWorkload][] {
  if (knownPartition !== undefined) return inForce.map((workload) => [knownPartition, workload]);
  const indexes = [...inForce, ...upToNextStep(inForce[0], following)]
    .filter(({ status }) => status?.updateRevision === revision)
    .map(({ status }) => status?.currentStepIndex ?? 0);
  const candidates = indexes.length > 0 ? indexes : [0];
  return inForce.flatMap((workload) =>
    candidates.map((index): [Split, GameWorkload] => [getSplitAtStep(workload, index), workload]),
  );
}

/** A refused pod takes no place in the canary. One running pod stays old, and a GameStatefulSet updates its highest ordinals. */
function isWithinCanarySize(context: WriteContext, revision: string, split: Split, workload: GameWorkload): boolean {
  const { before, after, pods, hasRefusedPods } = context;
  if (!hasRefusedPods || !before || !sizesCanary(split)) return false;
  const { replicas } = getLimits(workload);
  const size = replicas - resolvePartition(split, workload);
  const others = pods.filter(({ uid, object }) => uid !== before.uid && isActive(object)).map(({ object }) => object);
  const updated = others.filter((pod) => revisionOf(pod) === revision).length;
  const positionOf = (pod: Pod): number => getPosition(workload, pod) ?? 0;
  const higher = others.filter((pod) => positionOf(pod) > positionOf(after) && positionOf(pod) < replicas).length;
  return updated < size && higher < size && updated < others.length;
}

/** The status is written concurrently with a wave, so a step's first move may commit before its index does. */
function upToNextStep(current: GameWorkload | undefined, following: readonly GameWorkload[]): GameWorkload[] {
  const next = following.findIndex(({ status }) => status?.currentStepIndex !== current?.status?.currentStepIndex);
  return following.slice(0, next < 0 ? following.length : next + 1);
}

/**
 * A readiness gate goes from False to True only on the version of the pod that the controller saw, and not while a
 * container still runs the image that was replaced, unless the pod is unready and its kubelet has begun to apply the patch.
 */
export function checkGateOpening({ before, after }: WriteContext, request: unknown): string | undefined {
  if (!before || !isGateClosed(before.object) || isGateClosed(after)) return undefined;
  const { metadata } = (request ?? {}) as Partial<Pod>;
  if (metadata && metadata.resourceVersion === undefined) return 'opens a closed gate without a resourceVersion';
  if (isUnreadyAtItsGeneration(after)) return undefined;
  const outdated = after.status?.containerStatuses?.find((status) => {
    const image = after.spec.containers.find(({ name }) => name === status.name)?.image;
    return status.containerID && before.restarts[status.name] === status.containerID && !isStartedFrom(status, image);
  });
  return outdated && `opens the gate before container ${outdated.name} has restarted`;
}

/** The log does not show why a pod within `replicas` was deleted, so a limited hook is due only if it lists every possible cause. */
function withoutExcludedHook(workload: GameWorkload, pod: Pod, disruption: Disruption): GameWorkload {
  const { causes } = workload.spec.preDeleteUpdateStrategy ?? {};
  const isBeyond = (getPosition(workload, pod) ?? -1) >= getLimits(workload).replicas;
  const ofDeletion: HookCause[] = isBeyond ? ['ScaleIn'] : ['ScaleIn', 'Update', 'Replacement'];
  const possible: HookCause[] = disruption === 'delete' ? ofDeletion : ['Update'];
  if (causes === undefined || possible.every((cause) => causes.includes(cause))) return workload;
  return { ...workload, spec: { ...workload.spec, preDeleteUpdateStrategy: undefined } } as GameWorkload;
}

const FORCE_DELETE = 'pod.gamestatefulset.bkbcs.tencent.com/node-lost-force-delete';

/** A disruptive write to a Running pod requires the configured hook to have passed for that pod and attempt. */
export function checkLifecycleHook(context: WriteContext, disruption: Disruption): string | undefined {
  const { before, inForce } = context;
  if (before?.object.status?.phase !== 'Running') return undefined;
  if (disruption === 'delete' && before.object.metadata.annotations?.[FORCE_DELETE] === 'true') return undefined;
  const hookTypes = inForce.map((workload) =>
    getRequiredHook(withoutExcludedHook(workload, before.object, disruption), disruption),
  );
  const required = hookTypes[0];
  if (required === undefined || hookTypes.some((hookType) => hookType !== required)) return undefined;
  const attempt = markedAttempt(before.object);
  const runs = context.hooks.listForPod(before.uid, required).filter((run) => run.result !== undefined);
  // A pod whose containers all wait for their next start has no players, and cannot answer.
  const isDown = before.object.status.containerStatuses?.every(({ state }) => state?.waiting !== undefined) === true;
  const isPassed = (run: TrackedRun) =>
    run.result === 'Successful' || (run.result === 'Error' && isDown) || isSkipped(context, before.key, run);
  if (
    runs.some((run) => isPassed(run) && (attempt === undefined || run.attempt === undefined || run.attempt === attempt))
  )
    return undefined;
  const passed = runs.filter(isPassed);
  const detail =
    passed.length > 0 ? `only attempts ${passed.map((run) => run.attempt).join(', ')} passed` : 'no attempt passed';
  const attemptSuffix = attempt === undefined ? '' : ` (attempt ${attempt})`;
  return `no ${required} hook has succeeded for uid ${before.uid}${attemptSuffix}: ${detail}`;
}

function isSkipped(
  { commands, key: workload, respondedMs: atMs, graceMs }: WriteContext,
  pod: string,
  run: TrackedRun,
): boolean {
  return wasCommandSent(commands, ['skip'], { workload, pod, failedMs: run.endedMs ?? 0, atMs, graceMs });
}

/** Allows for clock skew and for kubelet cleanup after the grace period. */
const FORCE_MARGIN_MS = 10_000;

/**
 * A force delete requires a GameStatefulSet pod with the opt-in annotation, on an unreachable node, at least
 * `FORCE_MARGIN_MS` after its deletionTimestamp.
 */
export function checkForceDelete({ before, inForce, receivedMs, isNodeUnreachable }: WriteContext): string | undefined {
  const { annotations, deletionTimestamp } = before?.object.metadata ?? {};
  if (inForce.some(({ kind }) => kind !== 'GameStatefulSet')) return 'only GameStatefulSet pods may be force-deleted';
  if (annotations?.[FORCE_DELETE] !== 'true') return 'force-deleted without the opt-in annotation';
  if (deletionTimestamp === undefined) return 'force-deleted without a prior graceful delete';
  if (!isNodeUnreachable) return `force-deleted while node ${before?.object.spec.nodeName} is Ready`;
  const sinceMs = receivedMs - Date.parse(deletionTimestamp);
  return sinceMs < FORCE_MARGIN_MS ? `force-deleted only ${sinceMs} ms after deletionTimestamp` : undefined;
}

/** The `hookrun-type` that must have passed. preInplace falls back to preDelete. A hot patch may use the loader, which needs none. */
function getRequiredHook({ spec }: GameWorkload, disruption: Disruption): string | undefined {
  if (disruption !== 'delete') {
    if (spec.updateStrategy?.type === 'HotPatchUpdate') return undefined;
    if (spec.preInplaceUpdateStrategy?.hook) return 'pre-inplace-step';
  }
  return spec.preDeleteUpdateStrategy?.hook ? 'pre-delete-step' : undefined;
}

/** The attempt in the `holdfast.dev/move` annotation, as a string for comparison with labels. */
function markedAttempt(pod: Pod): string | undefined {
  const mark = pod.metadata.annotations?.['holdfast.dev/move'];
  if (mark === undefined) return undefined;
  const { attempt } = JSON.parse(mark) as { attempt?: number | string };
  return attempt === undefined ? undefined : String(attempt);
}
