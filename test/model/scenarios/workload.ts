/**
 * The simulated workload of a scenario, with its rollouts, hooks and nodes. The planner, the rollout state machine and
 * the state updates that connect them are production code.
 */

import { isGameStatefulSet } from '../../../core/kinds.ts';
import {
  heldOrdinalsOf,
  isHeldPod,
  listHolds,
  recordedHoldsOf,
  releasedOrdinalsOf,
} from '../../../core/pods/held-ordinals.ts';
import { newPod, type Revision } from '../../../core/pods/new-pod.ts';
import { firstOrdinals, ordinalPodName } from '../../../core/pods/ordinals.ts';
import { isActive, isReady, revisionOf } from '../../../core/pods/predicates.ts';
import type { Allowance } from '../../../core/rollout/types.ts';
import { isFirstCreation } from '../../../core/workload/first-creation.ts';
import { planGameDeployment } from '../../../core/workload/plan/game-deployment/planner.ts';
import { isOrdered, resolveStatefulSetBudgets } from '../../../core/workload/plan/game-stateful-set/limits.ts';
import { planGameStatefulSet } from '../../../core/workload/plan/game-stateful-set/planner.ts';
import {
  getActiveSpecPartition,
  getSpecPartition,
  resolveBudgets,
  resolvePartition,
} from '../../../core/workload/plan/limits.ts';
import type { Move, NodeSummary, Plan, PlanInput, VolumeClaimSummary } from '../../../core/workload/plan/types.ts';
import { listReleased } from '../../../core/workload/released-ordinals.ts';
import { allowanceInForce, hasStepsAhead } from '../../../core/workload/state.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HeldOrdinal, ReleasedOrdinal } from '../../../crds/held-ordinals.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { deepFreeze } from '../../support/deep-freeze.ts';
import { conditionAt, EPOCH_MS, getMountedClaims, type ModelApi, withCondition } from '../api-server.ts';
import { type ModelEnvironment, type ModelObservation, ModelWorkload } from '../desired-state.ts';
import { NODES, STABLE_REVISION } from '../fixtures.ts';
import { advancePod } from '../kubelet.ts';
import type { Random } from '../random.ts';
import { StatefulSetChecker } from '../stateful-set-invariants.ts';
import { initReadinessGate } from '../writes.ts';
import { countKept, type Released, type Zones } from '../zones.ts';
import { ScriptedHooks } from './fake-hooks.ts';
import { FakeWorkflows } from './fake-workflows.ts';
import { RoundRobin } from './fixed-order.ts';
import { buildInitialWorkload, type Scenario } from './types.ts';

export class ScenarioWorkload extends ModelWorkload<GameWorkload> {
  readonly workflows = new FakeWorkflows(STABLE_REVISION);
  readonly hooks: ScriptedHooks;
  protected workload: GameWorkload;
  readonly #deletedNodes = new Set<string>();
  readonly #scenario: Scenario;
  readonly #externalVersions = new Set<number>();
  #template = STABLE_REVISION;
  #lastPlan: { planInput: PlanInput<GameWorkload>; plan: Plan } | undefined;
  #dueStatus: { holds: HeldOrdinal[]; released: ReleasedOrdinal[]; pods: Pod[] } | undefined;
  /** The allowance and stable revision and zones last recorded in the checker, as JSON. */
  #recordedAllowance = '';
  /** How many more random disruptions may be injected. */
  #disruptionsLeft: number;

  constructor(env: ModelEnvironment, scenario: Scenario) {
    super(env);
    this.#scenario = scenario;
    this.hooks = new ScriptedHooks(scenario);
    this.workload = buildInitialWorkload(scenario);
    this.#disruptionsLeft = scenario.isUndisturbed ? 0 : 1;
    this.recordSpec();
    this.#addReadyPods(scenario.pods ?? this.spec.replicas ?? 1);
    // The first observation of a new workload records this.
    if (scenario.pods === 0 && this.spec.replicas === 0) this.workflows.state.hasNeverServed = true;
  }

  get api(): ModelApi {
    return this.env.api;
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
    const kubelets = new RoundRobin(1);
    for (const [index, name] of names.entries()) this.addReadyPod(name, index, kubelets);
  }

