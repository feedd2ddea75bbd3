/**
 * The controller manager. It starts the parts of all features in this order, and stops them in reverse:
 * 1. each feature's caches and tasks, which need no Temporal;
 * 2. the Temporal workers, once Temporal is reachable and the shared caches have synced. They poll unless this process is a standby;
 * 3. a dispatcher for each controller, while this process leads.
 */

import type { StaleStatus } from '../core/outcome/stale-statuses.ts';
import type { Unsubscribe } from '../kubernetes/listeners.ts';
import { Caches } from './caches.ts';
import { Dispatchers } from './dispatch/dispatchers.ts';
import type { Feature, FeatureContext, FeatureSetup, Temporal } from './feature.ts';
import type { LeaderElection } from './leader/election.ts';
import { confineController, terminateUnserved } from './namespaces/workflows.ts';
import { createFallbackCheck } from './outage/fallbacks.ts';
import { reportLostHistory } from './rebuild/lost-history.ts';
import type { Shutdown } from './shutdown.ts';
import type { Task } from './tasks.ts';
import type { TemporalNeed } from './temporal/health-check.ts';
import type { TemporalSession } from './temporal/session.ts';
import type { TaskWorkers } from './temporal/task-workers.ts';
import { createOldRunScan } from './upgrade/old-runs.ts';

interface ManagerOptions extends Pick<FeatureContext, 'config' | 'ports' | 'temporalHealth'> {
  /** The caches behind `ports.stores`. */
  sharedCaches: Pick<Caches, 'whenSynced'>;
  election: Pick<LeaderElection, 'whileLeading' | 'stop' | 'isLeaderWithoutTemporal' | 'isStandby' | 'onStandbyChange'>;
  /** Stays pending while Temporal is unavailable. */
  connect(getNeed: () => TemporalNeed): Promise<TemporalSession>;
  /** Gets a step for everything that starts, so that it also undoes a start that fails or is interrupted. */
  shutdown: Shutdown;
}

export class Manager {
  readonly #options: ManagerOptions;
  readonly #features: Feature[] = [];
  readonly #workloadStores: FeatureContext['workloadStores'] = [];
  #dispatchers: Dispatchers | undefined;

  constructor(options: ManagerOptions) {
    this.#options = options;
  }

  isInOutageMode(): boolean {
    return this.#features.some((feature) => feature.isInOutageMode?.());
  }

  findStaleStatuses(): StaleStatus[] {
    return this.#features.flatMap((feature) => feature.findStaleStatuses?.() ?? []);
  }

  /** @throws the error of the step that failed, or AbortError if the shutdown has begun. */
  async start(setups: readonly FeatureSetup[]): Promise<{ temporal: Temporal; workers: TaskWorkers }> {
    const { sharedCaches, election, connect, shutdown } = this.#options;
    for (const setUp of setups) await this.#add(setUp);
    const [temporal] = await Promise.all([connect(() => this.#getNeed()), sharedCaches.whenSynced()]);
    shutdown.signal.throwIfAborted();
    const workers = await temporal.createWorkers((context) => this.#features.flatMap((each) => each.workers(context)));
    shutdown.add(() => workers.stop());
    shutdown.signal.throwIfAborted();
    if (!election.isStandby) workers.poll();
    election.onStandbyChange((isStandby) => (isStandby ? workers.standBy() : workers.poll()));
    election.whileLeading(() => this.#startDispatchers(temporal), 'dispatchers');
    // Runs before the workers drain, so that another replica leads in the meantime.
    shutdown.add(() => election.stop());
    return { temporal, workers };
  }

  /** A replica can take over from a leader without Temporal only after a health check of its own. */
  #getNeed(): TemporalNeed {
    const parts = [...this.#features, ...(this.#dispatchers ? [this.#dispatchers] : [])];
    if (this.#options.election.isLeaderWithoutTemporal || parts.some((part) => part.hasWork?.())) return 'work';
    return parts.some((part) => part.isWaiting?.()) ? 'waiting' : 'none';
  }

  async #add(setUp: FeatureSetup): Promise<void> {
    const { config, ports, temporalHealth, election, shutdown } = this.#options;
    const { signal } = shutdown;
    const caches = new Caches(ports, signal);
    shutdown.add(() => caches.stop());
    const onStop = (step: () => unknown): void => shutdown.add(step);
    const isInOutageMode = (): boolean => this.isInOutageMode();
    const isStandby = (): boolean => election.isStandby;
    const isFallbackDue = createFallbackCheck(temporalHealth, config.outageAfterMs);
    const shared = { config, ports, temporalHealth, isFallbackDue, workloadStores: this.#workloadStores };
    const feature = await setUp({ ...shared, caches, signal, onStop, isInOutageMode, isStandby });
    signal.throwIfAborted();
    if (feature === undefined) return;
    this.#features.push(feature);
    this.#startTasks(feature.tasks ?? []);
  }

  #startTasks(tasks: readonly Task[]): void {
    const { election, shutdown } = this.#options;
    // Not the shutdown's signal: the tasks of every replica keep running while the workers drain.
    const stopped = new AbortController();
    const running: Promise<void>[] = [];
    shutdown.add(() => {
      stopped.abort();
      return Promise.all(running);
    });
    for (const task of tasks) {
      if (task.runsOn === 'leader') election.whileLeading(task.start, task.name);
      else running.push(task.start(stopped.signal));
    }
  }

  #startDispatchers(temporal: Temporal): () => void {
    const onTemporalRecovery = (listener: () => void): Unsubscribe => this.#options.temporalHealth.onRecovery(listener);
    const ports = { ...this.#options.ports, temporal: temporal.client, onTemporalRecovery };
    const { served, log } = ports;
    const controllers = this.#features
      .flatMap((feature) => feature.controllers(temporal))
      .map((controller) => (served ? confineController(served, controller) : controller));
    const stopTerminating = served && terminateUnserved(served, temporal.client, log);
    const onHistoryLost = (workflowId: string): void => reportLostHistory(ports, workflowId);
    this.#dispatchers = new Dispatchers(controllers, { ...ports, onHistoryLost }, [createOldRunScan(ports)]);
    return () => {
      stopTerminating?.();
      this.#dispatchers?.stop();
      this.#dispatchers = undefined;
    };
  }
}
