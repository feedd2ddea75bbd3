/** One Deployment with its ReplicaSets, Services and routes, and the parts of Kubernetes that act on them. */
import { type DeploymentMode, hasCanaryAnnotation } from '../../../core/deployment/forms.ts';
import { HELD_LABEL, isHeldAs } from '../../../core/deployment/held.ts';
import { buildReplicaSet } from '../../../core/deployment/new-replica-set.ts';
import { availableOf, findNewReplicaSet, sizeOf } from '../../../core/deployment/replica-sets.ts';
import { type RolloutRecord, readRecord } from '../../../core/deployment/rollout-record.ts';
import type { DeploymentInput } from '../../../core/deployment/types.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import type { Deployment, ReplicaSet } from '../../../crds/deployment.ts';
import type { BackendRef, Route, Service } from '../../../crds/gateway.ts';
import { NOW, SimulatedDeployment } from '../../support/fixtures/deployments.ts';
import type { Random } from '../random.ts';

export const SETTLE_SECONDS = 4;
export const TRAFFIC = { stableService: 'web', canaryService: 'web-canary', settleSeconds: SETTLE_SECONDS };

export type Selector = Record<string, string> | undefined;

export const imageOf = ({ spec }: ReplicaSet | Deployment): string => spec.template.spec.containers[0]!.image!;

export const selects = (selector: Selector, { spec }: ReplicaSet): boolean =>
  selector !== undefined &&
  Object.entries(selector).every(([key, value]) => spec.template.metadata?.labels?.[key] === value);

const backend = (name: string, weight: number): BackendRef => ({ name, port: 80, weight });

/** The routes as they are in Git. The second has another backend, another order, a larger sum and an unrelated rule. */
export const RULES: Record<Route['kind'], { backendRefs: BackendRef[] }[]> = {
  HTTPRoute: [{ backendRefs: [backend('web', 100), backend('web-canary', 0)] }],
  GRPCRoute: [
    { backendRefs: [backend('web', 1)] },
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
  /** No pod of these images is available. */
  readonly broken = new Set<string>();
  /** Parsing the annotation costs as much as a plan. */
  #created = 0;

  constructor(mode: DeploymentMode, replicas: number, steps: object[], kinds: Route['kind'][]) {
    this.mode = mode;
    const start = new SimulatedDeployment({ replicas }, [replicas], { traffic: TRAFFIC, steps });
    this.deployment = start.deployment;
    this.sets = start.sets;
    this.routes = kinds.map((kind) => ({
      kind,
      metadata: { name: 'web', namespace: 'default', uid: kind, generation: 1 },
      spec: { parentRefs: [{ name: 'public' }], rules: structuredClone(RULES[kind]) },
    }));
    for (const name of ['web', 'web-canary']) this.createService(name);
  }

  get record(): RolloutRecord | undefined {
    return readRecord(this.deployment);
  }

  get input(): DeploymentInput {
    const { mode, deployment, sets: replicaSets, services, routes, nowMs } = this;
    const settings = readCanarySettings(deployment);
    return { mode, deployment, settings, replicaSets, services, routes, imageLoaders: [], hookRuns: [], nowMs };
  }

  selectorOf(name: string): Selector {
    return this.services.find(({ metadata }) => metadata.name === name)?.spec?.selector;
  }

  deleteService(name: string): void {
    this.services = this.services.filter(({ metadata }) => metadata.name !== name);
  }

  createService(name: string): void {
    this.services.push({ metadata: { name, namespace: 'default', uid: `${this.#created++}` }, spec: {} });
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

  setRules(route: Route, rules: { backendRefs?: BackendRef[] }[]): void {
    if (JSON.stringify(rules) !== JSON.stringify(route.spec!.rules)) route.metadata.generation! += 1;
    route.spec!.rules = structuredClone(rules);
  }

  /** The ReplicaSet controller and the kubelets. */
  runPods(random: Random): void {
    for (const set of this.sets) {
      const isBroken = this.broken.has(imageOf(set));
      if (!isBroken && random.chance(0.3)) continue;
      const replicas = sizeOf(set);
      const ready = isBroken ? 0 : Math.min(replicas, availableOf(set) + random.below(4));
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
