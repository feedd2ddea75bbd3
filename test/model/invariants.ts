/**
 * Checks each controller write against the invariants in docs/write-protocol.md. The `check*` methods run
 * just before a write commits. `sentMs` is when the worker sent it.
 */

import type { InPlacePolicy } from '../../core/pods/in-place/next-step.ts';
import { isRestartingWithOpenGate } from '../../core/pods/in-place/readiness.ts';
import { inPlaceStageOf } from '../../core/pods/in-place/state.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import { getPodIndex } from '../../core/pods/pod-index.ts';
import { conditionOf, isActive, isAvailable, revisionOf } from '../../core/pods/predicates.ts';
import { READINESS_GATE, UPDATED_ANNOTATION } from '../../core/well-known-keys.ts';
import type { Move } from '../../core/workload/plan/types.ts';
import type { Container, Pod } from '../../crds/kubernetes.ts';
import type { ModelApi } from './api-server.ts';
import { REVISIONS_BY_NAME } from './fixtures.ts';
import { withoutProxy } from './injector.ts';
import { PeakAvailability } from './peak-availability.ts';
import type { Released, Zones } from './zones.ts';

/** How long the controller may take to notice spec edits and external disruptions. */
export const GRACE_MS = 5_000;

export interface SpecAt {
  sinceMs: number;
  replicas: number;
  maxUnavailable: number;
  maxSurge: number;
  /** Fleets only. */
  maxPods?: number;
  /** Batch size of the initial creation. Undefined once that has finished. */
  createBatch?: number;
  /** The names in `scaleStrategy.podsToDelete`. */
  listed: readonly string[];
  isOnDelete: boolean;
  /** The number of old pods that the allowance keeps. */
  partition: number;
  target: string;
  /** The stable revision. */
  stable: string;
  isPaused: boolean;
  /** A percentage partition applies to new pods even while updates are paused. */
  splitsWhilePaused?: boolean;
  /** GameStatefulSet only. `isIncomplete` means an OrderedReady StatefulSet that has never had all of its pods. */
  ordering?: {
    isOrdered: boolean;
    reserved: readonly number[];
    isIncomplete?: boolean;
    zones?: Zones;
    released?: Released;
  };
}

/** The pod's images were patched, but the kubelet has not restarted its containers yet. */
const isRestartPending = (pod: Pod): boolean => pod.status?.containerStatuses !== undefined && !isUpToDate(pod);

export const awaitsPostUpdateHook = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[UPDATED_ANNOTATION] !== undefined;

export const isUpToDate = (pod: Pod): boolean =>
  pod.spec.containers.every((container) => runsImage(pod, container, false));

function runsImage({ status }: Pod, { name, image }: Container, mustBeReady: boolean): boolean {
  const containerStatus = status?.containerStatuses?.find((container) => container.name === name);
  return containerStatus?.image === image && (containerStatus?.ready === true || !mustBeReady);
}

export class InvariantChecker {
  readonly violations: string[] = [];
  protected readonly api: ModelApi;
  readonly #specs: SpecAt[] = [];
  /** The time of each external disruption, by pod. */
  readonly #disruptions = new Map<string, number>();
  /** Names of creates that were abandoned without a response. They may still commit and are exempt from the limits. */
  protected readonly retiredNames = new Set<string>();
  /** Names of all committed creates. */
  readonly #createdNames = new Set<string>();

  readonly #peak: PeakAvailability;

  constructor(api: ModelApi) {
    this.api = api;
    this.#peak = new PeakAvailability(api);
  }

  recordSpec(spec: SpecAt): void {
    this.#specs.push(spec);
  }

  recordDisruption(uid: string): void {
    this.#disruptions.set(uid, this.api.nowMs);
  }

  recordRetired(names: readonly string[]): void {
    for (const name of names) this.retiredNames.add(name);
  }

  /** The specs in effect at any time since `sinceMs - GRACE_MS`. */
  protected recentSpecs(sinceMs: number): SpecAt[] {
    const from = sinceMs - GRACE_MS;
    return this.#specs.filter(
      (spec, index) => (this.#specs[index + 1]?.sinceMs ?? Number.POSITIVE_INFINITY) >= from || spec.sinceMs >= from,
    );
  }

  protected active(): Pod[] {
    return [...this.api.pods.values()].filter(isActive);
  }

  protected isAvailable(pod: Pod): boolean {
    const { nowMs } = this.api;
    // Such a pod has left the budget with its first patch, as if its gate had closed.
    if (isRestartingWithOpenGate(pod, inPlaceStageOf(pod, nowMs))) return false;
    return isAvailable(pod, 0, nowMs) && !isRestartPending(pod);
  }

