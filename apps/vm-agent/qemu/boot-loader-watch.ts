/**
 * Notices on the console that a guest will not boot: the firmware has given up, or under UEFI GRUB has too little memory to
 * load a kernel. qemu reports a running guest. How much memory is enough depends on the kernel, so no check can precede the boot.
 */

import type { Cause } from '../../agent-common/failure.ts';
import { consoleLogSize, readConsoleLog } from '../console.ts';
import { memoryTooSmall } from './firmware.ts';

/** Larger guests have room for any kernel. */
const AMPLE_MEMORY_MIB = 1024;
/** OVMF prints this when it starts a boot loader. */
const LOADER_STARTED = 'BdsDxe: starting';
/** Each is matched separately, because GRUB may print a line twice. */
const GRUB_ERRORS = ['error: out of memory', 'you need to load the kernel first'];

export function ranOutOfMemory(log: Buffer): boolean {
  const start = log.lastIndexOf(LOADER_STARTED);
  return start !== -1 && GRUB_ERRORS.every((error) => log.includes(error, start));
}

/** The shell colors its prompt. This leaves `J`, with which the next boot clears the screen. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it matches escape sequences
const ESCAPE_SEQUENCE = /\x1b\[[\d;=?]*[A-IK-Za-z]/g;
const TAIL_BYTES = 256;

const tailOf = (log: Buffer): string => log.subarray(-TAIL_BYTES).toString('latin1').replace(ESCAPE_SEQUENCE, '');

/** The prompt must be the last output, because the shell also prints it before each line of a `startup.nsh`. */
export const endsInShell = (log: Buffer): boolean => tailOf(log).endsWith('Shell> ');

const endsWithoutDevice = (log: Buffer): boolean => tailOf(log).trimEnd().endsWith('No bootable device.');

const NO_FINDINGS = { isOutOfMemory: false, isInShell: false, hasBiosGivenUp: false };

export class BootLoaderWatch {
  readonly #runDirectory: string;
  #logSize?: number;
  #findings = NO_FINDINGS;

  constructor(runDirectory: string) {
    this.#runDirectory = runDirectory;
  }

  /** Call this before a boot, because the log still ends with the output of the previous one. */
  reset(): void {
    this.#logSize = consoleLogSize(this.#runDirectory);
    this.#findings = NO_FINDINGS;
  }

  /** Call this and `findFailure` while a UEFI guest runs. */
  isInShell(): boolean {
    this.#update();
    return this.#findings.isInShell;
  }

  hasBiosGivenUp(): boolean {
    this.#update();
    return this.#findings.hasBiosGivenUp;
  }

  findFailure(memoryMiB: number): Cause | undefined {
    this.#update();
    if (memoryMiB >= AMPLE_MEMORY_MIB || !this.#findings.isOutOfMemory) return undefined;
    const { reason, message } = memoryTooSmall(memoryMiB, 'GRUB to load the kernel');
    return { reason, message };
  }

  #update(): void {
    const size = consoleLogSize(this.#runDirectory);
    if (size === this.#logSize) return;
    this.#logSize = size;
    const log = readConsoleLog(this.#runDirectory);
    this.#findings = {
      isOutOfMemory: ranOutOfMemory(log),
      isInShell: endsInShell(log),
      hasBiosGivenUp: endsWithoutDevice(log),
    };
  }
}
