/**
 * The simulated workload of a scenario, with its rollouts, hooks and nodes. The planner, the rollout state machine and
 * the state updates that connect them are production code.
 */

import { newPod } from '../../../core/pods/new-pod.ts';
import { firstOrdinals, ordinalPodName } from '../../../core/pods/ordinals.ts';
import { isActive, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import { isGameStatefulSet } from '../../../core/workload/kinds.ts';
import { planGameDeployment } from '../../../core/workload/plan/game-deployment/planner.ts';
import { isOrdered, resolveSetBudgets } from '../../../core/workload/plan/game-stateful-set/limits.ts';
import { planGameStatefulSet } from '../../../core/workload/plan/game-stateful-set/planner.ts';
import { askedPartition, resolveBudgets, resolvePartition, specPartition } from '../../../core/workload/plan/limits.ts';
import type {
  Allowance,
  ClaimFacts,
  Move,
  NodeFacts,
  Plan,
  PlanInput,
  Revision,
} from '../../../core/workload/plan/types.ts';
import { isFirstCreation } from '../../../core/workload/rollout-choice.ts';
import { allowanceInForce } from '../../../core/workload/state.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { deepFreeze } from '../../support/deep-freeze.ts';
import { claimsOf, conditionAt, EPOCH_MS, type ModelApi, withCondition } from '../api-server.ts';
import { Demand, type Facts, type Surroundings } from '../desired-state.ts';
import { NODES, STABLE_REVISION } from '../fixtures.ts';
import { stepOf } from '../kubelet.ts';
import type { Random } from '../random.ts';
import { openNewGate } from '../writes.ts';
import { HookDesk } from './fake-hooks.ts';
import { RolloutDesk } from './fake-workflows.ts';
import { InTurn } from './fixed-order.ts';
import { type Story, workloadOf } from './types.ts';

export class Actor extends Demand<GameWorkload> {
  readonly desk = new RolloutDesk(STABLE_REVISION);
  readonly hooks: HookDesk;
  protected workload: GameWorkload;
  readonly #deletedNodes = new Set<string>();
  readonly #scenario: Story;
  readonly #externalVersions = new Set<number>();
  #template = STABLE_REVISION;
  #lastPlan: { facts: PlanInput<GameWorkload>; plan: Plan } | undefined;
  /** The allowance and stable revision last recorded in the checker, as JSON. */
  #recordedAllowance = '';
  /** How many more random disruptions may be injected. */
  #disruptionsLeft: number;

  constructor(env: Surroundings, scenario: Story) {
    super(env);
    this.#scenario = scenario;
    this.hooks = new HookDesk(scenario);
    this.workload = workloadOf(scenario);
    this.#disruptionsLeft = scenario.isUndisturbed ? 0 : 1;
    this.announce();
    this.#addReadyPods(scenario.pods ?? this.spec.replicas ?? 1);
  }

  get api(): ModelApi {
    return this.world.api;
  }

  get nowMs(): number {
    return this.api.nowMs;
  }

  get kind(): GameWorkload['kind'] {
    return this.workload.kind;
  }

  #addReadyPods(count: number): void {
    const reserved = isGameStatefulSet(this.workload) ? this.workload.spec.reserveOrders : [];
    const names = isGameStatefulSet(this.workload)
      ? firstOrdinals(count, new Set(reserved)).map((ordinal) => ordinalPodName('lobby', ordinal))
      : Array.from({ length: count }, (_, index) => `lobby-old${index + 1}`);
    const kubelets = new InTurn(1);
    for (const [index, name] of names.entries()) this.placePod(name, index, kubelets);
  }

  /** Adds a ready pod at the stable revision, bypassing the controller. */
  placePod(name: string, index = 0, kubelets: Random = new InTurn(1)): void {
    const pod = this.newPod(name, this.revision(STABLE_REVISION));
    this.api.makeClaims(claimsOf(pod));
    this.api.create({ ...pod, spec: { ...pod.spec, nodeName: Object.keys(NODES)[index % 2] } });
    openNewGate(this.api, name);
    for (let step = 0; step < 12; step += 1) stepOf(this.api, this.api.pods.get(name)!, kubelets);
  }

  /** Simulates an abandoned create that commits late. The write protocol allows it to exceed the maximum pod count. */
  placeLatePod(name: string): void {
    this.world.judge.retired([name]);
    this.placePod(name);
  }

  revision(name: string): Revision {
    return this.planInput({ pods: [], unresolved: [], issued: [] }).revisions.find((item) => item.name === name)!;
  }

  newPod(name: string, revision: Revision): Pod {
    return { ...newPod(this.workload, revision, name), status: { phase: 'Pending' } };
  }

  #nodes(): Record<string, NodeFacts> {
    const known = Object.keys(NODES).filter((name) => !this.#deletedNodes.has(name));
    return Object.fromEntries(known.map((name) => [name, { ready: !this.api.lostNodes.has(name) }]));
  }

  plan(observation: Facts): Plan {
    const { stableRevision, backOff, failures, gates } = this.desk.state;
    const own = { stableRevision, updateRevision: this.#template, backOff, failures, gates };
    const hooks = { hookRuns: this.hooks.runs, hookTemplates: this.hooks.templates };
    const claims: Record<string, ClaimFacts> = Object.fromEntries(this.api.claims);
    const input = { ...this.planInput(observation), ...own, ...hooks, claims, nodes: this.#nodes() };
    // In production these objects belong to the cache. Freezing them makes a planner that mutates them throw.
    deepFreeze(observation.pods);
    const plan = isGameStatefulSet(this.workload)
      ? planGameStatefulSet(input as PlanInput<GameStatefulSet>)
      : planGameDeployment(input as PlanInput<GameDeployment>);
    this.#lastPlan = { facts: input, plan };
    return plan;
  }

  /** The workload with the status computed from the last plan. */
  reported(): GameWorkload {
    if (this.#lastPlan === undefined) throw new Error('plan() has not been called yet');
    const view = this.desk.state.rollout?.view ?? null;
    const moving = this.#lastPlan.plan.moves.length > 0 || this.#lastPlan.plan.inTransition;
    const status = computeStatus({ ...this.#lastPlan, view, moving, consumedResume: [] });
    return { ...this.workload, apiVersion: API_VERSION, status } as GameWorkload;
  }

  /** Plans from the API server's current pods, with no cache lag or unresolved writes. */
  truth(): Plan {
    return this.plan({ pods: [...this.api.pods.values()], unresolved: [], issued: [] });
  }

  protected promised() {
    const { replicas = 1 } = this.spec;
    if (!isGameStatefulSet(this.workload)) {
      const { updateStrategy = {}, scaleStrategy: { podsToDelete = [] } = {} } = (this.workload as GameDeployment).spec;
      return { replicas, ...resolveBudgets(updateStrategy, replicas), listed: podsToDelete };
    }
    const { spec } = this.workload;
    const order = { isOrdered: isOrdered(spec), isIncomplete: isOrdered(spec) && !this.isCreated() };
    const ordering = { ...order, reserved: spec.reserveOrders ?? [] };
    return { replicas, ...resolveSetBudgets(spec), listed: [], places: ordering };
  }

  /** Also true between a template change and the new rollout's first allowance. */
  protected override isPaused(): boolean {
    const target = this.allowance?.revision;
    const isOutdated = target !== undefined && target !== this.#template && target !== this.desk.state.stableRevision;
    return isOutdated || super.isPaused();
  }

  protected override keptOld(partition: Allowance['partition']): number {
    return resolvePartition(partition === 'spec' ? specPartition(this.workload) : partition, this.spec.replicas ?? 1);
  }

  override report(plan: Plan): void {
    super.report(plan);
    const { spec, nowMs, workload, allowance } = this;
    const pods = [...this.api.pods.values()];
    const { stableRevision, hasNeverServed } = this.desk.state;
    const updateRevision = this.#template;
    const isFirst = isFirstCreation({ workload, pods, hasNeverServed, updateRevision, stableRevision });
    const partition = askedPartition({ allowance, workload });
    this.desk.hear(plan, { spec, updateRevision, isFirstCreation: isFirst, partition, nowMs });
    this.#syncAllowance();
  }

  override hookAsked(pod: Pod, { mark }: Extract<Move, { act: 'mark' }>): void {
    this.hooks.ask(pod, mark, { workload: this.workload, nowMs: this.nowMs });
  }

  /** Finishes hooks that are due and delivers the rollout's signals. */
  override speak(): void {
    this.hooks.pass(this.nowMs, this.desk.rollout);
    this.desk.deliver(this.nowMs);
    this.#syncAllowance();
  }

  protected override get stable(): string {
    return this.desk.state.stableRevision;
  }

  #syncAllowance(): void {
    const allowance = allowanceInForce(this.desk.state);
    const serialized = JSON.stringify([allowance, this.stable]);
    if (serialized === this.#recordedAllowance) return;
    this.#recordedAllowance = serialized;
    this.allowance = allowance;
    this.announce();
  }

  /** Only the script edits the spec. */
  override edit(): void {}

  override harm(): void {
    if (this.#disruptionsLeft === 0) return;
    this.#disruptionsLeft -= 1;
    super.harm();
    this.#externalVersions.add(this.api.version);
  }

  protected isComplete(): boolean {
    return true;
  }

  rewrite(change: (spec: GameWorkload['spec']) => object): void {
    this.workload = { ...this.workload, spec: { ...this.spec, ...change(this.spec) } } as GameWorkload;
    this.announce();
  }

  annotate(annotations: Record<string, string>): void {
    const { metadata } = this.workload;
    this.workload = { ...this.workload, metadata: { ...metadata, annotations } } as GameWorkload;
  }

  setTemplate(revision: string): void {
    this.#template = revision;
    this.announce();
  }

  get template(): string {
    return this.#template;
  }

  /** Applies an external change to a pod. If `change` returns undefined, the pod is removed. */
  strike(name: string, change: (pod: Pod) => Pod | undefined): void {
    const pod = this.api.pods.get(name);
    if (pod === undefined) return;
    this.world.judge.harmed(pod.metadata.uid ?? name);
    this.api.put(name, change(pod));
    this.#externalVersions.add(this.api.version);
  }

  isStrike(version: number): boolean {
    return this.#externalVersions.has(version);
  }

  /** Makes the node unreachable. With `isDeleted`, the Node object is also deleted. */
  loseNode(node: string, isDeleted: boolean): void {
    this.api.lostNodes.add(node);
    if (isDeleted) this.#deletedNodes.add(node);
    for (const { metadata, spec } of [...this.api.pods.values()]) {
      if (spec.nodeName !== node) continue;
      this.strike(metadata.name, (pod) => withCondition(pod, conditionAt('Ready', 'False', this.nowMs)));
    }
  }

  findNode(node: string): void {
    this.api.findNode(node);
    this.#deletedNodes.delete(node);
  }

  /** All replicas are ready at the template's revision and no rollout is open. */
  get isDone(): boolean {
    const active = this.active();
    const { rollout } = this.desk.state;
    const allReady = active.every((pod) => isReady(pod) && revisionOf(pod) === this.#template);
    return allReady && active.length === (this.spec.replicas ?? 1) && rollout?.isOpen !== true;
  }

  /** Active pods, oldest first. */
  active(): Pod[] {
    return [...this.api.pods.values()].filter(isActive);
  }

  /** Whether no moves, signals or planner timers are pending and the rollout is not about to advance. */
  isCalm(): boolean {
    const { isHeard: isDelivered, state } = this.desk;
    if (!isDelivered || state.updateRevision !== this.#template) return false;
    const { moves, inTransition, lookAgainAtMs, blockers } = this.truth();
    const isIdle = moves.length === 0 && !inTransition && lookAgainAtMs === undefined;
    return isIdle && !this.#canRolloutAdvance(blockers.length > 0);
  }

  /** Whether the rollout is open and can advance without a user command. */
  #canRolloutAdvance(isBlocked: boolean): boolean {
    const { state } = this.desk.rollout ?? {};
    if (state === undefined || state.closed !== undefined) return false;
    const { reached, blocked, pause, userPausedSinceMs } = state;
    return [reached, pause, userPausedSinceMs, isBlocked ? blocked : undefined].every((reason) => reason === undefined);
  }

  get seconds(): number {
    return (this.nowMs - EPOCH_MS) / 1000;
  }

  get story(): Story {
    return this.#scenario;
  }
}