  /** Adds a ready pod at the stable revision, bypassing the controller. */
  addReadyPod(name: string, index = 0, kubelets: Random = new RoundRobin(1)): void {
    const pod = this.newPod(name, this.revision(STABLE_REVISION));
    this.api.ensureClaims(getMountedClaims(pod));
    this.api.create({ ...pod, spec: { ...pod.spec, nodeName: Object.keys(NODES)[index % 2] } });
    initReadinessGate(this.api, name);
    for (let step = 0; step < 12; step += 1) advancePod(this.api, this.api.pods.get(name)!, kubelets);
  }

  /** Simulates an abandoned create that commits late. The write protocol allows it to exceed the maximum pod count. */
  addLatePod(name: string): void {
    this.env.checker.recordRetired([name]);
    this.addReadyPod(name);
  }

  revision(name: string): Revision {
    return this.planInput({ pods: [], unresolved: [], issued: [] }).revisions.find((item) => item.name === name)!;
  }

  newPod(name: string, revision: Revision): Pod {
    return { ...newPod(this.workload, revision, name), status: { phase: 'Pending' } };
  }

  #nodes(): Record<string, NodeSummary> {
    const known = Object.keys(NODES).filter((name) => !this.#deletedNodes.has(name));
    return Object.fromEntries(known.map((name) => [name, { ready: !this.api.unreachableNodes.has(name) }]));
  }

