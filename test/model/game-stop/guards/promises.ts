/** A guard's own invariants. Players and hooks are judged by those of the game model. */

import { guardNameOf } from '../../../../core/guards/select.ts';
import { readAttention } from '../../../../core/outcome/attention.ts';
import { playerStateOf } from '../../../../core/pods/player-state.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import type { AdmissionResponse } from '../../../../workers/admission/plugin.ts';
import { isWrite, type Request } from '../../../support/fixtures/fake-client.ts';
import { hasEnded, isUp } from '../containers.ts';
import { excuses } from '../excuses.ts';
import { MAX_WAIT_SECONDS } from '../manifests.ts';
import { findBrokenPromises, isOverdue } from '../promises.ts';
import { isAnnotated } from '../webhooks.ts';
import { hasWorldLabel } from './api-server.ts';
import type { Cluster } from './cluster.ts';
import { CountdownPromises } from './countdown-promises.ts';
import { isHookFault } from './draw.ts';
import { guardExcuses } from './excuses.ts';
import { Ledger, LIMITS, listMarks } from './ledger.ts';
import { hasOneWorld, versionOf } from './native.ts';
import { RouterPromises } from './router-promises.ts';
import { WorldPromises } from './world-promises.ts';

export interface Removal {
  pod: Pod;
  /** `drain` stands for anybody but the owner. */
  by: 'owner' | 'drain';
  response: AdmissionResponse;
  /** The admission server was asked. */
  isReviewed: boolean;
}

/** Drains with a shorter pause are one wait. */
const DRAIN_GAP_MS = 600_000;

export class Promises {
  readonly router: RouterPromises;
  readonly worlds: WorldPromises;
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  readonly #countdown: CountdownPromises;
  /** The last fault, without those of hooks. */
  #lastOtherFaultMs = Number.NEGATIVE_INFINITY;
  /** The names of the pods that were created beside one that the leader could not have labeled. */
  readonly #earlyPods = new Set<string>();
  #secondsDown = 0;
  #mayPoll = false;
  #guardEdits = 0;
  /** The leader has had time for the last edit of a guard. */
  #isSettled = false;
  /** It has had that time since the workload last lacked a guard. */
  #isKnown = false;

