/** Which programs a test file needs, judging by the test code that it loads. A stack builds what this overlooks when it starts. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BinaryName } from '../../devstack/binaries.ts';
import { ARGO_CD_BINARIES, ARGO_CD_PREREQUISITES } from '../../devstack/gitops/argo-cd.ts';
import { FLUX_BINARIES } from '../../devstack/gitops/flux.ts';
import { missingPrerequisites, type Prerequisite } from '../../devstack/prerequisites.ts';
import { REAL_NODE_BINARIES, REAL_NODE_PREREQUISITES } from '../../devstack/real-nodes/prerequisites.ts';
import { COMPONENT_NAMES } from '../../devstack/servers.ts';
import { POSTGRES_BINARIES, POSTGRES_PREREQUISITE } from '../../devstack/temporal-postgres.ts';
import { ROOT, type TestFile } from './parts.ts';

/** The last two are Go modules of the tests. */
export type TestProgram = BinaryName | 'kstatus' | 'argocd-lua';

interface Usage extends TestFile {
  /** The file, the test modules that it loads, and the other modules that those import. */
  modules: ReadonlySet<string>;
  /** The source of the file and of those test modules. */
  text: string;
}

interface Need {
  programs: readonly TestProgram[];
  isNeededBy(usage: Usage): boolean;
  /** Without these the tests are skipped. */
  prerequisites?: readonly Prerequisite[];
}

const imports =
  (path: string) =>
  ({ modules }: Usage): boolean =>
    modules.has(path);

/** These start the product's own commands, which bring up a whole stack. */
const RUNS_WHOLE_STACK = /^test\/integration\/(demo|bench|devstack)\/.*\.full\.test\.ts$/;

const NEEDS: readonly Need[] = [
  // The runner's own API server, and the commands that any test may type.
  { programs: ['etcd', 'kube-apiserver', 'kubectl', 'temporal', 'helm'], isNeededBy: () => true },
  { programs: COMPONENT_NAMES, isNeededBy: ({ project, path }) => project === 'shared' || RUNS_WHOLE_STACK.test(path) },
  ...COMPONENT_NAMES.map((name): Need => ({ programs: [name], isNeededBy: ({ text }) => text.includes(`'${name}'`) })),
  {
    programs: ['kube-controller-manager', 'kube-scheduler', ...REAL_NODE_BINARIES],
    isNeededBy: ({ project }) => project === 'e2e',
    prerequisites: REAL_NODE_PREREQUISITES,
  },
  {
    programs: POSTGRES_BINARIES,
    isNeededBy: imports('devstack/temporal-postgres.ts'),
    prerequisites: [POSTGRES_PREREQUISITE],
  },
  {
    programs: ARGO_CD_BINARIES,
    isNeededBy: imports('devstack/gitops/argo-cd.ts'),
    prerequisites: ARGO_CD_PREREQUISITES,
  },
  { programs: FLUX_BINARIES, isNeededBy: imports('devstack/gitops/flux.ts') },
  { programs: ['kstatus'], isNeededBy: imports('test/integration/kstatus/kstatus.ts') },
  { programs: ['argocd-lua'], isNeededBy: imports('test/integration/argocd/argocd.ts') },
];

const VALUE_IMPORT = /^(?:import|export) (?!type )[^;']*?from '(\.[^']+)';/gm;

function readUsage(file: TestFile): Usage {
  const modules = new Set([file.path]);
  let text = '';
  // The loop also visits the modules that it adds.
  for (const path of modules) {
    if (!path.startsWith('test/')) continue;
    const source = readFileSync(join(ROOT, path), 'utf8');
    text += source;
    for (const [, target] of source.matchAll(VALUE_IMPORT)) modules.add(join(dirname(path), target!));
  }
  return { ...file, modules, text };
}

export function programsFor(files: readonly TestFile[]): Set<TestProgram> {
  const usages = files.filter(({ project }) => project !== 'unit').map(readUsage);
  const needs = NEEDS.filter(
    ({ isNeededBy, prerequisites = [] }) => usages.some(isNeededBy) && missingPrerequisites(prerequisites).length === 0,
  );
  return new Set(needs.flatMap(({ programs }) => programs));
}
