/** Reconstructs pod state at each write in the audit log, and records when external changes affected each pod. */
import type { Pod } from '../../../crds/kubernetes.ts';
import type { CommittedWrite } from './audit-log.ts';
import {
  isActive,
  isAvailable,
  owningWorkload,
  type PendingRestarts,
  restartsAfter,
  restartsLeft,
  revisionOf,
} from './pod-predicates.ts';

export interface TrackedPod {
  /** `<namespace>/<name>`. */
  key: string;
  uid: string;
  object: Pod;
  /** Restarts still expected from the controller's image patches. The pod counts as unavailable until they finish. */
  restarts: PendingRestarts;
  /** When an external change made the pod unavailable, inactive, or active (by creation or adoption). */
  lostAvailableMs?: number;
  lostActiveMs?: number;
  gainedActiveMs?: number;
  /** When the post-update hook for the current revision became pending. Retries do not reset it. */
  hookPendingSinceMs?: number;
}

/** One pod before and after a write. */
export interface PodChange {
  uid: string;
  key: string;
  before: TrackedPod | undefined;
  after: Pod;
}

/** State of all pods between two writes. */
export class PodReplay {
  readonly #byUid = new Map<string, TrackedPod>();
  readonly #uidByKey = new Map<string, string>();

  get(uid: string): TrackedPod | undefined {
    return this.#byUid.get(uid);
  }

  /** The pods that a workload controls, including deleted ones. */
  ownedBy(workloadUid: string): TrackedPod[] {
    return [...this.#byUid.values()].filter(({ object }) => owningWorkload(object) === workloadUid);
  }

  /** Computes the pod changes of a write without applying them. */
  changesOf(write: CommittedWrite): PodChange[] {
    const { resource, event } = write;
    if (resource === 'pods/eviction') return this.#eviction(write);
    if (resource !== 'pods' && resource !== 'pods/status') return [];
    if (event.verb === 'deletecollection') {
      const { items = [] } = event.responseObject as { items?: Pod[] };
      return items.flatMap((pod) => this.#change(pod, write));
    }
    const pod = event.responseObject as unknown as Pod | undefined;
    return pod?.metadata?.uid ? this.#change(pod, write) : [];
  }

  /** Responses to metadata-only clients, such as the garbage collector, have no spec or status. */
  #change(response: Pod, write: CommittedWrite): PodChange[] {
    const uid = response.metadata.uid!;
    const key = `${response.metadata.namespace}/${response.metadata.name}`;
    const before = this.#byUid.get(uid);
    const pod = response.spec === undefined ? before && { ...before.object, metadata: response.metadata } : response;
    if (pod === undefined) return [];
    const removes = write.event.verb.startsWith('delete');
    return [{ uid, key, before, after: removes ? terminating(pod, write) : pod }];
  }

  /** An eviction response contains no pod, so the pod is looked up by name. */
  #eviction(write: CommittedWrite): PodChange[] {
    const before = this.#byUid.get(this.#uidByKey.get(write.key) ?? '');
    return before ? [{ uid: before.uid, key: before.key, before, after: terminating(before.object, write) }] : [];
  }

  /**
   * An external change starts a grace period. A controller write to the pod ends it, because the controller has
   * evidently observed the change.
   */
  apply(change: PodChange, by: { isOurs: boolean; atMs: number; minReadySeconds: number }): void {
    const { before, after, uid, key } = change;
    const kept = by.isOurs ? clearExternalChanges(before) : before;
    const restarts = nextRestarts(change, by.isOurs);
    const hookPendingSinceMs = hasPendingHook(after) ? (getPendingSince(change) ?? by.atMs) : undefined;
    const next: TrackedPod = { ...kept, uid, key, object: after, restarts, hookPendingSinceMs };
    if (!by.isOurs) recordExternalChange(before, next, by.atMs, by.minReadySeconds);
    this.#byUid.set(uid, next);
    this.#uidByKey.set(key, uid);
  }
}

export const hasPendingHook = ({ metadata }: Pod): boolean =>
  metadata.annotations?.['holdfast.dev/updated'] !== undefined;

const getPendingSince = ({ before, after }: PodChange): number | undefined =>
  before && revisionOf(before.object) === revisionOf(after) ? before.hookPendingSinceMs : undefined;

function terminating(pod: Pod, write: CommittedWrite): Pod {
  const deletionTimestamp = pod.metadata.deletionTimestamp ?? write.event.stageTimestamp;
  return { ...pod, metadata: { ...pod.metadata, deletionTimestamp } };
}

function nextRestarts({ before, after }: PodChange, isOurs: boolean): PendingRestarts {
  if (!before) return {};
  const added = isOurs ? restartsAfter(before.object, after) : {};
  return restartsLeft({ ...before.restarts, ...added }, after);
}

function clearExternalChanges(pod: TrackedPod | undefined): Partial<TrackedPod> {
  return { ...pod, lostAvailableMs: undefined, lostActiveMs: undefined, gainedActiveMs: undefined };
}

function recordExternalChange(
  before: TrackedPod | undefined,
  next: TrackedPod,
  atMs: number,
  minReadySeconds: number,
): void {
  const wasActive = before !== undefined && isOwnedActive(before.object);
  const isNowActive = isOwnedActive(next.object);
  if (wasActive && !isNowActive) next.lostActiveMs = atMs;
  if (!wasActive && isNowActive) next.gainedActiveMs = atMs;
  const wasAvailable = before !== undefined && countsAsAvailable(before, minReadySeconds, atMs);
  const isNowAvailable = countsAsAvailable(next, minReadySeconds, atMs);
  if (wasAvailable && !isNowAvailable) next.lostAvailableMs = atMs;
  if (isNowAvailable) next.lostAvailableMs = undefined;
}

function isOwnedActive(pod: Pod): boolean {
  return owningWorkload(pod) !== undefined && isActive(pod);
}

/** Available, with no restart pending from an image patch by the controller. */
export function countsAsAvailable(pod: TrackedPod, minReadySeconds: number, atMs: number): boolean {
  return Object.keys(pod.restarts).length === 0 && isAvailable(pod.object, minReadySeconds, atMs);
}
