/** The invariants of allocation. They read the labels as the manual describes them, and share no code with the claimant. */
import type { NewClaim } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Lease } from '../../../kubernetes/resource-types.ts';
import type { ModelApi } from '../api-server.ts';
import { excuses } from './excuses.ts';

const PREFIX = 'claims.holdfast.dev/';

export const stateOf = ({ metadata }: Pod) => metadata.labels?.['holdfast.dev/state'];

export const isRunning = ({ metadata, status }: Pod) => !metadata.deletionTimestamp && status?.phase === 'Running';

/** The data of each claim, by its ID. */
export function claimsOf(pod: Pod): Map<string, string | undefined> {
  const { labels = {}, annotations = {} } = pod.metadata;
  const id = labels['holdfast.dev/claim'];
  if (stateOf(pod) !== 'claimed' || id === undefined) return new Map();
  if (id !== 'holdfast.shared') return new Map([[id, annotations['holdfast.dev/claim-data']]]);
  const keys = Object.keys(labels).filter((key) => key.startsWith(PREFIX));
  return new Map(keys.map((key) => [key.slice(PREFIX.length), annotations[key]?.split(' ')[1]]));
}

export function roomOf(pod: Pod): number {
  const isReady = pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  if (!isRunning(pod) || !isReady || stateOf(pod) === undefined) return 0;
  const places = Number(pod.metadata.labels?.['holdfast.dev/open'] ?? Number(stateOf(pod) === 'free'));
  return Math.max(0, places - claimsOf(pod).size);
}

const isOpenOn = (pod: Pod | undefined, id: string): pod is Pod =>
  pod !== undefined && isRunning(pod) && claimsOf(pod).has(id);

interface Claim {
  uid: string | undefined;
  /** Only a release that was under way during the claim may end it. */
  isReleased: boolean;
  hasRestarted: boolean;
}

export class AllocationChecker {
  readonly violations: string[] = [];
  /** What has happened in this run, for the test that every race does occur. */
  readonly seen = new Set<string>();
  readonly #api: ModelApi;
  /** The latest claim of each ID. */
  readonly #claims = new Map<string, Claim>();
  readonly #releases = new Set<{ id: string }>();

  constructor(api: ModelApi) {
    this.#api = api;
  }

  report(violation: string): undefined {
    this.violations.push(violation);
  }

