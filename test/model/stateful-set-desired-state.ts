/** A simulated GameStatefulSet with a random spec, random edits, node outages and claim deletions. */

import { newPod, type Revision } from '../../core/pods/new-pod.ts';
import { firstOrdinals, ordinalPodName } from '../../core/pods/ordinals.ts';
import { isReady } from '../../core/pods/predicates.ts';
import { volumeClaimNames } from '../../core/pods/volume-claims.ts';
import { NODE_LOST_ANNOTATION } from '../../core/well-known-keys.ts';
import { isOrdered, resolveStatefulSetBudgets } from '../../core/workload/plan/game-stateful-set/limits.ts';
import { planGameStatefulSet } from '../../core/workload/plan/game-stateful-set/planner.ts';
import type { NodeSummary, Plan, VolumeClaimSummary } from '../../core/workload/plan/types.ts';
import type { GameStatefulSet, GameStatefulSetSpec } from '../../crds/game-stateful-set.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { conditionAt, withCondition } from './api-server.ts';
import { type ModelEnvironment, type ModelObservation, ModelWorkload } from './desired-state.ts';
import { RandomHooks } from './hook-results.ts';

/** The node that becomes unreachable and recovers. */
const FLAKY_NODE = 'n2';
/** How long a worker may still see a recovered node as unreachable. */
const NODE_LAG_MS = 5_000;

export class ModelStatefulSet extends ModelWorkload<GameStatefulSet> {
  protected workload: GameStatefulSet;
  /** Whether pods on unreachable nodes may be force-deleted. */
  readonly #isForceAllowed: boolean;
  /** The claims at the previous observation. */
  #claims: Record<string, VolumeClaimSummary> = {};
  #isNodeGone = false;

  constructor(env: ModelEnvironment, fakeHooks = new RandomHooks(env.random)) {
    super(env);
    const { random } = env;
    this.#isForceAllowed = random.chance(0.7);
    const hooks = this.installHooks(fakeHooks);
    const claims = ['data', 'log'].slice(0, random.chance(0.4) ? 1 + random.below(2) : 0);
    const spec = {
      replicas: 1 + random.below(5),
      updateStrategy: {
        type: this.randomUpdateType(),
        rollingUpdate: this.randomBudgets(),
        inPlaceUpdateStrategy: this.randomInPlaceStrategy(),
      },
      disableReadinessGate: random.chance(0.2),
      selector: {},
      serviceName: 'lobby',
      volumeClaimTemplates: claims.map((name) => ({ metadata: { name }, spec: {} })),
      reserveOrders: this.#randomOrdinals(0.3),
      ...this.#randomCreationPolicy(),
      ...hooks,
    };
    const metadata = { name: 'lobby', uid: 'lobby' };
    this.workload = { kind: 'GameStatefulSet', metadata, spec } as unknown as GameStatefulSet;
    this.recordSpec();
  }

