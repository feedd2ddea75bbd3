/** What is true of each stop: which game got its SIGTERM, who was on it, and whether Holdfast could know of it. */
import { isClaimedForPlayers } from '../../../../core/claims/claim.ts';
import { STOP_REQUEST_ANNOTATION } from '../../../../crds/api.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { actualStatusOf, hasEnded, isUp } from '../containers.ts';
import { claimSecondsOf } from '../manifests.ts';
import { isAnnotated } from '../webhooks.ts';
import type { World } from '../world.ts';

/** What differs between game workloads and guards. Both are asked just before the write. */
export interface Witness {
  isProtected(pod: Pod): boolean;
  /** `plan` is Holdfast's own update or scale-in, and `review` a removal that it has allowed. */
  findOrigin(pod: Pod, isRequest: boolean): 'plan' | 'review' | undefined;
}

/** A deletion, or a patch of images. */
export interface TrueStop {
  pod: Pod;
  atMs: number;
  isInPlace: boolean;
  origin: ReturnType<Witness['findOrigin']>;
  /** A record is `optional` if no running game is known to be affected. */
  record: 'required' | 'optional' | 'forbidden';
  /** Nobody was there, or only players who have joined since a count in this very moment. */
  wasEmpty: boolean;
  wasForced: boolean;
  hasSaved: boolean;
  /** In a fleet, the container with the host port has exited for good. */
  isRelayGone: boolean;
  /** The leader's, at that time. */
  term?: Term;
  readExitCode(): number | undefined;
  /** It was a removal that nothing may hold up, while the API server lost requests. */
  mayBeUnstored: boolean;
  /** When the pod went for good, and the leader's term at that time. */
  gone?: { atMs: number; term?: Term };
}

export interface Term {
  endedAtMs?: number;
}

const imagesOf = ({ spec }: Pod): string => String(spec.containers.map(({ image }) => image));

export class Stops {
  readonly all: TrueStop[] = [];
  readonly #world: World;
  readonly #witness: Witness;
  /** A join between a review and its deletion makes the world forget the hook that had passed. */
  readonly #savedAtMs = new Map<string | undefined, number>();
  #term?: Term;

  constructor(world: World, witness: Witness) {
    const { server } = world.api;
    [this.#world, this.#witness] = [world, witness];
    const { admitPod } = server;
    // First, because the other judges send the players away.
    server.admitPod = (before, after, options) => {
      if (!options.dryRun) this.#noteWrite(before, after);
      admitPod?.(before, after, options);
    };
    // People and lost nodes also remove pods without a request.
    server.listeners.unshift((plural, event, object) => {
      if (plural !== 'pods' || (event !== 'DELETED' && !object.metadata.deletionTimestamp)) return;
      const pod = object as Pod;
      const stop = this.#findLast(pod, false) ?? this.#add(pod, undefined, witness.findOrigin(pod, false));
      if (event === 'DELETED') stop.gone = { atMs: world.api.nowMs, term: this.#term };
    });
  }

  /** Call when a stop of this pod has just been decided. */
  noteDecision(podUid: string | undefined): void {
    const { api } = this.#world;
    if (api.pods.some((pod) => pod.metadata.uid === podUid && this.#hasSaved(pod)))
      this.#savedAtMs.set(podUid, api.nowMs);
  }

  #hasSaved(pod: Pod): boolean {
    return [...this.#world.serverOf(pod).hooks.values()].includes('done');
  }

  beginTerm(): void {
    this.#term = {};
  }

  endTerm(): void {
    this.#term!.endedAtMs = this.#world.api.nowMs;
    this.#term = undefined;
  }

  #findLast({ metadata }: Pod, isInPlace: boolean): TrueStop | undefined {
    return this.all.findLast((stop) => stop.pod.metadata.uid === metadata.uid && stop.isInPlace === isInPlace);
  }

  #noteWrite(pod: Pod, after?: Pod): void {
    if (this.#findLast(pod, false) || (after && imagesOf(after) === imagesOf(pod))) return;
    // The kubelet had not acted on the last patch, and this one takes it back.
    const isRevert = after?.spec.containers.some(({ name }) => isUp(after, name) && !isUp(pod, name));
    const reverted = isRevert && !this.#world.volumes.hasSignaled(pod) ? this.#findLast(pod, true) : undefined;
    if (reverted?.record === 'required') reverted.record = 'optional';
    this.#add(pod, after, this.#witness.findOrigin(pod, true));
  }

  #add(pod: Pod, after: Pod | undefined, origin: TrueStop['origin']): TrueStop {
    const world = this.#world;
    const { api, volumes, drain, draw } = world;
    const isCapped = (sinceMs = Infinity) => sinceMs + (draw.maxDrainSeconds ?? Infinity) * 1000 <= api.nowMs;
    const { players, answeredAtMs } = world.serverOf(pod);
    const hasCountedPlayer = players.some(({ isCounted }) => isCounted);
    const [process, exit] = [volumes.processes.get(pod.metadata.uid), volumes.exitOf(pod)];
    const stop = {
      ...{ pod, origin, atMs: api.nowMs, isInPlace: after !== undefined, record: this.#findNeed(pod, after, origin) },
      wasEmpty: players.length === 0 || !isUp(pod, 'game') || (answeredAtMs === api.nowMs && !hasCountedPlayer),
      wasForced:
        origin === undefined ||
        (origin === 'review' && (isAnnotated(pod) || isCapped(drain.checkedAtMs))) ||
        (hasCountedPlayer && answeredAtMs === api.nowMs),
      hasSaved: this.#hasSaved(pod) || this.#savedAtMs.get(pod.metadata.uid) === api.nowMs,
      isRelayGone:
        draw.kind === 'fleet' && draw.ports === 'relay' && actualStatusOf(pod, 'side')?.state?.terminated !== undefined,
      term: this.#term,
      readExitCode: () => (process ? process.save : exit)?.exitCode,
      mayBeUnstored:
        origin === 'review' && world.faults.has('lostWrites') && (isAnnotated(pod) || isCapped(drain.askedAtMs)),
    };
    this.all.push(stop);
    world.log(`STOP ${pod.metadata.name} ${pod.metadata.uid}: ${JSON.stringify({ ...stop, pod: undefined })}`);
    return stop;
  }

  #findNeed(pod: Pod, after: Pod | undefined, origin: TrueStop['origin']): TrueStop['record'] {
    const { api, draw } = this.#world;
    const { players, matches, answeredAtMs } = this.#world.serverOf(pod);
    const needed = draw.players === 'named' ? ['game'] : ['game', 'side'];
    const stopsGame = isUp(pod, 'game') && needed.some((name) => isUp(pod, name) && !(after && isUp(after, name)));
    const need = stopsGame && !hasEnded(pod) && this.#witness.isProtected(pod) ? 'required' : 'optional';
    if (draw.kind !== 'fleet' || STOP_REQUEST_ANNOTATION in (pod.metadata.annotations ?? {})) return need;
    const claimMs = (claimSecondsOf(draw) ?? Number.POSITIVE_INFINITY) * 1000;
    const hasMatch = [...matches.values()].some((sinceMs) => api.nowMs < sinceMs + claimMs);
    const isAsked = origin !== undefined && answeredAtMs === api.nowMs;
    if (hasMatch || (players.some(({ isCounted }) => isCounted) && (isAsked || isClaimedForPlayers(pod)))) return need;
    // A server that Holdfast has claimed for its players is not free until that claim has ended.
    const isOver = matches.size === 0 && players.length === 0 && !isClaimedForPlayers(pod);
    return isOver && stopsGame ? 'forbidden' : 'optional';
  }
}
