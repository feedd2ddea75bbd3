import type { Registry } from 'prom-client';
import { findPathCondition } from '../../core/workload/status/leader-conditions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { type Sample, sampledGauges } from './sampled-gauge.ts';

/** Only workloads with the condition have a series, so the gauge keeps its labels in the small mode. */
export function exposeClosedPaths(registry: Registry, list: () => GameWorkload[]): void {
  sampledGauges(registry)(
    'holdfast_workload_path_closed',
    '1 while a game workload has the condition PathClosed with this reason; otherwise absent.',
    ['kind', 'namespace', 'name', 'reason'],
    () =>
      list().flatMap((workload): Sample[] => {
        const { namespace = '', name } = workload.metadata;
        const reason = findPathCondition(workload)?.reason;
        return reason === undefined ? [] : [[{ kind: workload.kind, namespace, name, reason }, 1]];
      }),
  );
}
