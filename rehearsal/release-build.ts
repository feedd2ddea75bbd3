/** The chart and the images of the latest release, built by that release's own scripts. */
import { mkdirSync } from 'node:fs';
import { type Log, showProgress } from '../devstack/build.ts';
import { run } from '../devstack/run.ts';
import { withScratch } from '../devstack/scratch.ts';
import { cachedBuild } from '../devstack/vm/cached-build.ts';
import { unpackCommit } from '../test/integration/upgrade/release.ts';
import { LATEST_RELEASE } from '../test/replay/releases.ts';

export const RELEASE_IMAGES = ['holdfast', 'vm-agent', 'vm-runtime'] as const;

/** Returns a cached folder with `chart`, and an OCI layout for each image in `images`. Needs a clone with its history. */
export function buildLatestRelease(log: Log, signal: AbortSignal): Promise<string> {
  const { commit, version } = LATEST_RELEASE;
  const build = (output: string): Promise<void> =>
    withScratch(async (checkout) => {
      await unpackCommit(commit, checkout, signal);
      await run('npm', ['run', 'image', '--', ...RELEASE_IMAGES], { cwd: checkout, signal });
      mkdirSync(output);
      await run('cp', ['-r', 'out/images', 'deploy/chart', output], { cwd: checkout, signal });
    });
  return cachedBuild(
    `installation-${commit}`,
    (output) => showProgress(`Holdfast ${version}`, log, () => build(output)),
    signal,
  );
}
