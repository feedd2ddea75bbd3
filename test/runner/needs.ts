/** Which programs a test file needs, judging by the test code that it loads. A stack builds what this overlooks when it starts. */
import type { BinaryName } from '../../tools/devstack/binaries.ts';
import { ARGO_CD_BINARIES, ARGO_CD_PREREQUISITES } from '../../tools/devstack/gitops/argo-cd.ts';
import { FLUX_BINARIES } from '../../tools/devstack/gitops/flux.ts';
import { missingPrerequisites, type Prerequisite } from '../../tools/devstack/prerequisites.ts';
import {
  REAL_NODE_BINARIES,
  REAL_NODE_PREREQUISITES,
  runtimeBinaries,
} from '../../tools/devstack/real-nodes/prerequisites.ts';
import { COMPONENT_NAMES } from '../../tools/devstack/servers.ts';
import { POSTGRES_BINARIES, POSTGRES_PREREQUISITE } from '../../tools/devstack/temporal-postgres.ts';
import { VM_PREREQUISITES } from '../../tools/devstack/vm/operator.ts';
import type { TestFile } from './parts.ts';
import { readTestCode, type TestCode } from './test-code.ts';

/** The last three are Go modules of the tests. */
type TestProgram = BinaryName | 'kstatus' | 'informer' | 'argocd-lua';

type Usage = TestFile & TestCode;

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

const mentions =
  (text: string) =>
  ({ sources }: Usage): boolean =>
    [...sources.values()].some((source) => source.includes(text));

const runsVms = imports('tools/devstack/vm/operator.ts');
const REAL_NODE_PROGRAMS = ['kube-controller-manager', 'kube-scheduler', ...REAL_NODE_BINARIES] as const;

/** These start the product's own commands, which bring up a whole stack. */
const RUNS_WHOLE_STACK = /^test\/integration\/(demo|bench|devstack)\/.*\.full\.test\.ts$/;

const NEEDS: readonly Need[] = [
  // The runner's own API server, and the commands that any test may type.
  { programs: ['etcd', 'kube-apiserver', 'kubectl', 'temporal', 'helm'], isNeededBy: () => true },
  { programs: COMPONENT_NAMES, isNeededBy: ({ project, path }) => project === 'shared' || RUNS_WHOLE_STACK.test(path) },
  ...COMPONENT_NAMES.map((name): Need => ({ programs: [name], isNeededBy: mentions(`'${name}'`) })),
  {
    programs: REAL_NODE_PROGRAMS,
    isNeededBy: (usage) => usage.project === 'e2e' && !runsVms(usage),
    prerequisites: REAL_NODE_PREREQUISITES,
  },
  {
    programs: REAL_NODE_PROGRAMS,
    isNeededBy: (usage) => usage.project === 'e2e' && runsVms(usage),
    prerequisites: VM_PREREQUISITES,
  },
  {
    programs: POSTGRES_BINARIES,
    isNeededBy: imports('tools/devstack/temporal-postgres.ts'),
    prerequisites: [POSTGRES_PREREQUISITE],
  },
  {
    programs: ARGO_CD_BINARIES,
    isNeededBy: imports('tools/devstack/gitops/argo-cd.ts'),
    prerequisites: ARGO_CD_PREREQUISITES,
  },
  { programs: FLUX_BINARIES, isNeededBy: imports('tools/devstack/gitops/flux.ts') },
  { programs: ['kstatus'], isNeededBy: imports('test/integration/kstatus/kstatus.ts') },
  { programs: ['informer'], isNeededBy: imports('test/integration/allocator/informer/informer.ts') },
  { programs: ['argocd-lua'], isNeededBy: imports('test/integration/argocd/argocd.ts') },
];

export function programsFor(files: readonly TestFile[]): Set<TestProgram> {
  const usages = files
    .filter(({ project }) => project !== 'unit')
    .map((file) => ({ ...file, ...readTestCode(file.path) }));
  const needs = NEEDS.filter(
    ({ isNeededBy, prerequisites = [] }) => usages.some(isNeededBy) && missingPrerequisites(prerequisites).length === 0,
  );
  const programs = needs.flatMap((need) => need.programs);
  // The runtime depends on the Kubernetes version, which the runner selects after it has loaded this module.
  return new Set(programs.includes('kubelet') ? [...programs, ...runtimeBinaries()] : programs);
}