  plan(observation: ModelObservation): Plan {
    const { stableRevision, backOff, startFailures, hookCommands } = this.workflows.state;
    const own = { stableRevision, updateRevision: this.#template, backOff, startFailures, gates: hookCommands };
    const hooks = { hookRuns: this.hooks.runs, hookTemplates: this.hooks.templates };
    const claims: Record<string, VolumeClaimSummary> = Object.fromEntries(this.api.claims);
    const input = {
      ...this.planInput(observation),
      ...own,
      ...hooks,
      ...(hasStepsAhead(this.workflows.state) && { hasStepsAhead: true as const }),
      findVolumeClaim: (name: string) => claims[name],
      nodes: this.#nodes(),
    };
    // In production these objects belong to the cache. Freezing them makes a planner that mutates them throw.
    deepFreeze(observation.pods);
    const plan = isGameStatefulSet(this.workload)
      ? planGameStatefulSet(input as PlanInput<GameStatefulSet>)
      : planGameDeployment(input as PlanInput<GameDeployment>);
    this.#lastPlan = { planInput: input, plan };
    return plan;
  }

  /** The workload with the status computed from the last plan. */
  withStatus(): GameWorkload {
    if (this.#lastPlan === undefined) throw new Error('plan() has not been called yet');
    const view = this.workflows.state.rollout?.view ?? null;
    const moving = this.#lastPlan.plan.moves.length > 0 || this.#lastPlan.plan.inTransition;
    const status = computeStatus({ ...this.#lastPlan, view, moving, consumedResume: [] });
    return { ...this.workload, apiVersion: API_VERSION, status } as GameWorkload;
  }

  /** Plans from the API server's current pods, with no cache lag or unresolved writes. */
  planFromLiveState(): Plan {
    return this.plan({ pods: [...this.api.pods.values()], unresolved: [], issued: [] });
  }

  protected getLimits() {
    const { replicas = 1 } = this.spec;
    if (!isGameStatefulSet(this.workload)) {
      const { updateStrategy = {}, scaleStrategy: { podsToDelete = [] } = {} } = (this.workload as GameDeployment).spec;
      return { replicas, ...resolveBudgets(updateStrategy, replicas), listed: podsToDelete };
    }
    const spec = { ...this.workload.spec, replicas: this.replicas };
    const order = { isOrdered: isOrdered(spec), isIncomplete: isOrdered(spec) && !this.isCreated() };
    const ordering = { ...order, reserved: spec.reserveOrders ?? [], zones: this.#zones(), released: this.#released() };
    return { replicas: spec.replicas, ...resolveStatefulSetBudgets(spec), listed: [], ordering };
  }

  /** More than the spec has while a scale-in waits at a held ordinal. */
  get replicas(): number {
    const { replicas = 1, reserveOrders = [] } = this.spec as GameStatefulSet['spec'];
    const hasRun = (ordinal: number): boolean => {
      const pod = this.api.pods.get(ordinalPodName('lobby', ordinal));
      const isRecorded = recordedHoldsOf(this.workload).some((hold) => hold.ordinal === ordinal && hold.blocksScaleIn);
      return isRecorded || (pod !== undefined && pod.metadata.deletionTimestamp === undefined);
    };
    return countKept(replicas, reserveOrders, heldOrdinalsOf(this.workload).filter(hasRun));
  }

  #released(): Released | undefined {
    const fresh = recordedHoldsOf(this.workload).filter(({ revision }) => revision !== this.#template);
    const entries = [...releasedOrdinalsOf(this.workload.status), ...fresh].flatMap(
      ({ ordinal, revision = this.stable }) =>
        revision === this.stable || heldOrdinalsOf(this.workload).includes(ordinal)
          ? []
          : [[ordinal, revision] as const],
    );
    return entries.length === 0 ? undefined : { earlier: new Map(entries), course: this.allowance?.released };
  }

  #zones(): Zones | undefined {
    const { ordinals: named = [], earlierOrdinals: earlier = [], canaryPods, partition } = this.allowance ?? {};
    const held = heldOrdinalsOf(this.workload);
    const isSized = canaryPods !== undefined || String(partition).endsWith('%');
    return held.length + named.length + earlier.length === 0 ? undefined : { held, named, earlier, isSized };
  }

  /** The status of a plan is stored only after the next one, so the planner also sees a status that is behind. */
  #storeHolds(): void {
    const due = this.#dueStatus;
    const { planInput } = this.#lastPlan!;
    const { workload, pods } = planInput;
    const compute = (status: GameWorkload['status']) => {
      const input = { ...planInput, workload: { ...workload, status } as GameWorkload };
      return { holds: listHolds(input.workload, pods), released: listReleased(input), pods };
    };
    this.#dueStatus = compute(workload.status);
    if (due === undefined || !(this.env.checker instanceof StatefulSetChecker)) return;
    this.env.checker.recordStatus(
      due.holds.map(({ ordinal }) => ordinal),
      due.pods,
      releasedOrdinalsOf(this.workload.status),
    );
    const stored = [recordedHoldsOf(this.workload), releasedOrdinalsOf(this.workload.status)];
    if (JSON.stringify(stored) === JSON.stringify([due.holds, due.released])) return;
    const status = { ...this.workload.status, heldOrdinals: due.holds, releasedOrdinals: due.released };
    this.workload = { ...this.workload, status } as GameWorkload;
    this.#dueStatus = compute(status);
  }

  /** A step passes only with an available pod at each ordinal that it names and that is not held. */
  #checkReached(): void {
    const { allowance, pods } = this.#lastPlan!.planInput;
    const updated = pods
      .filter((pod) => isReady(pod) && revisionOf(pod) === allowance?.revision)
      .map(({ metadata }) => metadata.name);
    const missing = allowance?.ordinals?.filter((ordinal) => !updated.includes(`lobby-${ordinal}`)) ?? [];
    const isHeld = (ordinal: number) => heldOrdinalsOf(this.workload).includes(ordinal);
    if (missing.length > 0 && (updated.length === 0 || !missing.every(isHeld)))
      this.env.checker.report(`the step passes without ordinals ${missing}`);
  }

  /** Also true between a template change and the new rollout's first allowance. */
  protected override isPaused(): boolean {
    const target = this.allowance?.revision;
    const isOutdated =
      target !== undefined && target !== this.#template && target !== this.workflows.state.stableRevision;
    return isOutdated || super.isPaused();
  }

  protected override countKeptOld(partition: Allowance['partition']): number {
    return resolvePartition(partition === 'spec' ? getSpecPartition(this.workload) : partition, this.replicas);
  }

  override report(plan: Plan): void {
    super.report(plan);
    if (plan.reached) this.#checkReached();
    this.#storeHolds();
    const { spec, nowMs, workload, allowance } = this;
    const pods = [...this.api.pods.values()];
    const { stableRevision, hasNeverServed } = this.workflows.state;
    const updateRevision = this.#template;
    const isFirst = isFirstCreation({ workload, pods, hasNeverServed, updateRevision, stableRevision });
    const partition = getActiveSpecPartition({ allowance, workload });
    this.workflows.handleObservation(plan, { spec, updateRevision, isFirstCreation: isFirst, partition, nowMs });
    this.#syncAllowance();
  }

  override startHook(pod: Pod, { mark }: Extract<Move, { act: 'mark' }>): void {
    this.hooks.start(pod, mark, { workload: this.workload, nowMs: this.nowMs });
  }

  override terminateHook({ hookRun }: Extract<Move, { act: 'end-hook' }>): void {
    this.hooks.terminate(hookRun, this.nowMs);
  }

  /** Finishes hooks that are due and delivers the rollout's signals. */
  override advanceRollout(): void {
    this.hooks.advanceTo(this.nowMs, this.workflows.rollout);
    this.workflows.deliver(this.nowMs);
    this.#syncAllowance();
  }

  protected override get stable(): string {
    return this.workflows.state.stableRevision;
  }

  #syncAllowance(): void {
    const allowance = allowanceInForce(this.workflows.state);
    const serialized = JSON.stringify([allowance, this.stable, this.replicas, this.#released()?.earlier.size]);
    if (serialized === this.#recordedAllowance) return;
    this.#recordedAllowance = serialized;
    this.allowance = allowance;
    this.recordSpec();
  }

  /** Only the script edits the spec. */
  override edit(): void {}

  override injectDisruption(): void {
    if (this.#disruptionsLeft === 0) return;
    this.#disruptionsLeft -= 1;
    super.injectDisruption();
    this.#externalVersions.add(this.api.version);
  }

  protected isComplete(): boolean {
    return true;
  }

  editSpec(change: (spec: GameWorkload['spec']) => object): void {
    this.workload = { ...this.workload, spec: { ...this.spec, ...change(this.spec) } } as GameWorkload;
    this.recordSpec();
  }

  annotate(annotations: Record<string, string>): void {
    const { metadata } = this.workload;
    this.workload = { ...this.workload, metadata: { ...metadata, annotations } } as GameWorkload;
  }

  setTemplate(revision: string): void {
    this.#template = revision;
    this.recordSpec();
  }

  get template(): string {
    return this.#template;
  }

  /** Applies an external change to a pod. If `change` returns undefined, the pod is removed. */
  changePodExternally(name: string, change: (pod: Pod) => Pod | undefined): void {
    const pod = this.api.pods.get(name);
    if (pod === undefined) return;
    this.env.checker.recordDisruption(pod.metadata.uid ?? name);
    this.api.put(name, change(pod));
    this.#externalVersions.add(this.api.version);
  }

  isExternalChange(version: number): boolean {
    return this.#externalVersions.has(version);
  }

  /** Makes the node unreachable. With `isDeleted`, the Node object is also deleted. */
  failNode(node: string, isDeleted: boolean): void {
    this.api.unreachableNodes.add(node);
    if (isDeleted) this.#deletedNodes.add(node);
    for (const { metadata, spec } of [...this.api.pods.values()]) {
      if (spec.nodeName !== node) continue;
      this.changePodExternally(metadata.name, (pod) => withCondition(pod, conditionAt('Ready', 'False', this.nowMs)));
    }
  }

  recoverNode(node: string): void {
    this.api.recoverNode(node);
    this.#deletedNodes.delete(node);
  }

  /** All replicas are ready, at the template's revision unless they are held, and no rollout is open. */
  get isDone(): boolean {
    const active = this.active();
    const { rollout } = this.workflows.state;
    const allReady = active.every(
      (pod) => isReady(pod) && (revisionOf(pod) === this.#template || isHeldPod(this.workload, pod)),
    );
    return allReady && active.length === this.replicas && rollout?.isOpen !== true;
  }

  /** Active pods, oldest first. */
  active(): Pod[] {
    return [...this.api.pods.values()].filter(isActive);
  }

  /** Whether no moves, signals or planner timers are pending and the rollout is not about to advance. */
  isSteady(): boolean {
    const { isDelivered, state } = this.workflows;
    if (!isDelivered || state.updateRevision !== this.#template) return false;
    const { moves, inTransition, lookAgainAtMs, blockers } = this.planFromLiveState();
    const isIdle = moves.length === 0 && !inTransition && lookAgainAtMs === undefined;
    return isIdle && !this.#canRolloutAdvance(blockers.length > 0);
  }

  /** Whether the rollout is open and can advance without a user command. */
  #canRolloutAdvance(isBlocked: boolean): boolean {
    const { state } = this.workflows.rollout ?? {};
    if (state === undefined || state.closed !== undefined) return false;
    const { reached, blocked, pause, userPausedSinceMs } = state;
    return [reached, pause, userPausedSinceMs, isBlocked ? blocked : undefined].every((reason) => reason === undefined);
  }

  get seconds(): number {
    return (this.nowMs - EPOCH_MS) / 1000;
  }

  get scenario(): Scenario {
    return this.#scenario;
  }
}
