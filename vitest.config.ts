import { defineConfig } from 'vitest/config';
import { readDurations } from './test/runner/durations.ts';
import { DurationSequencer } from './test/runner/sequencer.ts';
import { HANG_LIMIT_MS, UNTIL_HUNG } from './test/support/hang-limit.ts';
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

/** A test may wait several times, and the wait that hangs should be the one to report it. */
const LIMITS = {
  testTimeout: 4 * HANG_LIMIT_MS,
  hookTimeout: 4 * HANG_LIMIT_MS,
  expect: { poll: UNTIL_HUNG },
};

/** Unit tests are next to the code and in test/model. Tests that need real servers are in the rest of test/. */
export default defineConfig({
  test: {
    // Most integration tests wait for servers, so three files fill two cores. The kill sweeps are CPU-bound.
    maxWorkers: IS_FULL ? 2 : 3,
    sequence: { sequencer: DurationSequencer },
    projects: [
      { test: { name: 'unit', include: UNIT_TESTS, exclude: MOCKING_TESTS, isolate: false, ...LIMITS } },
      { test: { name: 'unit-isolated', include: MOCKING_TESTS, ...LIMITS } },
      {
        test: {
          name: 'integration',
          include: ['test/**/*.test.ts'],
          exclude: [...UNIT_TESTS, ...(IS_FULL ? [] : ['**/*.full.test.ts']), ...(IS_QUICK ? slowFiles : [])],
          ...LIMITS,
          globalSetup: ['test/runner/global-setup.ts'],
        },
      },
    ],
  },
});
