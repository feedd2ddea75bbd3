/** A game workload, with the product's planner, patches and status, in the order in which its workflow uses them. */
import { buildMovePatch } from '../../../activities/pods/patches.ts';
import { planByKind } from '../../../activities/workload/kinds.ts';
import type { ObservedState } from '../../../activities/workload/plan-input.ts';
import { recoverRollout } from '../../../activities/workload/recover-rollout.ts';
import { planOffer } from '../../../core/claims/offer.ts';
import { newPod, type Revision } from '../../../core/pods/new-pod.ts';
import { getReadinessGateState, revisionOf } from '../../../core/pods/predicates.ts';
import { deadlineSecondsOf } from '../../../core/rollout/progress-deadline.ts';
import { toSafeguards } from '../../../core/rollout/safeguards.ts';
import { toSteps } from '../../../core/rollout/steps-hash.ts';
import { READINESS_GATE } from '../../../core/well-known-keys.ts';
import { isFirstCreation } from '../../../core/workload/first-creation.ts';
import type { Move, PlanInput } from '../../../core/workload/plan/types.ts';
import {
  canSkipRollout,
  chooseRollout,
  findPassedRevision,
  markRevisionStable,
} from '../../../core/workload/rollout-choice.ts';
import { collectRolloutSignals, currentBasis } from '../../../core/workload/rollout-notifications.ts';
import { findWorkloadSkipReason } from '../../../core/workload/skip-steps.ts';
import { advanceStable, recoverStable } from '../../../core/workload/stable-revision.ts';
import { allowanceInForce, hasStepsAhead, newWorkloadState } from '../../../core/workload/state.ts';
import { recordAllowance } from '../../../core/workload/state-updates.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import type { Canary } from '../../../crds/canary.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Node } from '../../../crds/kubernetes.ts';
import { aWorkload, planInput, revision } from '../../support/fixtures/pods.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import { applyPatch } from '../writes.ts';
import { type Draw, imageOf, type Version } from './draw.ts';
import type { Nodes } from './nodes.ts';
import { Rollouts } from './rollouts.ts';

