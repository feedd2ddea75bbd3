/** Keeps the CD's file, and the drive of a running guest, as the definition wants them. It also decides who waits for the file. */

import { isDeepStrictEqual } from 'node:util';
import type { VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { CdromReport, PowerRequest, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { isBlank, readBootLayout } from '../disk/boot-layout.ts';
import { checkDisk } from '../disk/check.ts';
import { findRootDisk } from '../disk/root-disk.ts';
import type { DiskObservation } from '../power/types.ts';
import type { QmpClient } from '../qemu/qmp.ts';
import { setMedium } from './drive.ts';
import { CdromStore } from './store.ts';

const READY: DiskObservation = { state: 'ready' };

/** A guest may have the CD mounted, so one failed request is no reason to move it without. */
const ARRIVAL_RETRY_MS = 15_000;
/** How long a download may delay the move of a guest that does not need it. */
const MAX_DELAY_MS = { usual: 300_000, urgent: 15_000 };

export class Cdrom {
  readonly #directories: VmDirectories;
  readonly #qmp: QmpClient;
  #source?: VmDefinition['cdrom'];
  #store?: CdromStore;
  #file = READY;
  #isAwaited = false;
  #awaitedSinceMs?: number;
  #awaitedUntil?: string;
  /** Of the root disk. It is read once for each boot that would have to wait. */
  #isDiskBlank?: boolean;
  /** What the drive of a qemu process was last brought to. */
  #applied?: { bootId: number; path?: string; isInserted: boolean };

  constructor(directories: VmDirectories, qmp: QmpClient) {
    this.#directories = directories;
    this.#qmp = qmp;
  }

  /** Undefined unless the file is complete. */
  get path(): string | undefined {
    return this.#store?.path;
  }

  get report(): CdromReport | undefined {
    const cause = this.#file.state === 'failed' ? this.#file.cause : undefined;
    const failure = cause && { reason: cause.reason, message: cause.message ?? cause.reason };
    const isAwaited = this.#isAwaited;
    const awaitedUntil = isAwaited ? undefined : this.#awaitedUntil;
    return (
      this.#source && {
        isInserted: this.#applied?.isInserted,
        isAwaited,
        awaitedUntil,
        failure,
      }
    );
  }

  /** Call it first in every step. The target of a migration then fetches the CD while the guest still runs on the source. */
  fetch({ cdrom }: VmDefinition, request: PowerRequest | undefined, isOff: boolean): void {
    if (!this.#store || !isDeepStrictEqual(cdrom, this.#source))
      this.#store = new CdromStore(this.#directories, cdrom ?? {}, this.#store);
    this.#source = cdrom;
    this.#file = this.#store.ensure(request, isOff);
    this.#isAwaited = false;
    if (isOff) this.#applied = undefined;
    else this.#isDiskBlank = undefined;
  }

  /** For a VM that has its root disk and no qemu: what its boot still waits for. Only a boot that needs the CD waits for a download. */
  async observeBoot(isCdFirst: boolean): Promise<DiskObservation> {
    if (this.#file.state === 'ready') return READY;
    const isLocalWork = this.#file.state === 'importing' && !this.#store?.needsDownload;
    if (!isLocalWork && !isCdFirst) this.#isDiskBlank ??= await isRootBlank(this.#directories);
    this.#isAwaited = isLocalWork || isCdFirst || this.#isDiskBlank === true;
    return this.#isAwaited ? this.#file : READY;
  }

  /**
   * For the target of a migration: what the guest's arrival still waits for. A guest that does not need the CD comes
   * without it if it cannot be had soon, because the URL of a forgotten CD is often gone.
   */
  observeArrival({ isNeeded, isUrgent }: { isNeeded?: boolean; isUrgent?: boolean }, nowMs: number): DiskObservation {
    const hasFailed = this.#file.state === 'failed' && nowMs - (this.#store?.failedAtMs ?? nowMs) >= ARRIVAL_RETRY_MS;
    if (hasFailed) return isNeeded ? this.#file : READY;
    this.#awaitedSinceMs ??= nowMs;
    const isOverdue = !isNeeded && nowMs - this.#awaitedSinceMs >= MAX_DELAY_MS[isUrgent ? 'urgent' : 'usual'];
    this.#isAwaited = this.#file.state !== 'ready' && !isOverdue;
    if (!this.#isAwaited) return READY;
    this.#awaitedUntil = new Date(nowMs).toISOString();
    return { state: 'importing' };
  }

  async updateDrive(bootId: number): Promise<void> {
    const { path, directory } = this.#store ?? {};
    const isApplied = this.#applied?.bootId === bootId && this.#applied.path === (path ?? directory);
    if (!this.#source || isApplied) return;
    try {
      this.#applied = { bootId, path: path ?? directory, isInserted: await setMedium(this.#qmp, directory, path) };
    } catch (error) {
      log('could not change the CD', { error: messageOf(error) });
    }
  }
}

async function isRootBlank({ state, run }: VmDirectories): Promise<boolean> {
  const disk = findRootDisk(state);
  if (!disk) return false;
  try {
    await checkDisk(disk, 'spec.root', true);
    return isBlank(await readBootLayout(disk, run));
  } catch {
    // The launch reports it.
    return false;
  }
}
