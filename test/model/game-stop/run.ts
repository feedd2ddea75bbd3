/** One seed: people edit, scale, drain and claim while faults come and go. Then all is quiet, and the rollout must end by itself. */

import { isDeepStrictEqual } from 'node:util';
import { isRemovalRun } from '../../../core/admission/removal-run.ts';
import { isClaimed, isClaimedForMatch, isClaimedForPlayers, isShared } from '../../../core/claims/claim.ts';
import { listHolderIds, takesJoins } from '../../../core/claims/joins.ts';
import { buildChangePatch, countRoom, listClaimIds } from '../../../core/claims/matches.ts';
import { findMetricResult } from '../../../core/hooks/find-result.ts';
import { isWaitRun } from '../../../core/hooks/names.ts';
import { findExitedContainers } from '../../../core/pods/game-containers.ts';
import { COPIES_CONDITION } from '../../../core/pods/in-place/delivery.ts';
import { imagePatchOf, isPatchPending } from '../../../core/pods/in-place/state.ts';
import { getMarkedHookRunNames, getMoveMark } from '../../../core/pods/marks.ts';
import { isUnanswered, playerStateOf } from '../../../core/pods/player-state.ts';
import { conditionOf, isTerminating, revisionOf } from '../../../core/pods/predicates.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import { hasFailed } from '../../../core/workload/plan/hooks/unused-runs.ts';
import type { HookCommandTimes } from '../../../core/workload/plan/types.ts';
import { RESTART_REQUESTED_ANNOTATION, SHARED_CLAIM_PREFIX } from '../../../crds/api.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Request } from '../../support/fixtures/fake-client.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import { Random } from '../random.ts';
import { isUp } from './containers.ts';
import { findStrayContent, hasOwnContent } from './copies.ts';
import { type Draw, drawFor, type Scope } from './draw.ts';
import { excuses } from './excuses.ts';
import { Holdfast } from './holdfast.ts';
import { hookKeyOf } from './hooks.ts';
import { Judge } from './judge.ts';
import { hasOneServer } from './manifests.ts';
import { checkRefusal } from './promises.ts';
import { forgetFinishedRestarts } from './readiness.ts';
import { RecordKeeper } from './records/keeper.ts';
import { watchWorkload } from './records/witnesses.ts';
import { allocate, hasSdk, retire } from './sdk.ts';
import { VolumeEvents } from './volume-events.ts';
import { World } from './world.ts';

const BUSY_STEPS = 70;
const MAX_QUIET_STEPS = 200;

export class Run {
  readonly world: World;
  onStep = async (): Promise<unknown> => undefined;
  readonly #holdfast: Holdfast;
  readonly #judge: Judge;
  readonly #events?: VolumeEvents;
  /** The UIDs of the pods that a drain keeps evicting. */
  readonly #draining = new Set<string | undefined>();

  readonly #requested = new Set<string | undefined>();

