/** The game world with a native workload, guards and a drain. Scripts and seeds act through this, and each step checks all promises. */

import { vi } from 'vitest';
import { isRemovalRun } from '../../../../core/admission/removal-run.ts';
import { guardNameOf } from '../../../../core/guards/select.ts';
import { planBudget } from '../../../../core/protection/budget.ts';
import { CORDON_TAINT, POD_UID_LABEL } from '../../../../core/well-known-keys.ts';
import { RESTART_REQUESTED_ANNOTATION } from '../../../../crds/api.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { Node, Pod } from '../../../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../../../crds/player-guard.ts';
import { playerGuards, pods as podType } from '../../../../kubernetes/resource-types.ts';
import { type AdmissionResponse, ALLOWED } from '../../../../workers/admission/plugin.ts';
import { iso } from '../../../support/fixtures/pods.ts';
import { conditionAt, withCondition } from '../../api-server.ts';
import type { Random } from '../../random.ts';
import { HOOK_TEMPLATES, MAX_WAIT_SECONDS, QUERY_PORT } from '../manifests.ts';
import { UNANSWERED } from '../webhooks.ts';
import { World } from '../world.ts';
import { isRefusedByBudget } from './api-server.ts';
import { type GuardDraw, type GuardFault, isGameFault, toGameDraw } from './draw.ts';
import { Holdfast } from './holdfast.ts';
import { NativeControllers } from './native.ts';
import { Promises, type Removal } from './promises.ts';
import { Pulls } from './pulls.ts';
import { ROUTER, ROUTER_USER, Router } from './router.ts';
import { NEIGHBORS } from './webhooks.ts';

const STEP_MS = 1_000;
/** As `kubectl drain` does. */
const EVICTION_INTERVAL_MS = 5_000;
/** As kured with `--drain-timeout`. One attempt is shorter than the deadline, and the pause lets the leader end the wait. */
const DRAIN_ATTEMPTS = { timeoutSeconds: 25, periodSeconds: 35 };
/** The first time has passed before a wait begins. The hook never ends. */
const COUNTDOWN = { secondsBefore: [60, 20, 10], hook: { templateName: 'reopen' } };

type GuardSettings = Pick<GuardDraw, 'queryWhen' | 'maxWait' | 'preDelete'> & { selects: boolean };

export class Cluster {
  readonly draw: GuardDraw;
  readonly world: World;
  readonly native: NativeControllers;
  readonly holdfast: Holdfast;
  readonly promises: Promises;
  readonly pulls: Pulls = new Pulls(this);
  readonly router?: Router;
  readonly faults = new Set<GuardFault>();
  /** By name, oldest first. */
  readonly guards = new Map<string, GuardSettings>();
  isCordoned = false;
  /** The UIDs of the pods that the drain keeps evicting. Their replacements start in spite of the cordon, as on another node. */
  readonly evicting = new Set<string | undefined>();
  /** Those of them for which the cluster has stored the request. */
  readonly requested = new Set<string | undefined>();
  /** The pod that a request of somebody else is deleting. */
  removing?: string;
  /** No webhook has seen that request. */
  isUnreviewed = false;
  /** The request that the admission server has, and may carry out by itself with a longer grace period. */
  reviewing?: { name: string; by: Removal['by'] };
  #steps = 0;
  /** The step at which the repeated drains began. */
  #firstAttempt?: number;
  #budget = planBudget([]);

  constructor(draw: GuardDraw, random: Random) {
    this.draw = draw;
    this.world = new World(toGameDraw(draw), random);
    this.native = new NativeControllers(this.world, draw);
    this.holdfast = new Holdfast(this.world);
    this.promises = new Promises(this);
    this.world.isPulling = ({ metadata }) =>
      this.world.api.nowMs < Date.parse(metadata.creationTimestamp!) + draw.pullSeconds * 1000;
    this.world.api.update({ kind: 'Namespace', metadata: { name: 'default' } });
    this.#writeTemplates();
    this.cordon(false);
    if (draw.hasRouter) this.router = new Router(this.world.api);
  }

  get pods(): Pod[] {
    return this.world.api.pods;
  }

  /** The name of the one that should apply. */
  get guardName(): string | undefined {
    return [...this.guards].find(([, { selects }]) => selects)?.[0];
  }

  get guard(): PlayerGuard | undefined {
    return this.world.api.objects.get(this.guardName ?? '') as PlayerGuard | undefined;
  }

