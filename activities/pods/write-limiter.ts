/**
 * Limits concurrent pod writes per process, so that a move finishes soon after it starts. Without the limit, writes
 * would queue in the client until their plan is stale, and the second write to a pod would conflict with the kubelet
 * (docs/adr/0006).
 */
import { setTimeout as delay } from 'node:timers/promises';
import { RoundRobinSet } from '../../core/util/round-robin-set.ts';

/** Less than the client's connection pool, to leave room for reads and status writes. */
export const MAX_CONCURRENT_MOVES = 16;
/** Dry runs persist nothing and return quickly. */
const MAX_CONCURRENT_DRY_RUNS = 8;

/**
 * A write that takes longer releases its slot and keeps running, so that a slow webhook in one namespace does not block
 * the others. Each batch limits its own number of such writes.
 */
export const SLOT_TIMEOUT_MS = 1_000;
/** Namespaces with slow writes share this many requests, so that they cannot exhaust the client's connections. */
export const MAX_SLOW_WRITES = 16;
/** The longest time a batch waits for other batches. */
const MAX_ADMISSION_WAIT_MS = 3_000;
const MAX_CONCURRENT_PLANS = 4;
const POLL_INTERVAL_MS = 20;

export class WriteLimiter {
  readonly #moves = new Slots(MAX_CONCURRENT_MOVES);
  readonly #dryRuns = new Slots(MAX_CONCURRENT_DRY_RUNS);
  /** Only of the namespaces that have a request waiting or in flight. */
  readonly #throttles = new Map<string, NamespaceThrottle>();
  readonly #slowNamespaces = new Set<NamespaceThrottle>();
  /** The batches that are being planned. */
  readonly #plans = new Set<{ namespace: string }>();

  /** The number of namespaces that the limiter keeps state for. */
  get size(): number {
    return this.#throttles.size;
  }

  /**
   * Runs one move with all its writes. In a throttled namespace the move waits without holding a slot, until earlier
   * moves finish. If `shouldStop` turns true, `work` runs right away, because it will not write.
   */
  runMove<T>(namespace: string, shouldStop: () => boolean, work: () => Promise<T>): Promise<T> {
    return this.#run(this.#moves, namespace, shouldStop, work);
  }

  /** Like `runMove`, for dry-run pod creates. They pass through admission webhooks, so they can hang too. */
  runDryRun<T>(namespace: string, shouldStop: () => boolean, work: () => Promise<T>): Promise<T> {
    return this.#run(this.#dryRuns, namespace, shouldStop, work);
  }

