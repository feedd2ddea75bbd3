/**
 * What a game has asked for, what is known of its pod, and the patches that bring the two together. A call takes effect here
 * at once, so that the game does not wait for the API server. This reads no clock and sends nothing.
 */

import { findLogEntry, listUnshownJoins } from '../../core/claims/allocation-log.ts';
import {
  buildClaimPatch,
  buildOwnRetirePatch,
  buildUnclaimPatch,
  isClaimed,
  isClaimedForMatch,
  isClaimedForPlayers,
  isOffered,
  isOwnClaim,
  isRetired,
  isShared,
  type RetiredBy,
  retiredBy,
  stateOf,
} from '../../core/claims/claim.ts';
import { formatClaimKey as keyOf, type Metadata, parseMetadata } from '../../core/claims/data.ts';
import { isJoined, labelOf } from '../../core/claims/joins.ts';
import { buildChangePatch, listClaims, type StoredClaim } from '../../core/claims/matches.ts';
import { OFFER_ANNOTATION } from '../../core/claims/spent.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import { OWN_CLAIM_PREFIXES } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isGeneratedId } from '../agones-protocol/ids.ts';

type GameState = 'Scheduled' | 'Ready' | 'Reserved' | 'Allocated' | 'Unhealthy' | 'Shutdown';

/** A claim, or a join under the ID of its claim, with its own metadata. */
export interface Match extends Pick<StoredClaim, 'id' | 'atMs'> {
  metadata: Metadata;
  counts?: Record<string, number>;
  isJoin?: boolean;
}

interface OwnClaim {
  kind: keyof typeof OWN_CLAIM_PREFIXES;
  untilMs?: number;
}

/**
 * A game that gives up before its first offer usually exits next. It then counts as a failed start, which has a backoff and
 * keeps its log. One that does not exit is at least not replaced in a tight loop.
 */
const FAILED_START_MS = 30_000;

/** More than a pod's log holds. */
const MAX_SHOWN = 2_048;

export class Game {
  #pod: Pod;
  #isReady = false;
  #own: OwnClaim | undefined;
  /** The matches that the game has ended, and the pod still has. The time tells a join, or a later claim with the same ID, apart. */
  readonly #ended = new Set<string>();
  /** The matches that `takeNewMatches` has returned. Files that are older than a response can bring back one that has ended. */
  #shown = new Set<string>();
  #stop: { cause: RetiredBy; atMs: number } | undefined;
  /** Whether the pod is known to have been offered or claimed. */
  #hasServed = false;
  #hasCalled = false;

  constructor(pod: Pod) {
    this.#pod = pod;
    this.observe(pod);
  }

  get pod(): Pod {
    return this.#pod;
  }

