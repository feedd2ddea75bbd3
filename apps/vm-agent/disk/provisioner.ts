/** Creates the root disk in the background, unless the VM has had one. */
import { join } from 'node:path';
import type { VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import { DISK_MISSING, type PowerRequest, type VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { Cause } from '../../agent-common/failure.ts';
import type { DiskObservation } from '../power/types.ts';
import { ImportRunner } from './import-runner.ts';
import { findRootDisk } from './root-disk.ts';

const LOST_DISK: Cause = {
  reason: DISK_MISSING,
  message: 'The VM has booted before, but the storage of spec.root has no disk. Restore the disk or recreate the VM',
};

const NO_EXISTING_DISK: Cause = {
  reason: DISK_MISSING,
  message:
    'The storage that spec.root.claimName or spec.root.disk names has no root.qcow2, root.raw or disk.img. Put the disk there, or recreate the VM with another disk or with spec.image',
};

export class DiskProvisioner {
  readonly #directory: string;
  readonly #runner: ImportRunner;

  constructor({ state, run }: VmDirectories) {
    this.#directory = state;
    this.#runner = new ImportRunner(join(run, 'import-failure.json'));
  }

  /** Starts an import if one is due, and returns at once. */
  ensure(
    { image, sizeGiB, imageLimitGiB, requireDisk, adoptedBy }: VmDefinition,
    request?: PowerRequest,
  ): DiskObservation {
    const directory = this.#directory;
    if (!this.#runner.isRunning) {
      if (findRootDisk(directory)) return { state: 'ready' };
      if (requireDisk) return { state: 'failed', cause: adoptedBy === undefined ? LOST_DISK : NO_EXISTING_DISK };
    }
    return this.#runner.poll({ field: 'spec.image', directory, image, sizeGiB, imageLimitGiB }, request);
  }
}
