import { availableParallelism } from 'node:os';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { DurationSequencer } from './test/runner/sequencer.ts';
import { HANG_LIMIT_MS, UNTIL_HUNG } from './test/support/hang-limit.ts';
import { IS_FULL } from './test/support/tier.ts';

const UNIT_TESTS = [
  '{crds,core,workflows,activities,kubernetes,workers,apps,deploy}/**/*.test.ts',
  'tools/{devstack,bench,bundle,rehearsal}/**/*.test.ts',
  'test/{model,replay/pods,runner}/**/*.test.ts',
  'test/support/**/!(*.full).test.ts',
];
/** These mock a module, so they need Vite's runner, and cannot share loaded modules with other files. */
const MOCKING_TESTS = [
  'workflows/workload/**/*.test.ts',
  'workers/manager.test.ts',
  'workers/temporal/built-in/start.test.ts',
];
const SHARED_TESTS = ['test/**/*.shared{,.full}.test.ts'];
const REAL_NODE_TESTS = ['test/e2e/**/*.test.ts', 'test/integration/upgrade/vm*.full.test.ts'];
const PROGRAMS = 'test/runner/programs.ts';

const project = (options: TestProjectInlineConfiguration['test']): TestProjectInlineConfiguration => ({
  test: {
    // A test may wait several times, and the wait that hangs should be the one to report it.
    testTimeout: 4 * HANG_LIMIT_MS,
    hookTimeout: 4 * HANG_LIMIT_MS,
    expect: { poll: UNTIL_HUNG },
    // Node runs the sources itself. Vite's runner turns each imported name into a getter, which slows the models by a third.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    ...options,
    exclude: [...(options?.exclude ?? []), ...(IS_FULL ? [] : ['**/*.full.test.ts'])],
  },
});

/** test/runner/suite.ts runs the projects one after another. CONTRIBUTING.md says what belongs in each. */
export default defineConfig({
  test: {
    // Tests on servers spend much of their time waiting. More files at once would starve the servers.
    maxWorkers: Math.min(availableParallelism() + 1, 6),
    teardownTimeout: HANG_LIMIT_MS,
    sequence: { sequencer: DurationSequencer },
    projects: [
      project({ name: 'unit', include: UNIT_TESTS, exclude: MOCKING_TESTS, isolate: false }),
      project({ name: 'unit-isolated', include: MOCKING_TESTS, experimental: { viteModuleRunner: true } }),
      project({
        name: 'shared',
        include: SHARED_TESTS,
        isolate: false,
        globalSetup: [PROGRAMS, 'test/runner/operator-setup.ts'],
      }),
      project({
        name: 'integration',
        include: ['test/**/*.test.ts'],
        exclude: [...UNIT_TESTS, ...SHARED_TESTS, ...REAL_NODE_TESTS],
        globalSetup: [PROGRAMS, 'test/runner/api-server-setup.ts'],
      }),
      project({
        name: 'e2e',
        include: REAL_NODE_TESTS,
        fileParallelism: false,
        globalSetup: [PROGRAMS],
      }),
    ],
  },
});