  async #run<T>(slots: Slots, namespace: string, shouldStop: () => boolean, work: () => Promise<T>): Promise<T> {
    const throttle = this.#throttles.get(namespace) ?? new NamespaceThrottle(namespace, this.#slowNamespaces);
    this.#throttles.set(namespace, throttle);
    throttle.requests += 1;
    try {
      return await runThrottled(slots, throttle, shouldStop, work);
    } finally {
      throttle.requests -= 1;
      if (throttle.requests === 0) this.#throttles.delete(namespace);
    }
  }

  /**
   * Admits a batch once the move queue is short. Otherwise its plan would go stale in the queue and be recomputed
   * repeatedly. Waits at most 3 s, and not at all if `shouldStop` is true. `begin` plans the batch and queues its first
   * moves.
   */
  async admitBatch<T>(namespace: string, shouldStop: () => boolean, begin: () => Promise<T>): Promise<T> {
    const endsAt = performance.now() + MAX_ADMISSION_WAIT_MS;
    while (this.#isBusy(namespace) && !shouldStop() && performance.now() < endsAt) await delay(POLL_INTERVAL_MS);
    const plan = { namespace };
    this.#plans.add(plan);
    const started = begin();
    void settledOrTimedOut(started).then(() => this.#plans.delete(plan));
    return await started;
  }

  /** Among a few namespaces, the moves of a further one get their turns soon, however long the others' queues are. */
  #isBusy(namespace: string): boolean {
    if (this.#moves.waiting < MAX_CONCURRENT_MOVES && this.#plans.size < MAX_CONCURRENT_PLANS) return false;
    const busy = new Set([...this.#throttles.keys(), ...[...this.#plans].map((plan) => plan.namespace)]);
    return busy.has(namespace) || busy.size >= MAX_CONCURRENT_PLANS;
  }
}

/** Limits concurrent work. The namespaces that wait take turns. */
class Slots {
  readonly #waiting = new RoundRobinSet<{ namespace: string; start(): void }>(({ namespace }) => namespace);
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  get waiting(): number {
    return this.#waiting.size;
  }

  /** The slot is freed when `work` settles, or after `SLOT_TIMEOUT_MS`. */
  async run<T>(namespace: string, work: () => Promise<T>): Promise<T> {
    await new Promise<void>((start) => {
      this.#waiting.add({ namespace, start });
      this.#startNext();
    });
    const started = work();
    await settledOrTimedOut(started);
    this.#free += 1;
    this.#startNext();
    return await started;
  }

  #startNext(): void {
    const next = this.#free > 0 ? this.#waiting.shift() : undefined;
    if (next === undefined) return;
    this.#free -= 1;
    next.start();
  }
}

/** Tracks the moves and dry runs of one namespace. */
class NamespaceThrottle {
  readonly namespace: string;
  /** Waiting or in flight. */
  requests = 0;
  /** The namespaces that have a slow request in flight. Shared by all instances. */
  readonly #slowNamespaces: Set<NamespaceThrottle>;
  /** FIFO queue of waiting requests. */
  readonly #waiting: object[] = [];
  #inFlight = 0;
  #slowCount = 0;

  constructor(namespace: string, slowNamespaces: Set<NamespaceThrottle>) {
    this.namespace = namespace;
    this.#slowNamespaces = slowNamespaces;
  }

  /**
   * While any namespace is slow, all are limited to a share, because a newly active one may turn out to be slow too.
   */
  get isThrottled(): boolean {
    return this.#slowNamespaces.size > 0 && this.#inFlight >= this.#share();
  }

  #share(): number {
    const others = this.#slowNamespaces.size - (this.#slowNamespaces.has(this) ? 1 : 0);
    return Math.max(1, Math.floor(MAX_SLOW_WRITES / (1 + others)));
  }

  get isFull(): boolean {
    return this.isThrottled || this.#waiting.length > 0;
  }

  /** Waits until the caller is first in the queue and the namespace is below its share. */
  async waitForCapacity(shouldStop: () => boolean): Promise<void> {
    const ticket = {};
    this.#waiting.push(ticket);
    while (!shouldStop() && (this.isThrottled || this.#waiting[0] !== ticket)) await delay(POLL_INTERVAL_MS);
    this.#waiting.splice(this.#waiting.indexOf(ticket), 1);
  }

  async track<T>(work: () => Promise<T>): Promise<T> {
    let isSlow = false;
    const timer = setTimeout(() => {
      isSlow = true;
      this.#slowCount += 1;
      this.#slowNamespaces.add(this);
    }, SLOT_TIMEOUT_MS);
    this.#inFlight += 1;
    try {
      return await work();
    } finally {
      clearTimeout(timer);
      this.#inFlight -= 1;
      if (isSlow) this.#slowCount -= 1;
      if (this.#slowCount === 0) this.#slowNamespaces.delete(this);
    }
  }
}

async function runThrottled<T>(
  slots: Slots,
  throttle: NamespaceThrottle,
  shouldStop: () => boolean,
  work: () => Promise<T>,
): Promise<T> {
  // The namespace may become throttled while this request waits for a slot. In that case it waits again.
  const begin = async () => {
    if (shouldStop()) return { result: await work() };
    return throttle.isThrottled ? undefined : { result: await throttle.track(work) };
  };
  for (;;) {
    if (throttle.isFull) {
      await throttle.waitForCapacity(shouldStop);
      if (shouldStop()) return await work();
    }
    const started = await slots.run(throttle.namespace, begin);
    if (started !== undefined) return started.result;
  }
}

/** Resolves when `work` settles or after `SLOT_TIMEOUT_MS`, whichever comes first. */
async function settledOrTimedOut(work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, SLOT_TIMEOUT_MS);
  });
  await Promise.race([work.catch(() => undefined), timeout]);
  clearTimeout(timer);
}
