/** The matches of each revision of a fleet. Only the leader counts, so the sum over all replicas is the total. */
import { Counter, Histogram, type Registry } from 'prom-client';
import type { Stores } from '../../activities/ports.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from './mode.ts';

export interface MatchCounters {
  countMatch(workload: GameDeployment, revision: string): void;
  countOverflow(workload: GameDeployment, revision: string): void;
  timeMatch(workload: GameDeployment, revision: string, seconds: number): void;
  watchStores(stores: Pick<Stores, 'gameDeployments' | 'controllerRevisions'>): void;
}

const BUCKETS = [10, 30, 60, 120, 300, 600, 1_200, 1_800, 3_600, 14_400];

export function createMatchCounters(registry: Registry, mode: MetricsMode): MatchCounters {
  const define = (name: string, help: string) => ({
    ...defineMetric(mode, { name, help, labelNames: ['namespace', 'name', 'revision'] }),
    registers: [registry],
  });
  const matches = new Counter(define('holdfast_fleet_matches_total', 'Claims and joins of the pods of a revision.'));
  const overflows = new Counter(
    define('holdfast_fleet_canary_overflows_total', 'Matches that a canary got because no stable server was free.'),
  );
  const durations = new Histogram({
    ...define(
      'holdfast_fleet_match_duration_seconds',
      "Time from a claim or join until its release or its server's end.",
    ),
    buckets: BUCKETS,
  });
  const known = new Map<string, Labels>();
  function labelsOf({ metadata: { namespace = '', name } }: GameDeployment, revision: string): Labels {
    const labels = selectLabels(mode, { namespace, name, revision });
    const key = JSON.stringify(labels);
    if (known.has(key)) return labels;
    known.set(key, labels);
    // `increase` misses the event that creates a series.
    for (const counter of [matches, overflows]) counter.inc(labels, 0);
    durations.zero(labels);
    return labels;
  }
  function remove(label: 'name' | 'revision', { namespace, name }: GameDeployment['metadata']): void {
    for (const [key, labels] of known) {
      if (labels[label] !== name || labels.namespace !== namespace) continue;
      for (const metric of [matches, overflows, durations]) metric.remove(labels);
      known.delete(key);
    }
  }
  return {
    countMatch: (workload, revision) => matches.inc(labelsOf(workload, revision)),
    countOverflow: (workload, revision) => overflows.inc(labelsOf(workload, revision)),
    timeMatch: (workload, revision, seconds) => durations.observe(labelsOf(workload, revision), seconds),
    watchStores({ gameDeployments, controllerRevisions }) {
      controllerRevisions.onChange(({ kind, object }) => kind === 'deleted' && remove('revision', object.metadata));
      gameDeployments.onChange(({ kind, object }) => {
        if (kind === 'deleted') return remove('name', object.metadata);
        for (const { name } of object.status?.fleet?.revisions ?? []) labelsOf(object, name);
      });
    },
  };
}
