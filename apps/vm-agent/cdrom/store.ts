/**
 * Keeps the file of the VM's CD beside the root disk, and removes that of any other. There it outlives the pod, and does not
 * count as ephemeral storage, for which the kubelet would evict the pod.
 */
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CDROM_PREFIX, cdromDirectoryName, type VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { Cdrom, PowerRequest } from '../../../core/compute-node/protocol.ts';
import { shortHash } from '../../../core/util/hash.ts';
import { type Cause, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { cdPath } from '../disk/import-files.ts';
import { ImportRunner } from '../disk/import-runner.ts';
import type { DiskObservation } from '../power/types.ts';

/** The controller no longer knows where to download the CD of this pod. */
const REPLACED: Cause = {
  reason: 'CdromChanged',
  message: 'spec.cdrom has changed, which applies at the next restart',
};

/** The file of one source. */
export class CdromStore {
  /** Undefined unless the file is complete. */
  path?: string;
  /** Since when the attempts have failed without progress. */
  failedAtMs?: number;
  /** Undefined if the VM has no CD. */
  readonly directory?: string;
  readonly #source: Cdrom;
  readonly #state: string;
  readonly #name?: string;
  readonly #runner: ImportRunner;
  readonly #tidied: Promise<void>;
  #isTidy = false;

  /** `source` is empty if the VM has no CD. `previous` is the store that this one replaces. */
  constructor({ state, run }: VmDirectories, source: Cdrom, previous?: CdromStore) {
    this.#source = source;
    this.#state = state;
    this.#name = cdromDirectoryName(source);
    this.directory = this.#name && join(state, this.#name);
    this.#runner = new ImportRunner(join(run, `cdrom-failure-${shortHash(JSON.stringify(source))}.json`));
    if (previous && previous.#name === this.#name) this.path = previous.path;
    this.#tidied = this.#removeOthers(previous);
  }

  /** False while only local work is left to do, such as the look for a stored file. */
  get needsDownload(): boolean {
    return this.#isTidy && this.#source.url !== undefined;
  }

  /** Starts an import if one is due, and returns at once. With `mayBoot`, it checks that a complete file is still there. */
  ensure(request: PowerRequest | undefined, mayBoot: boolean): DiskObservation {
    const { directory } = this;
    // The power of a running guest must not depend on its storage, which can hang.
    if (directory === undefined || (this.path && !mayBoot)) return { state: 'ready' };
    if (!this.#isTidy) return { state: 'importing' };
    if (!this.#runner.isRunning) this.path = existsSync(cdPath(directory)) ? cdPath(directory) : undefined;
    if (this.path) return { state: 'ready' };
    const image = this.#source;
    const observed: DiskObservation =
      (image.url ?? image.containerDisk) === undefined
        ? { state: 'failed', cause: REPLACED }
        : this.#runner.poll({ field: 'spec.cdrom', directory, image }, request);
    this.failedAtMs = observed.state === 'failed' ? (this.failedAtMs ?? Date.now()) : undefined;
    return observed;
  }

  async #removeOthers(previous?: CdromStore): Promise<void> {
    try {
      if (previous) await Promise.all([previous.#tidied, previous.#runner.cancel()]);
      const others = (await readdir(this.#state)).filter(
        (name) => name.startsWith(CDROM_PREFIX) && name !== this.#name,
      );
      // NFS keeps a file that qemu has open until the CD is ejected.
      for (const name of others) await rm(join(this.#state, name), { recursive: true, force: true, maxRetries: 10 });
    } catch (error) {
      log('could not remove an unused CD', { error: messageOf(error) });
    }
    this.#isTidy = true;
  }
}