  holdersOf(id: string): Pod[] {
    return [...this.#api.pods.values()].filter((pod) => isOpenOn(pod, id));
  }

  /** A Lease is needed as long as its claim is open, or a patch for its version of the pod could still land. */
  isNeeded({ metadata, spec }: Lease): boolean {
    const [, name = '', , version] = metadata.annotations!['holdfast.dev/claim-target']!.split('/');
    return (
      this.#api.pods.get(name)?.metadata.resourceVersion === version || this.holdersOf(spec!.holderIdentity!).length > 0
    );
  }

  /** A second pod would follow only if a retry came at the right time, which few seeds draw. */
  checkLeaseEnd(lease: Lease): void {
    if (this.isNeeded(lease)) this.report(`the Lease of ${lease.spec!.holderIdentity!} is moved or deleted too early`);
  }

  recordRestart(pod: Pod): void {
    for (const id of claimsOf(pod).keys()) this.#claims.get(id)!.hasRestarted = true;
  }

  /** Notes the patches that only their precondition stops. */
  recordArrival(pod: Pod, body: Pod): void {
    const { labels = {}, annotations = {} } = body.metadata;
    if (stateOf(pod) !== 'claimed' || body.metadata.resourceVersion === pod.metadata.resourceVersion) return;
    const isClosed = labels['holdfast.dev/claim'] === 'holdfast.shared' && !pod.metadata.labels?.['holdfast.dev/open'];
    const isOther = ![...claimsOf(pod).keys()].some((id) => this.#claims.get(id)!.isReleased);
    if (stateOf(body) === null && isOther) this.seen.add('a release meets the claim of another ID');
    else if (isClosed && 'holdfast.dev/claimed-at' in annotations) this.seen.add('a claim meets a closed pod');
  }

  checkClaimantPatch(before: Pod, after: Pod): void {
    const { name, uid } = before.metadata;
    const [had, has] = [claimsOf(before), claimsOf(after)];
    const added = [...has.keys()].filter((id) => !had.has(id));
    const removed = [...had.keys()].filter((id) => !has.has(id));
    if (added.length > roomOf(before)) this.report(`${name} has ${roomOf(before)} places, and gets ${added.join()}`);
    for (const [id, data] of had)
      if (has.has(id) && has.get(id) !== data) this.report(`the data of ${id} on ${name} is replaced`);
    const isReleasing = (id: string) => [...this.#releases].some((release) => release.id === id);
    for (const id of removed)
      if (!isReleasing(id) && !excuses.apply({ unansweredRelease: this.#claims.get(id)!.isReleased }))
        this.report(`${id} loses its place on ${name} without a release`);
    for (const id of added) {
      const hasOther = [...this.#api.pods.values()].some((pod) => pod.metadata.uid !== uid && claimsOf(pod).has(id));
      if (hasOther && !excuses.apply({ firstPodHasEnded: this.holdersOf(id).length <= 1 }))
        this.report(`${id} gets ${name} as a second pod`);
      this.#claims.set(id, { uid, isReleased: isReleasing(id), hasRestarted: false });
    }
    if (has.size === 0 && stateOf(after) !== undefined) this.report(`${name} is ${stateOf(after)} without a claim`);
    if (added.length + removed.length === 0) this.report(`a patch for another claim changes ${name}`);
    if (added.length > 1) this.seen.add('claims share a patch');
    if (added.length > 0 && removed.length > 0) this.seen.add('a claim and a release share a patch');
  }

  checkLeaderPatch(before: Pod, after: Pod): void {
    const has = claimsOf(after);
    for (const id of claimsOf(before).keys()) {
      if (has.has(id)) continue;
      if (excuses.apply({ endedByRestart: this.#claims.get(id)!.hasRestarted }))
        this.seen.add('a restart ends a claim');
      else this.report(`the leader ends the claim of ${id} on ${before.metadata.name}`);
    }
  }

  checkGrant({ id, data }: NewClaim, { metadata }: Pod, sinceVersion: number): void {
    const holders = this.#listHolders(id, sinceVersion).filter((pod) => pod.metadata.uid === metadata.uid);
    const hasData = holders.some((pod) => (claimsOf(pod).get(id) ?? '') === (data ?? ''));
    if (!hasData && !excuses.apply({ requestWithoutData: !data && holders.length > 0 }))
      this.report(`${id} is sent to ${metadata.name}, which has not had that claim during the request`);
  }

  checkOtherData({ id, data }: NewClaim, sinceVersion: number): void {
    if (!data || !this.#listHolders(id, sinceVersion).some((pod) => claimsOf(pod).get(id) !== data))
      this.report(`${id} is refused for other data, which it has not had during the request`);
  }

  /** Returns the function to call with the answer. */
  beginRelease(id: string): (hasSucceeded: boolean) => void {
    const [release, claim] = [{ id }, this.#claims.get(id)];
    this.#releases.add(release);
    if (claim !== undefined) claim.isReleased = true;
    return (hasSucceeded) => {
      this.#releases.delete(release);
      if (hasSucceeded && this.#claims.get(id) === claim && this.holdersOf(id).length > 0)
        this.report(`${id} is still claimed after its release`);
    };
  }

  /** The versions of pods that have had the claim open at `sinceVersion` or later. */
  #listHolders(id: string, sinceVersion: number): Pod[] {
    const versions = new Map<string | number, Pod | undefined>();
    for (const { version, name, pod } of this.#api.history) versions.set(version > sinceVersion ? version : name, pod);
    return [...versions.values()].filter((pod) => isOpenOn(pod, id));
  }
}
