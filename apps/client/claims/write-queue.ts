/**
 * Orders the writes of one claimant. A pod has one patch in flight, and the changes that wait for it share the next. A
 * claim gets its pod only when it can be sent, so that the choice uses what the earlier patches have found out.
 */
import type { ClaimChange, NewClaim } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { isSameVersion } from '../../../kubernetes/object-identity.ts';
import type { Sent } from './send.ts';

/** The claims that are under way for a pod. */
export type ReservedOn = (pod: Pod) => readonly NewClaim[];

interface Write {
  /** Called again each time the chosen pod has been written to. Undefined ends the write. */
  choose(reservedOn: ReservedOn): Pod | undefined;
  change: { claim: NewClaim } | { unclaim: string };
  /** Whether the change is valid in a patch that has exactly these claims before it. Without this, it always is. */
  fits?(pod: Pod, earlier: readonly NewClaim[]): boolean;
  /** Runs before the patch of exactly this version. False ends the write. */
  prepare?(pod: Pod): Promise<boolean>;
}

export type WriteResult =
  { kind: 'noPod' | 'notPrepared' } | ({ kind: 'sent'; before: Pod; claims: readonly NewClaim[] } & Sent);

type Send = (pod: Pod, change: ClaimChange) => Promise<Sent>;

interface Entry extends Write, PromiseWithResolvers<WriteResult> {}

interface PodQueue {
  pod: Pod;
  isStarted: boolean;
  batch: Entry[];
  next: Entry[];
}

/** Keeps an API server busy. More would only choose from older knowledge, and so collide with other claimants. */
const MAX_PODS_IN_FLIGHT = 16;

/** Each may write its Lease at the same moment. */
const MAX_BATCH = 128;

const NONE: readonly NewClaim[] = [];

const claimsOf = (entries: readonly Entry[]): NewClaim[] =>
  entries.flatMap(({ change }) => ('claim' in change ? [change.claim] : []));

export class WriteQueue {
  readonly #send: Send;
  readonly #waiting: Entry[] = [];
  readonly #byUid = new Map<string | undefined, PodQueue>();

  constructor(send: Send) {
    this.#send = send;
  }

  /** Rejects with the error of `choose`, of `prepare` or of the patch. */
  add(write: Write): Promise<WriteResult> {
    const entry = { ...write, ...Promise.withResolvers<WriteResult>() };
    this.#waiting.push(entry);
    this.#advance();
    return entry.promise;
  }

  /** The version that a patch in flight was built on. A newer one could show the claims that `reservedOn` still counts. */
  versionInFlight = ({ metadata }: Pod): Pod | undefined => this.#byUid.get(metadata.uid)?.pod;

  readonly #reservedOn: ReservedOn = ({ metadata }) => {
    const queue = this.#byUid.get(metadata.uid);
    return queue === undefined ? NONE : claimsOf([...queue.batch, ...queue.next]);
  };

  #advance(): void {
    while (this.#waiting.length > 0 && this.#byUid.size < MAX_PODS_IN_FLIGHT) this.#assign(this.#waiting.shift()!);
    for (const queue of this.#byUid.values()) if (!queue.isStarted) void this.#run(queue);
  }

  #assign(entry: Entry): void {
    try {
      const pod = entry.choose(this.#reservedOn);
      if (pod === undefined) this.#waitOrRefuse(entry);
      else this.#enqueue(entry, pod);
    } catch (error) {
      entry.reject(error);
    }
  }

  /** A reserved place stays free if its claim fails, or turns out to be the retry of one that has a pod. */
  #waitOrRefuse(entry: Entry): void {
    const pod = this.#byUid.size === 0 ? undefined : entry.choose(() => NONE);
    // The start of a world on one pod keeps the request off all others.
    const queue = pod && (this.#byUid.get(pod.metadata.uid) ?? this.#byUid.values().next().value);
    if (queue === undefined) entry.resolve({ kind: 'noPod' });
    else queue.next.push(entry);
  }

  #enqueue(entry: Entry, pod: Pod): void {
    const queue = this.#byUid.get(pod.metadata.uid) ?? { pod, isStarted: false, batch: [], next: [] };
    this.#byUid.set(pod.metadata.uid, queue);
    // A change is valid only for the version that it has chosen.
    const mayShare = !queue.isStarted && isSameVersion(queue.pod, pod) && queue.batch.length < MAX_BATCH;
    // Once it is prepared, another replica may send it without the others.
    if (mayShare && (queue.batch.length === 0 || entry.fits?.(pod, NONE) !== false)) queue.batch.push(entry);
    else queue.next.push(entry);
  }

  async #run(queue: PodQueue): Promise<void> {
    const { pod } = queue;
    queue.isStarted = true;
    const ready: Entry[] = [];
    // A claim may have been chosen for what an earlier one does, which has dropped out.
    for (const entry of (await Promise.all(queue.batch.map((each) => prepare(each, pod)))).flat()) {
      if (ready.length === 0 || entry.fits?.(pod, claimsOf(ready)) !== false) ready.push(entry);
      else entry.resolve({ kind: 'notPrepared' });
    }
    try {
      const unclaims = ready.flatMap(({ change }) => ('unclaim' in change ? [change.unclaim] : []));
      const claims = claimsOf(ready);
      const sent = ready.length > 0 && (await this.#send(pod, { claims, unclaims }));
      if (sent) for (const entry of ready) entry.resolve({ kind: 'sent', before: pod, claims, ...sent });
    } catch (error) {
      for (const entry of ready) entry.reject(error);
    }
    this.#byUid.delete(pod.metadata.uid);
    this.#waiting.unshift(...queue.next);
    this.#advance();
  }
}

/** Returns the entry if it is to be sent, and otherwise ends it. */
async function prepare(entry: Entry, pod: Pod): Promise<Entry[]> {
  try {
    if (entry.prepare === undefined || (await entry.prepare(pod))) return [entry];
    entry.resolve({ kind: 'notPrepared' });
  } catch (error) {
    entry.reject(error);
  }
  return [];
}
