/**
 * The client of scripts/launcher.sh. A new agent can meet an old launcher, so this protocol must stay compatible.
 *
 * Commands are lines in the FIFO `control`. Each qemu process has files named `boot-<id>.<suffix>`:
 *   queued, cpus         the agent's qemu arguments, one per line, and the host CPUs
 *   console              where its output begins in the console's log. Only the agent uses it.
 *   started              `queued`, renamed by the launcher
 *   pins                 the agent's lines of `<thread> <cpu>`
 *   pinned, pin-failed   the launcher's answer to `pins`
 *   frozen               the agent's heartbeat while the guest may be frozen. If it stops, the launcher thaws the guest.
 *   exit                 the last output of qemu, once it has exited
 *
 * The files `has-vhost-net`, `has-vnc`, `has-guest-agent`, `uefi-code` and `uefi-template` exist if the vm container has those features.
 */

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { GRACE_PERIOD_EXCEEDED, POWER_LOST } from '../../../core/compute-node/interruption-causes.ts';
import { messageOf } from '../../agent-common/failure.ts';
import { log } from '../../agent-common/log.ts';
import { markConsoleLog, readConsoleLogSince } from '../console.ts';
import { readShared, writeAtomically, writeToFifo } from '../files.ts';
import type { FreezeFlag } from '../guest-agent/freeze.ts';
import { forgetLostVhost, removeCoreDumps } from '../old-formats.ts';
import type { ExitCause, PowerObservation } from '../power/types.ts';
import { CONTAINER_KILLED, CONTAINER_STOPPED, exitCause } from './exit-cause.ts';

export type ProcessState = { state: 'queued' } | { state: 'started' } | { state: 'exited'; cause: ExitCause };

export class Launcher {
  readonly #directory: string;

  constructor(runDirectory: string) {
    this.#directory = runDirectory;
  }

  observe(): PowerObservation['launcher'] {
    // qemu inherits the FIFO, so `absent` also means that there is no qemu.
    if (!this.#send('')) return 'absent';
    return existsSync(join(this.#directory, 'terminating')) ? 'terminating' : 'ready';
  }

  hasVnc(): boolean {
    return existsSync(join(this.#directory, 'has-vnc'));
  }

  hasGuestAgentPort(): boolean {
    return existsSync(join(this.#directory, 'has-guest-agent'));
  }

  freezeFlag(id: number): FreezeFlag {
    const path = this.#file(id, 'frozen');
    const write = (): void => writeAtomically(path, String(Date.now()));
    return {
      isSet: () => existsSync(path),
      set: () => {
        // A guard lasts as long as the file.
        const isGuarded = existsSync(path);
        write();
        if (!isGuarded) this.#send(`guard boot-${id}\n`);
      },
      renew: () => {
        try {
          write();
        } catch (error) {
          log('could not renew the freeze', { error: messageOf(error) });
        }
      },
      clear: () => rmSync(path, { force: true }),
    };
  }

  /** Empty until the process has started. */
  readArguments(id: number): string[] {
    return readShared(this.#file(id, 'started'))?.toString().split('\n') ?? [];
  }

  observeProcess(id: number): ProcessState {
    // The files are read in the order in which they appear, so a step between two reads is not missed.
    if (existsSync(this.#file(id, 'queued'))) return { state: 'queued' };
    const isStarted = existsSync(this.#file(id, 'started'));
    const isAlive = isStarted && this.observe() !== 'absent';
    const exit = this.#file(id, 'exit');
    if (existsSync(exit)) return { state: 'exited', cause: exitCause(String(readShared(exit)), this.#readConsole(id)) };
    return isAlive ? { state: 'started' } : { state: 'exited', cause: this.#explainUnrecordedExit(isStarted) };
  }

  cleanUpAfter(id: number): void {
    removeCoreDumps(this.#directory);
    forgetLostVhost(this.#directory, readShared(this.#file(id, 'exit')));
  }

  /** Removes the files of earlier processes, which must have exited. */
  queue(id: number, qemuArguments: readonly string[], cpus: readonly number[]): void {
    if (qemuArguments.some((argument) => /[\n\0]/.test(argument)))
      throw new Error('A qemu argument must be one line of text');
    for (const name of readdirSync(this.#directory)) if (name.startsWith('boot-')) rmSync(join(this.#directory, name));
    writeAtomically(this.#file(id, 'console'), markConsoleLog(this.#directory));
    writeAtomically(this.#file(id, 'cpus'), cpus.join(','));
    writeAtomically(this.#file(id, 'queued'), `${qemuArguments.join('\n')}\n`);
  }

  start(id: number): void {
    this.#send(`start boot-${id}\n`);
  }

  /** Has no effect once the process has started. */
  cancel(id: number): void {
    rmSync(this.#file(id, 'queued'), { force: true });
  }

  kill(id: number): void {
    this.#send(`kill boot-${id}\n`);
  }

  /** The launcher does the work, because thread IDs belong to its PID namespace. */
  pin(id: number, threads: readonly number[], cpus: readonly number[]): void {
    writeAtomically(this.#file(id, 'pins'), threads.map((thread, vcpu) => `${thread} ${cpus[vcpu]}\n`).join(''));
    this.#send(`pin boot-${id}\n`);
  }

  pinResult(id: number): 'pinned' | 'failed' | undefined {
    if (existsSync(this.#file(id, 'pinned'))) return 'pinned';
    return existsSync(this.#file(id, 'pin-failed')) ? 'failed' : undefined;
  }

  #readConsole(id: number): Buffer | undefined {
    const mark = readShared(this.#file(id, 'console'));
    return mark && readConsoleLogSince(this.#directory, String(mark));
  }

  #explainUnrecordedExit(isStarted: boolean): ExitCause {
    // A node reboot leaves no files.
    if (!isStarted) return { ...CONTAINER_STOPPED, interruption: POWER_LOST };
    if (existsSync(join(this.#directory, 'terminating')))
      return { ...CONTAINER_STOPPED, interruption: GRACE_PERIOD_EXCEEDED };
    // On cgroup v2, an out-of-memory kill ends the launcher together with qemu.
    return CONTAINER_KILLED;
  }

  #file(id: number, suffix: string): string {
    return join(this.#directory, `boot-${id}.${suffix}`);
  }

  #send(line: string): boolean {
    return writeToFifo(join(this.#directory, 'control'), Buffer.from(line)) !== undefined;
  }
}