  get isPolled(): boolean {
    return this.guard?.spec.players?.queryWhen === 'Always';
  }

  get isAdmissionDown(): boolean {
    return this.faults.has('admissionOutage') || this.faults.has('totalOutage');
  }

  runsOf({ metadata }: Pod): HookRun[] {
    return this.world.api
      .list<HookRun>('HookRun')
      .filter((run) => run.metadata.labels?.[POD_UID_LABEL] === metadata.uid && isRemovalRun(run));
  }

  /** Undefined deletes the guard. */
  setGuard(name: string, edit: Partial<GuardSettings> | undefined): void {
    const { queryWhen, maxWait, preDelete } = this.draw;
    this.world.log(`the guard ${name} is ${JSON.stringify(edit) ?? 'deleted'}`);
    this.promises.noteGuardEdit();
    const before = this.guardName;
    if (edit === undefined) {
      this.guards.delete(name);
      this.world.api.objects.delete(name);
    } else {
      this.guards.set(name, { queryWhen, maxWait, preDelete, selects: true, ...this.guards.get(name), ...edit });
      this.#writeGuard(name);
    }
    if (this.guardName !== before) this.promises.worlds.noteOtherGuard();
    // The promises of the game model read these.
    const settings = this.guards.get(this.guardName ?? '');
    if (settings) Object.assign(this.world.draw, { maxWait: settings.maxWait, preDelete: settings.preDelete });
  }

  setFault(fault: GuardFault, isOn: boolean): void {
    if (isOn) this.faults.add(fault);
    else if (!this.faults.delete(fault)) return;
    const { faults } = this.world;
    faults.clear();
    for (const each of this.faults) if (isGameFault(each)) faults.add(each);
    if (this.faults.has('totalOutage')) faults.add('controllerOutage');
    this.world.log(`the faults are ${[...this.faults].join()}`);
    if (fault === 'hookMissing') this.#writeTemplates();
    if (fault !== 'wrongPort') return;
    // A port that no container declares does not tell which one is the game.
    Object.assign(this.world.draw, { ports: isOn ? 'internal' : 'game' });
    for (const name of this.guards.keys()) this.setGuard(name, {});
  }

  apply(edit: Partial<Pick<NativeControllers, 'version' | 'replicas'>>): void {
    this.world.log(`the workload gets ${JSON.stringify(edit)}`);
    if (edit.version !== undefined && edit.version !== this.native.version)
      this.promises.worlds.noteVersion(edit.version);
    Object.assign(this.native, edit);
  }

  cordon(isCordoned: boolean): void {
    const { api } = this.world;
    this.isCordoned = isCordoned;
    for (const uid of this.evicting) if (!this.requested.has(uid)) this.evicting.delete(uid);
    if (this.router) this.router.isEvicted = false;
    this.world.drain = {};
    this.world.log(isCordoned ? 'cordon' : 'uncordon');
    const taints = isCordoned ? [{ key: CORDON_TAINT, effect: 'NoSchedule', timeAdded: iso(api.nowMs) }] : [];
    if (this.draw.removal === 'taint') taints.push({ key: 'a', effect: 'NoExecute', timeAdded: '' });
    this.world.cordonedAtMs = api.nowMs;
    api.update({
      kind: 'Node',
      metadata: { name: 'node-1', uid: 'node-1' },
      spec: { unschedulable: isCordoned, taints },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    } as Node);
  }

  drain(): void {
    if (!this.isCordoned) this.cordon(true);
    this.world.log('drain');
    if (this.router) this.router.isEvicted = true;
    for (const { metadata, spec } of this.pods) if (spec.nodeName) this.evicting.add(metadata.uid);
  }

  get repeatsDrains(): boolean {
    return this.#firstAttempt !== undefined;
  }

  repeatDrains(isOn: boolean): void {
    this.#firstAttempt = isOn ? this.#steps : undefined;
  }

  /** In the way that the draw says. */
  removeAll(): void {
    if (this.draw.removal === 'drain') {
      this.drain();
      return;
    }
    this.world.log(`all pods are wanted gone, by ${this.draw.removal}`);
    for (const { metadata, spec } of this.pods)
      if (spec.nodeName || this.draw.removal === 'prune') this.evicting.add(metadata.uid);
    if (this.draw.removal !== 'prune' || this.native.isPruned) return;
    this.native.prune();
    for (const pod of this.pods) this.promises.noteRequest(pod, 'owner');
  }

