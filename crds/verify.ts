/**
 * `npm run verify`: regenerates the CRDs in a temporary directory, and fails with a diff if the committed ones differ.
 */
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { generatedFiles, generateInto } from './generate.ts';

/** Returns the diff, or an empty string if the files are up to date. */
export async function diffGeneratedFiles(root: string): Promise<string> {
  const fresh = await mkdtemp(join(tmpdir(), 'holdfast-verify-'));
  try {
    await generateInto(fresh);
    const folders = new Set(generatedFiles().map(({ path }) => path.slice(0, path.lastIndexOf('/'))));
    return [...folders].map((folder) => diffFolders(join(root, folder), join(fresh, folder))).join('');
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
}

/** Compares whole folders, to also detect files that are no longer generated. */
function diffFolders(committed: string, fresh: string): string {
  const git = spawnSync('git', ['--no-pager', 'diff', '--no-index', '--no-color', committed, fresh], {
    encoding: 'utf8',
  });
  if (git.error !== undefined) throw git.error;
  if (git.status !== 0 && git.stdout === '') throw new Error(`cannot compare ${committed}: ${git.stderr.trim()}`);
  return git.stdout;
}

if (import.meta.main) {
  const difference = await diffGeneratedFiles(resolve(import.meta.dirname, '..'));
  if (difference !== '') {
    process.stderr.write(
      `${difference}\nGenerated files differ from their sources: run "npm run generate" and commit.\n`,
    );
    process.exitCode = 1;
  }
}
