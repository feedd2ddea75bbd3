/** Runs the controller's planner forward over copies of a workload's pods. Every move succeeds at once. */

import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { fleetOf, isClaimed } from '../claims/claim.ts';
import { isGameStatefulSet } from '../kinds.ts';
import { heldOrdinalsOf, isHeldPod, listHolds } from '../pods/held-ordinals.ts';
import { resizeOf } from '../pods/in-place/diff.ts';
import { resizeRecordOf } from '../pods/in-place/resize.ts';
import { inPlaceStageOf } from '../pods/in-place/state.ts';
import { buildMarkAnnotations, REMOVE_ALL_MARKS } from '../pods/marks.ts';
import { revisionOf, servingSinceMs } from '../pods/predicates.ts';
import type { Allowance } from '../rollout/types.ts';
import { findPodsOutsideBuffer } from '../workload/plan/game-deployment/outside-buffer.ts';
import { planGameDeployment } from '../workload/plan/game-deployment/planner.ts';
import { planGameStatefulSet } from '../workload/plan/game-stateful-set/planner.ts';
import { buildPlanSnapshot } from '../workload/plan/snapshot.ts';
import type { Move, Plan, PlanInput } from '../workload/plan/types.ts';
import { createDiffLookup } from '../workload/plan/updates.ts';
import { countReservedPlaces, countWantedPods, unclaimedOf, withOffer } from './claims.ts';
import { affectsPlayers, explainMove, type MovedPod, SCALE_IN_REASON } from './explain-move.ts';
import type { PodEvent } from './pod-groups.ts';
import { describeGate } from './readiness-gate.ts';
import {
  createPod,
  passedHookRuns,
  resizePod,
  toReadyPod,
  withAnnotations,
  withoutPlayers,
  withRevision,
} from './simulated-pods.ts';

type Input = PlanInput<GameWorkload>;
type PodMove = Exclude<Move, { act: 'create' }>;

/** The total number of pods in all plans, after which waves get larger than the real ones. */
const EXACT_POD_VISITS = 50_000;
/** The first waves of an allowance always keep their real size, so that a surge builds up. */
const EXACT_FIRST_WAVES = 2;
const MAX_WAVES = 100_000;

const planByKind = (input: Input): Plan =>
  isGameStatefulSet(input.workload)
    ? planGameStatefulSet(input as PlanInput<GameStatefulSet>)
    : planGameDeployment(input as PlanInput);

export interface SimulationOptions {
  /** The number of pods that a lower `replicas` costs. */
  scaleIn: number;
  exactPodVisits?: number;
}

export class Simulation {
  readonly #base: Input;
  readonly #pods: Map<string, Pod>;
  readonly #existingUids: ReadonlySet<string | undefined>;
  #nowMs: number;
  #scaleIn: number;
  #visitsLeft: number;

  constructor(base: Input, { scaleIn, exactPodVisits = EXACT_POD_VISITS }: SimulationOptions) {
    this.#base = base;
    this.#pods = new Map(base.pods.map((pod) => [pod.metadata.name, pod]));
    this.#existingUids = new Set(base.pods.map(({ metadata }) => metadata.uid));
    this.#nowMs = base.nowMs;
    this.#scaleIn = scaleIn;
    this.#visitsLeft = exactPodVisits;
  }

