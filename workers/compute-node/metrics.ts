/** The metrics of VMs and their clusters. Gauges are read from the caches at scrape time. */
import { Histogram, type Registry } from 'prom-client';
import { listPlacedInstances } from '../../activities/compute-node/inventory.ts';
import type { VmPorts } from '../../activities/compute-node/ports.ts';
import type { MetricsMode } from '../metrics/mode.ts';
import { sampledGauges } from '../metrics/sampled-gauge.ts';
import { countEndedMigrations, exposeMigrationGauges } from './migration-metrics.ts';

export function exposeVmMetrics(
  registry: Registry,
  mode: MetricsMode,
  sources: Pick<VmPorts, 'computeNodes' | 'clusters'>,
): Pick<VmPorts, 'onPlacement' | 'onStatusWritten'> {
  const { computeNodes, clusters } = sources;
  const gauge = sampledGauges(registry);
  gauge(
    'holdfast_computenodes',
    'Number of ComputeNodes. cluster is empty until one is placed.',
    ['cluster', 'phase'],
    () =>
      computeNodes
        .list()
        .map(({ status }) => [{ cluster: status?.placement?.cluster ?? '', phase: status?.phase ?? 'Pending' }, 1]),
  );
  const objectGauge = sampledGauges(registry, mode);
  objectGauge('holdfast_computenode_boots', 'Number of times that a VM has booted.', ['namespace', 'name'], () =>
    computeNodes
      .list()
      .map(({ metadata: { namespace = '', name }, status }) => [{ namespace, name }, status?.bootCount ?? 0]),
  );
  gauge(
    'holdfast_compute_cluster_reachable',
    "1 if this process's caches of the cluster are current; otherwise 0.",
    ['cluster'],
    () => clusters.list().map(({ name, connection }) => [{ cluster: name }, connection?.isFresh() ? 1 : 0]),
  );
  gauge(
    'holdfast_compute_cluster_orphaned_pods',
    'Number of VM pods without a ComputeNode. They are never deleted.',
    ['cluster'],
    () => {
      const placed = listPlacedInstances(computeNodes.list());
      const countOrphans = (keys: string[] = []): number => keys.filter((key) => !placed.has(key)).length;
      return clusters
        .list()
        .map(({ name, connection }) => [{ cluster: name }, countOrphans(connection?.cache.listInstances())]);
    },
  );
  const placement = new Histogram({
    name: 'holdfast_computenode_placement_duration_seconds',
    help: 'Time to choose a cluster and a node for one VM, without API calls.',
    registers: [registry],
    buckets: [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1],
  });
  exposeMigrationGauges(registry, () => computeNodes.list());
  return {
    onPlacement: (durationMs) => placement.observe(durationMs / 1000),
    onStatusWritten: countEndedMigrations(registry),
  };
}
