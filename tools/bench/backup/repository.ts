/** A restic repository on loopback, and the programs that write to it. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { type ResticTask, TASK_FILE } from '../../../core/restic/protocol.ts';
import { buildBinaries } from '../../devstack/build.ts';
import { run } from '../../devstack/run.ts';
import { startS3 } from '../../devstack/s3.ts';
import type { RunOptions } from '../contenders.ts';

/** New and empty, so that nothing is deduplicated. */
export interface Repository {
  dir: string;
  url: string;
  keys: Record<string, string>;
  program: string;
  signal?: AbortSignal;
}

export const secondsSince = (startMs: number): number => (performance.now() - startMs) / 1000;

export function runRestic({ dir, url, keys, program, signal }: Repository, ...args: string[]): Promise<string> {
  const env = { ...keys, RESTIC_REPOSITORY: url, HOME: dir, TMPDIR: dir, GOMAXPROCS: '2' };
  return run(program, ['--no-cache', '--quiet', ...args], { cwd: dir, env, signal });
}

/** The process prints each report as a line. */
export function startTask(
  { dir, keys, program }: Repository,
  task: ResticTask,
): ChildProcessByStdio<null, Readable, null> {
  for (const [file, text] of Object.entries({ ...keys, [TASK_FILE]: JSON.stringify(task) }))
    writeFileSync(join(dir, file), text);
  const options = { program, directories: { secret: dir, podInfo: dir, temporary: dir, stage: dir } };
  const args = [join(import.meta.dirname, 'restic-process.ts'), JSON.stringify(options), task.kind];
  return spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
}

export async function withRepository<T>(
  parent: string,
  { log, signal }: RunOptions,
  use: (repository: Repository) => Promise<T>,
): Promise<T> {
  const { restic: program } = await buildBinaries(['restic'], log, { signal });
  const dir = mkdtempSync(join(parent, 'repository-'));
  const s3 = await startS3({ dir: join(dir, 's3'), log, signal });
  try {
    const keys = { ...s3.credentials, RESTIC_PASSWORD: randomUUID() };
    const repository = { dir, url: s3.url('bench'), keys, program, signal };
    await runRestic(repository, 'init');
    return await use(repository);
  } finally {
    await s3.stop();
    rmSync(dir, { recursive: true });
  }
}
