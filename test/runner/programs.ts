/** Builds the missing programs before the first integration test, so that no test's deadline has to allow for a cold cache. */

import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { type BinaryName, NEWEST_KUBERNETES } from '../../devstack/binaries.ts';
import { buildBinaries } from '../../devstack/build.ts';
import { ARGO_CD_BINARIES, ARGO_CD_PREREQUISITES } from '../../devstack/gitops/argo-cd.ts';
import { FLUX_BINARIES } from '../../devstack/gitops/flux.ts';
import { go, missingPrerequisites, onPath } from '../../devstack/prerequisites.ts';
import { REAL_NODE_BINARIES, REAL_NODE_PREREQUISITES } from '../../devstack/real-nodes/prerequisites.ts';
import { COMPONENT_NAMES } from '../../devstack/servers.ts';
import { POSTGRES_BINARIES, POSTGRES_PREREQUISITE } from '../../devstack/temporal-postgres.ts';
import { buildArgoCdLua } from '../integration/argocd/argocd.ts';
import { buildKstatus } from '../integration/kstatus/kstatus.ts';

/** Also sets the variables that reach every test and the commands that it starts. */
export async function preparePrograms(testFiles: string[] = []): Promise<void> {
  // Only the full tier compiles Kubernetes. The others use the devstack's default version.
  if (process.env.TEST_TIER === 'full') process.env.DEVSTACK_KUBERNETES ||= NEWEST_KUBERNETES;
  // The controller's watch-lists need a current etcd.
  process.env.DEVSTACK_ETCD ??= 'compiled';
  // Each start of a controller or of the CLI would otherwise strip types and compile again.
  process.env.NODE_COMPILE_CACHE ??= join(import.meta.dirname, '..', '..', 'node_modules', '.cache', 'node');
  // The servers and kubectl are short-lived Go programs. By default, much of their CPU time is garbage collection.
  process.env.GOGC ??= '400';
  const hasRealNodes = missingPrerequisites(REAL_NODE_PREREQUISITES).length === 0;
  const wanted: BinaryName[] = [...COMPONENT_NAMES, 'kubectl', 'helm', ...(hasRealNodes ? REAL_NODE_BINARIES : [])];
  if (process.env.TEST_TIER === 'full' && POSTGRES_PREREQUISITE.isMet()) wanted.push(...POSTGRES_BINARIES);
  if (testFiles.some((path) => path.includes('/test/integration/flux/'))) wanted.push(...FLUX_BINARIES);
  const runsArgoCd = testFiles.some((path) => /\/test\/integration\/argocd\/\w+\.full\./.test(path));
  if (runsArgoCd && missingPrerequisites(ARGO_CD_PREREQUISITES).length === 0) wanted.push(...ARGO_CD_BINARIES);
  const prerequisites = [go('the kstatus and Argo CD tests'), onPath('git', 'the npm package test')];
  const log = (line: string): void => console.error(`devstack: ${line}`);
  await buildBinaries(wanted, log, { prerequisites });
  await buildKstatus(log);
  await buildArgoCdLua(log);
}

/** The first global setup of each vitest project that uses servers. */
export async function setup(project?: TestProject): Promise<void> {
  await preparePrograms(project?.vitest.state.getPaths());
  // Dozens of Go programs share the cores, and idle threads of each would spin. Set after the build, which wants all cores.
  process.env.GOMAXPROCS ??= '1';
}
