/** A HorizontalPodAutoscaler on CPU and memory. The pods share the CPU load, and each needs the same memory. */
import { availableOf, sumOf } from '../../../core/deployment/replica-sets.ts';
import type { Autoscaler, Metric } from '../../../crds/autoscaler.ts';
import type { Cluster } from './cluster.ts';

const SYNC_SECONDS = 5;
const STABILIZATION_SYNCS = 4;
const MIN_REPLICAS = 3;
const MAX_REPLICAS = 100;
const MEMORY_RATIO = 0.7;

const toMetrics = (side: 'target' | 'current', percents: number[]): Metric[] =>
  ['cpu', 'memory'].map((name, index) => ({ resource: { name, [side]: { averageUtilization: percents[index] } } }));

export class SimulatedAutoscaler {
  /** The number of pods that the requests need. */
  load = 1;
  /** The pods that the last reading of the load asks for. */
  need = 0;
  readonly #cluster: Cluster;
  readonly #object: Autoscaler;
  #recommendations: number[] = [];
  #seconds = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const spec = { minReplicas: MIN_REPLICAS, maxReplicas: MAX_REPLICAS, metrics: toMetrics('target', [100, 100]) };
    this.#object = { metadata: { name: 'web' }, spec };
    cluster.autoscalers.push(this.#object);
  }

  run(): void {
    const { deployment, sets } = this.#cluster;
    const [pods, current] = [sumOf(sets, availableOf), deployment.spec.replicas];
    if (++this.#seconds % SYNC_SECONDS !== 0 || pods === 0) return;
    const ratios = [this.load / pods, MEMORY_RATIO];
    const proposals = ratios.map((ratio) => (Math.abs(1 - ratio) <= 0.1 ? current : Math.ceil(ratio * pods - 1e-9)));
    this.#recommendations = [...this.#recommendations, Math.max(...proposals)].slice(-STABILIZATION_SYNCS);
    const stabilized = Math.max(...proposals, Math.min(current, Math.max(...this.#recommendations)));
    const replicas = Math.min(MAX_REPLICAS, Math.max(MIN_REPLICAS, stabilized));
    if (replicas !== current) deployment.metadata.generation! += 1;
    deployment.spec.replicas = replicas;
    const percents = ratios.map((ratio) => Math.floor(100 * ratio));
    this.#object.status = { desiredReplicas: replicas, currentMetrics: toMetrics('current', percents) };
    this.need = Math.min(this.load, replicas);
  }
}
