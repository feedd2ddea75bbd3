/** The target's pod in the model of a migration: the real state machine, with a model of qemu and of the actions. */
import type { TransferReport, TransferRequest } from '../../../core/compute-node/transfer.ts';
import type { TargetRecord } from '../../../vm-agent/transfer/disk-record.ts';
import {
  decideTarget,
  type TargetAction,
  type TargetAttempt,
  targetState,
} from '../../../vm-agent/transfer/target/decide.ts';
import { beginAttempt } from '../../../vm-agent/transfer/transfers.ts';
import type { Answer } from '../../../vm-agent/transfer/types.ts';

export class TargetPod {
  record: TargetRecord = 'none';
  /** The number of writes on the disk. */
  writes = -1;
  qemu?: 'queued' | 'waiting' | 'arrived' | 'running';
  /** Stored with the disk. */
  report?: TransferReport;
  /** Whether direct calls get through. */
  isReachable = true;
  /** Whether a live migration was accepted without the guest's memory. */
  hasLostMemory = false;
  #attempt?: TargetAttempt;
  #wasCalled = false;

  losePod(): void {
    this.qemu = undefined;
    this.#attempt = undefined;
    this.#wasCalled = false;
  }

  /** As when the node comes back with an empty disk. */
  loseStorage(): void {
    this.losePod();
    Object.assign(this, { record: 'none', report: undefined, writes: -1 });
  }

  receiveWrites(writes: number): boolean {
    if (this.qemu === 'waiting') this.writes = writes;
    return this.qemu === 'waiting';
  }

  receiveGuest(): void {
    if (this.qemu === 'waiting') this.qemu = 'arrived';
  }

  call(): Answer | undefined {
    if (!this.isReachable || !this.#attempt?.peerKey) return undefined;
    this.#wasCalled = true;
    const state = this.report?.state;
    return state === 'accepted' || state === 'refused' ? state : undefined;
  }

  /** The agent is killed at each point at which `isKilled` returns true. */
  step(request: TransferRequest, nowMs: number, isKilled: () => boolean): void {
    const { record, qemu } = this;
    const input = { request, previous: this.report, record, privateKey: '', nowMs };
    const previous = this.#attempt ?? (beginAttempt(input) as TargetAttempt);
    const alive = { state: qemu === 'queued' ? ('queued' as const) : ('started' as const) };
    const process = qemu ? alive : { state: 'exited' as const, cause: { reason: 'Crashed' } };
    const { attempt, action } = decideTarget(previous, {
      nowMs,
      request,
      record,
      hasOwnDisk: record === 'accepted',
      launcher: 'ready',
      process: previous.processId === undefined ? undefined : process,
      wasCalled: this.#wasCalled,
      hasGuestArrived: qemu === 'arrived',
    });
    this.#attempt = attempt;
    if (!this.#survives(isKilled)) return;
    const result = action ? this.#perform(action, attempt) : attempt;
    if (!this.#survives(isKilled)) return;
    this.#attempt = result;
    const { details, failure } = result;
    this.report = { id: request.id, state: targetState(result, this.record), details, reason: failure?.reason };
    if (this.record === 'accepted' && result.isReleased) this.qemu = 'running';
  }

  #survives(isKilled: () => boolean): boolean {
    if (!isKilled()) return true;
    this.#wasCalled = false;
    return false;
  }

  #perform(action: TargetAction, attempt: TargetAttempt): TargetAttempt {
    switch (action) {
      case 'prepare':
        Object.assign(this, { record: 'incoming', qemu: 'queued', writes: -1 });
        return { ...attempt, stage: 'launched', processId: 1, peerKey: 'key' };
      case 'start':
        this.qemu = 'waiting';
        return attempt;
      case 'listen':
        return { ...attempt, stage: 'listening', details: 'endpoint' };
      case 'accept':
        this.hasLostMemory = attempt.mode === 'Live' && this.qemu !== 'arrived';
        this.record = 'accepted';
        return attempt;
      case 'refuse':
        this.record = 'refused';
        return attempt;
      default:
        this.qemu = action === 'activate' ? 'running' : undefined;
        return { ...attempt, isReleased: true };
    }
  }
}
