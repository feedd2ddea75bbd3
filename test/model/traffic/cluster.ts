/** One Deployment with its ReplicaSets, Services and routes, and the parts of Kubernetes that act on them. */

import { findNewReplicaSet } from '../../../core/deployment/find-new-replica-set.ts';
import { type DeploymentMode, hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { HELD_LABEL, isHeldAs } from '../../../core/deployment/held.ts';
import { buildReplicaSet } from '../../../core/deployment/new-replica-set.ts';
import { availableOf, sizeOf, sumOf } from '../../../core/deployment/replica-sets.ts';
import { type RolloutRecord, readRecord } from '../../../core/deployment/rollout-record.ts';
import type { DeploymentInput } from '../../../core/deployment/types.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { Autoscaler } from '../../../crds/autoscaler.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { BackendRef, DisruptionBudget, Route, RouteRule, Service } from '../../../crds/gateway.ts';
import { NOW, SimulatedDeployment } from '../../support/fixtures/deployments.ts';
import type { Random } from '../random.ts';

export const SETTLE_SECONDS = 4;
export const TRAFFIC = { stableService: 'web', canaryService: 'web-canary', settleSeconds: SETTLE_SECONDS };

/** The last is a further Service with the label. */
export const SERVICES = ['web', 'web-canary', 'web-internal'];

export type Selector = Record<string, string> | undefined;

export const imageOf = ({ spec }: ReplicaSet | Deployment): string => spec.template.spec.containers[0]!.image!;

export const selects = (selector: Selector, { spec }: ReplicaSet): boolean =>
  selector !== undefined &&
  Object.entries(selector).every(([key, value]) => spec.template.metadata?.labels?.[key] === value);

const backend = (name: string, weight: number): BackendRef => ({ name, port: 80, weight });

/** The routes as they are in Git. The second has another backend, another order, a larger sum, an unrelated rule and a fixed one. */
export const RULES: Record<Route['kind'], RouteRule[]> = {
  HTTPRoute: [{ backendRefs: [backend('web', 100), backend('web-canary', 0)] }],
  GRPCRoute: [
    { matches: 'unrelated', backendRefs: [backend('web', 1)] },
    { matches: 'testers', backendRefs: [backend('web', 0), backend('web-canary', 100)] },
    { backendRefs: [backend('web-canary', 0), backend('legacy', 7), backend('web', 1000)] },
  ],
};

export function canaryPercentOf({ spec }: Route): number {
  const refs = spec!.rules!.at(-1)!.backendRefs!;
  const [stable, canary] = ['web', 'web-canary'].map((name) => refs.find((ref) => ref.name === name)!.weight!);
  return (100 * canary!) / (stable! + canary!);
}

export class Cluster {
  nowMs = NOW;
  readonly mode: DeploymentMode;
  readonly deployment: Deployment;
  sets: ReplicaSet[];
  services: Service[] = [];
  readonly routes: Route[];
  readonly budgets: DisruptionBudget[] = [{ kind: 'PodDisruptionBudget', metadata: { name: 'web', uid: 'budget' } }];
  readonly autoscalers: Autoscaler[] = [];
  /** False for manifests as release 0.4.0 asked for them. */
  readonly hasSelectors: boolean;
  /** The images of which no pod is added. */
  readonly refused = new Set<string>();
  /** No pod of these images is available. */
  readonly broken = new Set<string>();
  #created = 0;
  #versions = 0;

  constructor(mode: DeploymentMode, replicas: number, steps: object[], kinds: Route['kind'][], hasSelectors: boolean) {
    this.hasSelectors = hasSelectors;
    this.mode = mode;
    const start = new SimulatedDeployment({ replicas }, [replicas], { traffic: TRAFFIC, steps });
    this.deployment = start.deployment;
    this.sets = start.sets;
    this.routes = kinds.map((kind) => ({
      kind,
      metadata: { name: 'web', namespace: 'default', uid: kind, generation: 1 },
      spec: { parentRefs: [{ name: 'public' }], rules: structuredClone(RULES[kind]) },
    }));
    for (const name of SERVICES) this.createService(name);
    this.setSelector(this.budgets[0]!, { app: 'web' });
  }

  get record(): RolloutRecord | undefined {
    return readRecord(this.deployment);
  }

  get input(): DeploymentInput {
    const { mode, deployment, sets: replicaSets, services, budgets, autoscalers, routes, nowMs } = this;
    const settings = readCanarySettings(deployment);
    return {
      mode,
      deployment,
      settings,
      replicaSets,
      services,
      budgets,
      autoscalers,
      routes,
      imageLoaders: [],
      hookRuns: [],
      nowMs,
    };
  }

  selectorOf(name: string): Selector {
    return this.services.find(({ metadata }) => metadata.name === name)?.spec?.selector;
  }

  deleteService(name: string): void {
    this.services = this.services.filter(({ metadata }) => metadata.name !== name);
  }

  createService(name: string): void {
    const service = { metadata: { name, namespace: 'default', uid: `${this.#created++}` } };
    this.services.push(service);
    this.setSelector(service, this.hasSelectors ? { app: 'web' } : undefined);
  }

  setSelector(object: Service | DisruptionBudget, selector: Selector): void {
    const spec = { selector: object.kind === 'PodDisruptionBudget' ? { matchLabels: selector } : selector };
    if (JSON.stringify(spec) === JSON.stringify(object.spec)) return;
    Object.assign(object, { spec }, !this.hasSelectors && { isSelectorUnowned: true });
    object.metadata.resourceVersion = `${++this.#versions}`;
  }

  /** A server-side apply of all manifests but the Deployment's. */
  applyAgain(): void {
    for (const object of [...(this.hasSelectors ? this.services : []), ...this.budgets])
      this.setSelector(object, { app: 'web' });
    for (const route of this.routes) this.setRules(route, RULES[route.kind]);
  }

  /** Evicts as many pods as the budget allows. It has `maxUnavailable: 1`. */
  drain(): void {
    const covered = this.sets.filter((set) => selects(this.budgets[0]!.spec!.selector!.matchLabels, set));
    let allowed = sumOf(covered, availableOf) - (this.deployment.spec.replicas - 1);
    for (const set of this.sets) {
      const evicted = covered.includes(set) ? Math.max(0, Math.min(allowed, availableOf(set))) : availableOf(set);
      if (covered.includes(set)) allowed -= evicted;
      this.keepPods(set, availableOf(set) - evicted);
    }
  }

  keepPods(set: ReplicaSet, count: number): void {
    set.status = { ...set.status, readyReplicas: count, availableReplicas: count };
  }

  createSet(set: ReplicaSet): void {
    const creationTimestamp = formatRfc3339(NOW + ++this.#created * 1000);
    const metadata = { ...set.metadata, uid: set.metadata.name, generation: 1, creationTimestamp };
    this.sets.push({ ...set, metadata, status: { replicas: 0 } });
  }

  resize(set: ReplicaSet, replicas: number): void {
    if (replicas !== sizeOf(set)) set.metadata.generation = (set.metadata.generation ?? 0) + 1;
    set.spec = { ...set.spec, replicas };
  }

  setRules(route: Route, rules: RouteRule[]): void {
    if (JSON.stringify(rules) !== JSON.stringify(route.spec!.rules)) route.metadata.generation! += 1;
    route.spec!.rules = structuredClone(rules);
  }

  /** The ReplicaSet controller and the kubelets. */
  runPods(random: Random): void {
    for (const set of this.sets) {
      const isBroken = this.broken.has(imageOf(set));
      if (!isBroken && random.chance(0.3)) continue;
      const replicas = sizeOf(set);
      const added = this.refused.has(imageOf(set)) ? 0 : random.below(4);
      const ready = isBroken ? 0 : Math.min(replicas, availableOf(set) + added);
      const observedGeneration = set.metadata.generation;
      set.status = { observedGeneration, replicas, readyReplicas: ready, availableReplicas: ready };
    }
  }

  /** In opt-in mode, as far as the admission policy lets it. */
  runNativeController(): void {
    const { deployment, sets } = this;
    const { replicas } = deployment.spec;
    if (this.mode === 'replace') return;
    for (const set of sets) if (isHeldAs(set, 'stable')) this.resize(set, replicas);
    if (hasCanaryAnnotation(deployment) || sets.some(({ metadata }) => metadata.labels?.[HELD_LABEL])) return;
    const newSet = findNewReplicaSet(deployment, sets);
    if (newSet === undefined) this.createSet(buildReplicaSet(deployment, sets));
    else if (sizeOf(newSet) !== replicas) this.resize(newSet, replicas);
    else if (availableOf(newSet) === replicas) for (const set of sets) if (set !== newSet) this.resize(set, 0);
  }
}