  #countAvailable(sinceMs: number, counts: (pod: Pod) => boolean): number {
    const available = this.active().filter((pod) => this.isAvailable(pod) && counts(pod)).length;
    return available + this.countDisruptionsSince(sinceMs);
  }

  /** Counts external disruptions since `sinceMs - GRACE_MS`. */
  protected countDisruptionsSince(sinceMs: number): number {
    return [...this.#disruptions.values()].filter((at) => at >= sinceMs - GRACE_MS).length;
  }

  /**
   * A disruptive write must leave at least `replicas - maxUnavailable` pods available. Pods that await their post-update
   * hook do not count, unless the write is to one of them.
   */
  checkDisruptiveWrite(pod: Pod, action: string, sentMs: number): void {
    if (!this.isAvailable(pod)) return;
    const left = this.#countAvailable(sentMs, (other) => awaitsPostUpdateHook(pod) || !awaitsPostUpdateHook(other)) - 1;
    const minAvailable = Math.min(
      ...this.recentSpecs(sentMs).map(({ replicas, maxUnavailable }) => replicas - maxUnavailable),
    );
    if (left < minAvailable)
      this.report(`${action} of ${pod.metadata.name} leaves ${left} available, minimum is ${minAvailable}`);
  }

  /**
   * Under OnDelete, an active pod may be deleted only if it is surplus, is in podsToDelete or has a duplicate index.
   */
  checkDelete(pod: Pod, sentMs: number): void {
    const recent = this.recentSpecs(sentMs);
    const isListed = recent.some(({ listed }) => listed.includes(pod.metadata.name));
    if (isListed || !isActive(pod) || !recent.every(({ isOnDelete }) => isOnDelete) || this.#sharesIndex(pod)) return;
    const minReplicas = Math.min(...recent.map(({ replicas }) => replicas));
    if (this.active().length + this.countDisruptionsSince(sentMs) <= minReplicas)
      this.report(`unjustified delete of ${pod.metadata.name}`);
  }

  /** A duplicate create that commits after its pod was deleted is treated like an abandoned create. */
  protected recordCreatedName(name: string): void {
    if (this.#createdNames.has(name)) this.retiredNames.add(name);
    this.#createdNames.add(name);
  }

  /** Kind-specific checks on a new pod. */
  checkNewPod(_pod: Pod, _sentMs: number): void {}

  /** A move has reached the API server, which may refuse it. */
  recordArrival(_move: Move): void {}

  /** Kind-specific checks on a patch, or on a delete if there is no `after`. */
  checkMove(_move: Move, _before: Pod, _after: Pod | undefined, _sentMs: number): void {}

  /** After an external claim deletion, a pod create may race with the removal of its claim. */
  recordClaimDeletion(): void {}

  /** A Running pod was taken out of service before its lifecycle hook passed. */
  reportBypassedHook({ metadata }: Pod, action: string): void {
    this.report(`${action} of ${metadata.name} bypasses its lifecycle hook`);
  }

  /** A pod whose readiness gate was omitted cannot be taken out of service. */
  reportRestartInService({ metadata }: Pod): void {
    this.report(`${metadata.name} is restarted in place without a readiness gate`);
  }

  /** A pod that loses the mark of its pre-update hook must get its post-update hook. */
  checkDrainedPod(before: Pod, after: Pod): void {
    const isDrained = (pod: Pod) => getMoveMark(pod) !== undefined && !getMoveMark(pod)?.onlyWaits;
    if (isDrained(before) && !isDrained(after) && !awaitsPostUpdateHook(after))
      this.report(`${before.metadata.name} is left drained, without a post-update hook`);
  }

  /** The rollout continued despite an unresolved post-update hook failure. */
  reportIgnoredFailure(action: string, hookRun: string): void {
    this.report(`${action} ignores failed post-update hook ${hookRun}`);
  }

  /** GameDeployment pods must never be force-deleted. */
  checkForceDelete(pod: Pod, _sentMs: number): void {
    this.report(`${pod.metadata.name} is force-deleted`);
  }

  checkCreate(name: string, index: number | undefined, sentMs: number): void {
    this.recordCreatedName(name);
    if (this.retiredNames.has(name)) return;
    this.#checkUniqueIndex(name, index);
    const counted = this.countedPods(sentMs).filter(({ metadata }) => !this.retiredNames.has(metadata.name));
    const active = counted.length + 1;
    const maxPods = Math.max(...this.recentSpecs(sentMs).map(({ replicas, maxSurge }) => replicas + maxSurge));
    if (active > maxPods) this.report(`create of ${name} results in ${active} active pods, maximum is ${maxPods}`);
    this.#checkCreateBatch(name, active, sentMs);
  }

  /** The pods that count toward `replicas + maxSurge`. */
  protected countedPods(_sentMs: number): Pod[] {
    return this.active();
  }

  #sharesIndex(pod: Pod): boolean {
    const index = getPodIndex(pod);
    return index !== undefined && this.active().filter((other) => getPodIndex(other) === index).length > 1;
  }

  /** An index must be unique among all pods, including terminating ones. */
  #checkUniqueIndex(name: string, index: number | undefined): void {
    const others = [...this.api.pods.values()].filter(({ metadata }) => !this.retiredNames.has(metadata.name));
    const other = others.find((pod) => index !== undefined && getPodIndex(pod) === index);
    if (other !== undefined) this.report(`${name} gets index ${index}, already used by ${other.metadata.name}`);
  }

  /** A batch may start only after all earlier batches have been available. */
  #checkCreateBatch(name: string, active: number, sentMs: number): void {
    const sizes = this.recentSpecs(sentMs).map(({ createBatch = Number.POSITIVE_INFINITY }) => createBatch);
    const size = Math.max(...sizes);
    if (size === Number.POSITIVE_INFINITY) return;
    const limit = size * (Math.floor(this.#peak.available() / size) + 1);
    if (active > limit) this.report(`create of ${name} results in ${active} active pods with createBatch ${size}`);
  }

  /**
   * An update to `target` must be allowed by the rollout and respect the partition. During a batched initial creation,
   * the partition does not protect unavailable pods.
   */
  checkUpdate(pod: Pod, target: string, sentMs: number): void {
    if (revisionOf(pod) === target) return;
    const recent = this.recentSpecs(sentMs).filter((spec) => spec.target === target);
    if (recent.length > 0 && recent.every(({ isOnDelete }) => isOnDelete))
      this.report(`${pod.metadata.name} is updated to ${target} under OnDelete`);
    if (recent.length === 0) {
      this.report(`${pod.metadata.name} is updated to ${target}, which is not the target revision`);
      return;
    }
    if (recent.some(({ createBatch }) => createBatch !== undefined) && !this.isAvailable(pod)) return;
    const old = this.active().filter((candidate) => revisionOf(candidate) !== target).length - 1;
    const keep = Math.min(...recent.map((spec) => Math.min(this.minOldPods(spec, pod), spec.replicas)));
    // `canaryReplicas` and percentages promise a size of the canary. A refused pod takes no place in it.
    const updated = this.active().length - old;
    const isWithinSize = ({ splitsWhilePaused, replicas, partition }: SpecAt): boolean =>
      splitsWhilePaused === true && old > 0 && updated <= replicas - partition;
    if (this.api.hasRefusedPods && recent.some(isWithinSize)) return;
    if (old + this.countDisruptionsSince(sentMs) < keep)
      this.report(`updating ${pod.metadata.name} to ${target} leaves ${old} old pods, minimum is ${keep}`);
  }

  protected minOldPods({ partition }: SpecAt, _pod: Pod): number {
    return partition;
  }

  /** The readiness gate may return to True only when the containers run the images of the pod's revision. */
  checkReadinessGateOn(pod: Pod): void {
    const template = REVISIONS_BY_NAME.get(revisionOf(pod))!.template;
    if (conditionOf(pod, READINESS_GATE)?.status !== 'False') return;
    for (const { name, image: wanted } of template.spec.containers) {
      const { image } = pod.status?.containerStatuses?.find((status) => status.name === name) ?? {};
      if (image !== undefined && image !== wanted)
        this.report(`readiness gate of ${pod.metadata.name} is set True with image ${image}, expected ${wanted}`);
    }
  }

  /**
   * Ordered policies patch one image at a time. The previous container must run its new image first, and under
   * OrderedReady it must also be ready.
   */
  checkImageOrder(pod: Pod, next: Pod, policy: InPlacePolicy | undefined): void {
    if (policy === undefined || policy === 'DisOrdered') return;
    const images = new Map(pod.spec.containers.map(({ name, image }) => [name, image]));
    const changed = next.spec.containers.filter(({ name, image }) => images.get(name) !== image);
    if (changed.length > 1) this.report(`${pod.metadata.name} is patched with ${changed.length} images at once`);
    if (changed.length === 0 || revisionOf(pod) !== revisionOf(next)) return;
    // The order is that of the template, in which an injected container has no place.
    const others = withoutProxy(pod.spec.containers).filter(({ name }) =>
      changed.every((container) => container.name !== name),
    );
    if (!others.every((container) => runsImage(pod, container, policy === 'OrderedReady')))
      this.report(`${pod.metadata.name} is patched with ${changed[0]?.image} out of order`);
  }

  report(message: string): void {
    this.violations.push(`t+${(this.api.nowMs - this.#specs[0]!.sinceMs) / 1000}s: ${message}`);
  }
}
