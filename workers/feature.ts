/** An optional part of the controller, with its own caches, task queue and dispatcher. */
import type { Client } from '@temporalio/client';
import type { WorkerOptions } from '@temporalio/worker';
import type { RecorderPorts } from '../activities/ports.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { Metrics } from './metrics/registry.ts';

export interface FeatureDependencies extends Pick<RecorderPorts, 'client' | 'recorder' | 'log' | 'nowMs'> {
  temporal: Client;
  metrics: Metrics;
}

export interface Feature {
  worker: Pick<WorkerOptions, 'taskQueue' | 'activities' | 'shutdownGraceTime'>;
  /** Called each time this process becomes the leader. */
  startDispatcher(): Dispatcher;
  stop(): Promise<void>;
}
