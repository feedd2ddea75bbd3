/** The events of a whole rehearsal, in their order. */
import { badConfig } from './bad-config.ts';
import { badMetrics } from './bad-metrics.ts';
import { databaseRefuses } from './database-refuses.ts';
import { databaseRestored } from './database-restored.ts';
import type { RehearsalEvent } from './event.ts';
import { frozenVersion } from './frozen-version.ts';
import { autoscaler, nodeDies, nodePool } from './nodes.ts';
import {
  apiServerRestarts,
  brokenUpgrade,
  bucketAway,
  leaderKilled,
  temporalAway,
  temporalMoves,
  upgrade,
} from './outages.ts';
import { badVersion, goodVersion } from './versions.ts';

/** The upgrade is first, so that all others meet this checkout with what the release has stored. */
export const EVENTS: readonly RehearsalEvent[] = [
  upgrade,
  goodVersion,
  badVersion,
  badConfig,
  badMetrics,
  frozenVersion,
  leaderKilled,
  temporalAway,
  temporalMoves,
  databaseRestored,
  databaseRefuses,
  apiServerRestarts,
  bucketAway,
  brokenUpgrade,
  nodePool,
  nodeDies,
  autoscaler,
];