  constructor(seed: number, scope: Scope, { hasOtherTeam = false, hasRecords = false } = {}) {
    const random = new Random(seed);
    this.world = new World(drawFor(seed, random, scope), random, seed);
    this.#holdfast = new Holdfast(this.world);
    this.#judge = new Judge(this.world, this.#holdfast);
    if (hasOtherTeam) this.#holdfast.surroundings.addOtherTeam();
    if (hasRecords) this.world.records = new RecordKeeper(this.world, watchWorkload(this.world, this.#holdfast));
    if (this.world.draw.volume) this.#events = new VolumeEvents(this.world, this.#holdfast);
    this.#holdfast.removals.onAdmitted = (name) => {
      const pod = this.world.api.objects.get(name) as Pod;
      // With less than certainty, or no deletion that is admitted again would ever pass.
      if (pod === undefined || (this.world.draw.removal !== 'drain' && !this.world.sdkRandom.chance(0.3))) return;
      if (countRoom(pod) > 0) this.#claim(pod);
      else this.#join(pod, 1);
    };
  }

  get violations(): string[] {
    return this.#judge.violations;
  }

  get requests(): Request[] {
    return this.#holdfast.connection.requests;
  }

  /** Returns the draw with only the faults that had an effect, or undefined if no running game was ever stopped. */
  async play(): Promise<Draw | undefined> {
    const { world } = this;
    await this.#settle();
    world.isOpen = true;
    // A new pod of a busy fleet may be starting for two minutes.
    const busySteps = BUSY_STEPS * (world.draw.kind === 'fleet' && world.draw.faults.includes('versionMute') ? 2 : 1);
    for (let step = 0; step < busySteps; step += 1) {
      this.#disturb(step === 3);
      this.#events?.disturb();
      await this.#step();
    }
    world.isOpen = false;
    // With a deadline, the players need not leave.
    if (!world.draw.maxWait || world.draw.players === 'none')
      for (const pod of world.api.pods) world.serverOf(pod).players = [];
    world.faults.clear();
    world.isAdmissionDown = false;
    // The update must get past a game that never starts again. Beside a sidecar, Holdfast cannot always tell which is the game.
    world.isBadVersion = (pod) => world.draw.sidecar === 'none' && !this.#runsWantedSpec(pod);
    await this.#settle();
    const faults = world.draw.faults.filter((fault) => world.struck.has(fault));
    return this.#judge.stops === 0 ? undefined : { ...world.draw, faults };
  }

  async #settle(): Promise<void> {
    const { api } = this.world;
    for (let step = 0; step < MAX_QUIET_STEPS; step += 1) {
      for (const pod of api.pods) this.#isPruned ? this.#helpWithPrune(pod) : this.#helpWith(pod);
      this.#emptyOneIfFull();
      this.#events?.help();
      await this.#step();
      const mustGo = (pod: Pod) => this.#draining.has(pod.metadata.uid) || this.world.serverOf(pod).hasShutDown;
      const isOver = this.#isPruned ? api.pods.length === 0 : this.#holdfast.plan?.reached && !api.pods.some(mustGo);
      if (isOver) return;
    }
    this.world.log(`the pods are ${JSON.stringify(api.allPods)}`);
    this.world.log(`the trouble is ${JSON.stringify(this.#holdfast.plan?.trouble)}`);
    this.violations.push(
      `the rollout, a drain or a Shutdown does not end: ${JSON.stringify(this.#holdfast.plan?.blockers)}`,
    );
  }

  /** Some faults last. The progress deadline aborts for them, and a person deletes a pod only once the status asks for attention. */
  #helpWith(pod: Pod): void {
    const { world } = this;
    const holdfast = this.#holdfast;
    const { isFrozen, isRefusing, hasShutDown } = world.serverOf(pod);
    const hasExited = findExitedContainers(pod).length > 0;
    const isMute = (isFrozen || isRefusing || (hasExited && isUnanswered(playerStateOf(pod)))) && !hasShutDown;
    const isWanted = revisionOf(pod) === holdfast.wanted;
    const { trouble, blockers = [] } = holdfast.plan ?? {};
    const isOverdue = blockers.some((each) => each.pod === pod.metadata.name && each.runsClock);
    if ((hasExited ? isOverdue && isClaimed(pod) : isMute) && isWanted && holdfast.wanted !== world.stable) {
      holdfast.isAborted = true;
      return;
    }
    if (trouble === undefined) return;
    // Under OrderedReady, the game waits for a sidecar whose probe needs the game.
    const isBehindSidecar =
      world.draw.policy === 'OrderedReady' && world.draw.probe === 'deep' && world.draw.sidecar === 'first' && isFrozen;
    const awaitsRestart =
      (imagePatchOf(pod)?.pending !== undefined && !isBehindSidecar) ||
      pod.spec.containers.some(({ name }) => !isUp(pod, name));
    const isDeleted = excuses.apply({
      personDeletesExitedPod: hasExited && world.draw.kind !== 'fleet',
      personDeletesSilentPod:
        isMute &&
        ((isWanted && hasExited) ||
          (!awaitsRestart && (isWanted || this.#runsWantedSpec(pod))) ||
          !this.#goesByItself(pod)),
    });
    if (isDeleted) world.api.objects.delete(pod.metadata.name);
  }

  /** A deleted workload has no rollout to abort. */
  #helpWithPrune(pod: Pod): void {
    const { isFrozen, isRefusing } = this.world.serverOf(pod);
    const isMute = isFrozen || isRefusing || findExitedContainers(pod).length > 0;
    const isDue = isUnanswered(playerStateOf(pod)) && this.world.sdkRandom.chance(0.05);
    if (excuses.apply({ personDeletesSilentPod: isMute && isDue })) this.world.api.objects.delete(pod.metadata.name);
  }

  /** No deadline cuts players off for an update that would not stop their game, so a full fleet waits for some to leave. */
  #emptyOneIfFull(): void {
    const { api, draw } = this.world;
    const { plan, revisions, wanted } = this.#holdfast;
    if (!plan?.blockers.some(({ reason }) => reason === 'FleetFull') || !api.pods.every(isClaimedForPlayers)) return;
    const describeGame = (revision: string) => {
      const { template } = revisions.find(({ name }) => name === revision)!;
      if (draw.strategy === 'RollingUpdate' && draw.config !== 'reload') return template;
      const isNeeded = ({ name }: { name: string }) =>
        name === 'game' || draw.players !== 'named' || draw.strategy === 'RollingUpdate';
      return [template.spec.containers.filter(isNeeded), draw.config === 'restart' && template.metadata];
    };
    const stopsNoGame = api.pods.every((pod) => isDeepStrictEqual(describeGame(revisionOf(pod)), describeGame(wanted)));
    const server = api.pods[0] && this.world.serverOf(api.pods[0]);
    if (server?.players.length && excuses.apply({ fullFleetKeepsGames: stopsNoGame })) server.players = [];
  }

