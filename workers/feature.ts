/** What a feature gets from the manager, and what it registers. docs/architecture.md shows how to add one. */

import type { Client } from '@temporalio/client';
import type { WorkerOptions } from '@temporalio/worker';
import type { Logger } from 'pino';
import type { CheckpointedActivities } from '../activities/checkpointed.ts';
import type { QueryPlayers } from '../activities/players/types.ts';
import type { RecorderPorts, StoreRecord } from '../activities/ports.ts';
import type { StaleStatus } from '../core/outcome/stale-statuses.ts';
import type { MemberObject } from '../core/release/types.ts';
import type { ComputeNodeBackup } from '../crds/compute/compute-node-backup.ts';
import type { Pod } from '../crds/kubernetes.ts';
import type { PlayerGuard } from '../crds/player-guard.ts';
import type { Clocks } from '../kubernetes/clocks.ts';
import type { StoreReader } from '../kubernetes/store-reader.ts';
import type { Caches } from './caches.ts';
import type { ControllerConfig } from './config.ts';
import type { Controller } from './dispatch/controller.ts';
import type { Metrics } from './metrics/registry.ts';
import type { ServedNamespaces } from './namespaces/served.ts';
import type { IsFallbackDue } from './outage/fallbacks.ts';
import type { Task } from './tasks.ts';
import type { TemporalHealthCheck } from './temporal/health-check.ts';

/**
 * Runs once on every replica, before Temporal is reachable. Returns undefined if the feature is turned off. An error
 * ends the process.
 */
export type FeatureSetup = (context: FeatureContext) => Promise<Feature | undefined> | Feature | undefined;

/** The API client, the shared stores, the event recorder, the log and the metrics. */
export interface FeaturePorts extends RecorderPorts {
  log: Logger;
  metrics: Metrics;
  /** The source of `nowMs` and `monotonicMs`. */
  clocks: Clocks;
  queryPlayers: QueryPlayers;
  storeRecord: StoreRecord;
  /** No probe waits for these two caches. */
  guards: StoreReader<PlayerGuard>;
  backups: StoreReader<ComputeNodeBackup>;
  /** The UID of kube-system. */
  clusterUid: string;
  /** True only if it is known that the admission server reviews an eviction of the pod. */
  evictionWaits(pod: Pod): boolean;
  /** Those of `--namespaces`, for watches. */
  namespaces?: readonly string[];
  served?: ServedNamespaces;
}

export interface FeatureContext {
  config: ControllerConfig;
  ports: FeaturePorts;
  /** For the feature's own caches. The manager stops them. */
  caches: Caches;
  /** A feature adds its own store of a kind that can be a member of a Release. */
  workloadStores: StoreReader<MemberObject>[];
  temporalHealth: Pick<TemporalHealthCheck, 'problem' | 'unavailableForMs' | 'wasReachableAfter' | 'onRecovery'>;
  /** Whether Temporal has been unavailable for long enough that this work must go on without it. */
  isFallbackDue: IsFallbackDue;
  /** True while any feature is in outage mode. */
  isInOutageMode(): boolean;
  /** True while replicas of another revision do the work (docs/adr/0049). Loops must not change workloads then. */
  isStandby(): boolean;
  /** Aborts when the process starts to stop. */
  signal: AbortSignal;
  /** Registers a step that runs after the workers have drained, or after a failed start. */
  onStop(step: () => unknown): void;
}

/** The parts are listed in the order in which they start. */
export interface Feature {
  /** They run with or without Temporal. */
  tasks?: Task[];
  /** Called when Temporal is reachable, and again each time an active replica becomes a standby. */
  workers(temporal: Temporal & { checkpointed: CheckpointedActivities }): TaskQueueOptions[];
  /** Called each time this process becomes the leader, once the workers run. A controller's state lasts one term. */
  controllers(temporal: Temporal): Controller[];
  isInOutageMode?(): boolean;
  /**
   * True while work is under way that may go on without reconcile requests. Temporal's health is then checked every
   * 5 s instead of every 90 s. Called that often on every replica, so it must only read caches.
   */
  hasWork?(): boolean;
  /** Like `hasWork`, for a wait that may last, such as a pause. Those checks then only read. */
  isWaiting?(): boolean;
  /** The objects whose statuses miss something. Called every 2 s on every replica, so it must only read caches. */
  findStaleStatuses?(): StaleStatus[];
}

export interface Temporal {
  client: Client;
  namespace: string;
  address: string;
}

/** Entries for the same task queue share one worker, which gets the activities and sinks of all of them. */
export type TaskQueueOptions = Pick<
  WorkerOptions,
  | 'taskQueue'
  | 'activities'
  | 'sinks'
  | 'maxConcurrentActivityTaskExecutions'
  | 'maxHeartbeatThrottleInterval'
  | 'shutdownGraceTime'
>;