  get pods(): Pod[] {
    return [...this.#pods.values()];
  }

  /** Counts the pods that existed at the start, and still do. */
  countKeptPods(): number {
    return this.pods.filter(({ metadata }) => this.#existingUids.has(metadata.uid)).length;
  }

  /** Applies waves until the planner has none left. `plan` is that last, empty one. */
  run(allowance: Allowance): { events: PodEvent[]; plan: Plan } {
    const events: PodEvent[] = [];
    let progress: SimulationProgress | undefined;
    const wanted = countWantedPods(this.#base);
    let hasRecovered = allowance.paused;
    for (let wave = 0; wave < MAX_WAVES; wave += 1) {
      const isExact = this.#visitsLeft > 0 || wave < EXACT_FIRST_WAVES;
      this.#offerPods();
      const input = this.#buildInput(allowance, isExact ? undefined : progress);
      const plan = planByKind(input);
      const limits = progress?.limits ?? plan.resolved;
      if (plan.moves.length === 0) {
        if (plan.reached || hasRecovered) {
          // Any later surplus comes from a surge.
          if (unclaimedOf(this.pods).length <= wanted) this.#scaleIn = 0;
          return { events: pairCreations(events), plan: { ...plan, resolved: limits } };
        }
        this.#recoverPods();
        hasRecovered = true;
      }
      this.#applyWave(input, plan, events);
      this.#visitsLeft -= this.#pods.size;
      const replicas = unclaimedOf(this.pods);
      const old = replicas.filter(
        (pod) => revisionOf(pod) !== allowance.revision && !isHeldPod(input.workload, pod),
      ).length;
      const usesSurge = limits.maxSurge > 0 && (progress?.usesSurge === true || replicas.length > wanted);
      progress = { limits, remaining: old - limits.partition, usesSurge };
    }
    throw new Error(`the planner did not finish within ${MAX_WAVES} waves`);
  }

  #buildInput(allowance: Allowance, progress: SimulationProgress | undefined): Input {
    const { pods } = this;
    const workload = withRecordedHolds(this.#base.workload, pods);
    return {
      ...this.#base,
      workload: progress === undefined ? workload : withWiderBudget(workload, progress),
      allowance,
      pods,
      hookRuns: pods.flatMap(passedHookRuns),
      nowMs: this.#nowMs,
      seed: String(this.#nowMs),
    };
  }

  #offerPods(): void {
    if (fleetOf(this.#base.workload) === undefined) return;
    for (const [name, pod] of this.#pods) this.#pods.set(name, withOffer(pod, this.#base, this.#nowMs));
  }

  /** Unready pods stay so for as long as possible, because the planner prefers them. */
  #recoverPods(): void {
    for (const [name, pod] of this.#pods)
      if (servingSinceMs(pod) === undefined || inPlaceStageOf(pod, this.#nowMs).stage !== 'none')
        this.#pods.set(name, toReadyPod(pod, this.#nowMs));
  }

  #applyWave(input: Input, { moves, resolved }: Plan, events: PodEvent[]): void {
    const pods = moves.flatMap(({ pod }) => this.#pods.get(pod) ?? []);
    const limits = { ...resolved, minReadySeconds: 0, gracePeriodSeconds: 0 };
    const snapshot = buildPlanSnapshot({ ...input, pods }, { limits, partition: undefined });
    const views = new Map(snapshot.views.map((view) => [view.name, view]));
    const diffOf = createDiffLookup(snapshot);
    const spent = isGameStatefulSet(input.workload) ? undefined : findPodsOutsideBuffer(input as PlanInput)?.spent;
    const isFull = countWantedPods(input) + countReservedPlaces(input) < resolved.replicas;
    for (const move of moves) {
      if (move.act === 'create') {
        const revision = snapshot.revisions.get(move.revision)!;
        this.#pods.set(move.pod, createPod(input.workload, revision, move, this.#nowMs));
        events.push({ action: 'create' });
        continue;
      }
      const view = views.get(move.pod)!;
      const moved = {
        snapshot,
        view,
        diff: diffOf(view),
        isScalingIn: this.#scaleIn > 0,
        isFull,
        isSpent: spent?.has(view.pod) === true,
      };
      const next = applyMove(move, moved, this.#nowMs);
      if (next === undefined) this.#pods.delete(move.pod);
      else this.#pods.set(move.pod, next);
      const isRejected = move.act === 'resize' && next !== undefined && resizeRecordOf(next)?.rejection !== undefined;
      const change = isRejected ? undefined : explainMove(move, moved);
      if (change === undefined) continue;
      if (change.action === 'scaleIn' && !isClaimed(view.pod)) this.#scaleIn -= 1;
      const pod = this.#existingUids.has(view.uid) ? view.name : undefined;
      events.push({ ...change, ...describeGate(move, moved), pod });
    }
    const { spec } = input.workload;
    this.#nowMs += (('minReadySeconds' in spec ? (spec.minReadySeconds ?? 0) : 0) + 1) * 1000;
  }
}

/** As in the controller, the status records the revision of a held ordinal once that has a pod. */
const withRecordedHolds = (workload: GameWorkload, pods: Pod[]): GameWorkload =>
  isGameStatefulSet(workload) && heldOrdinalsOf(workload).length > 0
    ? { ...workload, status: { ...workload.status, heldOrdinals: listHolds(workload, pods) } }
    : workload;

/** Undefined if the pod is gone. */
function applyMove(move: PodMove, { view: { pod, revision }, diff }: MovedPod, nowMs: number): Pod | undefined {
  switch (move.act) {
    case 'delete':
    case 'release':
      return undefined;
    case 'close-gate':
    case 'patch-images':
      return toReadyPod(withRevision(affectsPlayers(move) ? withoutPlayers(pod) : pod, move.revision), nowMs);
    case 'patch-metadata':
      return withRevision(pod, move.revision);
    case 'resize':
      return resizePod(pod, move.revision, move.revision === revision ? [] : (resizeOf(diff)?.values ?? []), nowMs);
    case 'mark':
      return withAnnotations(pod, buildMarkAnnotations(move.mark));
    case 'unmark':
      return withAnnotations(pod, REMOVE_ALL_MARKS);
    default:
      return toReadyPod(pod, nowMs);
  }
}

/** A recreation includes its new pod. A pod that was deleted for the update and got no successor went for a scale-in. */
function pairCreations(events: PodEvent[]): PodEvent[] {
  const creations = events.filter(({ action }) => action === 'create');
  let successors = creations.length;
  const others = events.flatMap((event): PodEvent[] => {
    if (event.action !== 'recreate') return event.action === 'create' ? [] : [event];
    successors -= 1;
    return [successors >= 0 ? event : { ...event, action: 'scaleIn', reason: SCALE_IN_REASON }];
  });
  return [...others, ...creations.slice(0, Math.max(0, successors))];
}

interface SimulationProgress {
  limits: Plan['resolved'];
  /** The old pods that the partition lets be updated. */
  remaining: number;
  usesSurge: boolean;
}

/** The last waves keep their real size, because they decide which pods a surge replaces. */
const EXACT_LAST_WAVES = 2;

/**
 * Shortens the simulation of a large workload. Updating 10,000 pods one at a time takes 10,000 plans of 10,000 pods
 * each. A higher `maxUnavailable` changes the pace but not the outcome, except at the end of a surge.
 */
function withWiderBudget(workload: GameWorkload, { limits, remaining, usesSurge }: SimulationProgress): GameWorkload {
  const { maxSurge, replicas } = limits;
  const wave = limits.maxUnavailable + maxSurge;
  const skipped = Math.max(0, Math.floor(remaining / wave) - EXACT_LAST_WAVES) * wave;
  const budget = { maxSurge, maxUnavailable: usesSurge ? limits.maxUnavailable + skipped : replicas };
  if (!isGameStatefulSet(workload))
    return { ...workload, spec: { ...workload.spec, updateStrategy: { ...workload.spec.updateStrategy, ...budget } } };
  const { updateStrategy } = workload.spec;
  const rollingUpdate = { ...updateStrategy?.rollingUpdate, ...budget };
  return {
    ...workload,
    spec: { ...workload.spec, podManagementPolicy: 'Parallel', updateStrategy: { ...updateStrategy, rollingUpdate } },
  };
}
