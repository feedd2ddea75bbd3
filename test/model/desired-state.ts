/**
 * The desired state of a simulated workload: its spec and its rollout's allowance. Every change is recorded in the
 * invariant checker. Subclasses generate the spec of each kind.
 */

import type { ReadyReader } from '../../core/pods/in-place/gate-need.ts';
import type { Revision } from '../../core/pods/new-pod.ts';
import { isActive, isReady, revisionOf } from '../../core/pods/predicates.ts';
import { ALL_OLD, type PodSplit } from '../../core/rollout/allowance.ts';
import type { Allowance } from '../../core/rollout/types.ts';
import { isPercent } from '../../core/util/int-or-percent.ts';
import { GATE_OMITTED_ANNOTATION } from '../../core/well-known-keys.ts';
import { isCreatedInFull } from '../../core/workload/plan/create-batch.ts';
import { findUnusedHookRuns } from '../../core/workload/plan/hooks/unused-runs.ts';
import { getActivePartition } from '../../core/workload/plan/limits.ts';
import type { Move, Plan, PlanInput } from '../../core/workload/plan/types.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { ModelApi } from './api-server.ts';
import { LAST_REVISION, NODES, REVISIONS_BY_NAME, STABLE_REVISION } from './fixtures.ts';
import type { RandomHooks } from './hook-results.ts';
import { GRACE_MS, type InvariantChecker, type SpecAt } from './invariants.ts';
import { disruptRandomPod } from './kubelet.ts';
import { beginsUpdate, PostUpdateBlocks } from './post-update-blocks.ts';
import type { Random } from './random.ts';

export interface ModelEnvironment {
  api: ModelApi;
  checker: InvariantChecker;
  random: Random;
}

type UpdateType = NonNullable<NonNullable<GameWorkload['spec']['updateStrategy']>['type']>;
/** Entries are repeated to weight the random choice. */
const TYPES: UpdateType[] = [
  ...Array<UpdateType>(5).fill('InplaceUpdate'),
  ...Array<UpdateType>(3).fill('RollingUpdate'),
  'HotPatchUpdate',
  'OnDelete',
];

/** The planner input that comes from observing the cluster. */
export type ModelObservation = Pick<PlanInput, 'pods' | 'unresolved' | 'issued' | 'startFailures'>;

export abstract class ModelWorkload<W extends GameWorkload = GameWorkload> {
  protected readonly env: ModelEnvironment;
  protected abstract workload: W;
  protected allowance: Allowance | null = null;
  /** Undefined in scenarios, which script their own hook results. */
  protected fakeHooks?: RandomHooks;
  readonly revisions = REVISIONS_BY_NAME;
  /** While they are unknown, every restart closes the readiness gate. */
  readyReaders?: ReadyReader[];
  #blocks?: PostUpdateBlocks;
  #lastInput?: PlanInput<W>;

  constructor(env: ModelEnvironment) {
    this.env = env;
  }

  /** Runs the production planner for this kind. */
  abstract plan(observation: ModelObservation): Plan;
  /** Simulates a user editing the spec. */
  abstract edit(): void;
  /** Builds the body of a pod create request. */
  abstract newPod(name: string, revision: Revision): Pod;
  /** The kind-specific part of `isConverged`: every replica exists and no unwanted pod remains. */
  protected abstract isComplete(active: Pod[]): boolean;
  /** Checks the pod indexes in the final state. Only GameDeployments have them. */
  hasValidIndexes(_active: Pod[]): boolean {
    return true;
  }

  /** The kind-specific values that the checker needs from the spec. */
  protected abstract getLimits(): Omit<
    SpecAt,
    'sinceMs' | 'partition' | 'target' | 'stable' | 'isOnDelete' | 'splitsWhilePaused' | 'isPaused' | 'createBatch'
  >;

  get object(): W {
    return this.workload;
  }

  /** Lets the actors that only this kind has take one step. */
  stepOthers(): void {}

  /** Lets them act between the plan and the write of a move. */
  raceWith(_move: Move): void {}

  get spec(): W['spec'] {
    return this.workload.spec;
  }

  /** Whether the controller may update pods now. */
  get canUpdatePods(): boolean {
    return this.allowance !== null && !this.isPaused() && this.spec.updateStrategy?.type !== 'OnDelete';
  }

  get target(): string {
    return this.allowance?.revision ?? this.stable;
  }

  protected get stable(): string {
    return STABLE_REVISION;
  }

  /** For failure messages. */
  get desiredState(): object {
    return { ...this.allowance, spec: this.spec, annotations: this.workload.metadata.annotations };
  }

