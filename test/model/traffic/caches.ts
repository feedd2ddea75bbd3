/** The caches of one replica. Each may lag behind the cluster, and a write that rests on an outdated object is refused. */
import type { DeploymentAction, DeploymentInput } from '../../../core/deployment/types.ts';
import { readCanarySettings } from '../../../crds/canary-annotation.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { Random } from '../random.ts';
import type { Cluster } from './cluster.ts';

export const STORES = ['deployment', 'replicaSets', 'services', 'budgets', 'routes', 'autoscalers'] as const;
export type Store = (typeof STORES)[number];

const MAX_LAG_SECONDS = 3;

/** A write returns once these stores show it. */
const WRITTEN: Partial<Record<DeploymentAction['type'], Store[]>> = {
  create: ['replicaSets'],
  update: ['replicaSets'],
  'set-weights': ['routes'],
  'set-selectors': ['services', 'budgets'],
  disown: ['services', 'routes'],
};

export class Caches {
  readonly #cluster: Cluster;
  /** The stores that are behind. The others show the cluster itself. */
  readonly #frozen = new Map<Store, { json: string; value: unknown; untilMs: number }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get input(): DeploymentInput {
    const frozen = Object.fromEntries([...this.#frozen].map(([store, { value }]) => [store, value]));
    const input = { ...this.#cluster.input, ...frozen };
    return this.#frozen.has('deployment') ? { ...input, settings: readCanarySettings(input.deployment) } : input;
  }

  isStale(store: Store): boolean {
    const frozen = this.#frozen.get(store);
    return frozen !== undefined && frozen.json !== JSON.stringify(this.#cluster.input[store]);
  }

  lag(random: Random): void {
    const store = random.pick(STORES)!;
    if (this.#frozen.has(store)) return;
    const json = JSON.stringify(this.#cluster.input[store]);
    const untilMs = this.#cluster.nowMs + (1 + random.below(MAX_LAG_SECONDS)) * 1000;
    this.#frozen.set(store, { json, value: JSON.parse(json), untilMs });
  }

  advance(): void {
    for (const [store, { untilMs }] of this.#frozen) if (untilMs < this.#cluster.nowMs) this.#frozen.delete(store);
  }

  catchUp(stores: readonly Store[] = STORES): void {
    for (const store of stores) this.#frozen.delete(store);
  }

  /** Returns the action with the cluster's own objects, or undefined if one of its preconditions fails. */
  admit(action: DeploymentAction): DeploymentAction | undefined {
    const isLowering = action.type === 'set-weights' && action.isLowering;
    const isUnchecked = isLowering || ['create', 'update', 'disown'].includes(action.type);
    if (!isUnchecked && this.isStale('deployment')) return undefined;
    const { sets, services, budgets, routes } = this.#cluster;
    if (action.type === 'create' && sets.some(({ metadata }) => metadata.name === action.set.metadata.name))
      return undefined;
    let isRefused = false;
    const live = <T extends KubernetesObject>(cached: T, version = (each: T): unknown => JSON.stringify(each)): T => {
      const all = [...sets, ...services, ...budgets, ...routes] as KubernetesObject[];
      const found = all.find(({ metadata }) => metadata.uid === cached.metadata.uid) as T | undefined;
      isRefused ||= found === undefined || (found !== cached && version(found) !== version(cached));
      return found!;
    };
    const admitted = withLiveObjects(action, live);
    if (!isRefused) this.catchUp(WRITTEN[action.type] ?? ['deployment']);
    return isRefused ? undefined : admitted;
  }
}

function withLiveObjects(
  action: DeploymentAction,
  live: <T extends KubernetesObject>(cached: T, version?: (each: T) => unknown) => T,
): DeploymentAction {
  switch (action.type) {
    case 'update': {
      const generation = ({ metadata }: KubernetesObject) => metadata.generation;
      return { ...action, updates: action.updates.map((each) => ({ ...each, set: live(each.set, generation) })) };
    }
    case 'set-weights': {
      const others = action.others.map((each) => ({ ...each, route: live(each.route) }));
      return { ...action, route: live(action.route), others };
    }
    case 'set-selectors':
      return { ...action, selections: action.selections.map((each) => ({ ...each, object: live(each.object) })) };
    case 'disown':
      return { ...action, object: live(action.object) };
    default:
      return action;
  }
}
