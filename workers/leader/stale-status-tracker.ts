/** Keeps the stale statuses that the leader publishes. It runs on every replica, so that a new leader knows them at once. */
import type { Logger } from '../../activities/ports.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { StaleStatus } from '../../core/outcome/stale-statuses.ts';
import { ScanCounter } from '../repeated-scan.ts';

const CHECK_INTERVAL_MS = 2_000;
/** For 8 s. A workflow that is at work may leave 5 s between two status writes. */
const LASTING_CHECKS = 5;

export class StaleStatusTracker {
  /** Those that have lasted. */
  staleStatuses: readonly StaleStatus[] = [];
  /** In how many successive checks each version of an object was contradicted. */
  readonly #checks = new ScanCounter();

  /** Returns the function that stops it. */
  start(find: () => StaleStatus[], log: Logger): () => void {
    const timer = setInterval(() => {
      try {
        this.#record(find());
      } catch (error) {
        log.warn({ problem: formatErrorLine(error) }, 'failed to compare the statuses with the pods');
      }
    }, CHECK_INTERVAL_MS);
    return () => clearInterval(timer);
  }

  /** A status that is written again and again is being kept up to date, even if it always lags a little. */
  #record(found: StaleStatus[]): void {
    const keyOf = ({ object: { metadata } }: StaleStatus): string => `${metadata.uid} ${metadata.resourceVersion}`;
    this.#checks.record(found.filter(({ reason }) => reason === 'Contradicted').map(keyOf));
    this.staleStatuses = found.filter(
      (staleStatus) => staleStatus.reason === 'Draining' || this.#checks.get(keyOf(staleStatus)) >= LASTING_CHECKS,
    );
  }
}
