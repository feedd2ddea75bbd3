/** The counters of each fleet. Only the leader counts, in workers/claims/, so the sum over all replicas is the total. */
import { Counter, type Registry } from 'prom-client';
import type { Stores } from '../../activities/ports.ts';
import { CLAIM_END_REASONS, type ClaimEndReason } from '../../core/claims/end.ts';
import type { GameDeployment } from '../../crds/game-deployment.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from './mode.ts';

/** `workload` must be in the store, or nothing would remove its series. */
export interface ClaimCounters {
  countClaim(workload: GameDeployment): void;
  countEnd(workload: GameDeployment, reason: ClaimEndReason): void;
  countEmptySeconds(workload: GameDeployment, seconds: number): void;
  watchStores(stores: Pick<Stores, 'gameDeployments'>): void;
}

export function createClaimCounters(registry: Registry, mode: MetricsMode): ClaimCounters {
  const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
    new Counter({
      ...defineMetric(mode, { name, help, labelNames: ['namespace', 'name', ...labelNames] }),
      registers: [registry],
    });
  const claims = counter('holdfast_fleet_claims_total', 'Claims of the pods of a fleet.');
  const ends = counter(
    'holdfast_fleet_claim_ends_total',
    `Claims that have ended. reason is one of: ${CLAIM_END_REASONS.join(', ')}.`,
    'reason',
  );
  // An alert names the fleet, so this one keeps its labels in the small mode.
  const empty = new Counter({
    name: 'holdfast_fleet_empty_seconds_total',
    help: 'Time in which a fleet with replicas above 0 had no free pod.',
    labelNames: ['namespace', 'name'],
    registers: [registry],
  });
  const nameOf = ({ metadata: { namespace = '', name } }: GameDeployment): Labels => ({ namespace, name });
  const labelsOf = (workload: GameDeployment, others?: Labels): Labels =>
    selectLabels(mode, { ...nameOf(workload), ...others });
  const seriesOf = (workload: GameDeployment): [Counter, Labels][] => [
    [claims, labelsOf(workload)],
    [empty, nameOf(workload)],
    ...CLAIM_END_REASONS.map((reason): [Counter, Labels] => [ends, labelsOf(workload, { reason })]),
  ];
  return {
    countClaim: (workload) => claims.inc(labelsOf(workload)),
    countEnd: (workload, reason) => ends.inc(labelsOf(workload, { reason })),
    countEmptySeconds: (workload, seconds) => empty.inc(nameOf(workload), seconds),
    watchStores({ gameDeployments }) {
      gameDeployments.onChange(({ kind, object }) => {
        if (kind === 'deleted') {
          if (mode === 'full') for (const [metric, labels] of seriesOf(object)) metric.remove(labels);
          else empty.remove(nameOf(object));
        } else if ((object.spec?.fleet ?? object.status?.fleet) !== undefined) {
          // `increase` misses the event that creates a series.
          for (const [metric, labels] of seriesOf(object)) metric.inc(labels, 0);
        }
      });
    },
  };
}
