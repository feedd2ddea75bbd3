/** Puts the queries of `spec.players` behind the same address guard and provider policy as hooks. */
import { AddressPolicy } from '../../activities/hooks/http/addresses.ts';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { ConnectionGuard } from '../../activities/hooks/http/guard.ts';
import { createPlayerQuerier } from '../../activities/players/query.ts';
import type { QueryPlayers } from '../../activities/players/types.ts';
import type { Ports } from '../../activities/ports.ts';
import type { HookConfig } from '../hooks/config.ts';
import type { Shutdown } from '../shutdown.ts';

export function openPlayerQuerier(
  { client, nowMs }: Pick<Ports, 'client' | 'nowMs'>,
  hooks: HookConfig,
  temporalAddress: string,
  shutdown: Shutdown,
): QueryPlayers {
  const deniedEndpoints = expandEndpointRules(hooks.endpointRules, temporalAddress);
  const guard = new ConnectionGuard(new AddressPolicy(hooks.addresses), deniedEndpoints);
  const querier = createPlayerQuerier(guard, { client, nowMs, providers: hooks.providerPolicy.providers });
  shutdown.add(() => querier.close());
  return querier.query;
}
