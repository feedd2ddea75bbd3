/** The free and claimed pods of each GameDeployment that has `spec.fleet`, or has had it, and their counters and lists. */
import type { Registry } from 'prom-client';
import { listControlled, type Stores } from '../../activities/ports.ts';
import { isClaimed, isFree, isReserved } from '../../core/claims/claim.ts';
import { offersSeats } from '../../core/claims/seats.ts';
import { type Counter, countAvailable, entryOf, type List, readValues } from '../../core/claims/values.ts';
import { isActive, revisionOf } from '../../core/pods/predicates.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { type Sample, sampledGauges } from './sampled-gauge.ts';

/**
 * Counts cached pods, because the status lags, and stands still while Temporal is unavailable. Autoscalers and alerts
 * select one workload, so the gauges keep their labels in the small mode.
 */
export function exposeClaims(registry: Registry, stores: Stores): void {
  sampledGauges(registry)(
    'holdfast_fleet_pods',
    'Number of pods of a GameDeployment with spec.fleet, by revision. state is free, reserved or claimed.',
    ['namespace', 'name', 'revision', 'state'],
    () => stores.gameDeployments.list().flatMap((workload) => sample(workload, stores)),
  );
  sampledGauges(registry)(
    'holdfast_fleet_values',
    'Sum of a counter or list over the free or the claimed pods of a fleet. measure is count, capacity or available.',
    ['namespace', 'name', 'type', 'key', 'state', 'measure'],
    () => stores.gameDeployments.list().flatMap((workload) => sampleValues(workload, stores)),
  );
}

function sample({ metadata, spec, status }: GameDeployment, stores: Stores): Sample[] {
  if (spec.fleet === undefined && status?.fleet === undefined) return [];
  const { namespace = '', name } = metadata;
  const byRevision = Map.groupBy(listControlled(stores.pods, { metadata }).filter(isActive), revisionOf);
  // An autoscaler or an alert cannot tell an absent series from a failed scrape.
  if (byRevision.size === 0) byRevision.set(status?.updateRevision ?? '', []);
  return [...byRevision].flatMap(([revision, pods]): Sample[] => [
    [{ namespace, name, revision, state: 'free' }, pods.filter(isFree).length],
    [{ namespace, name, revision, state: 'claimed' }, pods.filter((pod) => isClaimed(pod) && !isReserved(pod)).length],
    ...(spec.fleet?.agonesSdk || pods.some(isReserved)
      ? [[{ namespace, name, revision, state: 'reserved' }, pods.filter(isReserved).length] satisfies Sample]
      : []),
  ]);
}

function sumValues(pods: Pod[], field: 'counters' | 'lists', key: string): Record<string, number> {
  const sums = { count: 0, capacity: 0, available: 0 };
  for (const pod of pods) {
    const entry = entryOf<Counter | List>(readValues(pod)[field], key);
    if (entry === undefined) continue;
    const room = countAvailable(entry);
    sums.count += entry.capacity - room;
    sums.capacity += entry.capacity;
    if (room > 0 && offersSeats(pod)) sums.available += room;
  }
  return sums;
}

/** The keys are those of the spec, because the CRD limits their number, and nothing limits those in an annotation. */
function sampleValues({ metadata, spec: { fleet } }: GameDeployment, stores: Stores): Sample[] {
  const keys = (['counters', 'lists'] as const).flatMap((field) =>
    Object.keys(fleet?.[field] ?? {}).map((key) => ({ field, key })),
  );
  if (keys.length === 0) return [];
  const { namespace = '', name } = metadata;
  const pods = listControlled(stores.pods, { metadata }).filter(isActive);
  return Object.entries({ free: pods.filter(isFree), claimed: pods.filter(isClaimed) }).flatMap(([state, some]) =>
    keys.flatMap(({ field, key }) =>
      Object.entries(sumValues(some, field, key)).map(
        ([measure, sum]): Sample => [
          { namespace, name, type: field === 'lists' ? 'list' : 'counter', key, state, measure },
          sum,
        ],
      ),
    ),
  );
}
