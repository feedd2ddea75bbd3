/** Creates the root disk in the background, and retries failed imports. */
import { execFile } from 'node:child_process';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import type { VmDirectories } from '../../core/compute-node/pod/layout.ts';
import { DISK_MISSING, type PowerRequest, type VmDefinition } from '../../core/compute-node/protocol.ts';
import { backoffMs, type Cause, causeOf } from '../failure.ts';
import { readShared, writeAtomically } from '../files.ts';
import type { DiskObservation } from '../power/types.ts';
import type { ImportJob } from './import-main.ts';
import { findRootDisk } from './root-disk.ts';

const IMPORT_SCRIPT = join(import.meta.dirname, `import-main${extname(import.meta.filename)}`);

/** The same image would be refused again. */
const REFUSALS = ['ChecksumMismatch', 'InvalidImage', 'DiskTooSmall'];

const MISSING: Cause = {
  reason: DISK_MISSING,
  message: 'The VM has booted before, but the storage of spec.root has no disk. Restore the disk or recreate the VM',
};

interface FailedImport {
  cause: Cause;
  sequence: number;
  attempts: number;
  atMs: number;
}

export class DiskProvisioner {
  readonly #stateDirectory: string;
  /** A refused image is deleted, so a restarted agent could not find the cause again. */
  readonly #failureFile: string;
  #failure?: FailedImport;
  #isImporting = false;

  constructor({ state, run }: VmDirectories) {
    this.#stateDirectory = state;
    this.#failureFile = join(run, 'import-failure.json');
    const saved = readShared(this.#failureFile);
    this.#failure = saved && JSON.parse(String(saved));
  }

  /** Starts an import if one is due, and returns at once. */
  ensure({ image, sizeGiB, requireDisk }: VmDefinition, request?: PowerRequest): DiskObservation {
    const directory = this.#stateDirectory;
    if (!this.#isImporting) {
      if (findRootDisk(directory)) return { state: 'ready' };
      if (requireDisk) return { state: 'failed', cause: MISSING };
      if (request?.state === 'Running' && this.#isDue(image, request.sequence))
        void this.#import({ directory, image, sizeGiB }, request.sequence);
    }
    return this.#failure ? { state: 'failed', cause: this.#failure.cause } : { state: 'importing' };
  }

  #isDue(image: VmDefinition['image'], sequence: number): boolean {
    const failure = this.#failure;
    if (!failure) return true;
    const isNewRequest = sequence !== failure.sequence;
    if (REFUSALS.includes(failure.cause.reason)) return isNewRequest && image.url !== undefined;
    return isNewRequest || Date.now() >= failure.atMs + backoffMs(failure.attempts);
  }

  async #import(job: ImportJob, sequence: number): Promise<void> {
    this.#isImporting = true;
    if (this.#failure?.sequence !== sequence) this.#failure = undefined;
    const cause = await importInChildProcess(job).catch((error) => causeOf(error, 'ImportFailed'));
    this.#failure = cause && { cause, sequence, attempts: (this.#failure?.attempts ?? 0) + 1, atMs: Date.now() };
    if (this.#failure) writeAtomically(this.#failureFile, JSON.stringify(this.#failure));
    this.#isImporting = false;
  }
}

/** Node would not return the memory of a download to the system. Stdin keeps the URL out of process lists. */
async function importInChildProcess(job: ImportJob): Promise<Cause | undefined> {
  const running = promisify(execFile)(process.execPath, [IMPORT_SCRIPT]);
  // The exit code reports a child that ended before it read the job.
  running.child.stdin?.on('error', () => {}).end(JSON.stringify(job));
  const { stdout } = await running;
  return stdout === '' ? undefined : JSON.parse(stdout);
}
