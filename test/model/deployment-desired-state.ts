/** A simulated GameDeployment with a random spec and random edits. */

import type { Revision } from '../../core/pods/new-pod.ts';
import { getPodIndex, parseIndexRequest } from '../../core/pods/pod-index.ts';
import { withReadinessGate } from '../../core/pods/readiness-gate.ts';
import { INDEX_ON_ANNOTATION, INDEX_RANGE_ANNOTATION, REVISION_LABEL } from '../../core/well-known-keys.ts';
import { planGameDeployment } from '../../core/workload/plan/game-deployment/planner.ts';
import { resolveBudgets } from '../../core/workload/plan/limits.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type ModelEnvironment, type ModelObservation, ModelWorkload } from './desired-state.ts';
import { RandomHooks } from './hook-results.ts';

const MAX_REPLICAS = 5;

export class ModelDeployment extends ModelWorkload<GameDeployment> {
  protected workload: GameDeployment;

  constructor(env: ModelEnvironment, fakeHooks = new RandomHooks(env.random)) {
    super(env);
    const hooks = this.installHooks(fakeHooks);
    const rolling = { type: this.randomUpdateType(), ...this.randomBudgets() };
    const inPlaceUpdateStrategy = this.randomInPlaceStrategy();
    // Omitting the defaults lets RollingUpdate create pods without the readiness gate.
    const isDefault = inPlaceUpdateStrategy.policy === 'DisOrdered' && inPlaceUpdateStrategy.gracePeriodSeconds === 0;
    const updateStrategy = isDefault ? rolling : { ...rolling, inPlaceUpdateStrategy };
    const disableReadinessGate = env.random.chance(0.2);
    const createBatch = env.random.chance(0.3) ? { createBatch: 1 + env.random.below(3) } : {};
    const spec = {
      replicas: 1 + env.random.below(MAX_REPLICAS),
      updateStrategy,
      disableReadinessGate,
      scaleStrategy: createBatch,
      ...hooks,
    };
    const metadata = { name: 'lobby', uid: 'lobby', annotations: this.#randomIndexAnnotations() };
    this.workload = { kind: 'GameDeployment', metadata, spec } as unknown as GameDeployment;
    this.recordSpec();
  }

  #randomIndexAnnotations(): Record<string, string> {
    const { random } = this.env;
    if (!random.chance(0.3)) return {};
    const podStartIndex = random.below(3);
    const range = { podStartIndex, podEndIndex: podStartIndex + MAX_REPLICAS + random.below(3) };
    return { [INDEX_ON_ANNOTATION]: 'true', [INDEX_RANGE_ANNOTATION]: JSON.stringify(range) };
  }

  plan(observation: ModelObservation): Plan {
    return planGameDeployment(this.planInput(observation));
  }

  /** Names stay in the list even after their pods are gone. */
  get #podsToDelete(): string[] {
    return this.spec.scaleStrategy?.podsToDelete ?? [];
  }

  #randomPodNames(): string[] {
    return [...this.env.api.pods.keys()].filter(() => this.env.random.chance(0.4));
  }

  protected getLimits() {
    const { replicas = 1, updateStrategy = {} } = this.spec;
    return { replicas, ...resolveBudgets(updateStrategy, replicas), listed: this.#podsToDelete };
  }

  edit(): void {
    const { random } = this.env;
    const type = random.chance(0.2) ? { type: this.randomUpdateType() } : {};
    const updateStrategy = { ...this.spec.updateStrategy, ...type, ...this.randomBudgets() };
    const replicas = random.below(MAX_REPLICAS + 1);
    const podsToDelete = random.chance(0.3) ? this.#randomPodNames() : this.#podsToDelete;
    const spec = {
      ...this.spec,
      replicas,
      updateStrategy,
      scaleStrategy: { ...this.spec.scaleStrategy, podsToDelete },
    };
    this.workload = { ...this.workload, spec };
    this.recordSpec();
  }

  newPod(name: string, { name: revision, template }: Revision): Pod {
    return withReadinessGate(this.workload, {
      metadata: { name, labels: { [REVISION_LABEL]: revision }, annotations: {} },
      spec: { containers: template.spec.containers },
      status: { phase: 'Pending' },
    });
  }

  protected isComplete(active: Pod[]): boolean {
    const isListed = active.some(({ metadata }) => this.#podsToDelete.includes(metadata.name));
    return (
      !isListed && active.length === (this.spec.replicas ?? 1) && (!this.canUpdatePods || this.hasValidIndexes(active))
    );
  }

  /**
   * With indexing enabled, each pod must have a unique index in range. A duplicate from a late create must be replaced.
   */
  override hasValidIndexes(active: Pod[]): boolean {
    const { annotations } = this.workload.metadata;
    const request = parseIndexRequest({ metadata: { name: 'lobby', annotations } }, 0);
    if (request.kind !== 'range') return true;
    const { start, end } = request.range;
    const indexes = active.map(getPodIndex).filter((index = -1) => index >= start && index < end);
    return new Set(indexes).size === active.length;
  }
}
