/**
 * Opens readiness gates directly from the pod store, so that pods become ready without Temporal. Each worker process
 * runs one. It sets a missing condition True. While Temporal is unavailable, it also opens the gate after a completed
 * in-place update. It never opens a gate whose update is still pending.
 */
import { canOpenReadinessGate } from '../../core/pods/in-place/state.ts';
import { awaitsSchedulerOrKubelet, getReadinessGateState, isActive } from '../../core/pods/predicates.ts';
import { isSuspended } from '../../core/suspension.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import type { Logger, Stores } from '../ports.ts';
import { getCachedOwner, ownerKeyOf, type WorkloadStores } from '../workload/kinds.ts';
import type { WriteLimiter } from './write-limiter.ts';
import { openReadinessGate } from './writes.ts';

export interface GateOpenerOptions {
  client: KubernetesClient;
  stores: WorkloadStores & Pick<Stores, 'pods'>;
  /** Concurrency limit shared with `NewPodGates`. Omit it if the process runs no moves. */
  limiter?: Pick<WriteLimiter, 'runGatePatch'>;
  /** UIDs of pods whose gates a move attempt in this process will open. Omit it if the process runs no moves. */
  claimedGates?: ReadonlySet<string>;
  /** Whether workflows are currently unable to finish updates. Defaults to false. */
  isTemporalUnavailable?: () => boolean;
  /** No gate is opened while this returns true. */
  isPaused?: () => boolean;
  nowMs: () => number;
  monotonicMs: () => number;
  log: Logger;
  /** Overrides `QUIET_PERIOD_MS`. */
  quietPeriodMs?: number;
}

/**
 * How long a pod must stay unchanged before it is patched. This and `MAX_WAIT_MS` exceed the 1.5 s and 5 s in
 * new-pod-gates.ts, so that the wave that created a pod gets to it first.
 */
const QUIET_PERIOD_MS = 2_000;
const MAX_WAIT_MS = 6_000;
const POLL_INTERVAL_MS = 500;
/** Gates opened per poll. The resulting 40 per second keep a burst of new pods from starving other writes. */
const BATCH_SIZE = 20;

interface PendingGate {
  /** When to open the gate, in monotonic milliseconds. Each pod change postpones it, up to `latestAt`. */
  dueAt: number;
  latestAt: number;
}

export interface GateOpener {
  /** Resolves after in-flight writes have finished. */
  stop(): Promise<void>;
}

export function startGateOpener(options: GateOpenerOptions): GateOpener {
  return new StoreGateOpener(options);
}

class StoreGateOpener implements GateOpener {
  readonly #options: GateOpenerOptions;
  /** Pods whose gate may be opened, by UID. */
  readonly #waiting = new Map<string, PendingGate>();
  readonly #unsubscribe: () => void;
  readonly #timer: NodeJS.Timeout;
  #work: Promise<void> = Promise.resolve();
  #isBusy = false;
  #isStopped = false;

  constructor(options: GateOpenerOptions) {
    this.#options = options;
    const { pods } = options.stores;
    this.#unsubscribe = pods.onChange(({ kind, object }) => this.#onPodChange(object, kind === 'deleted'));
    for (const pod of pods.list()) this.#onPodChange(pod, false);
    this.#timer = setInterval(() => this.#poll(), POLL_INTERVAL_MS);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#unsubscribe();
    await this.#work;
  }

  #onPodChange(pod: Pod, isDeleted: boolean): void {
    const uid = pod.metadata.uid ?? '';
    if (isDeleted || !isWaitingForGate(pod)) this.#waiting.delete(uid);
    else this.#postpone(pod, this.#waiting.get(uid)?.latestAt);
  }

  #postpone(pod: Pod, latestAt = this.#options.monotonicMs() + MAX_WAIT_MS): void {
    const quietAt = this.#options.monotonicMs() + (this.#options.quietPeriodMs ?? QUIET_PERIOD_MS);
    const dueAt = awaitsSchedulerOrKubelet(pod) ? latestAt : Math.min(quietAt, latestAt);
    this.#waiting.set(pod.metadata.uid ?? '', { dueAt, latestAt });
  }

  #poll(): void {
    if (this.#isBusy || this.#options.isPaused?.()) return;
    const now = this.#options.monotonicMs();
    const isUnclaimed = (uid: string) => this.#options.claimedGates?.has(uid) !== true;
    const dueEntries = [...this.#waiting].filter(([uid, { dueAt }]) => dueAt <= now && isUnclaimed(uid));
    const due = dueEntries.map(([uid]) => this.#getPod(uid));
    const batch = due.filter((pod) => pod !== undefined && this.#shouldOpen(pod)).slice(0, BATCH_SIZE) as Pod[];
    if (batch.length === 0) return;
    this.#isBusy = true;
    this.#work = Promise.all(batch.map((pod) => this.#open(pod))).then(() => {
      this.#isBusy = false;
    });
  }

  #getPod(uid: string): Pod | undefined {
    const pod = this.#options.stores.pods.getByUid(uid);
    if (pod === undefined) this.#waiting.delete(uid);
    return pod;
  }

  /** After an update, the workflow normally opens the gate as part of a wave. */
  #shouldOpen(pod: Pod): boolean {
    if (getReadinessGateState(pod) === 'absent') return true;
    const { isTemporalUnavailable, stores, nowMs } = this.#options;
    return (
      isTemporalUnavailable?.() === true &&
      canOpenReadinessGate(pod, nowMs()) &&
      !isSuspended(getCachedOwner(stores, pod)?.metadata ?? {})
    );
  }

  async #open(pod: Pod): Promise<void> {
    const { client, nowMs, log, limiter } = this.#options;
    const opening = () => openReadinessGate({ client, nowMs, fence: { isOpen: () => !this.#isStopped } }, pod);
    // Schedule a retry. The entry is removed once the watch shows the gate open.
    this.#postpone(pod);
    try {
      await (limiter === undefined ? opening() : limiter.runGatePatch(opening));
    } catch (err) {
      log.warn({ err, pod: pod.metadata.name }, 'failed to open the readiness gate of a pod');
    }
  }
}

/** Whether this is a managed pod whose gate can be opened now or after its completion deadline. */
const isWaitingForGate = (pod: Pod): boolean =>
  ownerKeyOf(pod) !== undefined && isActive(pod) && canOpenReadinessGate(pod, Number.POSITIVE_INFINITY);