const NODE: Node = { metadata: { name: 'node-1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };

export class ModelGameWorkload {
  readonly rollouts: Rollouts;
  readonly #nodes: Nodes;
  readonly #revisions: Revision[] = [];
  #state = { ...newWorkloadState(), uid: 'lobby', stableRevision: 'r1' };
  #workload: GameWorkload;
  #template = 'r1';
  #isRecovering = false;

  constructor(draw: Draw, nodes: Nodes) {
    const { kind, replicas, canary, isInPlace, matchSeconds } = draw;
    const type = isInPlace ? 'InplaceUpdate' : 'RollingUpdate';
    const own =
      kind === 'GameStatefulSet'
        ? { podManagementPolicy: 'Parallel', updateStrategy: { type, canary, rollingUpdate: { maxUnavailable: 2 } } }
        : { updateStrategy: { type, canary, maxUnavailable: 2 }, ...(matchSeconds && { fleet: { maxPods: 99 } }) };
    this.#workload = {
      ...aWorkload({ replicas, progressDeadlineSeconds: 40, ...(own as object) }),
      kind,
    } as GameWorkload;
    this.#nodes = nodes;
    this.rollouts = new Rollouts(draw, nodes, revisionOf);
  }

  apply(version: Version): void {
    this.#template = `r${version.number}`;
    if (!this.#revisions.some(({ name }) => name === this.#template))
      this.#revisions.push(revision(this.#template, version.number, imageOf(version)));
  }

  scale(replicas: number): void {
    this.#workload.spec.replicas = replicas;
  }

  editSteps(steps: Canary['steps']): void {
    const { spec } = this.#workload;
    spec.updateStrategy = { ...spec.updateStrategy, canary: { ...spec.updateStrategy?.canary, steps } };
    this.rollouts.current?.edit(toSteps(spec));
  }

  /** Both workflows are gone, so only the status and the pods are left. */
  loseWorkflows(): void {
    const { pods, nowMs } = this.#nodes;
    const stableRevision = recoverStable(this.#workload, [...pods.values()], this.#revisions, this.#template, nowMs);
    this.#state = { ...newWorkloadState(), uid: 'lobby', stableRevision };
    this.#isRecovering = true;
  }

  tick(): void {
    const state = this.#state;
    this.#deliver();
    const basis = currentBasis(state);
    const input = this.#observe();
    const plan = planByKind(input);
    const observation = { ...input, firstCreation: isFirstCreation(input), counts: plan.counts };
    if (canSkipRollout(state, observation)) markRevisionStable(state, observation);
    const choice = chooseRollout(state, observation);
    const recovered = this.#isRecovering && recoverRollout({ workload: input.workload, input } as ObservedState);
    this.#isRecovering = false;
    if (choice !== null) {
      const { spec } = this.#workload;
      const skipReason = findWorkloadSkipReason(input);
      const settings = {
        progressDeadlineSeconds: deadlineSecondsOf(spec),
        ...toSafeguards(spec.updateStrategy?.canary),
      };
      const start = { ...choice, ...settings, skipReason, steps: toSteps(spec) };
      if (recovered && !choice.rolledBack) this.rollouts.restore(recovered, start);
      else this.rollouts.start(start);
      const { number } = this.rollouts.current!.state;
      state.stableRevision = choice.fromRevision;
      state.rollout = { number, ...choice, isOpen: true, sequence: 0, allowance: null, view: null };
      this.#resetSent();
      return;
    }
    const signals = collectRolloutSignals(state, basis, { ...plan, ...plan.resolved, asOfMs: input.nowMs });
    const { reached, blocked } = signals;
    if (reached) this.rollouts.current?.reach(reached.partition, basis.sequence, basis.number);
    if (blocked) this.rollouts.current?.block(blocked.reason, blocked.message, basis.sequence);
    const view = state.rollout?.view ?? null;
    const status = computeStatus({ planInput: input, plan, view, moving: false, consumedResume: [] });
    this.#workload = { ...this.#workload, status } as GameWorkload;
    for (const move of plan.moves) this.#write(move);
  }

  loseRollout(): void {
    this.rollouts.restore();
    this.#resetSent();
  }

  /** The workload sends its signals again to each new run. */
  #resetSent(): void {
    Object.assign(this.#state.sent, { reached: '', blocked: '' });
  }

  #deliver(): void {
    const { current } = this.rollouts;
    for (const message of current?.sent.splice(0) ?? [])
      recordAllowance(this.#state, { uid: 'lobby', number: current!.state.number, ...message }, this.#nodes.nowMs);
  }

  #observe(): PlanInput<GameWorkload> {
    const [state, { nowMs, pods: all }] = [this.#state, this.#nodes];
    for (const pod of [...all.values()])
      if (getReadinessGateState(pod) === 'absent')
        this.#nodes.put(withCondition(pod, conditionAt(READINESS_GATE, 'True', nowMs)));
    for (const pod of this.#workload.kind === 'GameDeployment' && this.#workload.spec.fleet ? [...all.values()] : []) {
      const offer = planOffer({ pod, workload: this.#workload, node: NODE, nowMs });
      if (offer) this.#nodes.put(applyPatch(pod, offer));
    }
    const observed = { pods: [...all.values()], updateRevision: this.#template, nowMs };
    const stableRevision = advanceStable(state.stableRevision, findPassedRevision(state), {
      ...observed,
      workload: this.#workload,
    });
    const own = { stableRevision, revisions: this.#revisions, allowance: allowanceInForce(state), seed: `${nowMs}` };
    const steps = hasStepsAhead(state) && { hasStepsAhead: true as const };
    return { ...planInput({ ...observed, ...own, ...steps }), workload: this.#workload };
  }

  #write(move: Move): void {
    const nodes = this.#nodes;
    const pod = nodes.pods.get(move.pod)!;
    if (move.act === 'create')
      nodes.put(newPod(this.#workload, this.#revisions.find(({ name }) => name === move.revision)!, move.pod));
    else if (move.act === 'delete') nodes.delete(pod);
    else if (move.act === 'end-hook' || move.act === 'resize') throw new Error(`the model does not expect ${move.act}`);
    else {
      const context = { workload: this.#workload, revisions: this.#revisions, nowMs: () => nodes.nowMs };
      nodes.put(applyPatch(pod, buildMovePatch(move, { ...context, newSeed: () => `${nodes.nowMs}` }).body(pod)));
    }
  }
}
