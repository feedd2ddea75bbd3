/**
 * Opens the readiness gates of the pods that one move attempt created. Each patch waits until the pod stops changing:
 * the scheduler and the kubelet write to a new pod in turn, and a patch in between causes conflicts and retries
 * (docs/adr/0020). Gates still pending when the attempt ends are left to readiness-gate-opener.ts.
 */
import { canOpenReadinessGate } from '../../core/pods/in-place/state.ts';
import { awaitsSchedulerOrKubelet, hasStarted, isActive } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { compareResourceVersions } from '../../kubernetes/resource-versions.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { CONTROLLER_INDEX, type Ports } from '../ports.ts';
import { laterVersion } from '../workload/store-fence.ts';
import { openReadinessGate, type WriteTools } from './writes.ts';

/**
 * How long an admitted or unschedulable pod must stay unchanged. Shorter than the gate opener's quiet period, so that
 * the two do not patch the same pod at once.
 */
const QUIET_PERIOD_MS = 1_500;
/** Caps the wait regardless of pod state, because the next plan waits for this attempt. */
const MAX_WAIT_MS = 5_000;
/** How often to check for expired waits and a closed write fence. */
const POLL_INTERVAL_MS = 100;

export interface NewPodGatesOptions {
  ports: Pick<Ports, 'monotonicMs' | 'log' | 'limiter' | 'claimedGates'> & { stores: { pods: StoreReader<Pod> } };
  tools: WriteTools;
  signal: AbortSignal;
  /** UID of the workload that owns the pods. */
  owner: string;
  /** Called with the patched pod after its readiness gate is opened. */
  onOpened: (pod: Pod) => void;
}

interface PendingGate {
  /** The pod from the create response. The store may not have it yet. */
  created: Pod;
  /** When to open the gate, in monotonic milliseconds. Each pod change postpones it, up to `latestAt`. */
  dueAt: number;
  latestAt: number;
  /** The patch is due and is waiting for a limiter slot. */
  isQueued?: true;
}

export class NewPodGates {
  readonly #options: NewPodGatesOptions;
  readonly #waiting = new Map<string, PendingGate>();
  #isClosed = false;
  #inFlight = 0;
  #stop: (() => void) | undefined;
  #whenIdle: (() => void) | undefined;
  /** The newest resourceVersion from a write response that has not been passed to the store yet. */
  #writtenVersion: string | undefined;

  constructor(options: NewPodGatesOptions) {
    this.#options = options;
  }