  /** Anybody who reaches the admission server can send this, and the API server does not act on the answer. */
  async forgeReview(pod: Pod, by: Removal['by']): Promise<void> {
    if (this.isAdmissionDown) return;
    const before = this.runsOf(pod);
    this.promises.noteRequest(pod, by);
    this.reviewing = { name: pod.metadata.name, by };
    const response = await this.holdfast.review(pod, by === 'owner' ? this.native.user : undefined);
    this.reviewing = undefined;
    this.world.log(`a forged review of ${pod.metadata.name} by the ${by}: ${JSON.stringify(response)}`);
    const isNew = ({ metadata }: HookRun): boolean => !before.some((run) => run.metadata.uid === metadata.uid);
    if (this.runsOf(pod).some(isNew)) this.promises.checkForgedRun(pod, by);
  }

  async step(): Promise<void> {
    const { world } = this;
    const second = (this.#steps - (this.#firstAttempt ?? Number.NaN)) % DRAIN_ATTEMPTS.periodSeconds;
    if (second === 0) this.drain();
    else if (second === DRAIN_ATTEMPTS.timeoutSeconds) this.cordon(false);
    this.#steps += 1;
    world.api.nowMs += STEP_MS;
    // The world's chances are those of two seconds.
    if (this.#steps % 2 === 0) world.tick(0);
    this.pulls.step();
    await this.holdfast.step();
    await vi.advanceTimersByTimeAsync(STEP_MS);
    if (!world.faults.has('controllerOutage')) this.#budget = planBudget(this.pods);
    await this.native.step(async (pod) => (await this.#remove(pod, 'owner', this.native.user)).allowed);
    if ((this.#steps * STEP_MS) % EVICTION_INTERVAL_MS === 0)
      for (const pod of this.pods) if (this.evicting.has(pod.metadata.uid)) await this.#request(pod);
    if (this.router?.takeTurn()) await this.#removeRouter(this.router, ROUTER_USER);
    if (this.router?.isEvicted && (this.#steps * STEP_MS) % EVICTION_INTERVAL_MS === 0)
      await this.#removeRouter(this.router);
    if ((this.#steps * STEP_MS) % EVICTION_INTERVAL_MS === 0) await this.#removeNeighbors();
    this.promises.checkStep();
  }

  /** What the API server does with a request. With a user, it is a deletion. */
  async #admit(pod: Pod, user?: string): Promise<Pick<Removal, 'response' | 'isReviewed'>> {
    const webhook = this.holdfast.webhooks.select(pod, user !== undefined);
    if (webhook && !this.isAdmissionDown) return { response: await this.holdfast.review(pod, user), isReviewed: true };
    return { response: webhook === 'Fail' ? UNANSWERED : ALLOWED, isReviewed: false };
  }

  /** Their pods are replaced at once, so the world need not have them. */
  async #removeNeighbors(): Promise<void> {
    for (const pod of this.isAdmissionDown ? NEIGHBORS : [])
      for (const user of [undefined, 'person'])
        this.promises.checkNeighbor(pod, (await this.#admit(pod, user)).response);
  }

  async #removeRouter(router: Router, user?: string): Promise<void> {
    const { world, pods } = this;
    const runs = new Set(world.api.list<HookRun>('HookRun').map(({ metadata }) => metadata.uid));
    this.promises.router.noteRequest(user ? 'owner' : 'drain');
    for (const pod of pods) world.serverOf(pod).lastCheck = undefined;
    const { response, isReviewed } = await this.#admit(router.pod, user);
    world.log(`the ${user ?? 'drain'} removes the router: ${JSON.stringify(response)}`);
    const started = world.api
      .list<HookRun>('HookRun')
      .filter((run) => isRemovalRun(run) && !runs.has(run.metadata.uid));
    this.promises.router.checkRemoval({ pod: router.pod, by: 'drain', response, isReviewed }, started);
    if (!response.allowed) return;
    for (const pod of pods) world.serverOf(pod).players = [];
    [this.removing, this.isUnreviewed] = [router.pod.metadata.name, !isReviewed];
    router.replacePod();
    this.removing = undefined;
  }

  /** Taint eviction asks once, and the garbage collector so rarely that only the pods without a guard may depend on it. */
  async #request(pod: Pod): Promise<void> {
    const { api } = this.world;
    const { removal } = this.draw;
    const { uid, annotations = {} } = pod.metadata;
    const isFirst = !this.requested.has(uid);
    if (removal === 'drain') await this.#remove(pod, 'drain');
    else if (removal === 'prune') {
      if (isFirst || guardNameOf(pod) === undefined)
        await this.#remove(isFirst ? this.#store(pod) : pod, 'drain', 'collector');
    } else if (removal === 'taint') {
      const condition = { ...conditionAt('DisruptionTarget', 'True', api.nowMs), reason: 'DeletionByTaintManager' };
      if (isFirst) await this.#remove(this.#store(withCondition(pod, condition)), 'drain', 'node-controller');
    } else if (RESTART_REQUESTED_ANNOTATION in annotations) return;
    else if (removal === 'restart' && guardNameOf(pod) !== undefined) this.restart(pod);
    else {
      const response = await this.#remove(pod, 'drain', removal === 'eviction' ? undefined : 'person');
      if (!response.allowed && response.message.includes('holdfast restart --pod') && guardNameOf(pod))
        this.restart(pod);
    }
  }

  /** `holdfast restart --pod`. */
  restart({ metadata: { name, uid } }: Pod): void {
    const annotations = { [RESTART_REQUESTED_ANNOTATION]: uid };
    this.#store(this.world.api.objects.get(name) as Pod, { metadata: { annotations } });
  }

  #store(pod: Pod, patch?: object): Pod {
    this.requested.add(pod.metadata.uid);
    this.promises.noteRequest(pod, 'drain', false);
    return this.world.api.update(pod, patch);
  }

  /** With a user, it is a deletion. */
  async #remove({ metadata }: Pod, by: Removal['by'], user?: string): Promise<AdmissionResponse> {
    const { world } = this;
    const read = (): Pod => world.api.objects.get(metadata.name) as Pod;
    const pod = read();
    this.promises.noteRequest(pod, by);
    world.serverOf(pod).lastCheck = undefined;
    this.reviewing = { name: metadata.name, by };
    let { response, isReviewed } = await this.#admit(pod, user);
    this.reviewing = undefined;
    // Holdfast was first.
    if (read()?.metadata.uid !== metadata.uid) return ALLOWED;
    if (read().metadata.deletionTimestamp) {
      // A deletion names the pod's own period.
      if (response.allowed && user) world.api.server.delete(podType, metadata);
      return response;
    }
    const isHeld = response.allowed && !user && isRefusedByBudget(read(), this.pods, this.#budget);
    if (isHeld) response = { allowed: false, message: 'the budget allows no disruption' };
    world.log(`the ${user ?? by} removes ${metadata.name}: ${JSON.stringify(response)}`);
    this.promises.checkRemoval({ pod, by, response, isReviewed });
    [this.removing, this.isUnreviewed] = [metadata.name, !isReviewed];
    if (response.allowed) world.api.server.delete(podType, metadata);
    this.removing = undefined;
    return response;
  }

  #writeGuard(name: string): void {
    const { api } = this.world;
    const { queryWhen, maxWait, preDelete, selects } = this.guards.get(name)!;
    const spec = {
      selector: { matchLabels: { app: selects ? 'lobby' : 'other' } },
      players: {
        protocol: 'Minecraft',
        port: QUERY_PORT + Number(this.faults.has('wrongPort')),
        path: '/players',
        queryWhen,
        ...(maxWait && { maxWaitSeconds: MAX_WAIT_SECONDS, countdown: COUNTDOWN }),
        ...(this.draw.players === 'named' && { containers: ['game'] }),
      },
      ...(preDelete !== 'none' && { preDeleteHook: { templateName: preDelete } }),
    };
    if (this.draw.players === 'none') Object.assign(spec, { players: undefined });
    if (this.router) Object.assign(spec, { dependencies: [{ selector: { matchLabels: { app: ROUTER } } }] });
    const stored = api.objects.get(name);
    if (stored) api.update({ ...stored, spec }, { metadata: { generation: stored.metadata.generation! + 1 } });
    else api.server.create(playerGuards, { metadata: { name, namespace: 'default' }, spec } as unknown as PlayerGuard);
  }

  #writeTemplates(): void {
    const { api } = this.world;
    for (const template of Object.values(HOOK_TEMPLATES))
      if (this.faults.has('hookMissing')) api.objects.delete(template.metadata.name);
      else api.update(template, { metadata: { namespace: 'default' } });
  }
}
