/** The dispatchers of one term as leader, and the scans of Temporal that they share. */
import type { Unsubscribe } from '../../kubernetes/listeners.ts';
import type { Controller, Scan } from './controller.ts';
import { createDeletedScan, type DeletedScanPorts } from './deleted-scan.ts';
import { Dispatcher, type DispatcherPorts } from './dispatcher.ts';
import { startScans } from './scan-schedule.ts';
import { createTerminatedScan, createUnmatchedScan } from './workflow-scans.ts';

export class Dispatchers {
  readonly #dispatchers: Dispatcher[];
  readonly #stopScans: Unsubscribe;
  /** True from the start of a scan for terminated workflows until one succeeds. */
  #isScanUnanswered = false;

  /** `otherScans` may find the keys of any controller. */
  constructor(
    controllers: readonly Controller[],
    ports: DispatcherPorts & Pick<DeletedScanPorts, 'onHistoryLost'>,
    otherScans: Scan[] = [],
  ) {
    const { temporal, nowMs } = ports;
    this.#dispatchers = controllers.map((controller) => new Dispatcher(controller, ports));
    const terminated = createTerminatedScan(temporal, controllers, nowMs);
    const findTerminated = async (): Promise<string[]> => {
      this.#isScanUnanswered = true;
      const keys = await terminated.find();
      this.#isScanUnanswered = false;
      return keys;
    };
    const scans = [
      createUnmatchedScan(temporal, controllers),
      { ...terminated, find: findTerminated },
      createDeletedScan(ports, controllers),
      ...otherScans,
    ];
    const onFound = (key: string): void => {
      for (const dispatcher of this.#dispatchers) dispatcher.resync(key);
    };
    this.#stopScans = startScans(scans, onFound, ports);
  }

  /** A scan that fails or hangs counts too: at rest, it is the first sign of an outage. */
  hasWork(): boolean {
    return this.#isScanUnanswered || this.#dispatchers.some(({ isBusy }) => isBusy);
  }

  /** A resync usually finds only a wait that goes on. If it has found work, a status soon says so. */
  isWaiting(): boolean {
    return this.#dispatchers.some(({ hasResynced }) => hasResynced);
  }

  stop(): void {
    this.#stopScans();
    for (const dispatcher of this.#dispatchers) dispatcher.stop();
  }
}
