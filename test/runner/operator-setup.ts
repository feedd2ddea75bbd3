/** Starts the stack and the controller of `useSharedOperator()`, once for all files. */
import type { TestProject } from 'vitest/node';
import { type OperatorOptions, withOperator } from '../../devstack/operator.ts';
import { commandsFor } from '../support/commands.ts';
import { CORDONED_NODES, locate } from '../support/shared-stack.ts';

const FLAGS = ['--deployments=opt-in'];
const OPTIONS: OperatorOptions = {
  nodes: 5,
  prepare: async () => ({ install: [...FLAGS, '--write-paused'], controller: FLAGS }),
  useServiceAccount: true,
  log: () => {},
  signal: new AbortController().signal,
  userAgent: 'e2e-test',
};

/** Returns the teardown, which throws if a server has crashed. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = withOperator(OPTIONS, async ({ stack }) => {
    await commandsFor(stack.env).kubectl('cordon', ...Object.values(CORDONED_NODES));
    project.provide('sharedStack', locate(stack));
    started.resolve();
    await finished.promise;
  });
  await Promise.race([started.promise, running]);
  // A crash fails every later test, so its cause is printed first.
  running.catch(console.error);
  return () => {
    finished.resolve();
    return running;
  };
}
