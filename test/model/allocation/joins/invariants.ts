/** The invariants of joins and worlds. ledger.ts has those of what a game writes. */
import { hash } from 'node:crypto';
import type { AllocationResponse } from '../../../../apps/allocator/generated/allocation_pb.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { Lease } from '../../../../kubernetes/resource-types.ts';
import type { ModelApi } from '../../api-server.ts';
import { isRunning, roomOf, stateOf } from '../invariants.ts';
import type { Checker } from '../network.ts';
import { excuses } from './excuses.ts';
import { Ledger } from './ledger.ts';
import { epochOf, idsOf, isShared, labelOf, listAddedIds, runsWorld, subtract, valuesOf, WORLDS } from './pods.ts';
import type { Request } from './requests.ts';
import { Watch } from './watch.ts';

const REMEMBERED_JOINS = 256;
const REMEMBERED_MS = 120_000;

/** A claim or a join. */
interface Holder {
  id: string;
  request: Request;
  pod: string;
  version: number;
  atMs: number;
  /** The count that it has left. */
  seats: number;
  endVersion?: number;
  isReleased: boolean;
  /** The game has seen it, and then called Ready. */
  isOver?: boolean;
}

export class JoinChecker implements Checker {
  readonly violations: string[] = [];
  readonly seen = new Set<string>();
  readonly ledgers = new Map<string, Ledger>();
  readonly watches = new Map<string, Watch>();
  readonly #api: ModelApi;
  readonly #requests = new Map<string, Request>();
  readonly #holders: Holder[] = [];
  readonly #releases = new Set<{ id: string }>();

  constructor(api: ModelApi) {
    this.#api = api;
  }

  report(violation: string): undefined {
    this.violations.push(violation);
  }

  addLedger(pod: Pod): Ledger {
    const ledger = new Ledger(pod, this);
    this.ledgers.set(pod.metadata.name, ledger);
    return ledger;
  }

  addWatch(name: string): Watch {
    return this.watches.set(name, new Watch(name, this)).get(name)!;
  }

