/** Runs a release from its own sources, and upgrades it to this checkout. Needs a clone that has the release's commit. */
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fingerprint } from '../../../tools/devstack/cache.ts';
import { entryOf, type Operator, type OperatorOptions, withOperator } from '../../../tools/devstack/operator.ts';
import { run } from '../../../tools/devstack/run.ts';
import { cachedBuild } from '../../../tools/devstack/vm/cached-build.ts';
import type { Release } from '../../replay/releases.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';
import { awaitRebuilds } from './workflows.ts';

export const OPT_IN_FLAGS = ['--deployments=opt-in'];
export const KWOK_STACK = {
  components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
  prepare: async () => ({ install: OPT_IN_FLAGS, controller: OPT_IN_FLAGS }),
} as const;

export async function unpackCommit(commit: string, folder: string, signal?: AbortSignal): Promise<void> {
  const archive = join(folder, 'release.tar');
  await run('git', ['archive', '--output', archive, commit], { cwd: ROOT, signal });
  await run('tar', ['-xf', archive], { cwd: folder, signal });
  rmSync(archive);
}

/**
 * Returns a checkout that uses this one's dependencies. Its path stays the same, so that Node's compile cache applies.
 * Releases up to 0.9.0 import luxon, which is in tools/devstack/tools/package.json only for them.
 */
export function checkOut({ commit }: Release): Promise<string> {
  const lock = readFileSync(join(ROOT, 'package-lock.json'), 'utf8');
  return cachedBuild(`release-${commit}-${fingerprint(ROOT, lock)}`, async (folder) => {
    mkdirSync(folder);
    await unpackCommit(commit, folder);
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    // A release caches its workflow bundle by this file, and a worker refuses the bundle of another SDK version.
    writeFileSync(join(folder, 'package-lock.json'), lock);
  });
}

export interface Installation extends Operator, Commands {
  /** Runs the release's CLI. */
  releasedHoldfast(...args: string[]): Promise<string>;
  /** Runs this checkout's `holdfast install`, then replaces the controller with this checkout's. */
  upgrade(installFlags: readonly string[]): Promise<void>;
}

/** Calls `use` with the release in `checkout` installed. Its controller has only the permissions that it installs. */
export function withRelease(
  checkout: string,
  options: Pick<OperatorOptions, 'components' | 'realNodes' | 'prepare'>,
  use: (installation: Installation) => Promise<void>,
): Promise<void> {
  const defaults = { useServiceAccount: true, log: () => {}, signal: new AbortController().signal };
  return withOperator({ ...defaults, ...options, checkout, userAgent: 'upgrade-test' }, async (operator) => {
    const { controller, stack } = operator;
    const commands = commandsFor(stack.env);
    const upgrade = async (installFlags: readonly string[]) => {
      await commands.holdfast('install', ...installFlags);
      controller.spec.args = controller.spec.args.with(controller.spec.args.indexOf('--') + 1, entryOf(ROOT));
      await awaitRebuilds(operator.temporal, () => controller.restart());
    };
    const releasedHoldfast = (...args: string[]) => commands.exec(process.execPath, [entryOf(checkout), ...args]);
    try {
      await use({ ...operator, ...commands, releasedHoldfast, upgrade });
    } catch (error) {
      console.log(controller.tail());
      throw error;
    }
  });
}
