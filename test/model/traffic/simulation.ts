/** A seeded run of a Deployment with traffic weights: random events second by second, then calm until it is at rest. */
import { planDeployment } from '../../../core/deployment/planner.ts';
import { HASH_LABEL, isActive, sizeOf } from '../../../core/deployment/replica-sets.ts';
import { planScaleOut } from '../../../core/deployment/scale-out.ts';
import { planTrafficGuard } from '../../../core/deployment/traffic/guard.ts';
import type { DeploymentAction } from '../../../core/deployment/types.ts';
import { toStep } from '../../../core/rollout/steps-hash.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { DeploymentStep } from '../../../crds/canary-step.ts';
import { Random } from '../random.ts';
import { SimulatedAutoscaler } from './autoscaler.ts';
import { Caches, STORES } from './caches.ts';
import { Cluster, canaryPercentOf, imageOf, SERVICES } from './cluster.ts';
import { Controller } from './controller.ts';
import { pickEvent, setImage } from './events.ts';
import { Gateway } from './gateway.ts';
import { Invariants, type IsStale, Violation } from './invariants.ts';

const hook = { templateName: 'check' };
const STEP_LISTS: DeploymentStep[][] = [
  [
    { weight: 5, pause: { duration: 6 } },
    { weight: 50, hook },
  ],
  [
    { weight: 0, canaryReplicas: '100%', pause: {} },
    { weight: 100, pause: { duration: 4 } },
  ],
  [{ weight: 30, canaryReplicas: 1 }, { hook, onFailure: 'abort' }, { pause: { duration: 4 } }],
  [{ weight: 60, hook, pause: { duration: 3 } }, { weight: 10 }],
  [],
];

const EVENTFUL_SECONDS = 90;
const CALM_SECONDS = 400;
const MAX_ACTIONS = 200;

export class Simulation {
  readonly random: Random;
  readonly cluster: Cluster;
  readonly gateway: Gateway;
  readonly controller: Controller;
  readonly invariants: Invariants;
  readonly autoscaler: SimulatedAutoscaler | undefined;
  /** What has happened, for the report of a violation. */
  readonly log: string[] = [];
  /** The situations that the run has been in. */
  readonly seen = new Set<string>();
  /** The controller crashes after this many more writes. */
  writesLeft = Number.POSITIVE_INFINITY;
  isTemporalDown = false;
  /** The leader and the activity may run in different replicas. */
  readonly #caches: Record<'leader' | 'activity', Caches>;
  readonly #lagRate: number;
  #second = 0;
  #restartsAt = 0;
  /** What the last plan without an action saw, and when it asked to be made again. */
  #idle: { objects: string; recheckAtMs: number | undefined } | undefined;

  constructor(seed: number) {
    const random = new Random(seed);
    const steps = random.pick(STEP_LISTS)!;
    const mode = random.pick(['replace', 'opt-in'] as const)!;
    const kinds = (['HTTPRoute', 'GRPCRoute'] as const).slice(0, 1 + random.below(2));
    this.random = random;
    this.cluster = new Cluster(mode, 1 + random.below(5), steps, kinds, random.chance(0.75));
    this.autoscaler = random.chance(0.25) ? new SimulatedAutoscaler(this.cluster) : undefined;
    this.#caches = { leader: new Caches(this.cluster), activity: new Caches(this.cluster) };
    this.#lagRate = random.pick([0, 0.5])!;
    this.gateway = new Gateway(this.cluster);
    this.controller = new Controller(this.cluster);
    this.invariants = new Invariants(
      this.cluster,
      this.gateway,
      steps.map((step) => toStep(step, { traffic: true })),
      this.autoscaler,
    );
    if (random.chance(0.25)) this.cluster.deployment.metadata.labels = { [RELEASE_LABEL]: 'shards' };
    this.log.push(
      JSON.stringify({
        mode,
        steps,
        lagRate: this.#lagRate,
        isAutoscaled: this.autoscaler !== undefined,
        ...this.cluster.deployment.metadata.labels,
      }),
    );
  }

