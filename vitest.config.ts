import { defineConfig } from 'vitest/config';
import { readDurations } from './test/runner/durations.ts';
import { DurationSequencer } from './test/runner/sequencer.ts';
import { IS_FULL, IS_QUICK } from './test/support/tier.ts';

const UNIT_TESTS = [
  '{crds,core,workflows,activities,kubernetes,workers,client,cli,dashboard,manifests,deploy,devstack,bench,vm-agent}/**/*.test.ts',
  'test/{model,runner}/**/*.test.ts',
];
/** These mock a module, so they cannot share loaded modules with other files. */
const MOCKING_TESTS = ['workflows/workload/**/*.test.ts', 'workers/manager.test.ts'];

/** The quick tier leaves out the files that took longer than this, except one that runs the whole controller. */
const QUICK_FILE_SECONDS = 20;
const SMOKE_TEST = 'test/integration/prewarm/rollout.test.ts';
const slowFiles = Object.entries(readDurations())
  .filter(([path, seconds]) => seconds > QUICK_FILE_SECONDS && path !== SMOKE_TEST)
  .map(([path]) => path);

/** Unit tests are next to the code and in test/model. Tests that need real servers are in the rest of test/. */
export default defineConfig({
  test: {
    // Most integration tests wait for servers, so three files fill two cores. The kill sweeps are CPU-bound.
    maxWorkers: IS_FULL ? 2 : 3,
    sequence: { sequencer: DurationSequencer },
    projects: [
      { test: { name: 'unit', include: UNIT_TESTS, exclude: MOCKING_TESTS, isolate: false, testTimeout: 120_000 } },
      { test: { name: 'unit-isolated', include: MOCKING_TESTS, testTimeout: 120_000 } },
      {
        test: {
          name: 'integration',
          include: ['test/**/*.test.ts'],
          exclude: [...UNIT_TESTS, ...(IS_FULL ? [] : ['**/*.full.test.ts']), ...(IS_QUICK ? slowFiles : [])],
          testTimeout: 180_000,
          hookTimeout: 180_000,
          globalSetup: ['test/runner/global-setup.ts'],
        },
      },
    ],
  },
});
