/** Runs an import in the background, and retries it after a failure. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { PowerRequest } from '../../../core/compute-node/protocol.ts';
import { backoffMs, type Cause, causeOf } from '../../agent-common/failure.ts';
import { readShared, writeAtomically } from '../files.ts';
import type { DiskObservation } from '../power/types.ts';
import { hasWholeImage, importFiles, removeFiles } from './import-files.ts';
import type { ImportEvent, ImportJob } from './import-main.ts';
import { ProgressMessage, type ReportProgress } from './progress.ts';

const IMPORT_SCRIPT = join(import.meta.dirname, `import-main${extname(import.meta.filename)}`);

/** The same image would be refused again. */
const REFUSALS = ['ChecksumMismatch', 'InvalidImage', 'DiskTooSmall'];

interface FailedImport {
  cause: Cause;
  sequence: number;
  sizeGiB?: number;
  /** Counted since a download last got further than `furthestBytes`. */
  attempts: number;
  furthestBytes?: number;
  atMs: number;
}

export class ImportRunner {
  /** A refused image is deleted, so a restarted agent could not find the cause again. */
  readonly #failureFile: string;
  readonly #cancellation = new AbortController();
  #failure?: FailedImport;
  /** Set while an import runs. */
  #progress?: ProgressMessage;
  #ended?: Promise<void>;

  constructor(failureFile: string) {
    this.#failureFile = failureFile;
    const saved = readShared(failureFile);
    this.#failure = saved && JSON.parse(String(saved));
  }

  get isRunning(): boolean {
    return this.#progress !== undefined;
  }

  /** Call it while the result of the import is missing. It starts an attempt if one is due, and returns at once. */
  poll(job: ImportJob, request?: PowerRequest): DiskObservation {
    if (!this.#progress && request?.state === 'Running' && this.#isDue(job, request.sequence))
      this.#ended = this.#import(job, request.sequence);
    if (this.#failure) return { state: 'failed', cause: this.#failure.cause };
    return { state: 'importing', message: this.#progress?.read(Date.now()) };
  }

  /** Resolves once nothing writes the import's files. The runner cannot be used again. */
  async cancel(): Promise<void> {
    this.#cancellation.abort();
    await this.#ended;
    this.#setFailure(undefined);
  }

  #isDue({ directory, image, sizeGiB }: ImportJob, sequence: number): boolean {
    const failure = this.#failure;
    if (!failure) return true;
    // Only a new pod copies a containerDisk again.
    if (image.containerDisk !== undefined && !hasWholeImage(importFiles(directory))) return false;
    if (sequence !== failure.sequence || sizeGiB !== failure.sizeGiB) return true;
    return !REFUSALS.includes(failure.cause.reason) && Date.now() >= failure.atMs + backoffMs(failure.attempts);
  }

  /** A retry shows the last failure until it makes progress, so the status is steady while a server is down. */
  async #import(job: ImportJob, sequence: number): Promise<void> {
    const message = new ProgressMessage(job.field === 'spec.cdrom' ? 'the CD' : 'the image');
    this.#progress = message;
    if (this.#failure?.sequence !== sequence) this.#setFailure(undefined);
    const { attempts = 0, furthestBytes = 0 } = this.#failure ?? {};
    let bytes = 0;
    const cause = await importInChildProcess(job, this.#cancellation.signal, (progress) => {
      message.update(progress);
      if (progress.stage === 'Downloading') bytes = Math.max(bytes, progress.bytes);
      if (this.#failure) this.#setFailure(undefined);
    }).catch((error) => causeOf(error, 'ImportFailed'));
    const isFurther = cause?.reason === 'DownloadFailed' && bytes > furthestBytes;
    const retry = isFurther ? { attempts: 1, furthestBytes: bytes } : { attempts: attempts + 1, furthestBytes };
    this.#setFailure(cause && { cause, sequence, sizeGiB: job.sizeGiB, ...retry, atMs: Date.now() });
    this.#progress = undefined;
  }

  #setFailure(failure: FailedImport | undefined): void {
    this.#failure = failure;
    if (failure) writeAtomically(this.#failureFile, JSON.stringify(failure));
    else removeFiles(this.#failureFile);
  }
}

/** Node would not return the memory of a download to the system. Stdin keeps the URL out of process lists. */
async function importInChildProcess(
  job: ImportJob,
  cancellation: AbortSignal,
  report: ReportProgress,
): Promise<Cause | undefined> {
  // A small young generation frees used buffers sooner.
  const args = ['--max-semi-space-size=1', IMPORT_SCRIPT];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  // The exit code reports a child that ended before it read the job.
  child.stdin.on('error', () => {}).end(JSON.stringify(job));
  let failure: Cause | undefined;
  createInterface({ input: child.stdout }).on('line', (line) => {
    const event: ImportEvent = JSON.parse(line);
    if ('progress' in event) report(event.progress);
    else failure = event.failure;
  });
  const kill = (): void => void child.kill('SIGKILL');
  cancellation.addEventListener('abort', kill);
  const [code, signal] = await once(child, 'close').finally(() => cancellation.removeEventListener('abort', kill));
  if (code !== 0) throw new Error(`The import of ${job.field} ended with ${signal ?? `exit code ${code}`}`);
  return failure;
}