  /** Returns the first violation. */
  run(): string | undefined {
    const { random } = this;
    const eventRate = random.pick([0.04, 0.1, 0.3])!;
    try {
      for (let second = 0; second < 6; second += 1) this.#tick();
      setImage(this, 'web:2');
      while (this.#second < EVENTFUL_SECONDS) {
        if (random.chance(eventRate)) this.#disturb();
        if (random.chance(0.2)) this.#repair();
        this.#tick();
      }
      this.#converge();
      return undefined;
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }

  /** A replica that starts fills its caches first. */
  stop(seconds: number): void {
    this.#restartsAt = this.#second + seconds;
    this.#idle = undefined;
    for (const caches of Object.values(this.#caches)) caches.catchUp();
  }

  #disturb(): void {
    const [name, happen] = pickEvent(this.random);
    const phase = this.cluster.record?.last?.view.phase;
    happen(this);
    this.seen.add(phase === 'Completed' ? `${name} in the hand-over` : name);
    this.#note(name.toUpperCase());
  }

  /** Ends every fault, and gives the rollout what it waits for. */
  #repair(mayRetry = false): void {
    const { cluster, controller } = this;
    this.isTemporalDown = false;
    this.gateway.mood = 'accepts';
    cluster.broken.clear();
    cluster.refused.clear();
    for (const name of SERVICES)
      if (!cluster.services.some(({ metadata }) => metadata.name === name)) cluster.createService(name);
    const { rollout } = controller;
    if (rollout === undefined || !this.#isUp) return;
    const { hold, pause, aborted } = rollout.state;
    if (hold || (pause && pause.endsAtMs === undefined))
      rollout.send(!hold && pause?.reason === 'PausedByStepBasedHook' ? 'skip' : 'resume');
    if (aborted && mayRetry) rollout.send('retry');
    for (const verb of ['admit', 'confirm'] as const) rollout.sendFromRelease(verb);
  }

  /** An aborted rollout has to come to rest too, before it is retried. */
  #converge(): void {
    const { cluster } = this;
    const { spec } = cluster.deployment;
    this.writesLeft = Number.POSITIVE_INFINITY;
    Object.assign(spec, { paused: false, replicas: spec.replicas || 2 });
    cluster.deployment.metadata.generation! += 1;
    this.#note('CALM');
    while (this.#second < EVENTFUL_SECONDS + CALM_SECONDS) {
      this.#tick();
      const active = cluster.sets.filter(isActive);
      const isAtRest =
        active.map(sizeOf).join() === `${spec.replicas}` &&
        [...SERVICES.map((name) => cluster.selectorOf(name)), cluster.budgets[0]!.spec!.selector!.matchLabels].every(
          (selector) => Object.keys(selector ?? {}).join() === 'app',
        ) &&
        cluster.routes.every((route) => canaryPercentOf(route) === 0) &&
        ![...cluster.services, ...cluster.routes].some(({ hasOwnEntry }) => hasOwnEntry);
      if (isAtRest && cluster.record === undefined && imageOf(active[0]!) === imageOf(cluster.deployment)) return;
      this.#repair(isAtRest);
    }
    throw new Violation(`no convergence: ${JSON.stringify(cluster.record)}`);
  }

  get #isUp(): boolean {
    return this.#second >= this.#restartsAt;
  }

