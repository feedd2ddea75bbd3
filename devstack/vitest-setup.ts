/** Builds the missing programs before the first integration test, so that no test's deadline has to allow for a cold cache. */
import { join } from 'node:path';
import { type BinaryName, NEWEST_KUBERNETES } from './binaries.ts';
import { buildBinaries } from './build.ts';
import { go, missingPrerequisites, onPath } from './prerequisites.ts';
import { REAL_NODE_BINARIES, REAL_NODE_PREREQUISITES } from './real-nodes/prerequisites.ts';
import { COMPONENT_NAMES } from './servers.ts';

export async function setup(): Promise<void> {
  // Tests use features of the newest version. The variable also reaches the commands that they start.
  process.env.DEVSTACK_KUBERNETES ||= NEWEST_KUBERNETES;
  // Tests start `holdfast` hundreds of times, and each start would strip types and compile again.
  process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, '..', 'node_modules', '.cache', 'node');
  const hasRealNodes = missingPrerequisites(REAL_NODE_PREREQUISITES).length === 0;
  const wanted: BinaryName[] = [...COMPONENT_NAMES, 'kubectl', 'helm', ...(hasRealNodes ? REAL_NODE_BINARIES : [])];
  const prerequisites = [go('the kstatus test'), onPath('git', 'the npm package test')];
  await buildBinaries(wanted, (line) => console.error(`devstack: ${line}`), { prerequisites });
}
