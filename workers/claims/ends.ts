/**
 * The leader counts claims and their ends, and reports the failed matches that the planner does not. It needs no Temporal,
 * and stores nothing: a claim that ends while there is no leader is missed, and a new leader reports the crashes of open claims again.
 */
import type { RecorderPorts } from '../../activities/ports.ts';
import { isClaimed, isClaimedForMatch, isClaimedForPlayers, isReserved } from '../../core/claims/claim.ts';
import {
  type ClaimEnd,
  describeFailedMatch,
  findCrash,
  hasOpenClaim,
  isSameClaim,
  judgeClaimEnd,
} from '../../core/claims/end.ts';
import { listClaimIds } from '../../core/claims/matches.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { StoreChange } from '../../kubernetes/store-reader.ts';
import type { ClaimCounters } from '../metrics/claim-counters.ts';
import { findFleet, readClaimContext } from './context.ts';

type EndPorts = Pick<RecorderPorts, 'stores' | 'recorder' | 'nowMs'>;
type Counters = Pick<ClaimCounters, 'countClaim' | 'countEnd'>;

/** The hook's result or `podsToDelete` can reach its cache after the pod's deletion. */
const CACHE_LAG_MS = 1_000;

/** Returns the function that ends the leader's term. */
export function reportClaimEnds(ports: EndPorts, counters: Counters): () => void {
  const claims = new OpenClaims(ports, counters);
  for (const pod of ports.stores.pods.list()) claims.track(pod);
  return ports.stores.pods.onChange((change) => claims.apply(change));
}

interface OpenClaim {
  /** The latest version in which the claim was open. */
  pod: Pod;
  /** Whether a crash was reported. The pod's status forgets it at the container's next exit. */
  hasCrashed: boolean;
}

class OpenClaims {
  readonly #ports: EndPorts;
  readonly #counters: Counters;
  readonly #byUid = new Map<string | undefined, OpenClaim>();

  constructor(ports: EndPorts, counters: Counters) {
    this.#ports = ports;
    this.#counters = counters;
  }

  apply(change: StoreChange<Pod>): void {
    const { kind, object: pod } = change;
    const claim = this.#byUid.get(pod.metadata.uid);
    if (kind === 'deleted') {
      // A relist reports a deletion with the cached version, which says nothing about the end.
      if (claim !== undefined) this.#end(claim, isTerminating(pod) ? pod : undefined);
      return;
    }
    if (claim !== undefined && !(isSameClaim(claim.pod, pod) && this.#isOpen(pod))) this.#end(claim, pod);
    const before = kind === 'modified' && isSameClaim(change.previous, pod) ? listClaimIds(change.previous) : [];
    if (isClaimedForMatch(pod) && !isReserved(pod)) this.#countChanges(pod, before);
    this.track(pod);
  }

  /** The claims of a shared pod come and go while the pod stays claimed. */
  #countChanges(pod: Pod, before: readonly string[]): void {
    const workload = findFleet(this.#ports.stores, pod);
    if (workload === undefined) return;
    const after = listClaimIds(pod);
    for (const id of after) if (!before.includes(id)) this.#counters.countClaim(workload);
    if (!this.#byUid.has(pod.metadata.uid)) return;
    for (const id of before) if (!after.includes(id)) this.#counters.countEnd(workload, 'released');
  }

  track(pod: Pod): void {
    if (!this.#isOpen(pod) || isClaimedForPlayers(pod) || isReserved(pod)) return;
    const wasReported = this.#byUid.get(pod.metadata.uid)?.hasCrashed === true;
    const crash = wasReported ? undefined : findCrash(pod);
    this.#byUid.set(pod.metadata.uid, { pod, hasCrashed: wasReported || crash !== undefined });
    if (crash !== undefined) this.#warn(pod, crash);
  }

  #isOpen(pod: Pod): boolean {
    return isClaimed(pod) && hasOpenClaim(pod, findFleet(this.#ports.stores, pod));
  }

  #end({ pod, hasCrashed }: OpenClaim, after: Pod | undefined): void {
    this.#byUid.delete(pod.metadata.uid);
    const judge = (): ClaimEnd | undefined => {
      const context = readClaimContext(this.#ports, pod);
      return context && judgeClaimEnd(pod, after, context);
    };
    const end: ClaimEnd | undefined = hasCrashed ? { reason: 'failed' } : judge();
    if (end?.reason === 'disrupted') setTimeout(() => this.#report(pod, judge()), CACHE_LAG_MS).unref();
    else this.#report(pod, end);
  }

  #report(pod: Pod, end: ClaimEnd | undefined): void {
    const workload = findFleet(this.#ports.stores, pod);
    if (workload === undefined || end === undefined) return;
    for (const _ of listClaimIds(pod)) this.#counters.countEnd(workload, end.reason);
    if (end.cause !== undefined) this.#warn(pod, end.cause);
  }

  #warn(pod: Pod, cause: string): void {
    const workload = findFleet(this.#ports.stores, pod);
    if (workload !== undefined) recordWarning(this.#ports.recorder, workload, 'Claim', describeFailedMatch(pod, cause));
  }
}