  /** Then only its labels will change, so nothing restarts its game. */
  #runsWantedSpec(pod: Pod): boolean {
    const { revisions, wanted } = this.#holdfast;
    const [own, next] = [revisionOf(pod), wanted].map((name) => revisions.find((each) => each.name === name)?.template);
    return isDeepStrictEqual(own, next);
  }

  #goesByItself(pod: Pod): boolean {
    const { draw } = this.world;
    const { isFrozen, hadMatch, hadPlayers, hooks, hasHookActed } = this.world.serverOf(pod);
    const mayBeDrained = hasHookActed || [...hooks.values()].some((state) => state !== 'started');
    return (draw.probe === 'deep' && isFrozen === true && !hadMatch && !hadPlayers && !mayBeDrained) || draw.maxWait;
  }

  async #step(): Promise<void> {
    const { api, random } = this.world;
    this.world.tick();
    await this.#holdfast.step();
    await this.onStep();
    for (const pod of api.pods) {
      forgetFinishedRestarts(this.world, pod);
      this.#judge.report(findStrayContent(this.world, pod), pod);
      this.#forgetFinishedStop(pod);
      if (!this.#isPruned) this.#sendCommands(pod);
      this.#makeMatch(pod);
      if (this.world.isOpen) this.#join(api.objects.get(pod.metadata.name) as Pod);
      if (this.#draining.has(pod.metadata.uid) && random.chance(0.5)) await this.#remove(pod);
    }
    if (this.world.isOpen && hasSdk(this.world)) for (const pod of api.pods) this.#callSdk(pod);
  }

  get #isPruned(): boolean {
    return isTerminating(this.#holdfast.workload);
  }

  /** Only a drain and people repeat a request. The garbage collector does so too rarely to count on it. */
  async #remove(pod: Pod): Promise<void> {
    const { api, draw, sdkRandom, isOpen } = this.world;
    const { uid } = pod.metadata;
    const holdfast = this.#holdfast;
    const isFirst = !this.#requested.has(uid);
    this.#requested.add(uid);
    const restart = () =>
      api.update(api.objects.get(pod.metadata.name)!, {
        metadata: { annotations: { [RESTART_REQUESTED_ANNOTATION]: uid } },
      });
    if (draw.removal === 'drain') this.#judge.report(checkRefusal(this.world, await holdfast.evict(pod)), pod);
    else if (draw.removal === 'restart') isFirst && restart();
    else if (draw.removal === 'taint') {
      if (!isFirst) return;
      const condition = { ...conditionAt('DisruptionTarget', 'True', api.nowMs), reason: 'DeletionByTaintManager' };
      await holdfast.evict(
        api.update(withCondition(api.objects.get(pod.metadata.name) as Pod, condition)),
        'node-controller',
      );
    } else if (draw.removal === 'prune') isFirst && (await holdfast.evict(pod, 'generic-garbage-collector'));
    else {
      const countRuns = () => api.list<HookRun>('HookRun').filter(isRemovalRun).length;
      const [runs, isStored] = [countRuns(), RESTART_REQUESTED_ANNOTATION in (pod.metadata.annotations ?? {})];
      const response = await holdfast.evict(pod, draw.removal === 'deletion' ? 'person' : undefined);
      if (response.allowed || isStored || response.isError || this.world.isAdmissionDown) return;
      if (countRuns() > runs) this.#judge.report('a request that anybody could have sent started a hook', pod);
      if (!response.message.includes('--force')) this.#judge.report('a refusal names no way to force it', pod);
      if (response.message.includes('holdfast restart --pod') && sdkRandom.chance(isOpen ? 0.2 : 1)) restart();
    }
  }

  #disturb(mustEdit: boolean): void {
    const { api, random, draw, faults } = this.world;
    const holdfast = this.#holdfast;
    for (const fault of draw.faults.filter(() => random.chance(0.05))) {
      if (!faults.delete(fault)) faults.add(fault);
      this.world.log(`the faults are ${[...faults].join()}`);
    }
    if (draw.readers === 'late' && random.chance(0.1)) this.world.hasReader = !this.world.hasReader;
    if (mustEdit || random.chance(0.05))
      Object.assign(holdfast, { target: random.pick(holdfast.revisions)!.name, isAborted: false });
    else if (holdfast.target !== this.world.stable && random.chance(0.02)) holdfast.isAborted = true;
    if (this.#abortsHalfway()) holdfast.isAborted = true;
    const fewest = draw.volume === 'shared' ? 2 : 1;
    if (random.chance(0.03) && !hasOneServer(draw))
      holdfast.workload = api.update(holdfast.workload, { spec: { replicas: Math.max(fewest, 1 + random.below(4)) } });
    if (draw.maxDrainSeconds && random.chance(0.02)) Object.assign(this.world, { cordonedAtMs: api.nowMs, drain: {} });
    const pod = random.chance(0.03) ? random.pick(api.pods) : undefined;
    const { sdkRandom, forceRandom } = this.world;
    if (draw.admissionOutage && sdkRandom.chance(0.1)) this.world.isAdmissionDown = !this.world.isAdmissionDown;
    if (draw.removal !== 'prune') this.#draining.add(pod?.metadata.uid);
    else if (pod !== undefined && !this.#isPruned) {
      const metadata = { deletionTimestamp: iso(api.nowMs), finalizers: ['holdfast'] };
      holdfast.workload = api.update(holdfast.workload, { metadata });
      for (const each of api.pods) this.#draining.add(each.metadata.uid);
    }
    if (pod && random.chance(0.1)) this.world.annotate(pod, forceRandom.chance(0.3) ? 'skipHook' : 'force');
    // People also lose their patience in the middle of a wait or a hook.
    for (const each of api.pods)
      if (this.#draining.has(each.metadata.uid) && forceRandom.chance(0.02)) this.world.annotate(each, 'force');
  }

  #abortsHalfway(): boolean {
    const { api, sdkRandom, seen, stable } = this.world;
    const pod = api.pods.find((each) => conditionOf(each, COPIES_CONDITION));
    if (pod === undefined || this.#holdfast.wanted === stable) return false;
    const aborts = sdkRandom.chance(0.5);
    seen.add(`${aborts ? 'abort' : 'crash'} after ${hasOwnContent(this.world, pod) ? 'the record' : 'a copy'}`);
    return aborts;
  }

  /** People skip failed hooks without a thought for the players. They abort a wait only to cut the players off. */
  #sendCommands(pod: Pod): void {
    const { api, random, isOpen } = this.world;
    const { pods } = this.#holdfast.commands;
    const server = this.world.serverOf(pod);
    const send = (command: keyof HookCommandTimes) => {
      pods[pod.metadata.name] = { ...pods[pod.metadata.name], [command]: api.nowMs };
      this.world.log(`${command} ${pod.metadata.name}`);
    };
    const runs = getMarkedHookRunNames(pod).flatMap((name) => (api.objects.get(name) as HookRun | undefined) ?? []);
    const hasCountIn = ({ spec, status = {} }: HookRun, phase: string) =>
      spec.metrics.some(({ name, provider }) => provider.players && findMetricResult(status, name)?.phase === phase);
    if (isOpen && runs.some((run) => hasCountIn(run, 'Running')) && random.chance(0.02)) send('abortedAtMs');
    const failed = runs.filter(hasFailed);
    const isUnanswered = failed.every(({ status }) => status?.phase === 'Error');
    const needsNobody = !isOpen && isUnanswered && (server.hasShutDown || (server.isFrozen && this.#goesByItself(pod)));
    if (failed.length === 0 || needsNobody || !random.chance(0.3)) return;
    if (random.chance(0.3)) send('retriedAtMs');
    else {
      send('skippedAtMs');
      // The skip of a wait is no skip of the save.
      const isWait = (run: HookRun) =>
        isWaitRun(run) || (this.world.draw.players !== 'none' && hasCountIn(run, 'Terminated'));
      for (const run of failed.filter((each) => !isWait(each))) server.hooks.set(hookKeyOf(run), 'skipped');
      if (failed.some(({ spec }) => spec.terminate)) server.isWaived = true;
    }
  }

  #makeMatch(pod: Pod): void {
    const { random, isOpen } = this.world;
    if (isOpen && countRoom(pod) > 0 && random.chance(isClaimed(pod) ? 0.15 : 0.05)) this.#claim(pod);
    else if (isClaimedForMatch(pod) && random.chance(isOpen ? 0.04 * listClaimIds(pod).length : 1)) this.#release(pod);
  }

  #claim(pod: Pod, kind = 'match'): void {
    const { api } = this.world;
    const id = `${kind}-${this.#judge.claimCount}`;
    api.update(pod, buildChangePatch(pod, { claims: [{ id }], unclaims: [] }, api.nowMs));
    this.#recordMatch(pod, id);
  }

  /** Only a hook that starts afterwards can tell whether the new player has left. */
  #join(pod: Pod, chance?: number): void {
    const { api, draw, sdkRandom, seen } = this.world;
    if (!draw.joins || !takesJoins(pod)) return;
    const runs = api
      .list<HookRun>('HookRun')
      .filter(({ metadata }) => metadata.labels?.[POD_UID_LABEL] === pod.metadata.uid);
    if (!sdkRandom.chance(chance ?? (runs.length > 0 ? 0.3 : 0.02))) return;
    const server = this.world.serverOf(pod);
    for (const { metadata } of runs) server.outdatedRuns.add(metadata.uid);
    server.hooks.clear();
    for (const run of runs) {
      const [owner, hasPassed] = [isRemovalRun(run) ? 'drain' : 'planner', run.status?.phase === 'Successful'];
      seen.add(`a join meets the ${owner}'s ${hasPassed ? 'result' : 'run'}`);
    }
    this.#claim(pod, 'join');
  }

  #callSdk(pod: Pod): void {
    const { sdkRandom } = this.world;
    if (sdkRandom.chance(0.02)) retire(this.world, pod);
    else if (sdkRandom.chance(getMoveMark(pod) ? 0.1 : 0.02)) this.#allocate(pod);
  }

  #allocate(pod: Pod): void {
    const claimed = allocate(this.world, pod);
    if (claimed === undefined) return;
    this.world.seen.add(`Allocate on ${getMoveMark(pod) ? 'a marked' : 'an unmarked'} pod`);
    this.#recordMatch(pod, listClaimIds(claimed)[0]!);
  }

  #recordMatch(pod: Pod, id: string): void {
    const server = this.world.serverOf(pod);
    this.#judge.noteClaim(pod, id);
    server.matches.set(id, this.world.api.nowMs);
    server.hadMatch = true;
    this.world.log(`${id} claims ${pod.metadata.name}`);
  }

  /** A claimant of a shared pod may remove only its own label, and leave the rest to the leader. */
  #release(pod: Pod): void {
    const { api, random } = this.world;
    const id = random.pick(isShared(pod) ? listClaimIds(pod) : listHolderIds(pod));
    if (id === undefined) return;
    if (isShared(pod) && random.chance(0.3))
      api.update(pod, { metadata: { labels: { [SHARED_CLAIM_PREFIX + id]: null } } });
    else api.update(pod, buildChangePatch(pod, { claims: [], unclaims: [id] }, api.nowMs));
    this.world.serverOf(pod).matches.delete(id);
    this.world.log(`${id} releases ${pod.metadata.name}`);
  }

  /** A waiver and a hook's result hold for one stop. */
  #forgetFinishedStop(pod: Pod): void {
    const { nowMs } = this.world.api;
    const server = this.world.serverOf(pod);
    const isClosed = conditionOf(pod, 'InPlaceUpdateReady')?.status === 'False';
    if (getMoveMark(pod) || isPatchPending(pod, nowMs) || this.#draining.has(pod.metadata.uid) || isClosed)
      server.wantedSinceMs ??= nowMs;
    else
      Object.assign(server, {
        isWaived: false,
        hooks: new Map(),
        hasHookActed: false,
        attempts: new Map(),
        wantedSinceMs: undefined,
      });
  }
}
