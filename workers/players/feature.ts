/** Registers the queries of `spec.players`. */
import type { Feature, FeatureContext } from '../feature.ts';
import { PlayerPoller } from './poller.ts';

export function setUpPlayers({ ports }: FeatureContext): Feature {
  const poller = new PlayerPoller(ports);
  return { leaderTasks: [() => poller.lead()], workers: () => [], controllers: () => [] };
}
