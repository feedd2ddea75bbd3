/** Keeps the record of a guest's latest freeze, and notices when it does not end. */
import {
  type FreezePolicy,
  type FreezeRecord,
  findUnendedFreeze,
  forbidFreeze,
} from '../../../core/compute-node/freeze.ts';
import type { Consistency } from '../../../core/compute-node/snapshot.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import type { PowerState } from '../power/types.ts';

/** Longer than a backup waits for a freeze, because a guest's freeze hook can be silent for all of that time. */
const STUCK_MS = 65_000;
/** A guest that writes this much is still flushing for its freeze, and gets `STUCK_MS` again. */
const FLUSH_BYTES = 8 * 2 ** 20;
/** The writes can also be those of a file system that a hung freeze has not reached. */
const MAX_FLUSH_MS = 300_000;
/** A crash also releases the freeze, and must be seen before the thaw counts as unanswered. */
const THAW_GRACE_MS = 2000;
/** A longer step means that the guest may not have run either. */
const MAX_STEP_MS = 5000;
const SAMPLE_INTERVAL_MS = 2000;

/** The part of the agent's state that outlasts a boot. */
export interface FreezeMemory {
  read(): { policy?: FreezePolicy; record?: FreezeRecord; bootCount: number };
  write(record: FreezeRecord): void;
  /** Resolves to whether the record has reached the disk's storage in time. */
  flush(): Promise<boolean>;
}

/** A freeze ends with its boot. Only one that the guest had confirmed is known to have been healthy. */
export function settleFreeze(
  record: FreezeRecord | undefined,
  { boot, bootCount }: Pick<PowerState, 'boot' | 'bootCount'>,
): FreezeRecord | undefined {
  if (record === undefined || (boot?.startedAtMs !== undefined && record.bootCount === bootCount)) return record;
  return { ...record, state: record.state === 'held' || record.state === 'ended' ? 'ended' : 'failed' };
}

/** One for each boot. */
export class FreezeWatch {
  readonly #memory: FreezeMemory;
  readonly #queryWrittenBytes: () => Promise<number>;
  /** How long the running guest has owed an answer, and how much of that has passed since it last flushed. */
  #wait: { totalMs: number; quietMs: number; writtenBytes?: number } = { totalMs: 0, quietMs: 0 };
  #steppedAtMs?: number;
  #sampledAtMs = Number.NEGATIVE_INFINITY;

  constructor(memory: FreezeMemory, queryWrittenBytes: () => Promise<number>) {
    this.#memory = memory;
    this.#queryWrittenBytes = queryWrittenBytes;
  }

  get #state(): FreezeRecord['state'] {
    return this.#memory.read().record?.state ?? 'ended';
  }

  /** The guest may be frozen. */
  get isOpen(): boolean {
    return this.#state !== 'ended' && this.#state !== 'failed';
  }

  get isStuck(): boolean {
    return this.#state === 'stuck';
  }

  /** What a backup reports if it may not freeze the guest now. */
  forbid(): Consistency | undefined {
    const { policy, record } = this.#memory.read();
    return forbidFreeze(policy ?? {}, record);
  }

  /** Call it before the guest is asked. @throws Error if a power cut could erase the record. */
  async begin(): Promise<void> {
    this.#open();
    const isStored = await this.#memory.flush();
    this.#wait = { totalMs: 0, quietMs: 0 };
    if (isStored) return;
    this.end();
    throw new Error('The storage of spec.root is too full or too slow to record the freeze');
  }

  /** The guest may be frozen although no freeze is open, as when its guest agent says so. */
  adopt(): void {
    const { policy = {}, record } = this.#memory.read();
    // The end of this freeze would take the place of one that has failed.
    if (this.isOpen || findUnendedFreeze(policy, record) !== undefined) return;
    this.#open();
  }

  /** The guest has confirmed the freeze. */
  hold(): void {
    if (this.#state === 'awaited') this.#enter('held');
  }

  /** The guest has confirmed its thaw. One that was stuck may have been freed by its owner, and would hang again. */
  end(): void {
    if (this.isOpen) this.#enter(this.isStuck ? 'failed' : 'ended');
  }

  /** Call it at each step of the loop, with a monotonic time. `isInUse` while a backup uses the freeze. */
  step(isRunning: boolean, isInUse: boolean, nowMs: number): void {
    const elapsedMs = Math.min(nowMs - (this.#steppedAtMs ?? nowMs), MAX_STEP_MS);
    this.#steppedAtMs = nowMs;
    if (isInUse) this.#wait = { totalMs: 0, quietMs: 0 };
    if (isInUse || !isRunning || !this.isOpen || this.isStuck) return;
    const wait = this.#wait;
    wait.totalMs += elapsedMs;
    wait.quietMs += elapsedMs;
    if (wait.quietMs >= STUCK_MS || wait.totalMs >= MAX_FLUSH_MS) this.#enter('stuck');
    else if (this.#state === 'held' && wait.totalMs >= THAW_GRACE_MS) this.#enter('awaited');
    if (nowMs < this.#sampledAtMs + SAMPLE_INTERVAL_MS) return;
    this.#sampledAtMs = nowMs;
    // A query that fails says nothing about the guest.
    this.#sampleWrites().catch(() => {});
  }

  async #sampleWrites(): Promise<void> {
    const wait = this.#wait;
    const writtenBytes = await this.#queryWrittenBytes();
    wait.writtenBytes ??= writtenBytes;
    if (writtenBytes - wait.writtenBytes >= FLUSH_BYTES) Object.assign(wait, { writtenBytes, quietMs: 0 });
  }

  #open(): void {
    this.#wait = { totalMs: 0, quietMs: 0 };
    this.#memory.write({
      startedAt: formatRfc3339(Date.now()),
      bootCount: this.#memory.read().bootCount,
      state: 'awaited',
    });
  }

  #enter(state: FreezeRecord['state']): void {
    this.#memory.write({ ...this.#memory.read().record!, state });
  }
}
