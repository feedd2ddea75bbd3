/** What a release gate has run so far. The file is rewritten after each test file, so the gate can be stopped at any time. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Tally } from '../tally.ts';
import { readTestCode } from '../test-code.ts';

export interface FileResult extends Tally {
  /** With `-dirty` if the checkout had changes. */
  commit: string;
  digest: string;
  seconds: number;
}

export interface GateRecord {
  seed: number;
  /** By path. A file that has not run to its end has `null`. */
  files: Record<string, FileResult | null>;
}

/** Covers the modules in which a file keeps its cases. An edit in test/support/ would begin the whole gate again, so it does not count. */
export function digestOf(path: string): string {
  const own = [...readTestCode(path).sources].filter(([each]) => each === path || !each.startsWith('test/support/'));
  return createHash('sha256').update(JSON.stringify(own)).digest('hex').slice(0, 16);
}

export const readRecord = (path: string): GateRecord | undefined =>
  existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as GateRecord) : undefined;

export function writeRecord(path: string, record: GateRecord): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.partial`, `${JSON.stringify(record, undefined, 2)}\n`);
  renameSync(`${path}.partial`, path);
}

/** Forgets that these files have passed. */
export function forgetPasses({ files }: GateRecord, paths: readonly string[]): void {
  for (const path of paths) if (files[path]?.failed === 0) files[path] = null;
}

/** For an error outside the tests of a file that has already ended. */
export function addFailure({ files }: GateRecord, path: string, failure: string): void {
  const result = files[path];
  if (result && !result.failures.includes(failure))
    files[path] = { ...result, failed: result.failed + 1, failures: [...result.failures, failure] };
}

export function describeProgress({ files }: GateRecord): string {
  const results = Object.values(files);
  const ended = results.filter((result) => result !== null);
  return `${ended.length} of ${results.length} files have run, ${ended.filter(({ failed }) => failed > 0).length} failed`;
}
