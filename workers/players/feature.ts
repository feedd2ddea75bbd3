/** Registers the queries of `spec.players`. */
import type { Feature, FeatureContext } from '../feature.ts';
import { exposePlayers } from '../metrics/players.ts';
import { PlayerPoller } from './poller.ts';

export function setUpPlayers({ ports }: FeatureContext): Feature {
  const poller = new PlayerPoller(ports);
  const countPlayers = () => poller.totals();
  exposePlayers(ports.metrics, countPlayers);
  return { leaderTasks: [() => poller.lead()], workers: () => [], controllers: () => [], countPlayers };
}