  constructor(cluster: Cluster) {
    const { holdfast, world } = cluster;
    this.#cluster = cluster;
    this.#ledger = new Ledger(cluster);
    this.#countdown = new CountdownPromises(cluster, this.#ledger);
    this.router = new RouterPromises(cluster, this.#ledger);
    this.worlds = new WorldPromises(cluster, this.#ledger);
    holdfast.onRequest = (request) => this.#checkRequest(request);
    cluster.native.onCreate = (name) => this.#noteCreation(name);
    holdfast.onEvent = ({ reason, note }) => reason === 'StopCountdown' && this.#countdown.checkAnnouncement(note);
    holdfast.onQuery = (pod) => this.#checkQuery(pod);
    holdfast.onFailure = (message) => {
      if (!world.struck.has('lostWrites') && !world.struck.has('laggingCache')) this.#ledger.report(message);
    };
    world.api.onPodWrite = (before, after) => {
      if (after && JSON.stringify(after.spec) !== JSON.stringify(before.spec))
        this.#ledger.report('Holdfast changed a pod', before);
      world.noteWrite(before, after);
      // Whoever deletes a guard, or sets StopPending, gives up its counts.
      if (after && playerStateOf(before) && !playerStateOf(after) && !(guardNameOf(after) && cluster.isPolled)) {
        const server = world.serverOf(before);
        Object.assign(server, { hadPlayers: false, players: server.players.map(() => ({ isCounted: false })) });
      }
      if (after === undefined && cluster.removing !== before.metadata.name && !before.metadata.deletionTimestamp)
        this.#checkOwnDeletion(before);
    };
  }

  #checkOwnDeletion(pod: Pod): void {
    const { reviewing, holdfast, world, draw } = this.#cluster;
    const by = draw.sigterm === 'slow' && reviewing?.name === pod.metadata.name ? reviewing.by : undefined;
    if (by === undefined && !this.isRequested(pod)) return;
    world.serverOf(pod).lastCheck = holdfast.lastChecks[by ? 'review' : 'leader'].get(pod.metadata.uid);
    this.checkRemoval({ pod, by: by ?? 'drain', response: { allowed: true }, isReviewed: true });
  }

  get violations(): string[] {
    return this.#ledger.violations;
  }

  get isGuardNew(): boolean {
    return !this.#isKnown;
  }

  get announcements(): number[] {
    return this.#countdown.announcements;
  }

  /** Call before the edit. A wait that has given up stays so. */
  noteGuardEdit(): void {
    this.router.noteGuardEdit();
    this.#guardEdits += 1;
    this.#isSettled = false;
    const { world, pods } = this.#cluster;
    for (const pod of pods) {
      const server = world.serverOf(pod);
      this.#countdown.forget(pod);
      server.isWaived ||= isOverdue(world, pod);
      for (const what of ['stop', 'deadline', 'label', 'held']) this.#ledger.restart(`${what} ${pod.metadata.uid}`);
    }
  }

  noteRequest(pod: Pod, by: Removal['by'], isSent = true): void {
    const { world, isCordoned } = this.#cluster;
    if (!this.#hasReason(pod, by)) return;
    this.#ledger.factsOf(pod).isDrained ||= by === 'drain';
    this.#ledger.restart(`over ${pod.metadata.uid}`);
    world.serverOf(pod).wantedSinceMs ??= world.api.nowMs;
    if (by !== 'drain' || !isCordoned || !isSent) return;
    const { nowMs } = world.api;
    world.drain.askedAtMs ??= nowMs;
    const [facts, server] = [this.#ledger.factsOf(pod), world.serverOf(pod)];
    const firstMs = facts.drains && nowMs < facts.drains.lastMs + DRAIN_GAP_MS ? facts.drains.firstMs : nowMs;
    facts.drains = { firstMs, lastMs: nowMs };
    server.wantedSinceMs = Math.min(server.wantedSinceMs!, firstMs);
  }

  checkForgedRun(pod: Pod, by: Removal['by']): void {
    if (!guardExcuses.apply({ forgedDuringStop: this.#hasReason(pod, by) }))
      this.#ledger.report('a forged review started a hook', pod);
  }

  checkRemoval(removal: Removal): void {
    const { pod, by, response } = removal;
    if (response.allowed && response.warning?.includes('cuts off')) this.#countdown.checkAnnouncedTime(pod);
    if (!response.allowed) this.#checkRefusal(removal);
    else if (this.#cluster.guard !== undefined && isUp(pod, 'game')) {
      for (const broken of this.findBroken(removal)) this.#ledger.report(`${by}: ${broken}`, pod);
      this.worlds.checkRemoval(removal);
      if (this.#cluster.pulls.isBrokenBy(removal)) this.#ledger.report('a server is stopped for a missing image', pod);
    }
  }

  checkNeighbor(pod: Pod, response: AdmissionResponse): void {
    if (!response.allowed) this.#ledger.report('an outage holds a pod that no guard selects', pod);
  }

  checkStep(): void {
    const { world, faults, isPolled, pods, native, evicting } = this.#cluster;
    if (faults.size > 0) this.#ledger.lastFaultMs = world.api.nowMs;
    if (![...faults].every(isHookFault)) this.#lastOtherFaultMs = world.api.nowMs;
    if (this.#ledger.lasts('asleep', !isPolled, LIMITS.leader)) this.#mayPoll = false;
    this.#mayPoll ||= isPolled;
    const { guardName } = this.#cluster;
    const isDue = this.#ledger.lasts(`settled ${this.#guardEdits}`, true, LIMITS.leader + (guardName ? 0 : 5));
    this.#isSettled ||= isDue;
    this.#isKnown = guardName !== undefined && (this.#isKnown || this.#isSettled);
    const doomed = native
      .listDoomed()
      .filter((pod) => !(this.worlds.isHolding && native.isUpdate(pod)) && !this.#cluster.pulls.isAwaited(pod));
    this.worlds.checkStep();
    for (const pod of pods) {
      this.#checkLabels(pod);
      this.#checkEndOfWait(pod);
      const by = doomed.includes(pod) ? 'owner' : evicting.has(pod.metadata.uid) ? 'drain' : undefined;
      this.#checkProgress(pod, by);
      this.#checkUnattended(pod, by);
    }
    if (hasOneWorld(this.#cluster.draw)) this.#checkWorld();
    if (this.#cluster.router) this.router.checkStep(this.#cluster.router);
  }

  #noteCreation(name: string): void {
    const isUnlabeled = (pod: Pod): boolean => !hasWorldLabel(pod) && !this.#ledger.factsOf(pod).mustBeLabeled;
    const pods = this.#cluster.world.api.allPods.filter((pod) => !hasEnded(pod));
    if (pods.every(isUnlabeled) && pods.length > 0) this.#earlyPods.add(name);
  }

  #checkWorld(): void {
    const { pods, native, guard, world } = this.#cluster;
    const { allPods } = world.api;
    const writers = allPods.filter(({ metadata }) => world.volumes.processes.has(metadata.uid));
    const worldNotLocked = writers.slice(1).every(({ metadata }) => this.#earlyPods.has(metadata.name));
    if (guard !== undefined && writers.length > 1 && !guardExcuses.apply({ worldNotLocked }))
      this.#ledger.report('two servers run on one world', writers[1]);
    const running = pods.filter((pod) => isUp(pod, 'game'));
    const isShared = guard !== undefined && running.length > 1;
    const isHidden = isShared && !readAttention(guard.status?.conditions)?.message.includes('A second server runs');
    if (this.#ledger.lasts('hidden', isHidden, LIMITS.leader))
      this.#ledger.report('the status hides a second server', running[1]);

    const isOutdated = (pod: Pod): boolean => versionOf(pod) !== native.version && !native.isAtRisk(pod);
    if (this.#ledger.lasts('update', guard !== undefined && pods.some(isOutdated), LIMITS.leader))
      this.#ledger.report('an update does not begin');
    const isDown = allPods.length === 0 && native.replicas > 0 && !native.isPruned;
    if (this.#ledger.lasts('down', isDown && guard !== undefined, LIMITS.leader))
      this.#ledger.report('a world waits for a backoff');
    // Unlike the limits above, this one also holds during every fault.
    this.#secondsDown = isDown && !native.isBackingOff ? this.#secondsDown + 1 : 0;
    if (this.#secondsDown > LIMITS.leader) this.#ledger.report('a world without a pod does not start');
  }

  findBroken({ pod, by, isReviewed }: Removal): string[] {
    const { world, faults } = this.#cluster;
    // A controller does not say whether its deletion is the fix of a bad version.
    const cause = by === 'owner' ? 'recreate' : 'eviction';
    // With StopPending, a server that has never answered need not have a label.
    const labels = { 'holdfast.dev/players': 'starting', ...pod.metadata.labels };
    const judged = { ...pod, metadata: { ...pod.metadata, labels } };
    const broken = findBrokenPromises(world, { pod: judged, cause, isOutdated: true, isByOwner: by === 'owner' });
    if (broken.length === 0) return [];
    const isExcused = guardExcuses.apply({
      newGuard: !isReviewed && this.isGuardNew,
      hookMissingAtDeadline:
        faults.has('hookMissing') &&
        (isOverdue(world, pod) || isAnnotated(pod)) &&
        broken.every((each) => each.includes('hook')),
    });
    return isExcused ? [] : broken;
  }

  #checkRefusal({ pod, by, response, isReviewed }: Removal): void {
    const { guard, world } = this.#cluster;
    const facts = this.#ledger.factsOf(pod);
    const isError = !response.allowed && response.isError;
    if (guard === undefined) {
      const isExcused =
        guardExcuses.apply({
          guardOutlastsDeletion: !this.#isSettled && (!isReviewed || isError),
          selectorLingers: facts.mayBeLabeled && this.#cluster.guards.has(guardNameOf(pod) ?? ''),
        }) || excuses.apply({ capUnknown: by === 'drain' && isError && world.faults.has('lostWrites') });
      if (!isExcused) this.#ledger.report('an unguarded pod was refused', pod);
    }
  }

  #checkRequest(request: Request): void {
    const { verb, plural } = request;
    const isOwn =
      ['hookruns', 'leases'].includes(plural) ||
      ['patch pods', 'replaceStatus playerguards'].includes(`${verb} ${plural}`);
    // A StatefulSet uses a name again, and a deletion with the UID of an earlier pod cannot affect the new one.
    const pod = this.#cluster.pods.find(
      ({ metadata }) => metadata.name === request.name && metadata.uid === (request.uid ?? metadata.uid),
    );
    const isUnstarted = `${verb} ${plural}` === 'delete pods' && !(pod && isUp(pod, 'game'));
    const isForWorld = hasOneWorld(this.#cluster.draw) && (isUnstarted || `${verb} ${plural}` === 'patch replicasets');
    const isRequested = `${verb} ${plural}` === 'delete pods' && (pod === undefined || this.isRequested(pod));
    const isForGrace =
      `${verb} ${plural}` === 'delete pods' &&
      this.#cluster.draw.sigterm === 'slow' &&
      this.#cluster.reviewing?.name === request.name;
    const isWake = `${verb} ${plural}` === 'patch statefulsets' && this.#cluster.draw.volume === 'templates';
    if (isWrite(request) && !isWake && !isOwn && !isForWorld && !isRequested && !isForGrace)
      this.#ledger.report(`Holdfast sent ${verb} ${plural}`);
  }

  #checkQuery(pod: Pod): void {
    const { world, isPolled } = this.#cluster;
    const server = world.serverOf(pod);
    this.#mayPoll ||= isPolled;
    // A guard also polls a pod that it is about to release.
    const isAlways = this.#cluster.guards.get(guardNameOf(pod) ?? '')?.queryWhen === 'Always';
    if (!this.#mayPoll && !isAlways && server.wantedSinceMs === undefined)
      this.#ledger.report('a game was queried while no stop was pending', pod);
  }

  #checkLabels(pod: Pod): void {
    const { world, guard, guardName, isPolled, isCordoned } = this.#cluster;
    const { uid, labels } = pod.metadata;
    const facts = this.#ledger.factsOf(pod);
    // A guard keeps a pod that it no longer selects for five seconds, and for good if the owner is deleted.
    const isKept = guard === undefined && this.#cluster.guards.has(labels?.['holdfast.dev/guard'] ?? '');
    const isDue = this.#ledger.lasts(
      `label ${uid}`,
      !(isKept && this.#cluster.native.isPruned),
      LIMITS.leader + (isKept ? 5 : 0),
    );
    facts.mustBeLabeled = guard !== undefined && (isDue || facts.mustBeLabeled);
    facts.mayBeLabeled = guard !== undefined || (!isDue && (facts.mayBeLabeled ?? true));
    if (isDue && labels?.['holdfast.dev/guard'] !== guardName)
      this.#ledger.report('a pod lacks the label of its guard', pod);
    if (isDue && !guard && listMarks(pod).length + this.#cluster.runsOf(pod).length > 0)
      this.#ledger.report('something of a deleted guard stays on a pod', pod);

    const isCounted = world.serverOf(pod).players.some((player) => player.isCounted) && this.#mayPoll;
    const isInUse = isCounted && isPolled && !isAnnotated(pod) && !isCordoned;
    if (this.#ledger.lasts(`held ${uid}`, isInUse && !labels?.['holdfast.dev/held'], LIMITS.leader))
      this.#ledger.report('a server in use is outside the budget', pod);
  }

  /** After a rollback or an uncordon. Then the hook and the time of that wait count for no later one. */
  #checkEndOfWait(pod: Pod): void {
    const server = this.#cluster.world.serverOf(pod);
    const facts = this.#ledger.factsOf(pod);
    const isWanted =
      this.#cluster.router?.isOutdated ||
      this.#hasReason(pod, 'owner') ||
      (facts.isDrained && this.#hasReason(pod, 'drain'));
    const isOver = server.wantedSinceMs !== undefined && !isWanted;
    if (!this.#ledger.lasts(`over ${pod.metadata.uid}`, isOver, LIMITS.leader)) return;
    if (this.#cluster.runsOf(pod).length > 0)
      this.#ledger.report('a wait goes on although nothing wants the stop', pod);
    facts.isDrained = false;
    this.#countdown.forget(pod);
    Object.assign(server, { isWaived: false, hooks: new Map(), attempts: new Map(), wantedSinceMs: undefined });
  }

  #checkProgress(pod: Pod, by: Removal['by'] | undefined): void {
    const { world } = this.#cluster;
    const { uid } = pod.metadata;
    const facts = this.#ledger.factsOf(pod);
    const { players, isFrozen, isRefusing, countedAtMs } = world.serverOf(pod);
    const isMute = isUp(pod, 'game') && Boolean(isFrozen || isRefusing);
    const state = !isUp(pod, 'game') ? 'down' : isMute ? 'mute' : players.length > 0 ? 'occupied' : 'empty';
    // From outside, what has crashed may be a proxy, and the sidecar may hold the world of those who have played.
    const mayHoldWorld = world.draw.players === 'all' && countedAtMs !== undefined && isUp(pod, 'side');
    const isUnknown =
      state === 'down' && (mayHoldWorld || (world.draw.players === 'none' && pod.spec.containers.length > 1));
    const needsPerson = isUnknown || (isMute && !this.#goesByItself(pod));
    const isWanted = by !== undefined || this.#cluster.runsOf(pod).length > 0;
    if (isWanted && needsPerson && !isAnnotated(pod) && this.#asksForPerson(pod)) {
      guardExcuses.apply({ personLetsSilentPodGo: isMute, personLetsCrashedPodGo: isUnknown });
      world.annotate(pod, 'force');
    }
    const own = by === 'drain' ? LIMITS.eviction : LIMITS.stop;
    // The hook `deadline` waits 16 seconds for players, before the limit and again after it.
    const atLimit = world.draw.maxWait ? MAX_WAIT_SECONDS + 2 * 16 + own : Number.POSITIVE_INFINITY;
    const seconds = {
      empty: own,
      occupied: atLimit,
      down: LIMITS.brokenVersion,
      mute: needsPerson ? LIMITS.silentServer : LIMITS.brokenVersion,
    };
    const key = `stop ${uid}`;
    if (facts.progress !== `${by} ${state}`) this.#ledger.restart(key);
    facts.progress = `${by} ${state}`;
    const isForced = by !== undefined && isAnnotated(pod);
    if (this.#ledger.lasts(`forced ${uid} ${by}`, isForced, LIMITS.brokenVersion))
      this.#ledger.report(`the ${by} cannot remove a server whose stop is forced`, pod);
    for (const other of ['owner', 'drain']) if (other !== by) this.#ledger.restart(`forced ${uid} ${other}`);
    if (this.#ledger.lasts(key, by !== undefined, seconds[state]))
      this.#ledger.report(`the ${by} cannot remove a server that is ${state}`, pod);
  }

  /** Unlike the limits above, these hold while a hook fails or is missing, and from one drain to the next. */
  #checkUnattended(pod: Pod, by: Removal['by'] | undefined): void {
    const { world, guard, repeatsDrains, draw } = this.#cluster;
    const { uid } = pod.metadata;
    const lasts = (what: string, holds: boolean, seconds: number): boolean =>
      this.#ledger.lasts(
        `${what} ${uid}`,
        holds && guard !== undefined && world.answers(pod),
        seconds,
        this.#lastOtherFaultMs,
      );
    const isWanted = by !== undefined || (repeatsDrains && this.#ledger.factsOf(pod).drains !== undefined);
    if (lasts('deadline', isWanted && world.draw.maxWait, MAX_WAIT_SECONDS + LIMITS.deadline))
      this.#ledger.report('a wait outlasts its deadline', pod);
    const hasFailed = [...world.serverOf(pod).attempts.values()].some((attempt) => attempt.hasFailed);
    const isHidden = hasFailed && !draw.editsGuards && readAttention(guard?.status?.conditions) === undefined;
    // A drain's next request comes within 5 seconds.
    if (lasts('failure', by !== undefined && isHidden && world.has('hookFailure', pod), LIMITS.leader + 5))
      this.#ledger.report('the status hides a hook that keeps failing', pod);
  }

  #goesByItself(pod: Pod): boolean {
    const { world } = this.#cluster;
    const { isFrozen, hadPlayers, hooks } = world.serverOf(pod);
    return world.draw.probe === 'deep' && isFrozen === true && !hadPlayers && ![...hooks.values()].includes('done');
  }

  #asksForPerson({ metadata }: Pod): boolean {
    const { message = '' } = readAttention(this.#cluster.guard?.status?.conditions) ?? {};
    return message.includes(`--pod ${metadata.name} `);
  }

  #hasReason(pod: Pod, by: Removal['by']): boolean {
    return this.isRequested(pod) || (by === 'owner' ? this.#cluster.native.isAtRisk(pod) : this.#cluster.isCordoned);
  }

  isRequested({ metadata }: Pod): boolean {
    return this.#cluster.requested.has(metadata.uid) || this.#cluster.native.isPruned;
  }
}
