/** Builds the missing programs before the first test on servers, so that no test's deadline has to allow for a cold cache. */
import { join, relative } from 'node:path';
import type { TestProject } from 'vitest/node';
import { BINARY_NAMES, NEWEST_KUBERNETES } from '../../tools/devstack/binaries.ts';
import { buildBinaries } from '../../tools/devstack/build.ts';
import { shareWorkflowBundle } from '../../tools/devstack/workflow-bundle.ts';
import { buildTestImages } from '../e2e/images.ts';
import { buildInformer } from '../integration/allocator/informer/informer.ts';
import { buildArgoCdLua } from '../integration/argocd/argocd.ts';
import { buildKstatus } from '../integration/kstatus/kstatus.ts';
import { programsFor } from './needs.ts';
import { type Project, ROOT, type TestFile } from './parts.ts';

const log = (line: string): void => console.error(`devstack: ${line}`);

/** Sets the variables that reach every test and the commands that it starts. */
export function setUpEnvironment(): void {
  // Only these tiers compile Kubernetes. The others use the devstack's default version.
  if (['full', 'release'].includes(process.env.TEST_TIER ?? '')) process.env.DEVSTACK_KUBERNETES ||= NEWEST_KUBERNETES;
  // The controller's watch-lists need a current etcd.
  process.env.DEVSTACK_ETCD ??= 'compiled';
  // Each start of a test file, a controller or the CLI would otherwise strip types and compile again.
  process.env.NODE_COMPILE_CACHE ??= join(ROOT, 'node_modules', '.cache', 'node');
  // The servers and kubectl are short-lived Go programs. By default, much of their CPU time is garbage collection.
  process.env.GOGC ??= '400';
}

async function buildPrograms(files: readonly TestFile[]): Promise<void> {
  const programs = programsFor(files);
  await buildBinaries(
    BINARY_NAMES.filter((name) => programs.has(name)),
    log,
  );
  if (programs.has('kstatus')) await buildKstatus(log);
  if (programs.has('informer')) await buildInformer(log);
  if (programs.has('argocd-lua')) await buildArgoCdLua(log);
}

/** For a whole run. With real nodes, that includes the chart's images. */
export async function buildFor(files: readonly TestFile[]): Promise<void> {
  await buildPrograms(files);
  if (files.some(({ project }) => project === 'e2e')) await buildTestImages(console.error);
}

/** The first global setup of each vitest project that uses servers. */
export async function setup({ name, vitest }: TestProject): Promise<void> {
  setUpEnvironment();
  await buildPrograms(
    vitest.state.getPaths().map((path) => ({ path: relative(ROOT, path), project: name as Project })),
  );
  await shareWorkflowBundle();
  // Dozens of Go programs share the cores, and idle threads of each would spin. Set after the build, which wants all cores.
  process.env.GOMAXPROCS ??= '1';
}
