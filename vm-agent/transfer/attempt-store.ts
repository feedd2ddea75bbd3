/** Keeps the current attempt, with its private key, in the run directory, which is in memory. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { readShared, writeAtomically } from '../files.ts';
import { PSK_FILE } from './keys.ts';
import { ATTEMPT_FILE } from './presence.ts';
import type { SourceAttempt } from './source/types.ts';
import type { TargetAttempt } from './target/decide.ts';

export type AnyAttempt = SourceAttempt | TargetAttempt;

export class AttemptStore {
  attempt?: AnyAttempt;
  readonly #directory: string;
  #content?: string;

  constructor(runDirectory: string) {
    this.#directory = runDirectory;
    this.#content = readShared(join(runDirectory, ATTEMPT_FILE))?.toString();
    this.attempt = this.#content === undefined ? undefined : JSON.parse(this.#content);
  }

  save(attempt: AnyAttempt): void {
    const content = JSON.stringify(attempt);
    if (content === this.#content) return;
    writeAtomically(join(this.#directory, ATTEMPT_FILE), content);
    this.#content = content;
    this.attempt = attempt;
  }

  clear(): void {
    for (const name of [PSK_FILE, ATTEMPT_FILE]) rmSync(join(this.#directory, name), { force: true });
    this.#content = undefined;
    this.attempt = undefined;
  }
}
