/** Installs the generated CRDs with kubectl, for tests that do not run `holdfast install`. */
import { join } from 'node:path';
import type { Devstack } from '../../devstack/stack.ts';
import { commandsFor, ROOT } from './commands.ts';

export const GENERATED_CRD_DIR = join(ROOT, 'crds', 'generated');

export async function installCrds({ env }: Devstack): Promise<void> {
  const { kubectl } = commandsFor(env);
  await kubectl('apply', '-f', GENERATED_CRD_DIR);
  await kubectl('wait', '--for=condition=Established', '--timeout=10m', 'crd', '--all');
}
