/** The sources of the last release, for tests that run its controller. Needs a clone that has the commit. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { run } from '../../../devstack/run.ts';
import { ROOT } from '../../support/commands.ts';

export const RELEASE = 'f85da0c';

/** Returns a temporary checkout. It uses this checkout's dependencies. */
export async function checkOutRelease(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const archive = join(folder, 'release.tar');
  await run('git', ['archive', '--output', archive, RELEASE], { cwd: ROOT });
  await run('tar', ['-xf', archive], { cwd: folder });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}
