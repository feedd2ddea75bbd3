/** The players and servers of each workload that has `spec.players`. Only the leader knows them. */
import type { PlayerTotal } from '../../core/outcome/player-totals.ts';
import { PLAYER_STATES } from '../../core/pods/player-state.ts';
import type { Labels } from './mode.ts';
import type { Metrics } from './registry.ts';
import { type Sample, sampledGauges } from './sampled-gauge.ts';

const LABELS = ['kind', 'namespace', 'name'];

const labelsOf = ({ workload: { kind, metadata } }: PlayerTotal): Labels => ({
  kind,
  namespace: metadata.namespace ?? '',
  name: metadata.name,
});

export function exposePlayers(
  { registry, mode }: Pick<Metrics, 'registry' | 'mode'>,
  count: () => PlayerTotal[],
): void {
  const gauge = sampledGauges(registry, mode);
  gauge('holdfast_players', 'Number of people on the answering servers of a workload with spec.players.', LABELS, () =>
    count().map((total) => [labelsOf(total), total.players]),
  );
  gauge(
    'holdfast_player_servers',
    'Number of servers of a workload with spec.players. state is starting, empty, occupied or silent.',
    [...LABELS, 'state'],
    () =>
      count().flatMap((total) =>
        PLAYER_STATES.map((state): Sample => [{ ...labelsOf(total), state }, total.servers[state]]),
      ),
  );
}
