/** Connects the leader election to the stores, the metrics and the log. */

import { randomBytes } from 'node:crypto';
import type { Logger, Stores } from '../../activities/ports.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import type { Clocks } from '../../kubernetes/clocks.ts';
import type { ControllerConfig } from '../config.ts';
import type { Metrics } from '../metrics/registry.ts';
import type { ServedNamespaces } from '../namespaces/served.ts';
import type { TemporalHealthCheck } from '../temporal/health-check.ts';
import { LeaderElection } from './election.ts';
import { createLeaseLock } from './lease.ts';
import { findOtherReplicas } from './revision.ts';
import type { StaleStatusTracker } from './stale-status-tracker.ts';

interface Dependencies {
  clocks: Clocks;
  stores: Stores;
  metrics: Metrics;
  log: Logger;
  temporalHealth: TemporalHealthCheck;
  staleStatusTracker: StaleStatusTracker;
  served?: ServedNamespaces;
}

/** A refill does not count, because the leader works during it. */
const areWorkloadsWatched = ({ gameDeployments, gameStatefulSets, pods }: Stores): boolean =>
  [gameDeployments, gameStatefulSets, pods].every((store) => store.isWatching());

/** `client` must not be shared, or renewals would queue behind the writes of a large rollout. */
export function startLeaderElection(
  client: KubernetesClient,
  { identity, leaderElectionNamespace, leaseSeconds, podRevision }: ControllerConfig,
  { clocks, stores, metrics, log, temporalHealth, staleStatusTracker, served }: Dependencies,
): LeaderElection {
  return new LeaderElection({
    lock: createLeaseLock(
      { client, clocks },
      leaderElectionNamespace,
      podRevision,
      () => staleStatusTracker.staleStatuses,
      () => served?.listKeys(),
    ),
    // Two processes may have been given the same identity.
    holder: `${identity}_${randomBytes(4).toString('hex')}`,
    leaseSeconds,
    temporal: temporalHealth,
    areStoresWatching: () => areWorkloadsWatched(stores),
    findOtherReplicas: () => findOtherReplicas(client, leaderElectionNamespace, podRevision),
    onLeaderChange(isLeader) {
      metrics.setLeader(isLeader);
      log.info({}, isLeader ? 'became leader' : 'stopped leading');
    },
    log,
  });
}
