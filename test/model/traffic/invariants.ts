/** Judges a simulation by its objects and by what the gateway really serves. It uses nothing of the traffic planner. */

import { availableOf, HASH_LABEL, isActive, sizeOf, sumOf } from '../../../core/deployment/replica-sets.ts';
import { isCompleted, type RolloutRecord } from '../../../core/deployment/rollout-record.ts';
import { findPass } from '../../../core/rollout/passed.ts';
import type { RolloutState } from '../../../core/rollout/state.ts';
import type { Step } from '../../../core/rollout/types.ts';
import type { ReplicaSet } from '../../../crds/deployment.ts';
import type { Route } from '../../../crds/gateway.ts';
import type { SimulatedAutoscaler } from './autoscaler.ts';
import type { Store } from './caches.ts';
import { type Cluster, canaryPercentOf, imageOf, RULES, SERVICES, type Selector, selects } from './cluster.ts';
import type { Gateway } from './gateway.ts';

export class Violation extends Error {}

/** Nobody can act on what a cache does not show yet. */
export type IsStale = (store: Store) => boolean;

function demand(holds: boolean, message: string): void {
  if (!holds) throw new Violation(message);
}

const STORES_OF_A_STEP: Store[] = ['routes', 'services', 'replicaSets'];

const weightAt = (steps: Step[], index: number): number =>
  index >= steps.length ? 100 : (steps.slice(0, index + 1).findLast((step) => 'weight' in step)?.weight ?? 0);

const isPinnedTo = (selector: Selector, set: ReplicaSet | undefined): boolean =>
  set !== undefined && selector?.[HASH_LABEL] !== undefined && selects(selector, set);

/** A route's rules, with the whole weight of each pair on the stable Service. */
const withoutSplit = (rules: NonNullable<Route['spec']>['rules'] = []): string =>
  JSON.stringify(
    rules.map(({ matches, backendRefs = [] }) => {
      if (matches !== undefined) return backendRefs;
      const moved = backendRefs.find(({ name }) => name === 'web-canary')?.weight ?? 0;
      const shifts: Record<string, number> = { web: moved, 'web-canary': -moved };
      return backendRefs.map((ref) => ({ ...ref, weight: ref.weight! + (shifts[ref.name] ?? 0) }));
    }),
  );

export class Invariants {
  /** False once the user has opted out, which turns the rollout into a plain one. */
  hasTraffic = true;
  readonly #cluster: Cluster;
  readonly #gateway: Gateway;
  readonly #steps: Step[];
  /** The last revision whose completion was stored. */
  #stable: ReplicaSet;
  readonly #autoscaler: SimulatedAutoscaler | undefined;
  /** Identifies the hook or pause during which the canary was seen without an available pod. */
  #spoiled: { attempt: string; atMs: number } | undefined;
  /** What Holdfast last pinned the canary Service to. */
  #canaryPin: string | undefined;
  readonly #firstReplicas: number;
  #hasBeenScaled = false;
  #isGatewayLate = false;

  constructor(cluster: Cluster, gateway: Gateway, steps: Step[], autoscaler?: SimulatedAutoscaler) {
    this.#autoscaler = autoscaler;
    this.#cluster = cluster;
    this.#gateway = gateway;
    this.#steps = steps;
    this.#stable = cluster.sets[0]!;
    this.#firstReplicas = cluster.deployment.spec.replicas;
  }

