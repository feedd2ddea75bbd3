/** Runs once before the integration tests: prepares the programs, and starts the API server that test files share. */
import type { TestProject } from 'vitest/node';
import { startDevstack } from '../../devstack/stack.ts';
import { installCrds } from '../support/install-crds.ts';
import { preparePrograms } from './programs.ts';

declare module 'vitest' {
  interface ProvidedContext {
    sharedApiServer: { dir: string; port: number };
  }
}

/** Returns the teardown. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  await preparePrograms();
  // Dozens of Go programs share the cores, and idle threads of each would spin. Set after the build, which wants all cores.
  process.env.GOMAXPROCS ??= '1';
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  await installCrds(stack);
  project.provide('sharedApiServer', { dir: stack.dir, port: stack.ports.apiserver });
  return stack.stop;
}
