/** What is true, whatever any label says: the processes that run, the people who play, and the faults. */

import type { QueryPlayers } from '../../../activities/players/types.ts';
import { retiredBy } from '../../../core/claims/claim.ts';
import { digestOf } from '../../../core/pods/images.ts';
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { splitImage } from '../../../core/pods/pinned-images.ts';
import { mayHavePlayers, playerStateOf, wasEmpty } from '../../../core/pods/player-state.ts';
import { conditionOf, revisionOf } from '../../../core/pods/predicates.ts';
import type { Container, ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import { inject, PROXY } from '../injector.ts';
import { Random } from '../random.ts';
import { MemoryApi } from './api.ts';
import { actualStatusOf, hasEnded, isUp, type NodePod } from './containers.ts';
import type { Draw, Fault } from './draw.ts';
import { filterUnderWay, type HookStep } from './hook-steps.ts';
import { pathOf, QUERY_PORT } from './manifests.ts';
import type { RecordKeeper } from './records/keeper.ts';
import { ServiceProxy } from './service-proxy.ts';
import { Volumes } from './volumes.ts';
import { ALLOWANCES } from './webhooks.ts';

export interface Server {
  /** A player is counted once any query has reported them. */
  players: { isCounted: boolean }[];
  /** The result of the last query since the current move or eviction began. */
  lastCheck?: number | 'silent';
  /** When each match began that a matchmaker has been given the server for, and has not ended. By the ID of its claim. */
  matches: Map<string, number>;
  hadMatch?: boolean;
  /** The UIDs of the HookRuns that existed at the latest join. A run that is created later sees that player. */
  outdatedRuns: Set<string | undefined>;
  /** The last measurement of each run of a user's hook, by the keys of `hooks`. An eviction's run and the workload's can overlap. */
  attempts: Map<string, { hasErred: boolean; hasFailed: boolean; createdAtMs: number }>;
  /** By the run's UID and the metric, until the run has their results. */
  steps: Map<string, HookStep>;
  /** A step of the user's hook has reached the game since the current stop began. */
  hasHookActed?: boolean;
  /** The last patch of the current update had its hook or an excuse, and no player has been counted since. */
  isHookSettled?: boolean;
  wasSilentAtUpdate?: boolean;
  /** A person or a deadline has said that the players may be cut off. */
  isWaived?: boolean;
  /** Once its stop is forced: the UIDs of the HookRuns that existed by then. */
  runsBeforeForce?: Set<string | undefined>;
  /** When a hook that began after that has last ended, or got an error. */
  lastAttemptAtMs?: number;
  /** Since when somebody has wanted to stop the server. */
  wantedSinceMs?: number;
  /** The game's process will never answer again. */
  isFrozen?: boolean;
  /** The game's process serves its players and its hooks, and refuses each query. */
  isRefusing?: boolean;
  /** Set while the running game is unready. Kubernetes has one such time for all containers, so it may be a sidecar's. */
  probeFailsSinceMs?: number;
  /** When its current process last gave a count. */
  answeredAtMs?: number;
  /** That count had a player, or the pod's label has yet to show that it had none. */
  hadPlayers?: boolean;
  /** How many queries it has answered. */
  answerCount: number;
  hasShutDown?: boolean;
  /** After Shutdown, the game answers neither a query nor a hook. */
  awaitsSigterm?: boolean;
  /** When a query last reported a player. */
  countedAtMs?: number;
  /** That query met a lagging cache or lost writes, and the label has not shown a player since. */
  isCountUnstored?: boolean;
  /** It has not answered since its pod was created, or an update restarted its game. */
  isUnheard: boolean;
  /** How far the user's hooks have come, by what has started the run and the hook's type. */
  hooks: Map<string, 'started' | 'done' | 'skipped'>;
  /** The containers that an update has stopped, and when, until they have run for minReadySeconds. */
  restarting: Map<string, number>;
  lateSinceMs?: number;
  /** How many syncs in a row have reported the current patch without restarting a container. */
  idleSyncs?: number;
  /** Faults of single pods spare the others. */
  isUnlucky: boolean;
}

/** Within the margin that the manual gives a kubelet. */
const MAX_REPORT_DELAY_MS = 16_000;

const MAX_IDLE_SYNCS = 4;

export class World {
  readonly api = new MemoryApi();
  readonly draw: Draw;
  readonly random: Random;
  /** Its own, so that runs without the Agones SDK and joins stay as they are. */
  readonly sdkRandom: Random;
  readonly proxy: ServiceProxy;
  readonly volumes: Volumes;
  readonly syncRandom: Random;
  readonly stepRandom: Random;
  readonly forceRandom: Random;
  readonly pullRandom: Random;
  readonly faults = new Set<Fault>();
  /** The faults that have had an effect. */
  readonly struck = new Set<Fault>();
  /** What games with the Agones SDK have done, and what joins have met. */
  readonly seen = new Set<string>();
  readonly trace: string[] = [];
  /** Players come and go at random. */
  isOpen = false;
  stable = 'r1';
  /** The pods that others have changed or deleted, without the current plan showing it. */
  staleInPlan: string[] = [];
  /** A Service or a PodDisruptionBudget selects the pods. */
  hasReader: boolean;
  /** Whether a game that has crashed keeps crashing, although the fault is over. */
  isBadVersion = (_pod: Pod): boolean => false;
  /** The kubelet has yet to start any of its containers. */
  isPulling = (_pod: Pod): boolean => false;
  blocksInSave = (): boolean => this.isOpen && this.stepRandom.chance(0.4);
  onSecondHook = (_pod: Pod): void => {};
  exitCode = 137;
  isAdmissionDown = false;
  cordonedAtMs = this.api.nowMs - 86_400_000;
  /** Of the first eviction since that cordon, and of the first that could be checked. */
  drain: { askedAtMs?: number; checkedAtMs?: number } = {};
  /** The resource of the last request, if that was a read and was lost. */
  lostRead?: string;
  /** Only the runs of records/ have one, so that the others stay as they are. */
  records?: RecordKeeper;
  readonly #servers = new Map<string | undefined, Server>();

  constructor(draw: Draw, random: Random, seed = 0) {
    this.draw = draw;
    this.random = random;
    this.sdkRandom = new Random(seed + 1_000_000);
    this.syncRandom = new Random(seed + 2_000_000);
    this.stepRandom = new Random(seed + 4_000_000);
    this.forceRandom = new Random(seed + 5_000_000);
    this.pullRandom = new Random(seed + 7_000_000);
    this.proxy = new ServiceProxy(this, new Random(seed + 3_000_000));
    this.volumes = new Volumes(this, new Random(seed + 6_000_000));
    // Real UIDs have one length, so none is a part of another. The cache of EndpointSlices relies on that.
    const { newUid } = this.api.server;
    this.api.server.newUid = () => newUid().padEnd(12, 'x');
    this.api.server.mutatePod = (pod) => inject(pod, draw.injected);
    this.hasReader = draw.readers !== 'none' && draw.readers !== 'late';
  }

  log(text: string): void {
    this.trace.push(`${(this.api.nowMs / 1000) % 1000} ${text}`);
  }

  serverOf(pod: Pod): Server {
    const { uid } = pod.metadata;
    if (!this.#servers.has(uid)) {
      const chances = { isUnlucky: this.random.chance(0.7) };
      this.#servers.set(uid, {
        players: [],
        matches: new Map(),
        outdatedRuns: new Set(),
        hooks: new Map(),
        attempts: new Map(),
        steps: new Map(),
        restarting: new Map(),
        isUnheard: true,
        answerCount: 0,
        ...chances,
      });
    }
    return this.#servers.get(uid)!;
  }

  annotate(pod: Pod, how: keyof typeof ALLOWANCES): void {
    this.log(`a person lets ${pod.metadata.name} go, by ${how}`);
    this.serverOf(pod).runsBeforeForce ??= new Set(this.api.list('HookRun').map(({ metadata }) => metadata.uid));
    this.api.update(pod, { metadata: { annotations: { [ALLOWANCES[how]]: 'true' } } });
  }

  has(fault: Fault, pod?: Pod): boolean {
    const isStruck = this.faults.has(fault) && (pod === undefined || this.serverOf(pod).isUnlucky);
    if (isStruck) this.struck.add(fault);
    return isStruck;
  }

  /** A pod's address is its name. Somebody may join right after the answer. */
  readonly queryPlayers: QueryPlayers = async ({ host, port, path }) => {
    const pod = this.api.objects.get(host) as Pod;
    const server = this.serverOf(pod);
    const answers = this.answers(pod) && port === QUERY_PORT && path === pathOf(this.draw, revisionOf(pod));
    server.lastCheck = answers ? server.players.length : 'silent';
    if (server.lastCheck === 'silent')
      return this.#refuses(pod) ? { problem: 'the connection is refused' } : { problem: 'no reply', isTimeout: true };
    const isDisturbed = this.faults.has('laggingCache') || this.faults.has('lostWrites');
    const hadPlayers = server.lastCheck > 0 || (mayHavePlayers(pod) && !wasEmpty(pod));
    Object.assign(server, { isUnheard: false, answeredAtMs: this.api.nowMs, hadPlayers });
    server.answerCount += 1;
    if (server.lastCheck > 0) {
      server.countedAtMs = this.api.nowMs;
      server.isCountUnstored = isDisturbed && playerStateOf(pod) !== 'occupied';
    }
    for (const player of server.players) player.isCounted = true;
    this.#admit(pod, 0.02);
    return { players: server.lastCheck };
  };

  /** Call before the write is stored. */
  noteWrite(before: Pod, after?: Pod): void {
    if (after === undefined) return;
    const server = this.serverOf(before);
    if (playerStateOf(after) === 'occupied') server.isCountUnstored = false;
    const isNewPlayer = playerStateOf(after) === 'occupied' && playerStateOf(before) !== 'occupied';
    if (isNewPlayer && !imagePatchOf(after)?.mayCutOff) server.isHookSettled = false;
    if (mayHavePlayers(before) && (playerStateOf(after) === 'empty' || wasEmpty(after))) server.hadPlayers = false;
    for (const { name } of before.spec.containers)
      if (isUp(before, name) && !isUp(after, name)) server.restarting.set(name, this.api.nowMs);
    if (isUp(before, 'game') && !isUp(after, 'game')) server.isUnheard = true;
    if (revisionOf(after) !== revisionOf(before)) server.wasSilentAtUpdate = playerStateOf(after) === 'silent';
  }

  listens(pod: Pod): boolean {
    const { isFrozen, awaitsSigterm } = this.serverOf(pod);
    return isUp(pod, 'game') && !isFrozen && !awaitsSigterm && !pod.metadata.deletionTimestamp;
  }

  listSteps(pod: Pod): HookStep[] {
    const { steps } = this.serverOf(pod);
    if (steps.size === 0 || !isUp(pod, 'game')) return [];
    return filterUnderWay(this.api, pod, steps.values(), actualStatusOf(pod, 'game')?.containerID);
  }

  #isBlocked(pod: Pod): boolean {
    return this.listSteps(pod).some(({ isBlocking }) => isBlocking);
  }

  answers(pod: Pod): boolean {
    return this.listens(pod) && !this.#isBlocked(pod) && !this.serverOf(pod).isRefusing && !this.has('silence', pod);
  }

  #refuses(pod: Pod): boolean {
    return this.serverOf(pod).isRefusing === true || this.#failsProbe(pod);
  }

  #failsProbe(pod: Pod): boolean {
    return this.draw.probe === 'deep' && (this.serverOf(pod).isFrozen === true || this.#isBlocked(pod));
  }

  tick(ms = 2_000): void {
    this.api.nowMs += ms;
    this.volumes.stop();
    for (const pod of this.api.allPods.filter((each) => !each.metadata.deletionTimestamp && !hasEnded(each))) {
      if (this.isOpen && this.random.chance(0.08)) this.serverOf(pod).players = [];
      this.#admit(pod, 0.08);
      if (!this.has('kubeletOutage') && this.random.chance(0.8) && !this.isPulling(pod)) this.#sync(pod);
    }
    this.volumes.start();
    for (const pod of this.api.pods) this.#freeze(pod);
    this.proxy.sync();
  }

  /** Whether this sync only reports the patch, with the old containers. Their Ready then follows the gate. */
  #onlyReports(pod: Pod): boolean {
    const server = this.serverOf(pod);
    const isOutdated = ({ name }: Container) => actualStatusOf(pod, name)?.state?.running && !isUp(pod, name);
    const count = server.idleSyncs ?? 0;
    const fails = this.draw.syncs === 'failing' && count < MAX_IDLE_SYNCS && this.syncRandom.chance(0.6);
    const isIdle = this.draw.syncs !== 'atOnce' && pod.spec.containers.some(isOutdated) && (count === 0 || fails);
    server.idleSyncs = isIdle ? count + 1 : 0;
    return isIdle;
  }

  #freeze(pod: Pod): void {
    const server = this.serverOf(pod);
    if (this.draw.players === 'none' || revisionOf(pod) === this.stable || !isUp(pod, 'game')) return;
    if (server.isFrozen || server.isRefusing) return;
    server.isFrozen = server.isUnheard ? this.has('versionMute') : this.has('versionFreeze');
    if (server.isFrozen) this.log(`${pod.metadata.name} freezes`);
    else server.isRefusing = this.has('versionRefusal');
    if (server.isRefusing) this.log(`${pod.metadata.name} refuses queries`);
  }

  /** A host port ignores readiness, and a game that misses queries still takes players. */
  #admit(pod: Pod, chance: number): void {
    if (!this.isOpen || !isUp(pod, 'game') || !this.random.chance(chance)) return;
    this.serverOf(pod).players.push({ isCounted: false });
    this.log(`a player joins ${pod.metadata.name}`);
  }

  #sync(pod: Pod): void {
    const isIdle = !this.volumes.hasSignaled(pod) && this.#onlyReports(pod);
    if (!isIdle && this.volumes.delaysSync(pod)) return;
    const containerStatuses = pod.spec.containers.map(
      (container) => (isIdle && actualStatusOf(pod, container.name)) || this.#run(pod, container),
    );
    const phase = containerStatuses.every(({ containerID }) => containerID) ? 'Running' : 'Pending';
    const { name: podIP, generation: observedGeneration } = pod.metadata;
    let next: NodePod = {
      ...pod,
      unreported: undefined,
      spec: { ...pod.spec, nodeName: 'node-1' },
      status: { ...pod.status, phase, podIP, observedGeneration, containerStatuses },
    };
    // The sidecar of the Agones SDK fails its probe once it has retired the pod.
    const isReady =
      containerStatuses.every(({ ready }) => ready) &&
      retiredBy(pod) === undefined &&
      conditionOf(pod, 'InPlaceUpdateReady')?.status !== 'False';
    const ready = conditionAt(
      'Ready',
      isReady ? 'True' : 'False',
      this.api.nowMs,
      isReady ? {} : { reason: 'ContainersNotReady' },
    );
    if (ready.status !== conditionOf(pod, 'Ready')?.status) next = withCondition(next, ready);
    const areReady = containerStatuses.every((each) => each.ready) ? 'True' : 'False';
    if (areReady !== conditionOf(pod, 'ContainersReady')?.status)
      next = withCondition(next, conditionAt('ContainersReady', areReady, this.api.nowMs));
    if (!isUp(next, 'game')) Object.assign(this.serverOf(pod), { players: [], matches: new Map() });
    if (actualStatusOf(next, 'game')?.containerID !== actualStatusOf(pod, 'game')?.containerID)
      Object.assign(this.serverOf(pod), { isFrozen: false, isRefusing: false, hadPlayers: false });
    const server = this.serverOf(pod);
    const isFailing = this.draw.probe !== 'none' && isUp(next, 'game') && !actualStatusOf(next, 'game')?.ready;
    server.probeFailsSinceMs = isFailing
      ? Date.parse(conditionOf(next, 'ContainersReady')!.lastTransitionTime!)
      : undefined;
    if (JSON.stringify(next.status) === JSON.stringify(pod.status)) return;
    if (this.#isLate(pod))
      this.api.objects.set(pod.metadata.name, { ...pod, unreported: containerStatuses } as NodePod);
    else this.api.update(next);
  }

  /** The old containers then seem to run and to be ready, and Ready may never change. */
  #isLate(pod: Pod): boolean {
    const server = this.serverOf(pod);
    const seemsFine = pod.status?.containerStatuses?.every(({ ready }) => ready) ?? false;
    server.lateSinceMs ??= this.api.nowMs;
    const isInTime = this.api.nowMs < server.lateSinceMs + MAX_REPORT_DELAY_MS;
    const isLate = seemsFine && isInTime && this.has('lateStatus', pod) && this.random.chance(0.8);
    if (!isLate) server.lateSinceMs = undefined;
    return isLate;
  }

  #crashes(pod: Pod, name: string): boolean {
    if (name === PROXY.name) return this.isOpen && this.random.chance(isUp(pod, name) ? 0.01 : 0.5);
    if (name === 'game' && actualStatusOf(pod, name)?.state?.waiting && this.isBadVersion(pod)) return true;
    return this.has(name === 'side' ? 'sidecarCrash' : 'gameCrash', pod);
  }

  #run(pod: Pod, { name, image = '' }: Container): ContainerStatus {
    const before = actualStatusOf(pod, name);
    if (before?.state?.terminated) return before;
    const now = iso(this.api.nowMs);
    const down = (state: object) => ({ name, image, imageID: '', restartCount: 0, ...before, ready: false, state });
    if (name === 'side' && !isUp(pod, name) && this.has('sidecarPull', pod))
      return down({ waiting: { reason: 'ImagePullBackOff' } });
    if (before?.containerID && name === 'side' && this.has('sidecarExit', pod))
      return down({ terminated: { exitCode: 1, finishedAt: now } });
    const { startedAt = now } = before?.state?.running ?? {};
    // A container has exited when it goes down, not when it starts again. A claim can arrive in between.
    const exit = name === 'game' ? this.volumes.exitOf(pod) : undefined;
    const lastState =
      before?.state?.waiting?.reason === 'CrashLoopBackOff'
        ? before.lastState
        : { terminated: { exitCode: this.exitCode, startedAt, finishedAt: now, ...exit } };
    if (before?.containerID && this.#crashes(pod, name))
      return { ...down({ waiting: { reason: 'CrashLoopBackOff' } }), lastState };
    if (before && isUp(pod, name)) return { ...before, ready: name === PROXY.name || !this.#failsProbe(pod) };
    return {
      name,
      image,
      imageID: `${name}@${digestOf(image) ?? `sha256:${splitImage(image).tag}`}`,
      containerID: `${name}-${now}`,
      restartCount: before?.containerID ? before.restartCount + 1 : 0,
      ready: false,
      state: { running: { startedAt: now } },
      ...(before?.containerID && { lastState }),
    };
  }
}
