/** Starts the stack and the controller of `useSharedOperator()`, once for all files. */

import type { TestProject } from 'vitest/node';
import { SELECTABLE_PROVIDERS } from '../../core/hooks/provider-policy.ts';
import { type OperatorOptions, withOperator } from '../../tools/devstack/operator.ts';
import { readAuditLog } from '../support/audit/audit-log.ts';
import { commandsFor } from '../support/commands.ts';
import { CORDONED_NODES, locate, newNamespaceName } from '../support/shared-stack.ts';
import { findSharedNodeChanges } from './node-changes.ts';

const FLAGS = ['--deployments=opt-in'];
const OPTIONS: OperatorOptions = {
  nodes: 3 + Object.keys(CORDONED_NODES).length,
  prepare: async () => ({
    install: [...FLAGS, '--job-hooks'],
    controller: [...FLAGS, '--agones-sdk-image=holdfast:test', `--hook-providers=${SELECTABLE_PROVIDERS}`],
  }),
  useServiceAccount: true,
  log: () => {},
  signal: new AbortController().signal,
  userAgent: 'e2e-test',
};

async function assertNodesUnchanged(auditLogPath: string, sinceMs: number): Promise<void> {
  // No test has this namespace, so only the writes to nodes are parsed.
  const changes = findSharedNodeChanges(await readAuditLog(auditLogPath, newNamespaceName()), sinceMs);
  if (changes.length > 0)
    throw new Error(`A test changed a shared node. Add a node for that test to CORDONED_NODES:\n${changes.join('\n')}`);
}

/** Returns the teardown, which throws if a server has crashed, or if a test has changed a schedulable node. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = withOperator(OPTIONS, async ({ stack }) => {
    await commandsFor(stack.env).kubectl('cordon', ...Object.values(CORDONED_NODES));
    project.provide('sharedStack', locate(stack));
    const startedAtMs = Date.now();
    started.resolve();
    await finished.promise;
    await assertNodesUnchanged(stack.auditLogPath, startedAtMs);
  });
  await Promise.race([started.promise, running]);
  // A crash fails every later test, so its cause is printed first.
  running.catch(console.error);
  return () => {
    finished.resolve();
    return running;
  };
}
