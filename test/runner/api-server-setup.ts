/** Starts the API server of `startTestCluster()`, once for all files. */
import type { TestProject } from 'vitest/node';
import { startDevstack } from '../../tools/devstack/stack.ts';
import { installCrds } from '../support/install-crds.ts';
import { locate } from '../support/shared-stack.ts';

/** Returns the teardown. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const stack = await startDevstack({ components: ['kube-apiserver'] });
  // Vitest calls no teardown after a failed set-up, and would wait for the servers.
  await installCrds(stack).catch((error: unknown) => stack.stop().then(() => Promise.reject(error)));
  project.provide('sharedStack', locate(stack));
  return stack.stop;
}
