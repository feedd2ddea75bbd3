/** What is true, whatever any label says: the processes that run, the people who play, and the faults. */
import type { QueryPlayers } from '../../../activities/players/types.ts';
import { containerStatusOf } from '../../../core/pods/containers.ts';
import { digestOf } from '../../../core/pods/images.ts';
import { splitImage } from '../../../core/pods/pinned-images.ts';
import { conditionOf, getReadinessGateState } from '../../../core/pods/predicates.ts';
import type { Container, ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import type { Random } from '../random.ts';
import { MemoryApi } from './api.ts';
import type { Draw, Fault } from './draw.ts';

export interface Server {
  /** A player is counted once any query has reported them. */
  players: { isCounted: boolean }[];
  /** The result of the last query since the current move or eviction began. */
  lastCheck?: number | 'silent';
  /** A matchmaker has been given the server, and has not given it back. */
  hasMatch?: boolean;
  /** A person or a deadline has said that the players may be cut off. */
  isWaived?: boolean;
  /** How far the user's hooks have come, by the kind that owns the run and the hook's type. */
  hooks: Map<string, 'started' | 'done' | 'skipped'>;
  /** Faults of single pods spare the others. */
  isUnlucky: boolean;
}

/** A process whose image has been replaced is as good as stopped. */
export function isUp(pod: Pod, name: string): boolean {
  const status = containerStatusOf(pod, name);
  const image = pod.spec.containers.find((each) => each.name === name)?.image;
  return status?.state?.running !== undefined && status.image === image;
}

export class World {
  readonly api = new MemoryApi();
  readonly draw: Draw;
  readonly random: Random;
  readonly faults = new Set<Fault>();
  /** The faults that have had an effect. */
  readonly struck = new Set<Fault>();
  readonly trace: string[] = [];
  /** Players come and go at random. */
  isOpen = false;
  readonly #servers = new Map<string | undefined, Server>();

  constructor(draw: Draw, random: Random) {
    this.draw = draw;
    this.random = random;
  }

  log(text: string): void {
    this.trace.push(`${(this.api.nowMs / 1000) % 1000} ${text}`);
  }

  serverOf({ metadata: { uid } }: Pod): Server {
    if (!this.#servers.has(uid))
      this.#servers.set(uid, { players: [], hooks: new Map(), isUnlucky: this.random.chance(0.7) });
    return this.#servers.get(uid)!;
  }

  has(fault: Fault, pod?: Pod): boolean {
    const isStruck = this.faults.has(fault) && (pod === undefined || this.serverOf(pod).isUnlucky);
    if (isStruck) this.struck.add(fault);
    return isStruck;
  }

  /** A pod's address is its name. Somebody may join right after the answer. */
  readonly queryPlayers: QueryPlayers = async ({ host }) => {
    const pod = this.api.objects.get(host) as Pod;
    const server = this.serverOf(pod);
    server.lastCheck = !isUp(pod, 'game') || this.has('silence', pod) ? 'silent' : server.players.length;
    if (server.lastCheck === 'silent') return { problem: 'no reply' };
    for (const player of server.players) player.isCounted = true;
    this.#admit(pod, 0.02);
    return { players: server.lastCheck };
  };

  tick(): void {
    this.api.nowMs += 2_000;
    for (const pod of this.api.pods) {
      if (this.isOpen && this.random.chance(0.08)) this.serverOf(pod).players = [];
      this.#admit(pod, 0.08);
      if (!this.has('kubeletOutage') && this.random.chance(0.8)) this.#sync(pod);
    }
  }

  /** A host port ignores readiness, and a game that misses queries still takes players. */
  #admit(pod: Pod, chance: number): void {
    if (!this.isOpen || !isUp(pod, 'game') || !this.random.chance(chance)) return;
    this.serverOf(pod).players.push({ isCounted: false });
    this.log(`a player joins ${pod.metadata.name}`);
  }

  #sync(pod: Pod): void {
    const containerStatuses = pod.spec.containers.map((container) => this.#run(pod, container));
    const phase = containerStatuses.every(({ containerID }) => containerID) ? 'Running' : 'Pending';
    const { name: podIP, generation: observedGeneration } = pod.metadata;
    let next: Pod = {
      ...pod,
      spec: { ...pod.spec, nodeName: 'node-1' },
      status: { ...pod.status, phase, podIP, observedGeneration, containerStatuses },
    };
    const isReady = containerStatuses.every(({ ready }) => ready) && getReadinessGateState(pod) !== 'closed';
    const ready = conditionAt('Ready', isReady ? 'True' : 'False', this.api.nowMs);
    if (ready.status !== conditionOf(pod, 'Ready')?.status) next = withCondition(next, ready);
    if (!isUp(next, 'game')) Object.assign(this.serverOf(pod), { players: [], hasMatch: false });
    if (JSON.stringify(next.status) !== JSON.stringify(pod.status)) this.api.update(next);
  }

  #run(pod: Pod, { name, image = '' }: Container): ContainerStatus {
    const before = containerStatusOf(pod, name);
    if (before?.state?.terminated) return before;
    const now = iso(this.api.nowMs);
    const down = (state: object) => ({ name, image, imageID: '', restartCount: 0, ...before, ready: false, state });
    if (name === 'side' && !isUp(pod, name) && this.has('sidecarPull', pod))
      return down({ waiting: { reason: 'ImagePullBackOff' } });
    if (before?.containerID && name === 'side' && this.has('sidecarExit', pod))
      return down({ terminated: { exitCode: 1, finishedAt: now } });
    if (before?.containerID && this.has(name === 'side' ? 'sidecarCrash' : 'gameCrash', pod))
      return down({ waiting: { reason: 'CrashLoopBackOff' } });
    if (before && isUp(pod, name)) return { ...before, ready: true };
    return {
      name,
      image,
      imageID: `${name}@${digestOf(image) ?? `sha256:${splitImage(image).tag}`}`,
      containerID: `${name}-${now}`,
      restartCount: before?.containerID ? before.restartCount + 1 : 0,
      ready: false,
      state: { running: { startedAt: now } },
      ...(before?.containerID && { lastState: { terminated: { exitCode: 137, finishedAt: now } } }),
    };
  }
}
