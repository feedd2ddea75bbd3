/** The target's pod in the model of a migration: the real state machine, with a model of qemu and of the actions. */

import { readTargetRecord, type TargetRecord } from '../../../apps/vm-agent/transfer/disk-record.ts';
import type { Drive } from '../../../apps/vm-agent/transfer/drives.ts';
import {
  abandoned,
  decideTarget,
  directAnswer,
  type TargetAction,
  type TargetAttempt,
  targetState,
} from '../../../apps/vm-agent/transfer/target/decide.ts';
import { beginAttempt } from '../../../apps/vm-agent/transfer/transfers.ts';
import type { Answer } from '../../../apps/vm-agent/transfer/types.ts';
import type { TransferReport, TransferRequest } from '../../../core/compute-node/transfer.ts';

/** The parts of the target's state, which can be lost apart. `pod` is its memory and its qemu. */
export const TARGET_PARTS = ['pod', 'disk', 'dataFile', 'marker', 'status'] as const;
export type TargetPart = (typeof TARGET_PARTS)[number];

export class TargetPod {
  disk?: 'incoming' | 'refused' | 'root';
  readonly drives: Drive[];
  qemu?: 'queued' | 'waiting' | 'arrived' | 'running';
  /** In the pod's annotation, which outlasts the storage. */
  report?: TransferReport;
  /** Whether direct calls get through. */
  isReachable = true;
  /** Whether a live migration was accepted without the guest's memory. */
  hasLostMemory = false;
  #attempt?: TargetAttempt;
  #wasCalled = false;
  #hasMarker = false;
  /** The report that is stored with the disk. */
  #stored?: TransferReport;
  #keys = 0;
  /** The number of writes in each file that exists. */
  #files = new Map<Drive, number>();

  constructor(drives: Drive[]) {
    this.drives = drives;
  }

  /** The number of writes that all disks have. */
  get writes(): number {
    return Math.min(...this.drives.map((drive) => this.#files.get(drive) ?? -1));
  }

  /** The guest writes to every disk. Returns the new `writes`. */
  write(): number {
    for (const [drive, writes] of this.#files) this.#files.set(drive, writes + 1);
    return this.writes;
  }

  get record(): TargetRecord {
    const names = [`root.id.${this.disk}`, ...(this.#hasMarker ? ['transfer.id.target'] : []), ...this.#files.keys()];
    const listed = this.#hasMarker ? this.drives.slice(1) : [];
    return readTargetRecord('id', names, listed, () => this.disk === 'root');
  }

  losePod(): void {
    this.qemu = undefined;
    this.#attempt = undefined;
    this.#wasCalled = false;
  }

  lose(parts: readonly TargetPart[]): void {
    if (parts.includes('pod')) this.losePod();
    if (parts.includes('disk')) this.disk = undefined;
    if (parts.includes('disk')) this.#files.delete('root');
    if (parts.includes('dataFile') && this.drives[1]) this.#files.delete(this.drives[1]);
    if (parts.includes('marker')) this.#hasMarker = false;
    if (parts.includes('status')) this.#stored = undefined;
  }

  /** qemu also takes them for a file that has lost its name. */
  receiveWrites(drive: Drive, writes: number, key: string | undefined): boolean {
    const isReceived = this.qemu === 'waiting' && this.#has(key);
    if (isReceived && this.#files.has(drive)) this.#files.set(drive, writes);
    return isReceived;
  }

  receiveGuest(key: string | undefined): void {
    if (this.qemu === 'waiting' && this.#has(key)) this.qemu = 'arrived';
  }

  call(key: string | undefined): Answer | undefined {
    if (!this.isReachable || !this.#has(key)) return undefined;
    this.#wasCalled = true;
    return directAnswer(this.#stored);
  }

  /** The agent is killed at each point at which `isKilled` returns true. */
  step(request: TransferRequest, nowMs: number, isKilled: () => boolean): void {
    const { record, qemu } = this;
    const previous = this.#attempt ?? this.#begin(request, nowMs);
    const alive = { state: qemu === 'queued' ? ('queued' as const) : ('started' as const) };
    const process = qemu ? alive : { state: 'exited' as const, cause: { reason: 'Crashed' } };
    const { attempt, action } = decideTarget(previous, {
      nowMs,
      request,
      record,
      hasOwnDisk: this.disk === 'root',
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
    const { id, details, targetKey, failure } = result;
    const state = targetState(result, this.record);
    this.report = { id, state, targetKey, ...(state === 'refused' ? { reason: failure?.reason } : { details }) };
    this.#stored = this.report;
    if (this.record === 'accepted' && result.isReleased) this.qemu = 'running';
  }

  /** Here a private key is its own public key. */
  #begin(request: TransferRequest, nowMs: number): TargetAttempt {
    const key = `key-${++this.#keys}`;
    const input = { request, previous: this.#stored, record: this.record, privateKey: key, publicKey: key, nowMs };
    return beginAttempt(input) as TargetAttempt;
  }

  /** TLS and the signature of a call work only with the key that the source has met. */
  #has(key: string | undefined): boolean {
    return this.#attempt?.peerKey !== undefined && this.#attempt.privateKey === key;
  }

  #survives(isKilled: () => boolean): boolean {
    if (!isKilled()) return true;
    this.#wasCalled = false;
    return false;
  }

  #perform(action: TargetAction, attempt: TargetAttempt): TargetAttempt {
    switch (action) {
      case 'prepare':
        Object.assign(this, { disk: 'incoming', qemu: 'queued' });
        this.#files = new Map(this.drives.map((drive) => [drive, -1]));
        this.#hasMarker = true;
        return { ...attempt, stage: 'launched', processId: 1, peerKey: 'key' };
      case 'start':
        this.qemu = 'waiting';
        return attempt;
      case 'listen':
        return { ...attempt, stage: 'listening', details: attempt.privateKey };
      case 'accept':
        this.hasLostMemory = attempt.mode === 'Live' && this.qemu !== 'arrived';
        this.disk = 'root';
        return attempt;
      case 'refuse':
        this.disk = 'refused';
        return attempt;
      case 'abandon':
        this.qemu = undefined;
        return abandoned(attempt);
      default:
        this.qemu = action === 'activate' ? 'running' : undefined;
        return { ...attempt, isReleased: true };
    }
  }
}
