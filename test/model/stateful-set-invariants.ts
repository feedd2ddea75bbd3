/** Additional GameStatefulSet invariants: ordinals, OrderedReady ordering, claims and force deletes. */

import type { InPlacePolicy } from '../../core/pods/in-place/next-step.ts';
import { patchStageOf } from '../../core/pods/in-place/state.ts';
import { firstOrdinals, ordinalOf, ordinalPodName } from '../../core/pods/ordinals.ts';
import { isActive, isScheduled, isTerminating, revisionOf } from '../../core/pods/predicates.ts';
import { NODE_LOST_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { ReleasedOrdinal } from '../../crds/held-ordinals.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { getMountedClaims, type ModelApi } from './api-server.ts';
import { awaitsPostUpdateHook, GRACE_MS, InvariantChecker, type SpecAt } from './invariants.ts';
import { earlierRevisionOf, holds, listCanary, listOrdinals, names, returnOf } from './zones.ts';

const WORKLOAD_NAME = 'lobby';
/** Minimum time between the end of a pod's grace period and a force delete. */
const FORCE_MARGIN_MS = 10_000;

const podOrdinal = ({ metadata }: Pod): number => ordinalOf(WORKLOAD_NAME, metadata.name) ?? -1;

/** The ordinal's position among the unreserved ordinals, including surge. Returns -1 if the spec does not use it. */
function getPosition(spec: SpecAt, ordinal: number): number {
  return listOrdinals(spec).indexOf(ordinal);
}

const isReplica = (spec: SpecAt, ordinal: number): boolean => {
  const position = getPosition(spec, ordinal);
  return position >= 0 && position < spec.replicas;
};

export class StatefulSetChecker extends InvariantChecker {
  readonly #issued: () => readonly { pod: string }[];
  /**
   * Times at which the controller deleted a pod, updated an unavailable one or patched a next container. Other writes
   * may run concurrently with these.
   */
  readonly #ownMoves: number[] = [];
  /**
   * Times at which an ordered in-place update patched a next container. Higher ordinals may be created concurrently.
   */
  readonly #nextContainers: number[] = [];
  #wasClaimDeleted = false;
  /** The revisions of the held ordinals, from the time at which the controller has deleted their pod or written a status. */
  readonly #heldRevisions = new Map<number, string>();
  /** False with `spec.players`. Pods then still move one at a time. */
  isHighestFirst = true;

  constructor(api: ModelApi, issued: () => readonly { pod: string }[]) {
    super(api);
    this.#issued = issued;
  }

  /** Always true for surge pods, because the partition is capped at `replicas`. */
  #isPastPartition = (spec: SpecAt, ordinal: number): boolean => {
    const zones = spec.ordering?.zones;
    if (zones === undefined || !isReplica(spec, ordinal))
      return getPosition(spec, ordinal) >= Math.min(spec.partition, spec.replicas);
    return listCanary(spec, zones, (held) => this.#findHeldRevision(held) ?? spec.stable).includes(ordinal);
  };

  /** A canary that is given by its size passes from a refused ordinal to the highest one that has a pod. */
  #isGivenUp = ({ splitsWhilePaused, partition }: SpecAt, ordinal: number): boolean =>
    splitsWhilePaused === true && partition > 0 && this.api.refusedNames.has(ordinalPodName(WORKLOAD_NAME, ordinal));

  #findHeldRevision(ordinal: number): string | undefined {
    const pod = this.api.pods.get(ordinalPodName(WORKLOAD_NAME, ordinal));
    return pod === undefined ? this.#heldRevisions.get(ordinal) : revisionOf(pod);
  }

  /** `seen` are the pods that the status was computed from, and `released` those of the status before. */
  recordStatus(held: readonly number[], seen: readonly Pod[], released: readonly ReleasedOrdinal[] = []): void {
    for (const { ordinal, revision } of released) this.#heldRevisions.set(ordinal, revision);
    for (const ordinal of this.#heldRevisions.keys()) if (!held.includes(ordinal)) this.#heldRevisions.delete(ordinal);
    for (const pod of seen)
      if (held.includes(podOrdinal(pod))) this.#heldRevisions.set(podOrdinal(pod), revisionOf(pod));
  }

  /** A held ordinal never changes its revision, and its pod is not deleted for an update. */
  override checkMove(move: Move, before: Pod, after: Pod | undefined, sentMs: number): void {
    const ordinal = podOrdinal(before);
    if (after !== undefined && revisionOf(after) !== revisionOf(before)) this.#checkReleased(after, sentMs);
    if (!this.recentSpecs(sentMs).every((spec) => holds(spec, ordinal))) return;
    if (move.act === 'delete') this.#heldRevisions.set(ordinal, revisionOf(before));
    if (move.act === 'delete' && move.cause === 'update') this.report(`held pod ${move.pod} is deleted for an update`);
    if (after !== undefined && revisionOf(after) !== revisionOf(before))
      this.report(`held pod ${move.pod} is updated to ${revisionOf(after)}`);
  }

  /** A released ordinal leaves its earlier revision only for an update, and alone until one of them has worked. */
  #checkReleased(pod: Pod, sentMs: number): void {
    const [ordinal, revision, recent] = [podOrdinal(pod), revisionOf(pod), this.recentSpecs(sentMs)];
    const isReleased = (each: number): boolean =>
      recent.some((spec) => earlierRevisionOf(spec, each) !== undefined) &&
      recent.every((spec) => holds(spec, each) || (earlierRevisionOf(spec, each) ?? revision) !== revision);
    if (!isReleased(ordinal)) return;
    if (!recent.some(({ target, ordering }) => target === revision && ordering?.released?.course === 'update'))
      this.report(`released pod ${pod.metadata.name} gets ${revision} without an update to it`);
    const ahead = this.active().filter(
      (other) => podOrdinal(other) !== ordinal && revisionOf(other) === revision && isReleased(podOrdinal(other)),
    );
    const hasWorked = ahead.some((other) => this.isAvailable(other)) || this.countDisruptionsSince(sentMs) > 0;
    if (ahead.length > 0 && !hasWorked)
      this.report(`released pod ${pod.metadata.name} gets ${revision} before ${ahead[0]?.metadata.name} works`);
  }

  /** StatefulSet pod names are reused, so a create counts as abandoned only if its name is not currently issued. */
  protected override recordCreatedName(name: string): void {
    if (this.#issued().some(({ pod }) => pod === name)) this.retiredNames.delete(name);
    else this.retiredNames.add(name);
  }

  override checkNewPod(pod: Pod, sentMs: number): void {
    const { name } = pod.metadata;
    if (this.retiredNames.has(name)) return;
    const recent = this.recentSpecs(sentMs);
    const ordinal = podOrdinal(pod);
    if (recent.every((spec) => getPosition(spec, ordinal) < 0))
      this.report(`${name} has an ordinal that the spec does not use`);
    else if (
      !recent.some((spec) =>
        [earlierRevisionOf(spec, ordinal), ...this.#allowedRevisions(spec, ordinal)].includes(revisionOf(pod)),
      )
    )
      this.report(`${name} is created at ${revisionOf(pod)}, the wrong revision for its ordinal`);
    this.#checkReleased(pod, sentMs);
    this.#checkCreateOrder(pod, recent, sentMs);
    const missing = getMountedClaims(pod).filter((claim) => !this.api.claims.has(claim));
    if (missing.length > 0 && !this.#wasClaimDeleted) this.report(`${name} is created without ${missing.join()}`);
  }

  /** Surplus pods do not block the creation of a missing ordinal. */
  protected override countedPods(sentMs: number): Pod[] {
    const recent = this.recentSpecs(sentMs);
    return this.active().filter((pod) => recent.every((spec) => getPosition(spec, podOrdinal(pod)) >= 0));
  }

  override recordClaimDeletion(): void {
    this.#wasClaimDeleted = true;
  }

  /**
   * A new pod must be stable below the partition and while updates are paused. At or above the partition it gets the
   * target revision, but may be stable to compensate for updated pods below the partition.
   */
  #allowedRevisions(spec: SpecAt, ordinal: number): string[] {
    if (holds(spec, ordinal)) return [this.#heldRevisions.get(ordinal) ?? spec.stable];
    if (names(spec, ordinal) && isReplica(spec, ordinal)) return [spec.target];
    if (spec.ordering?.isIncomplete && !spec.isPaused) return [spec.stable, spec.target];
    if (!this.#isPastPartition(spec, ordinal) || (spec.isPaused && !spec.splitsWhilePaused)) return [spec.stable];
    const isNewBelow = (pod: Pod) => !this.#isPastPartition(spec, podOrdinal(pod)) && revisionOf(pod) === spec.target;
    // Running pods become the canary in place of one that is refused.
    const isGivenUp = this.api.hasRefusedPods && spec.splitsWhilePaused === true && spec.partition > 0;
    return isGivenUp || this.active().some(isNewBelow) ? [spec.stable, spec.target] : [spec.target];
  }

  /** Counts the recent external disruptions and `ownMoves`. Each excuses one pod that is out of order. */
  #tolerance(sentMs: number, ownMoves: readonly number[]): number {
    return this.countDisruptionsSince(sentMs) + ownMoves.filter((at) => at >= sentMs - GRACE_MS).length;
  }

  /** The pods of the other ordinals that are replicas and match in all recent specs. Undefined marks a missing pod. */
  #otherReplicas(
    recent: SpecAt[],
    ordinal: number,
    matches: (spec: SpecAt, ordinal: number) => boolean,
  ): (Pod | undefined)[] {
    const ordinals = firstOrdinals(recent[0]!.replicas, new Set(recent[0]!.ordering?.reserved));
    return ordinals
      .filter((other) => other !== ordinal && recent.every((spec) => isReplica(spec, other) && matches(spec, other)))
      .map((other) => this.api.pods.get(ordinalPodName(WORKLOAD_NAME, other)));
  }

  /** A pod blocks other ordinals if it is missing, or is at the target revision but unavailable. */
  #isBlocking = (recent: SpecAt[], pod: Pod | undefined): boolean => {
    if (pod === undefined || !isActive(pod)) return true;
    return recent.every(({ target }) => target === revisionOf(pod)) && !this.isAvailable(pod);
  };

  #checkCreateOrder(pod: Pod, recent: SpecAt[], sentMs: number): void {
    if (!recent.every(({ ordering }) => ordering?.isOrdered)) return;
    const ordinal = podOrdinal(pod);
    const below = this.#otherReplicas(recent, ordinal, (_spec, other) => other < ordinal);
    const blocking = below.filter((other) => this.#isBlocking(recent, other)).length;
    if (blocking > this.#tolerance(sentMs, this.#nextContainers))
      this.report(`${pod.metadata.name} is created while ${blocking} lower ordinals are unavailable`);
  }

  override checkDelete(pod: Pod, sentMs: number): void {
    if (!isActive(pod)) return;
    const recent = this.recentSpecs(sentMs);
    const ordinal = podOrdinal(pod);
    const isJustified = recent.some(
      (spec) => !isReplica(spec, ordinal) || (!spec.isOnDelete && !spec.isPaused && this.#mayBeReplaced(spec, pod)),
    );
    if (!isJustified && isScheduled(pod)) this.report(`unjustified delete of ${pod.metadata.name}`);
    if (recent.every((spec) => getPosition(spec, ordinal) < 0)) this.#checkDeleteOrder(pod, recent, sentMs);
    this.#ownMoves.push(this.api.nowMs);
  }

  /**
   * An old pod at or above the partition may be replaced. Below it, the pod must be unavailable, and either its
   * revision is superseded or the initial creation has not finished.
   */
  #mayBeReplaced(spec: SpecAt, pod: Pod): boolean {
    const revision = revisionOf(pod);
    if (revision === (returnOf(spec, podOrdinal(pod)) ?? spec.target) || holds(spec, podOrdinal(pod))) return false;
    const isUnprotected = revision !== spec.stable || spec.ordering?.isIncomplete === true;
    return this.#isPastPartition(spec, podOrdinal(pod)) || (isUnprotected && !this.isAvailable(pod));
  }

  /** During the initial creation, the partition protects available pods but guarantees no count. Named ordinals come on top of it. */
  protected override minOldPods(spec: SpecAt, pod: Pod): number {
    if (spec.ordering?.isIncomplete || names(spec, podOrdinal(pod))) return 0;
    return super.minOldPods(spec, pod) - (spec.ordering?.zones?.named.length ?? 0);
  }

  #checkDeleteOrder(pod: Pod, recent: SpecAt[], sentMs: number): void {
    if (!recent.every(({ ordering }) => ordering?.isOrdered)) return;
    const isUnwanted = (other: Pod) =>
      recent.every((spec) => getPosition(spec, podOrdinal(other)) < 0) && !this.retiredNames.has(other.metadata.name);
    const others = [...this.api.pods.values()].filter((other) => other !== pod && isUnwanted(other));
    const before = others.filter(
      (other) =>
        isTerminating(other) || (this.isHighestFirst && isActive(other) && podOrdinal(other) > podOrdinal(pod)),
    );
    if (before.length > this.countDisruptionsSince(sentMs))
      this.report(`delete of ${pod.metadata.name} before ${before.length} others`);
  }

  override checkDisruptiveWrite(pod: Pod, action: string, sentMs: number): void {
    super.checkDisruptiveWrite(pod, action, sentMs);
    const recent = this.recentSpecs(sentMs);
    const ordinal = podOrdinal(pod);
    // An update in progress continues with its next container regardless of pod order.
    const isInProgress = patchStageOf(pod, this.api.nowMs).stage === 'next';
    const isUpdate =
      !isInProgress && recent.every((spec) => isReplica(spec, ordinal) && spec.target !== revisionOf(pod));
    const isOrderEnforced = recent.every(({ ordering }) => ordering?.isOrdered && !ordering.isIncomplete);
    // A pod that awaits its post-update hook goes first.
    if (!isUpdate || !this.isAvailable(pod) || !isOrderEnforced || awaitsPostUpdateHook(pod)) return;
    const isToUpdate = (spec: SpecAt, other: number) =>
      this.#isPastPartition(spec, other) && !this.#isGivenUp(spec, other);
    const beyond = this.#otherReplicas(recent, ordinal, isToUpdate);
    const blocking = beyond.filter((other) => this.#isBlocking(recent, other));
    const higher = beyond.filter(
      (other) =>
        other !== undefined &&
        podOrdinal(other) > ordinal &&
        // The canary may have its size already, and a named pod is updated all the same.
        recent.every((spec) => !names(spec, ordinal) || names(spec, podOrdinal(other))) &&
        this.isAvailable(other) &&
        recent.every((spec) => (returnOf(spec, podOrdinal(other)) ?? spec.target) !== revisionOf(other)),
    );
    const count = blocking.length + (this.isHighestFirst ? higher.length : 0);
    if (count > this.#tolerance(sentMs, this.#ownMoves))
      this.report(`${action} of ${pod.metadata.name} is out of order, ${count} pods come first`);
  }

  override checkUpdate(pod: Pod, target: string, sentMs: number): void {
    if (this.recentSpecs(sentMs).some((spec) => returnOf(spec, podOrdinal(pod)) === target)) return;
    super.checkUpdate(pod, target, sentMs);
    if (revisionOf(pod) === target) return;
    if (!this.isAvailable(pod)) this.#ownMoves.push(this.api.nowMs);
    const ordinal = podOrdinal(pod);
    const recent = this.recentSpecs(sentMs).filter((spec) => spec.target === target && getPosition(spec, ordinal) >= 0);
    // The canary is the highest ordinals that have a pod, if others are refused.
    const isAmongHighest = (spec: SpecAt): boolean =>
      this.api.hasRefusedPods &&
      spec.splitsWhilePaused === true &&
      this.active().filter((other) => podOrdinal(other) > ordinal && isReplica(spec, podOrdinal(other))).length <
        spec.replicas - spec.partition;
    const mayUpdate = (spec: SpecAt) =>
      this.#isPastPartition(spec, ordinal) ||
      isAmongHighest(spec) ||
      (spec.ordering?.isIncomplete && !this.isAvailable(pod));
    if (recent.length > 0 && !recent.some(mayUpdate))
      this.report(`${pod.metadata.name} is updated to ${target} below the partition`);
  }

  override checkImageOrder(pod: Pod, next: Pod, policy: InPlacePolicy | undefined): void {
    super.checkImageOrder(pod, next, policy);
    if (revisionOf(pod) !== revisionOf(next)) return;
    this.#ownMoves.push(this.api.nowMs);
    this.#nextContainers.push(this.api.nowMs);
  }

  /**
   * Requires the opt-in annotation, a node that was unreachable at send time, and `FORCE_MARGIN_MS` to have elapsed.
   */
  override checkForceDelete(pod: Pod, sentMs: number): void {
    const isAllowed = pod.metadata.annotations?.[NODE_LOST_ANNOTATION] === 'true';
    const isDue = Date.parse(pod.metadata.deletionTimestamp ?? '') + FORCE_MARGIN_MS <= this.api.nowMs;
    const isUnreachable = this.api.wasUnreachableSince(pod.spec.nodeName ?? '', sentMs);
    if (!isAllowed || !isDue || !isUnreachable || !isTerminating(pod))
      this.report(`${pod.metadata.name} is force-deleted`);
  }
}
