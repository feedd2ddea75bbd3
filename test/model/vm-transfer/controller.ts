/** The controller in the model of a migration: its real judgments of the reports, with a model of its phases. */
import {
  expectedKey,
  hasLostDisk,
  hasStaleMemory,
  isCommitted,
  type Reports,
} from '../../../core/compute-node/migration/record.ts';
import { TARGET_DISK_LOST, type TransferReport, type TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { Setup } from './setup.ts';

export class Controller {
  order: TransferRequest['order'];
  /** The target's node is off for good, and an administrator has forced the abort. */
  isForced = false;
  /** The target is the VM's placement, so the migration is decided. */
  isAdopted = false;
  readonly #setup: Setup;
  /** The fields of `status.migration`. */
  readonly #status: { targetKey?: string; reason?: string } = {};

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  get isMemoryStale(): boolean {
    const { mode, hasDataDisk = false } = this.#setup;
    return this.order === 'TakeBack' && hasStaleMemory({ ...this.#status, mode, isForced: this.isForced }, hasDataDisk);
  }

  /** Updates the status, and returns the next request for one pod. */
  reconcile(role: TransferRequest['role'], reports: Reports): TransferRequest {
    const { source, target } = reports;
    if (!this.isAdopted) this.#advance(reports);
    const request = { id: 'id', role, mode: this.#setup.mode };
    const toPeer = (report?: TransferReport) => report && { ...report, address: '' };
    if (role === 'Target') {
      const named = source && { ...source, targetKey: expectedKey(this.#status, source) };
      return { ...request, order: this.order && 'Abort', peer: toPeer(named) };
    }
    // This stands for the deletion of the source's pod.
    if (this.isAdopted) return { ...request, peer: toPeer({ id: 'id', state: 'accepted' }) };
    return { ...request, order: this.order, isMemoryStale: this.isMemoryStale, peer: toPeer(target) };
  }

  #advance(reports: Reports): void {
    const status = this.#status;
    status.targetKey ??= reports.target?.targetKey;
    this.isAdopted = !this.isForced && this.order !== 'TakeBack' && isCommitted(status, reports);
    if (this.isAdopted) return;
    if (hasLostDisk(status, reports)) {
      status.reason = TARGET_DISK_LOST.reason;
      this.order ??= 'Abort';
    }
    if (this.isForced || reports.source?.state === 'rolledBack' || reports.target?.state === 'refused')
      this.order = 'TakeBack';
  }
}