  /** Call before a write of Holdfast, and call the result after it. */
  watchWrite(isStale: IsStale): () => void {
    const cluster = this.#cluster;
    const { record } = cluster;
    const active = cluster.sets.filter(isActive);
    const weights = cluster.routes.map(canaryPercentOf);
    const [stable, canary] = [cluster.selectorOf('web'), cluster.selectorOf('web-canary')];
    const selected = active.filter((set) => selects(stable, set));
    const largest = Math.max(...cluster.sets.map(sizeOf));
    return () => {
      if (isCompleted(cluster.record)) this.#stable = this.#named(cluster.record?.to)!;
      // Holdfast trusts an accepted route at rest. A gateway that was silent for a whole hand-over may not have followed it.
      if (record === undefined) this.#isGatewayLate = Math.max(...this.#gateway.weights) > 0;
      if (record !== undefined && isCompleted(record)) this.#followRevert(record);
      // A rollback that another template interrupts has made its target stable.
      if (findPass(record?.last?.view) === 'rollback' && !isCompleted(record) && cluster.record?.to !== record?.to)
        this.#stable = this.#named(record?.to)!;
      // Without pods, the replace mode has no stable revision to keep.
      if (cluster.mode === 'replace' && active.length === 0 && record?.from === record?.to)
        this.#stable = this.#named(cluster.record?.from) ?? cluster.sets.find(isActive) ?? this.#stable;
      for (const set of active) if (!isActive(set)) this.#checkEmptied(set, isStale);
      for (const [index, route] of cluster.routes.entries()) {
        demand(withoutSplit(route.spec?.rules) === withoutSplit(RULES[route.kind]), 'more than the split has changed');
        if (canaryPercentOf(route) > weights[index]!) this.#checkWeight(canaryPercentOf(route), isStale);
      }
      if (!this.hasTraffic) return;
      if (active.length > 1 && !isStale('autoscalers')) this.#checkGrowth(largest);
      // The previous stable revision stays selected until the hand-over.
      for (const set of this.#exposed())
        demand(selected.includes(set), `the stable Service selects ${imageOf(set)} before its completion`);
      // Holdfast restores a pin even to a revision without pods, rather than expose one that nobody has approved.
      if (
        stable?.[HASH_LABEL] &&
        cluster.selectorOf('web') !== stable &&
        this.#hasEndpoints(stable) &&
        !isStale('replicaSets')
      )
        demand(this.#hasEndpoints(cluster.selectorOf('web')), 'the stable Service has lost its available pods');
      if (cluster.selectorOf('web-canary') !== canary) this.#checkCanaryMoved(canary);
    };
  }

  /** Call when the planner, or without Temporal the leader, has nothing left to write. */
  checkReconciled(rollout: RolloutState | undefined, hasTemporal: boolean): void {
    const weight = Math.max(...this.#cluster.routes.map(canaryPercentOf));
    if (weight > 0) this.#checkWeight(weight, () => false);
    if (this.hasTraffic) this.#checkPods(weight, hasTemporal);
    const isRejected = this.#cluster.routes.some(
      ({ status }) => status?.parents?.[0]?.conditions?.[0]?.status === 'False',
    );
    demand(weight === 0 || !isRejected, `weight ${weight} stays on a rejected route`);
    for (const { metadata, spec } of this.#cluster.services)
      demand(spec?.selector?.app === 'web', `Service ${metadata.name} has no selector`);
    const canary = this.#named(rollout?.toRevision);
    if (rollout === undefined || canary === undefined || !isMeasuring(rollout)) return;
    if (availableOf(canary) === 0) this.#spoiled = { attempt: attemptOf(rollout), atMs: this.#cluster.nowMs };
    // A pause that runs again after it had ended has no entry of its own in the step log.
    else if ((rollout.pause?.startedAtMs ?? 0) > (this.#spoiled?.atMs ?? 0)) this.#spoiled = undefined;
  }

  /** Call when the planner reports that the stored allowance is reached. */
  checkReached(isStale: IsStale): void {
    const { record } = this.#cluster;
    const { view } = record!.last!;
    const canary = this.#named(record!.to)!;
    if (!this.hasTraffic || record!.from === record!.to || view.phase === 'Aborted' || view.release?.isReturning)
      return;
    if (this.#cluster.deployment.spec.replicas === 0 && view.stepIndex >= view.stepCount) return;
    if (STORES_OF_A_STEP.some(isStale)) return;
    const weight = weightAt(this.#steps, view.stepIndex);
    const served = this.#gateway.weights;
    demand(
      served.every((each) => each === weight),
      `weight ${weight} is reached while the gateway serves ${served}`,
    );
    if (!isActive(canary)) return;
    demand(isPinnedTo(this.#gateway.selectorOf('web-canary'), canary), 'a step is reached without the canary Service');
    const share = Math.ceil((sizeOf(this.#stable) * weight) / 100);
    const pods = this.#hasOwnSize(view.stepIndex) ? 1 : share;
    demand(availableOf(canary) >= pods, `weight ${weight} is reached with ${availableOf(canary)} pods`);
  }

  /** Call with the workflow's states around anything but a user's command. */
  checkStepPassed(before: RolloutState | undefined, after: RolloutState | undefined): void {
    if (!this.hasTraffic || before === undefined || after?.number !== before.number) return;
    if (after.stepIndex > before.stepIndex)
      demand(
        this.#spoiled?.attempt !== attemptOf(before),
        `step ${before.stepIndex} passed although its canary had no pod`,
      );
  }

  /** A revert in the hand-over makes the previous revision stable again, unless its pods were removed at that moment. */
  #followRevert({ from, to }: RolloutRecord): void {
    const cluster = this.#cluster;
    const previous = this.#named(from)!;
    const isReverted = imageOf(previous) === imageOf(cluster.deployment);
    const isPinned = SERVICES.some((name) => isPinnedTo(cluster.selectorOf(name), previous));
    const isBack = isCompleted(cluster.record) ? isPinned : cluster.record?.rolledBack;
    this.#stable = isReverted && isBack ? previous : this.#named(to)!;
  }

  #hasOwnSize(index: number): boolean {
    const passed = index < this.#steps.length ? this.#steps.slice(0, index + 1) : [];
    return passed.findLast((step) => 'weight' in step || 'canaryReplicas' in step)?.canaryReplicas !== undefined;
  }

  #named(name: string | undefined): ReplicaSet | undefined {
    return this.#cluster.sets.find(({ metadata }) => metadata.name === name);
  }

  #hasEndpoints(selector: Selector): boolean {
    return this.#cluster.sets.some((set) => selects(selector, set) && availableOf(set) > 0);
  }

  /** The revisions other than the stable one whose pods the stable Service selects. */
  #exposed(): ReplicaSet[] {
    const selector = this.#cluster.selectorOf('web');
    return this.#cluster.sets.filter((set) => set !== this.#stable && isActive(set) && selects(selector, set));
  }

  #checkEmptied(set: ReplicaSet, isStale: IsStale): void {
    if (this.#cluster.deployment.spec.replicas === 0) return;
    for (const name of SERVICES) {
      const [stored, served] = [this.#cluster.selectorOf(name), this.#gateway.selectorOf(name)];
      const isReached =
        this.hasTraffic && !isStale('services')
          ? selects(stored, set) || selects(served, set)
          : isPinnedTo(stored, set);
      demand(!isReached, `${imageOf(set)} was emptied while Service ${name} reaches it`);
    }
  }

  #checkWeight(weight: number, isStale: IsStale): void {
    if (isStale('services')) return;
    const { record } = this.#cluster;
    const selector = this.#cluster.selectorOf('web-canary');
    demand(isStale('replicaSets') || this.#hasEndpoints(selector), `weight ${weight} points at no available pod`);
    // That is the hand-over.
    if (this.hasTraffic && isPinnedTo(selector, this.#stable)) return;
    const view = record?.last?.view;
    const isOnTrial = this.hasTraffic && view && view.phase !== 'Aborted' && view.release?.gate !== 'Waiting';
    const allowed =
      isOnTrial && isPinnedTo(selector, this.#named(record?.to)) ? weightAt(this.#steps, view.stepIndex) : 0;
    demand(weight <= allowed, `weight ${weight} exceeds the allowance of ${allowed}`);
  }

  /** The second revision's pods must not be what makes the autoscaler's replicas count. */
  #checkGrowth(before: number): void {
    const size = Math.max(...this.#cluster.sets.map(sizeOf));
    const need = this.#autoscaler?.need;
    if (need !== undefined) demand(size <= Math.max(before, 3, 3 * need), `${size} pods for a load of ${need}`);
  }

  #checkPods(weight: number, hasTemporal: boolean): void {
    const cluster = this.#cluster;
    const selectedBy = (selector: Selector) => cluster.sets.filter((set) => isActive(set) && selects(selector, set));
    const [stable = [], canary = [], further = []] = SERVICES.map((name) => selectedBy(cluster.selectorOf(name)));
    this.#hasBeenScaled ||=
      cluster.sets.some((set) => sizeOf(set) > this.#firstReplicas) ||
      cluster.deployment.spec.replicas !== this.#firstReplicas;
    const need = this.#autoscaler?.need ?? 0;
    if (hasTemporal) demand(sumOf(stable, sizeOf) >= need || stable.length === 0, `too few pods for a load of ${need}`);
    if (cluster.services.length < SERVICES.length) return;
    const covered = selectedBy(cluster.budgets[0]!.spec!.selector!.matchLabels);
    const imagesOf = (sets: ReplicaSet[]): string => sets.map(imageOf).join();
    demand(imagesOf(further) === imagesOf(stable), 'the further Service has other pods than the stable Service');
    demand(imagesOf(covered) === imagesOf(weight === 100 ? canary : stable), 'the budget covers idle pods');
    if (availableOf(this.#stable) > 0) demand(sumOf(canary, availableOf) > 0, 'testers get no answer');
    const [front, back] = [canary[0], stable[0]];
    const isSpare = back !== undefined && back !== front && availableOf(back) === sizeOf(back);
    // With all requests, the canary had as many pods as there were replicas.
    if (weight === 100 && isSpare && !this.#hasBeenScaled)
      demand(2 * availableOf(front!) >= sizeOf(back), `weight 100 stays on ${availableOf(front!)} pods`);
  }

  #checkCanaryMoved(before: Selector): void {
    const selector = this.#cluster.selectorOf('web-canary');
    const lastPin = this.#canaryPin;
    this.#canaryPin = selector?.[HASH_LABEL];
    // A pin that an apply has removed is restored under its weight.
    if (before?.[HASH_LABEL] === undefined && lastPin === this.#canaryPin) return;
    const canary = this.#cluster.sets.find((set) => set !== this.#stable && sizeOf(set) > 0 && selects(selector, set));
    if (canary !== undefined && !this.#isGatewayLate)
      demand(Math.max(...this.#gateway.weights) === 0, `${imageOf(canary)} inherits a weight that is still served`);
  }
}

const isMeasuring = ({ hook, pause, allowance }: RolloutState): boolean =>
  allowance.traffic !== undefined && (hook?.status === 'running' || pause?.reason === 'PausedByCanaryPauseStep');

/** A step that starts again gets a new entry in the step log, and so does a hook that is retried. */
const attemptOf = ({ number, stepIndex, log }: RolloutState): string =>
  `${number} ${stepIndex} ${log.findLastIndex(({ what }) => /^(weight|canaryReplicas|hook|start again)/.test(what))} ${
    log.filter(({ outcome }) => outcome === 'superseded').length
  }`;