  /** Favors InplaceUpdate if there is a post-update hook, so that the hook is exercised. */
  protected randomUpdateType(): UpdateType {
    const { random } = this.env;
    const hasPostUpdateHook = this.fakeHooks?.strategies.postInplaceUpdateStrategy !== undefined;
    return hasPostUpdateHook && random.chance(0.7) ? 'InplaceUpdate' : random.pick(TYPES)!;
  }

  protected randomInPlaceStrategy() {
    const { random } = this.env;
    const policy = random.pick(['DisOrdered', 'OrderedReady', 'OrderedUpdated'] as const);
    return { policy, gracePeriodSeconds: random.chance(0.3) ? 5 : 0 };
  }

  protected randomBudgets() {
    const { random } = this.env;
    const maxSurge = random.below(3);
    return { maxSurge, maxUnavailable: maxSurge > 0 && random.chance(0.5) ? 0 : 1 + random.below(2) };
  }

  protected recordSpec(): void {
    const { api, checker } = this.env;
    const { target, stable, allowance, workload } = this;
    const partition = allowance?.partition ?? 0;
    const isOnDelete = this.spec.updateStrategy?.type === 'OnDelete';
    const canaryPods = allowance?.canaryPods;
    const splitsWhilePaused = canaryPods !== undefined || isPercent(getActivePartition({ allowance, workload }) ?? 0);
    const rollout = {
      partition:
        canaryPods === undefined ? this.countKeptOld(partition) : Math.max(0, this.getLimits().replicas - canaryPods),
      target,
      stable,
      isOnDelete,
      splitsWhilePaused,
    };
    const isPaused = this.isPaused();
    checker.recordSpec({ sinceMs: api.nowMs, ...this.getLimits(), ...rollout, isPaused, ...this.#batch() });
  }

  protected isPaused(): boolean {
    return this.allowance?.paused === true || this.spec.updateStrategy?.paused === true;
  }

  /** The number of old pods that this partition keeps. */
  protected countKeptOld(partition: Allowance['partition']): number {
    return Number(partition);
  }

  #batch(): { createBatch?: number } {
    const createBatch = this.spec.scaleStrategy?.createBatch;
    return createBatch === undefined || this.isCreated() ? {} : { createBatch: Number(createBatch) };
  }

  /** Whether all replicas have ever existed at the same time. */
  protected isCreated = (): boolean => this.workload.status?.createdInFull === true;

  /** Installs the fake hooks and returns the spec fields that configure them. */
  protected installHooks(fakeHooks: RandomHooks): RandomHooks['strategies'] {
    this.fakeHooks = fakeHooks;
    this.#blocks = new PostUpdateBlocks(this.env.api, fakeHooks);
    return fakeHooks.strategies;
  }

  /** Simulates the status write and the cleanup of unused HookRuns. */
  report({ counts, reached }: Plan): void {
    const blockingRun = reached ? this.#blocks?.findBlockingRun(this.env.api.nowMs - GRACE_MS) : undefined;
    if (blockingRun !== undefined) this.env.checker.reportIgnoredFailure('step completion', blockingRun.metadata.name);
    if (this.#lastInput !== undefined) this.fakeHooks?.remove(findUnusedHookRuns(this.#lastInput));
    if (this.isCreated() || !isCreatedInFull({ workload: this.workload }, counts)) return;
    this.workload = { ...this.workload, status: { ...this.workload.status, createdInFull: true } };
    this.recordSpec();
  }

  /** Evicts, deletes or crashes a random pod. */
  injectDisruption(): void {
    const { api, checker, random } = this.env;
    const name = disruptRandomPod(api, random);
    if (name !== undefined) checker.recordDisruption(`${name}/${api.version}`);
  }

  /** Checks that a write neither bypasses a lifecycle hook nor ignores a failed post-update hook. */
  beforeWrite(pod: Pod, move: Move, sentMs: number): void {
    const { checker } = this.env;
    if (this.needsHook(pod, move) && this.fakeHooks?.bypassesHook(this.workload, pod, move))
      checker.reportBypassedHook(pod, move.act);
    const isRestart = move.act === 'patch-images' && move.isHot !== true;
    const isGateOmitted = pod.metadata.annotations?.[GATE_OMITTED_ANNOTATION] !== undefined;
    if (isRestart && isGateOmitted && this.spec.disableReadinessGate !== true) checker.reportRestartInService(pod);
    const blockingRun = beginsUpdate(pod, move) ? this.#blocks?.findBlockingRun(sentMs - GRACE_MS) : undefined;
    if (blockingRun !== undefined)
      checker.reportIgnoredFailure(`${move.act} of ${pod.metadata.name}`, blockingRun.metadata.name);
  }

  protected needsHook(_pod: Pod, _move: Move): boolean {
    return true;
  }

  /** Starts the hook named by a mark, the pod annotation that records a chosen move. */
  startHook(pod: Pod, { mark }: Extract<Move, { act: 'mark' }>): void {
    this.fakeHooks?.start(this.workload, pod, mark, this.env.api.nowMs);
  }

  /** `after` is undefined if the write deleted the pod. */
  afterWrite(before: Pod, after?: Pod): void {
    this.fakeHooks?.cleanUp(before, after);
  }

  terminateHook({ hookRun }: Extract<Move, { act: 'end-hook' }>): void {
    this.fakeHooks?.terminate(hookRun);
  }

  sendRandomHookCommand(): void {
    const { api } = this.env;
    this.fakeHooks?.sendRandomCommand([...api.pods.keys()], api.nowMs);
  }

  /** Repairs injected failures and stops hooks from failing, so that the workload can converge. */
  stopFaults(): void {
    this.fakeHooks?.retry(this.env.api.nowMs);
  }

  /** Simulates rollout progress by setting a random allowance. */
  advanceRollout(): void {
    const { random } = this.env;
    const revision = random.pick(['r1', 'r2', 'r2', 'r3', 'r4'])!;
    const partition = random.chance(0.5) ? 0 : random.below(6);
    this.setAllowance({
      revision,
      ...(revision === STABLE_REVISION ? { partition: 0 } : this.orCanaryPods(partition)),
      paused: random.chance(0.1),
    });
  }

  /** Some steps count the pods to update instead. */
  protected orCanaryPods(partition: Allowance['partition']): PodSplit {
    const { random } = this.env;
    return random.chance(0.2) ? { partition: ALL_OLD, canaryPods: 1 + random.below(3) } : { partition };
  }

  scaleTo(replicas: number): void {
    this.workload = { ...this.workload, spec: { ...this.spec, replicas } };
    this.recordSpec();
  }

  /** Allows every pod to be updated to `LAST_REVISION`. */
  allowFinalRevision(): void {
    this.setAllowance({ revision: LAST_REVISION, partition: 0, paused: false });
  }

  /**
   * Under OnDelete, simulates a user deleting one old pod. Unready pods go first; ready ones only if no pod is missing.
   */
  deleteOldPodAsUser(): void {
    const { api, checker } = this.env;
    const { updateStrategy, replicas = 1 } = this.spec;
    const active = [...api.pods.values()].filter(isActive);
    const old = active.filter((pod) => revisionOf(pod) !== LAST_REVISION);
    const next = old.find((pod) => !isReady(pod)) ?? (active.length < replicas ? undefined : old[0]);
    const isSettled = active.every((pod) => isReady(pod) || revisionOf(pod) !== LAST_REVISION);
    if (updateStrategy?.type !== 'OnDelete' || next === undefined || !isSettled) return;
    const { name, uid = '', resourceVersion = '' } = next.metadata;
    api.delete(name, { uid, resourceVersion });
    checker.recordDisruption(uid);
  }

  protected setAllowance(allowance: Allowance): void {
    this.allowance = allowance;
    this.fakeHooks?.setTarget(allowance.revision, this.env.api.nowMs);
    this.#blocks?.setTarget(allowance.revision);
    this.recordSpec();
  }

  isConverged(): boolean {
    const active = [...this.env.api.pods.values()].filter(isActive);
    const isDone = active.every((pod) => revisionOf(pod) === LAST_REVISION && isReady(pod));
    return isDone && this.isComplete(active);
  }

  protected planInput(observation: ModelObservation): PlanInput<W> {
    this.fakeHooks?.advanceTo(this.env.api.nowMs);
    this.#lastInput = {
      ...observation,
      workload: this.workload,
      revisions: [...this.revisions.values()],
      updateRevision: this.target,
      stableRevision: this.stable,
      allowance: this.allowance,
      nodes: NODES,
      hookRuns: this.fakeHooks?.runs ?? [],
      hookTemplates: this.fakeHooks?.templates ?? {},
      listReadyReaders: () => this.readyReaders,
      backOff: { count: 0, untilMs: 0 },
      gates: this.fakeHooks?.decisions ?? {},
      nowMs: this.env.api.nowMs,
      seed: String(this.env.random.next()),
    };
    return this.#lastInput;
  }
}