  #tick(): void {
    const { cluster, random } = this;
    this.#second += 1;
    cluster.nowMs += 1000;
    if (this.controller.rollout) this.controller.rollout.nowMs = cluster.nowMs;
    this.autoscaler?.run();
    cluster.runNativeController();
    cluster.runPods(random);
    this.gateway.run(random);
    if (!this.#isUp) return;
    // After an outage, a timer or a hook's result overtakes the planner.
    if (!this.isTemporalDown) this.#runWorkflow();
    this.#reconcile();
    for (const caches of Object.values(this.#caches)) {
      caches.advance();
      if (this.#isUp && random.chance(this.#lagRate)) caches.lag(random);
    }
  }

  #runWorkflow(): void {
    const { rollout } = this.controller;
    if (rollout === undefined) return;
    const before = rollout.state;
    if (before.hook?.status === 'running' && this.random.chance(0.3))
      rollout.finishHook(this.random.chance(0.15) && this.#second < EVENTFUL_SECONDS ? 'Failed' : 'Successful');
    if ((rollout.state.pause?.endsAtMs ?? Number.POSITIVE_INFINITY) <= rollout.nowMs) rollout.advanceTime(0);
    this.invariants.checkStepPassed(before, rollout.state);
  }

  /** Plans only after a change or at the time that the last plan asked for, as the controller does. */
  #reconcile(): void {
    const { cluster, controller } = this;
    const hasNews = !this.isTemporalDown && controller.rollout?.sent.length;
    const isDue = cluster.nowMs >= (this.#idle?.recheckAtMs ?? Number.POSITIVE_INFINITY);
    if (!hasNews && !isDue && this.#idle?.objects === this.#objects()) return;
    const { leader, activity } = this.#caches;
    this.#idle = undefined;
    for (let count = 0; count < MAX_ACTIONS; count += 1) {
      // The leader and the activity race.
      const isLeaderDue = this.isTemporalDown || this.random.chance(0.2);
      const guard = isLeaderDue ? planTrafficGuard(leader.input) : undefined;
      const caches = guard || this.isTemporalDown ? leader : activity;
      const plan = caches === activity ? planDeployment(activity.input) : undefined;
      const action = guard ?? (this.isTemporalDown ? planScaleOut(leader.input) : plan?.action);
      // The planner repeats a start until the workflow has stored its first allowance.
      if (!this.isTemporalDown && (!action || this.random.chance(0.5)) && this.#storeAllowance()) continue;
      const stale = STORES.filter((store) => caches.isStale(store));
      if (action === undefined) {
        if (stale.length > 0) return;
        this.invariants.checkReconciled(controller.rollout?.state, plan !== undefined);
        this.#idle = plan && { objects: this.#objects(), recheckAtMs: plan.recheckAtMs };
        return;
      }
      const admitted = caches.admit(action);
      if (stale.length > 0) this.seen.add(admitted ? 'a write from a stale cache' : 'a refused write');
      if (admitted === undefined || !this.#apply(admitted, (store) => stale.includes(store))) return;
      // Two replicas that disagree go on until their caches have caught up.
      if (stale.length > 0 && count > MAX_ACTIONS / 10) return;
    }
    throw new Violation('the planner does not stop writing');
  }

  #objects(): string {
    const { deployment, sets, services, budgets, autoscalers, routes } = this.cluster;
    const sizes = sets.map(({ spec, status }) => [spec.replicas, status]);
    return JSON.stringify([deployment, sizes, services, budgets, autoscalers, routes]);
  }

  #storeAllowance(): boolean {
    const check = this.invariants.watchWrite(() => false);
    if (!this.controller.storeAllowance()) return false;
    this.#note('allow');
    check();
    return true;
  }

  /** Returns false after a crash. */
  #apply(action: DeploymentAction, isStale: IsStale): boolean {
    if (action.type === 'send-reached') this.invariants.checkReached(isStale);
    if (action.type === 'set-weights' && action.isReset) this.seen.add('a reset is undone');
    if (action.type === 'set-weights' && ![0, 5, 10, 30, 50, 60, 100].includes(action.percent))
      this.seen.add('a weight follows lost pods');
    this.seen.add(action.type);
    let check = this.invariants.watchWrite(isStale);
    const before = this.controller.rollout?.state;
    for (const _ of this.controller.apply(action)) {
      this.#note(action.type);
      check();
      this.invariants.checkStepPassed(before, this.controller.rollout?.state);
      check = this.invariants.watchWrite(isStale);
      if (--this.writesLeft > 0) continue;
      this.writesLeft = Number.POSITIVE_INFINITY;
      this.stop(1 + this.random.below(8));
      this.seen.add(`a crash in ${action.type}`);
      this.#note('CRASH');
      return false;
    }
    return true;
  }

  #note(what: string): void {
    const { deployment, sets, routes, record } = this.cluster;
    const pins = SERVICES.map((name) => {
      const selector = this.cluster.selectorOf(name);
      const set = sets.find(({ metadata }) => metadata.labels?.[HASH_LABEL] === selector?.[HASH_LABEL]);
      return set ? imageOf(set) : selector && (selector[HASH_LABEL] ?? 'all');
    });
    const pods = sets.map((set) => `${imageOf(set)}=${set.status?.availableReplicas ?? 0}/${sizeOf(set)}`).join(' ');
    const view = record?.last?.view;
    const position = record && `${view?.phase} ${view?.stepIndex} ${view?.release?.gate ?? ''}`;
    const weights = `${routes.map(canaryPercentOf)} served ${this.gateway.weights}`;
    const wanted = `${imageOf(deployment)} x${deployment.spec.replicas}`;
    this.log.push(`${this.#second} ${what}: ${[wanted, pods, pins, weights, position].join(' | ')}`);
  }
}