  #randomCreationPolicy(): Pick<GameStatefulSetSpec, 'podManagementPolicy' | 'scaleStrategy'> {
    const { random } = this.env;
    if (random.chance(0.5)) return { podManagementPolicy: 'OrderedReady' };
    const scaleStrategy = random.chance(0.3) ? { createBatch: 1 + random.below(3) } : {};
    return { podManagementPolicy: 'Parallel', scaleStrategy };
  }

  #randomOrdinals(probability: number): number[] {
    const { random } = this.env;
    return random.chance(probability) ? [0, 1, 2, 3, 4, 5].filter(() => random.chance(0.3)) : [];
  }

  protected getLimits() {
    const { replicas = 1, reserveOrders: reserved = [] } = this.spec;
    const ordering = { isOrdered: isOrdered(this.spec), reserved, isIncomplete: this.#isIncomplete() };
    return { replicas, ...resolveStatefulSetBudgets(this.spec), listed: [], ordering };
  }

  /** OrderedReady, and the initial creation has not finished. */
  #isIncomplete = (): boolean => isOrdered(this.spec) && !this.isCreated();

  edit(): void {
    const { random } = this.env;
    const type = random.chance(0.2) ? { type: this.randomUpdateType() } : {};
    const updateStrategy = { ...this.spec.updateStrategy, ...type, rollingUpdate: this.randomBudgets() };
    const replicas = random.below(6);
    const reserveOrders = random.chance(0.3) ? this.#randomOrdinals(0.5) : this.spec.reserveOrders;
    this.workload = { ...this.workload, spec: { ...this.spec, replicas, updateStrategy, reserveOrders } };
    this.recordSpec();
  }

  newPod(name: string, revision: Revision): Pod {
    const pod = newPod(this.workload, revision, name);
    const annotations: Record<string, string> = this.#isForceAllowed ? { [NODE_LOST_ANNOTATION]: 'true' } : {};
    return { ...pod, metadata: { ...pod.metadata, annotations }, status: { phase: 'Pending' } };
  }

  plan(observation: ModelObservation): Plan {
    const claims = this.#observeClaims();
    const input = {
      ...this.planInput(observation),
      findVolumeClaim: (name: string) => claims[name],
      nodes: this.#observeNodes(),
    };
    return planGameStatefulSet(input);
  }

  /** A lagging cache may show a recovered node as unreachable. */
  #observeNodes(): Record<string, NodeSummary> {
    const { api, random } = this.env;
    const nodes: Record<string, NodeSummary> = { n1: { ready: true } };
    const wasUnreachable = api.wasUnreachableSince(FLAKY_NODE, api.nowMs - NODE_LAG_MS);
    const isUnreachable = api.unreachableNodes.has(FLAKY_NODE) || (wasUnreachable && random.chance(0.5));
    if (!isUnreachable || !this.#isNodeGone) nodes[FLAKY_NODE] = { ready: !isUnreachable };
    return nodes;
  }

  /** A lagging cache may show deleted claims. It always shows the claims that the controller created. */
  #observeClaims(): Record<string, VolumeClaimSummary> {
    const now = Object.fromEntries(this.env.api.claims);
    const observed = this.env.random.chance(0.3) ? { ...now, ...this.#claims } : now;
    this.#claims = now;
    return observed;
  }

  override injectDisruption(): void {
    const { random } = this.env;
    const roll = random.below(5);
    if (roll === 3) this.#toggleNode();
    else if (roll === 4) this.#deleteClaim();
    else super.injectDisruption();
  }

  /**
   * Makes the node unreachable, or recovers it. Its pods remain but become unready. Sometimes the Node object is also
   * deleted until recovery.
   */
  #toggleNode(): void {
    const { api, checker, random } = this.env;
    if (api.recoverNode(FLAKY_NODE)) return;
    api.unreachableNodes.add(FLAKY_NODE);
    this.#isNodeGone = random.chance(0.5);
    for (const [name, pod] of api.pods) {
      if (pod.spec.nodeName !== FLAKY_NODE || !isReady(pod)) continue;
      api.put(name, withCondition(pod, conditionAt('Ready', 'False', api.nowMs)));
      checker.recordDisruption(`${name}/${api.version}`);
    }
  }

  #deleteClaim(): void {
    const { api, checker, random } = this.env;
    const name = random.pick([...api.claims.keys()]);
    if (name !== undefined) api.claims.set(name, { isTerminating: true });
    if (name !== undefined) checker.recordClaimDeletion();
  }

  override stopFaults(): void {
    super.stopFaults();
    this.env.api.recoverNode(FLAKY_NODE);
  }

  protected isComplete(active: Pod[]): boolean {
    const { replicas = 1, reserveOrders } = this.spec;
    const wanted = firstOrdinals(replicas, new Set(reserveOrders)).map((ordinal) => ordinalPodName('lobby', ordinal));
    const names = active.map(({ metadata }) => metadata.name).sort();
    return names.join() === [...wanted].sort().join() && this.#hasClaims(wanted);
  }

  #hasClaims(pods: string[]): boolean {
    const { claims } = this.env.api;
    return pods.flatMap((pod) => volumeClaimNames(this.workload, pod)).every((name) => claims.has(name));
  }
}