  /** Returns the function to call with the answer. */
  beginRequest(id: string, request: Request): (answer: AllocationResponse) => void {
    const { version } = this.#api;
    this.#requests.set(id, request);
    return ({ gameServerName: name, metadata, counters }) => {
      const held = this.#holders.filter(
        (each) => each.id === id && each.pod === name && (each.endVersion ?? Infinity) > version,
      );
      const seats = Number(counters.seats!.count);
      if (held.length === 0) this.report(`${request.name} is sent to ${name}, which has not had it during the request`);
      else if (request.seats && !held.some((each) => each.seats === seats))
        this.report(`${request.name} has left ${held[0]!.seats} seats, and is told ${seats}`);
      if (metadata!.annotations.request !== request.name) this.report(`${request.name} gets the metadata of another`);
    };
  }

  /** Returns the function to call with the answer. */
  beginRelease(id: string): (hasSucceeded: boolean) => void {
    const [release, holder] = [{ id }, this.#holders.findLast((each) => each.id === id)];
    this.#releases.add(release);
    if (holder !== undefined) holder.isReleased = true;
    return (hasSucceeded) => {
      this.#releases.delete(release);
      if (hasSucceeded && holder && this.#isOpen(holder)) this.report(`${id} is still held after its release`);
    };
  }

  /** `shown` has the names that the game sees, and its sidecar has been given no later version of the pod than `version`. */
  recordReady(name: string, shown: object, version: number): Holder[] {
    const seen = this.#listOn(name).filter((each) => each.version <= version && each.request.name in shown);
    const ended = seen.filter(({ request }) => !isShared(this.#api.pods.get(name)!) || !request.hasId);
    for (const holder of ended) holder.isOver = true;
    if (seen.length < this.#listOn(name).length) this.seen.add('Ready meets a join that the game has not seen');
    return ended;
  }

  /** Once all is quiet. A join that the game had not seen keeps the whole claim. */
  checkEnded(holders: readonly Holder[], wasKilled: boolean): void {
    for (const holder of holders.filter((each) => this.#isOpen(each))) {
      const later = this.#holders.filter(({ pod, version }) => pod === holder.pod && version >= holder.version);
      const isKept = !isShared(this.#api.pods.get(holder.pod)!) && later.some((each) => !holders.includes(each));
      if (!isKept && !excuses.apply({ killedSidecar: wasKilled }))
        this.report(`Ready does not end ${holder.request.name} on ${holder.pod}`);
    }
  }

  checkClaimantPatch(before: Pod, after: Pod): void {
    const { name } = before.metadata;
    const added = listAddedIds(before, after);
    if (added.length > 0) this.#checkAdmission(before, after, added.length);
    const requests = added.map((id) => this.#requests.get(id)!);
    const forRoom = requests.find(({ world }) => world === undefined || !runsWorld(before, world));
    if (forRoom && labelOf(before, 'holdfast.dev/closed') !== undefined)
      this.report(`${forRoom.name} gets ${name}, whose version is aborted`);
    let seats = valuesOf(before).counters.seats.count;
    for (const [index, id] of added.entries()) {
      const earlier = this.#holders.findLast((each) => each.id === id);
      const endedClaim = earlier && !this.#isOpen(earlier);
      const forgottenId = earlier && this.#isUnlisted(earlier) && this.#api.nowMs > earlier.atMs + REMEMBERED_MS;
      if (earlier && !excuses.apply({ endedClaim, forgottenId }))
        this.report(`${requests[index]!.name} counts twice, on ${earlier.pod} and ${name}`);
      const isReleased = this.#isReleasing(id);
      const [request, { version, nowMs: atMs }] = [requests[index]!, this.#api];
      seats += request.seats ?? 0;
      this.#holders.push({ id, request, pod: name, version, atMs, seats, isReleased });
      const isJoin = !isShared(after) && (index > 0 || stateOf(before) === 'claimed');
      this.watches.get(name)!.recordAllocation({ id, request, seats, isJoin });
    }
    this.watches.get(name)!.recordReleases(after, subtract(idsOf(before), idsOf(after)));
    if (idsOf(after).join() === idsOf(before).join() && epochOf(after) !== epochOf(before))
      this.seen.add('a join that has lost ends the epoch');
    for (const world of new Set(requests.flatMap((request) => request.world ?? []))) {
      const copies = [...this.#api.pods.values()].filter((pod) => runsWorld(pod, world));
      if (runsWorld(before, world)) this.seen.add('a world is joined');
      else if (copies.length > 1) this.report(`${name} starts a second copy of ${world}`);
    }
    this.ledgers.get(name)!.checkAllocations(before, after, requests);
    this.#checkOwnClaim(before, after);
    this.#checkEnds(after, 'a replica', ({ id, isReleased }) => {
      return this.#isReleasing(id) || excuses.apply({ unansweredRelease: isReleased });
    });
  }

  checkLeaderPatch(before: Pod, after: Pod): void {
    this.#checkOwnClaim(before, after);
    this.#checkEnds(after, 'the leader', () => false);
  }

  checkSidecarPatch(after: Pod, hasShutDown: boolean): void {
    this.#checkEnds(after, 'the sidecar', ({ isOver }) => {
      if (isOver) this.seen.add(`Ready ends a ${labelOf(after, 'holdfast.dev/open') ? 'counted' : 'whole'} claim`);
      return isOver === true || excuses.apply({ shutdown: hasShutDown && stateOf(after) === 'retired' });
    });
  }

  checkLeaseEnd(lease: Lease): void {
    const { key, pod, isAtTarget, world } = this.#readLease(lease);
    const isUsed = pod !== undefined && (world ? runsWorld(pod, world) : isRunning(pod) && idsOf(pod).includes(key));
    if (isAtTarget || isUsed) this.report(`the Lease of ${key} is moved or deleted too early`);
    if (world !== undefined) this.seen.add('the Lease of a world ends');
  }

  /** Once all is quiet. A world's Lease may stay for as long as its pod is claimed. */
  checkSwept(lease: Lease): void {
    const { key, pod, isAtTarget, world } = this.#readLease(lease);
    const isUsed = pod !== undefined && (world ? stateOf(pod) === 'claimed' : idsOf(pod).includes(key));
    if (!isUsed && !isAtTarget) this.report(`the Lease of ${key} is not swept`);
  }

  /** Only the hash in its name tells the world of a Lease. */
  #readLease({ metadata, spec }: Lease) {
    const [, name = '', , version, epoch] = metadata.annotations!['holdfast.dev/claim-target']!.split('/');
    const pod = this.#api.pods.get(name);
    const world = WORLDS.find((each) =>
      `claim-${hash('sha256', `default/{"world":"${each}"}`)}`.startsWith(metadata.name),
    );
    const isInEpoch =
      epoch !== undefined &&
      pod !== undefined &&
      isRunning(pod) &&
      stateOf(pod) === 'claimed' &&
      epochOf(pod) === epoch;
    const isAtTarget = pod?.metadata.resourceVersion === version || isInEpoch;
    return { key: world ?? spec!.holderIdentity!, pod, world, isAtTarget };
  }

  #checkAdmission(before: Pod, after: Pod, count: number): void {
    const claim = labelOf(before, 'holdfast.dev/claim') ?? '';
    const isCounted = labelOf(before, 'holdfast.dev/open') !== undefined;
    const takesJoins = isRunning(before) && !isCounted && !isShared(before) && !claim.startsWith('reserved.');
    const isJoin = stateOf(before) === 'claimed' && !isShared(before);
    if (isJoin ? !takesJoins : roomOf(before) < (isShared(after) || isCounted ? count : 1))
      this.report(`${before.metadata.name} cannot take ${count} more, as ${stateOf(before)} by ${claim}`);
    if (claim.startsWith('allocated.')) this.seen.add("a game's own claim is joined");
    if (count > 1 && !isShared(after))
      this.seen.add(isJoin ? 'joins share a patch' : 'a claim and a join share a patch');
  }

  #checkOwnClaim(before: Pod, after: Pod): void {
    const own = subtract(idsOf(before), idsOf(after)).find((id) => !this.#requests.has(id));
    if (own !== undefined) this.report(`${own} is ended, and not by its game`);
  }

  #checkEnds(after: Pod, writer: string, mayEnd: (holder: Holder) => boolean): void {
    const ids = idsOf(after);
    for (const holder of this.#listOn(after.metadata.name)) {
      const isCut = stateOf(after) === 'claimed' && !holder.isReleased && this.#isUnlisted(holder);
      if (isCut || ids.includes(holder.id)) continue;
      holder.endVersion = this.#api.version;
      if (!mayEnd(holder)) this.report(`${writer} ends ${holder.request.name}, who still plays on ${holder.pod}`);
    }
  }

  #listOn = (name: string) => this.#holders.filter(({ pod, endVersion }) => pod === name && endVersion === undefined);

  #isReleasing = (id: string) => [...this.#releases].some((release) => release.id === id);

  #isOpen({ pod: name, endVersion }: Holder): boolean {
    const pod = this.#api.pods.get(name);
    return endVersion === undefined && pod !== undefined && isRunning(pod);
  }

  #isUnlisted(holder: Holder): boolean {
    return (
      this.#holders.slice(this.#holders.indexOf(holder)).filter(({ pod }) => pod === holder.pod).length >
      REMEMBERED_JOINS
    );
  }
}
