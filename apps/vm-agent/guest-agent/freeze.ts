/** Freezes the guest's file systems while a backup captures its disks. Only a freeze that lasted to the end counts. */
import type { Consistency } from '../../../core/compute-node/snapshot.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import type { FreezeWatch } from './freeze-watch.ts';
import { badAnswer, type Execute, fieldOf, GuestRefusal, itemsOf } from './port.ts';

/** The guest first writes all its dirty pages. It cannot be interrupted, so giving up sooner would not help it. */
const FREEZE_TIMEOUT_MS = 60_000;
const THAW_TIMEOUT_MS = 30_000;
export const MAX_FROZEN_MS = 30_000;
const HEARTBEAT_MS = 1000;

const [FREEZE, THAW, STATUS] = ['guest-fsfreeze-freeze', 'guest-fsfreeze-thaw', 'guest-fsfreeze-status'];

/** A flag that outlives this process. The launcher thaws the guest when its flag is no longer renewed. */
export interface FreezeFlag {
  isSet(): boolean;
  set(): void;
  /** Must not throw. */
  renew(): void;
  clear(): void;
}

interface FreezeTools {
  execute: Execute;
  flag: FreezeFlag;
  watch: FreezeWatch;
}

export const crashConsistent = (error: unknown): Consistency => ({
  consistency: 'Crash',
  freezeError: messageOf(error),
});

/** The guest may still carry the command out, or be hung in it. */
class Unanswered extends AgentError {}

async function ask(execute: Execute, command: string, timeoutMs?: number): Promise<unknown> {
  try {
    return await execute(command, undefined, timeoutMs);
  } catch (error) {
    if (error instanceof GuestRefusal) throw error;
    throw new Unanswered(
      'GuestAgentFailed',
      `${messageOf(error)}, so the guest's writes may hang. If they do, the ComputeNode gets the reason GuestFrozen`,
    );
  }
}

/**
 * Only Holdfast can ask this guest agent for a freeze, so one that no backup holds is left over. It may be that of an
 * earlier VM agent, even on another node.
 */
export async function thawIfFrozen({ execute, flag, watch }: FreezeTools): Promise<void> {
  const status = await (watch.isOpen ? ask(execute, STATUS) : execute(STATUS));
  if (status !== 'frozen' && status !== 'thawed') throw badAnswer(STATUS);
  if (status === 'frozen') {
    flag.set();
    await ask(execute, THAW, THAW_TIMEOUT_MS);
  }
  flag.clear();
  watch.end();
}

export class Freeze {
  /** The backup may capture the disks: the guest is frozen, or will not be. */
  isReady = false;
  /** The guest has confirmed the freeze, and the backup still needs it. */
  isHolding = false;
  result?: Consistency;
  readonly #release = Promise.withResolvers<'released' | 'expired'>();
  #isReleased = false;
  readonly #wake: () => void;

  constructor(wake: () => void) {
    this.#wake = wake;
  }

  /** The disks are captured, or no longer wanted. */
  release(): void {
    this.#isReleased = true;
    this.#release.resolve('released');
  }

  giveUp(error: unknown): void {
    this.end({ ...crashConsistent(error), ...(error instanceof Unanswered && { freezeReason: 'Unanswered' }) });
  }

  /** Never throws. If the flag is still set afterwards, the guest has not confirmed its thaw. */
  async run(tools: FreezeTools): Promise<void> {
    try {
      await thawIfFrozen(tools);
      await requireThaw(tools.execute);
      const forbidden = tools.watch.forbid();
      if (forbidden) return this.end(forbidden);
      await tools.watch.begin();
      if (this.#isReleased) {
        tools.watch.end();
        throw new Error('The backup has ended');
      }
      tools.flag.set();
      this.end(await this.#freezeAndThaw(tools));
    } catch (error) {
      this.giveUp(error);
    }
  }

  async #freezeAndThaw({ execute, flag, watch }: FreezeTools): Promise<Consistency> {
    const heartbeat = setInterval(() => flag.renew(), HEARTBEAT_MS).unref();
    try {
      await this.#hold(execute, watch).catch((error) => this.giveUp(error));
      const thawed = await ask(execute, THAW, THAW_TIMEOUT_MS);
      flag.clear();
      watch.end();
      if (!isPositive(thawed)) throw new Error('The guest was thawed before its disks were captured');
      return { consistency: 'Frozen' };
    } finally {
      clearInterval(heartbeat);
    }
  }

  async #hold(execute: Execute, watch: FreezeWatch): Promise<void> {
    if (!isPositive(await ask(execute, FREEZE, FREEZE_TIMEOUT_MS)))
      throw new Error('The guest has no file system that can be frozen');
    watch.hold();
    this.isHolding = true;
    this.isReady = true;
    this.#wake();
    const limit = setTimeout(this.#release.resolve, MAX_FROZEN_MS, 'expired').unref();
    const end = await this.#release.promise;
    clearTimeout(limit);
    this.isHolding = false;
    if (end === 'expired') throw new Error(`The disks were not captured within ${MAX_FROZEN_MS / 1000} s`);
  }

  /** The first result counts. */
  end(result: Consistency): void {
    this.result ??= result;
    this.isReady = true;
    this.#wake();
  }
}

const isPositive = (count: unknown): boolean => typeof count === 'number' && count > 0;

/** The guest's owner can block each command by itself. */
async function requireThaw(execute: Execute): Promise<void> {
  const commands = itemsOf(fieldOf(await execute('guest-info'), 'supported_commands'));
  if (!commands.some((command) => fieldOf(command, 'name') === THAW && fieldOf(command, 'enabled') === true))
    throw new GuestRefusal(THAW, 'the command is disabled');
}
