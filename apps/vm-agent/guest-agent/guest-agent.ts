/**
 * Does the work that needs qemu-guest-agent, one task at a time and in the background. The VM agent's loop never waits for the
 * guest. See docs/adr/0025-vm-pod.md.
 */
import type { SshKeysReport, SshKeysRequest } from '../../../core/compute-node/guest-agent.ts';
import type { PowerStatus, VmDefinition } from '../../../core/compute-node/protocol.ts';
import type { Consistency } from '../../../core/compute-node/snapshot.ts';
import { AgentError, messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { queryAddresses } from './addresses.ts';
import { setLateClock } from './clock.ts';
import { crashConsistent, Freeze, type FreezeFlag, thawIfFrozen } from './freeze.ts';
import { type FreezeMemory, FreezeWatch } from './freeze-watch.ts';
import { type Execute, type GuestPort, unlessRefused } from './port.ts';
import { applySshKeys } from './ssh-keys.ts';

const VISIT_INTERVAL_MS = { unsettled: 5000, settled: 30_000 };
const MAX_VISIT_MS = 120_000;

export type GuestReport = Pick<PowerStatus, 'guestAddresses' | 'sshKeys'>;

interface GuestAgentInput {
  definition: Pick<VmDefinition, 'sshKeys'> & { network: Pick<VmDefinition['network'], 'mac' | 'extra'> };
  isRunning: boolean;
  /** How often qemu has resumed the guest. */
  resumeCount: number;
  /** Whether a backup may be under way. A freeze ends with it. */
  isCopying: boolean;
  /** From a monotonic clock. */
  nowMs: number;
}

interface Setup {
  port: Pick<GuestPort, 'execute' | 'requireListener' | 'queryWrittenBytes' | 'close'>;
  flag: FreezeFlag;
  memory: FreezeMemory;
  wake: () => void;
}

/** One for each boot. */
export class GuestAgent {
  report: GuestReport;
  readonly #setup: Setup;
  readonly #watch: FreezeWatch;
  #queue: Promise<void> = Promise.resolve();
  #taskCount = 0;
  #freeze?: { id: string; task: Freeze };
  #visit?: { atMs: number; cause: string };
  /** The `resumeCount` up to which the clock is right. A new VM agent cannot know of earlier pauses. */
  #clockSetAt?: number;
  #appliedKeys?: string;
  #unansweredVisits = 0;

  /** @param report That of an earlier VM agent, which holds until the first visit. */
  constructor(setup: Setup, report: GuestReport = {}) {
    this.#setup = setup;
    this.#watch = new FreezeWatch(setup.memory, () => setup.port.queryWrittenBytes());
    this.report = report;
  }

  get isStuckFrozen(): boolean {
    return this.#watch.isStuck;
  }

  /** Call it at each step of the loop. */
  step(input: GuestAgentInput): void {
    const { definition, isRunning, resumeCount, isCopying, nowMs } = input;
    if (!isCopying) this.#freeze?.task.release();
    if (this.#setup.flag.isSet()) this.#watch.adopt();
    this.#watch.step(isRunning, this.#freeze?.task.isHolding === true, nowMs);
    if (!isRunning || this.#taskCount > 0) return;
    const isSettled = Boolean(this.report.guestAddresses?.length) && !this.#watch.isOpen;
    const intervalMs = isSettled ? VISIT_INTERVAL_MS.settled : VISIT_INTERVAL_MS.unsettled;
    const cause = `${resumeCount} ${definition.sshKeys?.revision}`;
    if (this.#visit?.cause === cause && nowMs < this.#visit.atMs + intervalMs) return;
    this.#visit = { atMs: nowMs, cause };
    this.#enqueue(() => this.#runVisit(input));
  }

  /** Call it until it returns true. Then capture the disks, and call `thaw`. */
  freeze(id: string): boolean {
    if (this.#freeze?.id === id) return this.#freeze.task.isReady;
    this.#freeze?.task.release();
    const { port, flag, wake } = this.#setup;
    const task = new Freeze(wake);
    this.#freeze = { id, task };
    // The guest agent of a stuck guest would keep the backup waiting. Any other open freeze may still end well.
    const forbidden = this.#watch.isOpen && !this.#watch.isStuck ? undefined : this.#watch.forbid();
    if (forbidden) {
      task.end(forbidden);
      return true;
    }
    this.#enqueue(() =>
      port.requireListener().then(
        () => task.run({ execute: port.execute, flag, watch: this.#watch }),
        (error) => task.giveUp(error),
      ),
    );
    return false;
  }

  /** Call it until it returns what the captured disks have. */
  thaw(id: string): Consistency | undefined {
    if (this.#freeze?.id !== id) return crashConsistent("The VM's agent was restarted");
    this.#freeze.task.release();
    return this.#freeze.task.result;
  }

  /** The boot has ended. What is still under way must not reach the next one. */
  close(): void {
    this.#setup.port.close();
    this.#freeze?.task.release();
  }

  #enqueue(task: () => Promise<void>): void {
    this.#taskCount++;
    this.#queue = this.#queue
      .then(task)
      .catch((error) => log('a task of the guest agent failed', { error: messageOf(error) }))
      .finally(() => {
        this.#taskCount--;
        this.#setup.wake();
      });
  }

  async #runVisit({ definition, resumeCount }: GuestAgentInput): Promise<void> {
    const { port, flag } = this.#setup;
    const deadlineMs = performance.now() + MAX_VISIT_MS;
    // A slow guest must not keep a backup waiting.
    const execute: Execute = async (...request) => {
      if (this.#taskCount > 1) throw new Interruption();
      if (performance.now() > deadlineMs) throw new AgentError('GuestAgentFailed', 'qemu-guest-agent is too slow');
      return port.execute(...request);
    };
    const { sshKeys } = definition;
    this.#unansweredVisits++;
    try {
      await port.requireListener();
      await thawIfFrozen({ execute: port.execute, flag, watch: this.#watch }).catch(unlessRefused);
      await this.#checkClock(execute, resumeCount);
      const guestAddresses = await queryAddresses(execute, definition.network).catch(unlessRefused);
      this.#unansweredVisits = 0;
      this.report = { ...this.report, guestAddresses: guestAddresses ?? [] };
      this.report.sshKeys = sshKeys && (await this.#applyKeys(execute, sshKeys));
    } catch (error) {
      this.#recordFailure(error, sshKeys);
    }
  }

  async #checkClock(execute: Execute, resumeCount: number): Promise<void> {
    if (this.#clockSetAt === resumeCount) return;
    // A command that has timed out can still set an old time.
    this.#clockSetAt = undefined;
    const lateMs = await setLateClock(execute).catch((error) => {
      unlessRefused(error);
      log("could not set the guest's clock", { error: messageOf(error) });
    });
    if (lateMs !== undefined) log("set the guest's clock", { lateMs });
    this.#clockSetAt = resumeCount;
  }

  /** Once for each boot and each edit, because a restore can bring back a key that was removed. */
  async #applyKeys(execute: Execute, request: SshKeysRequest): Promise<SshKeysReport | undefined> {
    if (this.#appliedKeys === JSON.stringify(request)) return this.report.sshKeys;
    const users = await applySshKeys(execute, request);
    this.#appliedKeys = JSON.stringify(request);
    return { revision: request.revision, users };
  }

  #recordFailure(error: unknown, request: SshKeysRequest | undefined): void {
    if (error instanceof Interruption) this.#visit = undefined;
    // Any other error is qemu's, and says nothing about the guest.
    if (!(error instanceof AgentError)) return;
    // One late answer can come from a busy guest.
    if (error.reason === 'NoGuestAgent' || this.#unansweredVisits > 1)
      this.report = { ...this.report, guestAddresses: undefined };
    if (request === undefined || this.#appliedKeys === JSON.stringify(request)) return;
    const { reason, message } = error;
    this.report = { ...this.report, sshKeys: { revision: request.revision, reason, message } };
  }
}

class Interruption extends Error {}