  /** `pod` must not be older than the last one. */
  observe(pod: Pod): void {
    this.#pod = pod;
    this.#hasServed ||= isOffered(pod) || isClaimed(pod) || pod.metadata.annotations?.[OFFER_ANNOTATION] !== undefined;
    if (!this.#hasCalled) this.#restore();
    const held = new Set(listClaims(pod).map(keyOf));
    for (const key of this.#ended) if (!held.has(key)) this.#ended.delete(key);
    // A matchmaker's claim came first, and the reservation's end must not release it.
    if (this.listMatches().length > 0 && this.#own?.kind === 'reserved') this.#own = undefined;
  }

  /** Returns each match and join once, oldest first. */
  takeNewMatches(): Match[] {
    const pod = this.#pod;
    const joins = listUnshownJoins(pod).map((join) => ({ ...join, id: labelOf(pod), isJoin: !join.isClaim }));
    const claims = this.listMatches().map((claim) => {
      const entry = findLogEntry(pod, claim.id);
      return {
        ...claim,
        metadata: parseMetadata(claim),
        counts: entry?.atMs === claim.atMs ? entry.counts : undefined,
      };
    });
    const all = [...joins, ...claims];
    const added = all.filter((match) => !this.#shown.has(keyOf(match)) && this.#shown.add(keyOf(match)));
    this.#shown = new Set([...[...this.#shown].slice(-MAX_SHOWN), ...all.map(keyOf)]);
    return added;
  }

  /** If the sidecar has restarted, only the pod tells what the game had asked for. */
  #restore(): void {
    const cause = retiredBy(this.#pod);
    this.#isReady = this.#hasServed;
    this.#own = this.#findOwnClaim();
    this.#stop ??= cause && { cause, atMs: 0 };
  }

  /** The claims of matchmakers that the game has not ended. Its own claim is one of them once somebody has joined it. */
  listMatches(): StoredClaim[] {
    if (isClaimedForPlayers(this.#pod) || (this.#findOwnClaim() && !isJoined(this.#pod))) return [];
    return listClaims(this.#pod).filter((claim) => !this.#ended.has(keyOf(claim)));
  }

  get state(): GameState {
    if (this.#stop?.cause === 'shutdown' || isTerminating(this.#pod)) return 'Shutdown';
    if (this.#stop !== undefined) return 'Unhealthy';
    if (this.listMatches().length > 0 || this.#own?.kind === 'allocated') return 'Allocated';
    if (this.#own !== undefined) return 'Reserved';
    return this.#isReady ? 'Ready' : 'Scheduled';
  }

  /** The result of the readiness probe. A pod must not be offered while the game's own claim is on its way. */
  get isServing(): boolean {
    return (
      this.#isReady &&
      this.#stop === undefined &&
      (this.#own === undefined || stateOf(this.#pod) === 'claimed' || isRetired(this.#pod))
    );
  }

  /** Ends only what the sidecar has seen, so a match that is on its way stays. On a shared pod, a match with an ID ends by that. */
  ready(): void {
    this.#hasCalled = true;
    this.#isReady = true;
    this.#own = undefined;
    for (const claim of this.listMatches())
      if (!isShared(this.#pod) || isGeneratedId(claim.id)) this.#ended.add(keyOf(claim));
  }

  /** A matchmaker's claim stays as it is, and an allocation takes its place when it ends. `untilMs` ends a reservation. */
  claim(kind: OwnClaim['kind'], untilMs?: number): void {
    this.#hasCalled = true;
    this.#isReady = true;
    if (kind === 'allocated' || this.listMatches().length === 0) this.#own = { kind, untilMs };
  }

  /** Returns false if there is no such match. */
  endMatch(id: string): boolean {
    const claim = this.listMatches().find((each) => each.id === id);
    if (claim !== undefined) this.#ended.add(keyOf(claim));
    return claim !== undefined;
  }

  stop(cause: RetiredBy, nowMs: number): void {
    this.#stop ??= { cause, atMs: nowMs };
  }

  /** Ends a reservation whose time is up. */
  advance(nowMs: number): void {
    if (nowMs >= (this.#own?.untilMs ?? Number.POSITIVE_INFINITY)) this.ready();
  }

  /** The merge patch that the pod needs, if any. It applies only to this version. */
  planPatch(nowMs: number): object | undefined {
    const pod = this.#pod;
    const delayMs = this.#hasServed ? 0 : FAILED_START_MS;
    if (
      this.#stop !== undefined &&
      nowMs >= this.#stop.atMs + delayMs &&
      retiredBy(pod) === undefined &&
      !isTerminating(pod)
    )
      return buildOwnRetirePatch(pod, this.#stop.cause);
    if (isRetired(pod) || isTerminating(pod)) return undefined;
    const [wanted, held] = [this.#own, this.#findOwnClaim()];
    if (wanted !== undefined && this.listMatches().length === 0) {
      if (wanted.kind === held?.kind && wanted.untilMs === held.untilMs && !isJoined(pod)) return undefined;
      const until = wanted.untilMs === undefined ? undefined : new Date(wanted.untilMs).toISOString();
      // The leader adds the annotations for autoscalers.
      return buildClaimPatch(pod, this.#idOf(wanted.kind), nowMs, until, []);
    }
    if (!isShared(pod))
      return isClaimedForMatch(pod) && this.listMatches().length === 0 ? buildUnclaimPatch(pod) : undefined;
    const unclaims = listClaims(pod).flatMap((claim) => (this.#ended.has(keyOf(claim)) ? [claim.id] : []));
    return unclaims.length === 0 ? undefined : buildChangePatch(pod, { claims: [], unclaims }, nowMs);
  }

  #idOf(kind: OwnClaim['kind']): string {
    return OWN_CLAIM_PREFIXES[kind] + this.#pod.metadata.uid;
  }

  /** A reservation's data is its end. */
  #findOwnClaim(): OwnClaim | undefined {
    if (isOwnClaim(this.#pod, 'allocated')) return { kind: 'allocated' };
    if (!isOwnClaim(this.#pod, 'reserved')) return undefined;
    return { kind: 'reserved', untilMs: Date.parse(listClaims(this.#pod)[0]?.data ?? '') || undefined };
  }
}