  /** Schedules opening the pod's readiness gate, if it needs opening. */
  add(created: Pod): void {
    const { tools, ports } = this.#options;
    const { uid } = created.metadata;
    if (this.#isClosed || uid === undefined || !tools.fence.isOpen(false)) return;
    this.#stop ??= this.#start();
    const latestAt = ports.monotonicMs() + MAX_WAIT_MS;
    this.#waiting.set(uid, { created, dueAt: latestAt, latestAt });
    ports.claimedGates.add(uid);
    this.#recordWrite(created);
    this.#onPodChange(created);
  }

  /** Resolves when every gate has been opened or abandoned. */
  async settled(): Promise<void> {
    if (this.#isIdle) return;
    await new Promise<void>((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  /** Starts no more writes and waits for those in flight. Must be called when the attempt ends. */
  async close(): Promise<void> {
    this.#stop?.();
    this.#isClosed = true;
    this.#abandonAll();
    await this.settled();
  }

  /** Leaves the pending gates to the process-wide gate opener. */
  #abandonAll(): void {
    for (const uid of [...this.#waiting.keys()]) this.#drop(uid);
  }

  #start(): () => void {
    const { ports, owner, signal } = this.#options;
    const unsubscribe = ports.stores.pods.subscribe(CONTROLLER_INDEX, owner, ({ object }) => this.#onPodChange(object));
    const checkAll = () => this.#checkAll();
    const timer = setInterval(checkAll, POLL_INTERVAL_MS);
    signal.addEventListener('abort', checkAll);
    return () => {
      unsubscribe();
      clearInterval(timer);
      signal.removeEventListener('abort', checkAll);
    };
  }

  #recordWrite({ metadata: { resourceVersion = '0' } }: Pod): void {
    this.#writtenVersion = laterVersion(this.#writtenVersion, resourceVersion);
  }

  /**
   * Makes the store expect the written version. Otherwise a watch that drops events goes undetected until the attempt
   * ends.
   */
  #expectWrittenVersion(): void {
    const version = this.#writtenVersion;
    this.#writtenVersion = undefined;
    if (version !== undefined) void this.#options.ports.stores.pods.whenReached(version, { timeoutMs: 0 });
  }

  #checkAll(): void {
    this.#expectWrittenVersion();
    if (!this.#options.tools.fence.isOpen(false)) this.#abandonAll();
    for (const uid of [...this.#waiting.keys()]) this.#check(uid);
    this.#notifyIfIdle();
  }

  #onPodChange({ metadata: { uid = '' } }: Pod): void {
    const waiting = this.#waiting.get(uid);
    if (waiting === undefined) return;
    const quietAt = this.#options.ports.monotonicMs() + QUIET_PERIOD_MS;
    const pod = this.#getLatest(waiting.created);
    waiting.dueAt =
      pod !== undefined && awaitsSchedulerOrKubelet(pod) ? waiting.latestAt : Math.min(waiting.latestAt, quietAt);
    this.#check(uid);
  }

  #check(uid: string): void {
    const waiting = this.#waiting.get(uid);
    if (waiting === undefined || waiting.isQueued) return;
    const pod = this.#getLatest(waiting.created);
    const isWanted = pod !== undefined && isActive(pod) && canOpenReadinessGate(pod, this.#options.tools.nowMs());
    if (isWanted && !hasStarted(pod) && this.#options.ports.monotonicMs() < waiting.dueAt) return;
    if (isWanted) this.#enqueue(uid, waiting);
    else this.#drop(uid);
    this.#notifyIfIdle();
  }

  #enqueue(uid: string, waiting: PendingGate): void {
    const { limiter, log } = this.#options.ports;
    waiting.isQueued = true;
    limiter
      .runGatePatch(() => this.#open(uid))
      .catch((err: unknown) => {
        log.warn({ err, pod: waiting.created.metadata.name }, 'failed to open the readiness gate of a new pod');
      });
  }

  #drop(uid: string): void {
    this.#waiting.delete(uid);
    this.#options.ports.claimedGates.delete(uid);
  }

  #notifyIfIdle(): void {
    if (this.#isIdle) this.#whenIdle?.();
  }

  /** Rechecks the state first: the pod may have changed, or the attempt ended, while the patch was queued. */
  async #open(uid: string): Promise<void> {
    const waiting = this.#waiting.get(uid);
    if (waiting === undefined) return;
    this.#waiting.delete(uid);
    this.#inFlight += 1;
    try {
      const pod = this.#getLatest(waiting.created);
      const outcome = pod === undefined ? undefined : await openReadinessGate(this.#options.tools, pod);
      if (outcome?.result === 'done' && outcome.pod !== undefined) this.#onOpened(outcome.pod);
    } finally {
      this.#inFlight -= 1;
      this.#drop(uid);
      this.#notifyIfIdle();
    }
  }

  #onOpened(pod: Pod): void {
    this.#recordWrite(pod);
    this.#options.onOpened(pod);
  }

  /** Returns undefined if the pod is gone. */
  #getLatest(created: Pod): Pod | undefined {
    const { uid = '', resourceVersion = '0' } = created.metadata;
    const { pods } = this.#options.ports.stores;
    const stored = pods.getByUid(uid);
    if (stored === undefined) return pods.isGone(uid) ? undefined : created;
    return compareResourceVersions(stored.metadata.resourceVersion ?? '0', resourceVersion) < 0 ? created : stored;
  }

  get #isIdle(): boolean {
    return this.#waiting.size + this.#inFlight === 0;
  }
}
