/** Publishes the reports of a task. The work goes on while the API server is unavailable. */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { ResticReport } from '../../core/restic/protocol.ts';
import { BackgroundWriter } from '../agent-common/background-writer.ts';

/** Each report adds events to a workflow's history, so a state has at most 20 of progress, however long it lasts. */
const PROGRESS_STEP = 0.05;
const PROGRESS_MS = 10_000;
const LAST_ATTEMPT_MS = 2000;

export class Reporter {
  readonly #writer: BackgroundWriter;
  #onPublished?: (json: string) => void;
  #report: ResticReport = { state: 'waiting' };
  #setAtMs = 0;

  constructor(publish: (json: string) => Promise<void>) {
    this.#writer = new BackgroundWriter('report', async (json) => {
      await publish(json);
      this.#onPublished?.(json);
    });
  }

  get latest(): ResticReport {
    return this.#report;
  }

  set(report: ResticReport): void {
    this.#report = report;
    this.#setAtMs = performance.now();
    this.#writer.set(JSON.stringify(report));
  }

  setProgress(doneBytes: number, diskTotalBytes: number): void {
    const addedBytes = doneBytes - (this.#report.progress?.diskBytes ?? 0);
    if (addedBytes < diskTotalBytes * PROGRESS_STEP || performance.now() - this.#setAtMs < PROGRESS_MS) return;
    this.set({ ...this.#report, progress: { diskBytes: Math.round(doneBytes), diskTotalBytes } });
  }

  /** Waits until the report is published, or the pod has to end. */
  async finish(report: ResticReport, signal: AbortSignal): Promise<void> {
    const published = new Promise<void>((resolve) => {
      this.#onPublished = (json) => json === JSON.stringify(report) && resolve();
    });
    this.set(report);
    const aborted = signal.aborted ? Promise.resolve() : once(signal, 'abort');
    await Promise.race([published, aborted.then(() => delay(LAST_ATTEMPT_MS))]);
  }
}
