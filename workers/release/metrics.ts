/** The metrics of Releases. Every replica reads them from its cache at scrape time. */
import type { Registry } from 'prom-client';
import { findCondition } from '../../core/util/conditions.ts';
import type { Release } from '../../crds/release/release.ts';
import type { StageStatus } from '../../crds/release/status.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import type { MetricsMode } from '../metrics/mode.ts';
import { type Sample, sampledGauges } from '../metrics/sampled-gauge.ts';

type ReleaseGauge = (name: string, help: string, labelNames: string[], read: (release: Release) => Sample[]) => void;

export function exposeReleaseMetrics(
  registry: Registry,
  mode: MetricsMode,
  releases: Pick<StoreReader<Release>, 'list'>,
): void {
  const gaugesIn =
    (gaugeMode: MetricsMode): ReleaseGauge =>
    (name, help, labelNames, read) => {
      sampledGauges(registry, gaugeMode)(name, help, ['namespace', 'name', ...labelNames], () =>
        releases.list().flatMap((release) => {
          const identity = { namespace: release.metadata.namespace ?? '', name: release.metadata.name };
          return read(release).map(([labels, value]): Sample => [{ ...identity, ...labels }, value]);
        }),
      );
    };
  const gauge = gaugesIn(mode);
  // An alert names the Release from this gauge.
  const namedGauge = gaugesIn('full');
  gauge(
    'holdfast_release_phase',
    '1 for each Release. reason is that of the Ready condition. Absent until a Release has a status.',
    ['phase', 'reason'],
    ({ status = {} }) => {
      const reason = findCondition(status.conditions, 'Ready')?.reason ?? '';
      return status.phase === undefined ? [] : [[{ phase: status.phase, reason }, 1]];
    },
  );
  namedGauge(
    'holdfast_release_stalled',
    '1 while a Release is Stalled; otherwise absent.',
    ['reason'],
    ({ status }) => {
      const stalled = findCondition(status?.conditions, 'Stalled', 'True');
      return stalled === undefined ? [] : [[{ reason: stalled.reason ?? '' }, 1]];
    },
  );
  gauge(
    'holdfast_release_members',
    'Number of members of a stage. state is waiting, updating, updated or failed.',
    ['stage', 'state'],
    ({ status }) => (status?.stages ?? []).flatMap(countMembers),
  );
}

function countMembers({ name: stage, members, updating, updated, failed }: StageStatus): Sample[] {
  const waiting = Math.max(0, members - updating - updated - failed);
  return Object.entries({ waiting, updating, updated, failed }).map(([state, count]) => [{ stage, state }, count]);
}
