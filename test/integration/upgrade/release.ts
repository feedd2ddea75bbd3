/** Runs a release from its own sources, and upgrades it to this checkout. Needs a clone that has the release's commit. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { entryOf, type Operator, type OperatorOptions, withOperator } from '../../../devstack/operator.ts';
import { run } from '../../../devstack/run.ts';
import type { Release } from '../../replay/releases.ts';
import { type Commands, commandsFor, ROOT } from '../../support/commands.ts';

/** Returns a temporary checkout. It uses this checkout's dependencies. */
export async function checkOut({ commit }: Release): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const archive = join(folder, 'release.tar');
  await run('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  await run('tar', ['-xf', archive], { cwd: folder });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

export interface Installation extends Operator, Commands {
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
      await controller.restart();
    };
    try {
      await use({ ...operator, ...commands, upgrade });
    } catch (error) {
      console.log(controller.tail());
      throw error;
    }
  });
}
