import { defineConfig } from 'vitest/config';
import { SlowestFirst } from './test/runner/slowest-first.ts';
import { IS_FULL } from './test/support/tier.ts';

/** Unit tests are next to the code and in test/model. Tests that need real servers are in the rest of test/. */
export default defineConfig({
  test: {
    // Most integration tests wait for servers, so three files fill two cores. The kill sweeps are CPU-bound.
    maxWorkers: IS_FULL ? 2 : 3,
    sequence: { sequencer: SlowestFirst },
    projects: [
      {
        test: {
          name: 'unit',
          include: [
            '{crds,core,workflows,activities,kubernetes,workers,client,cli,manifests,deploy,devstack,bench,vm-agent}/**/*.test.ts',
            'test/model/**/*.test.ts',
          ],
          testTimeout: 120_000,
        },
      },
      {
        test: {
          name: 'integration',
          include: ['test/**/*.test.ts'],
          exclude: ['test/model/**', ...(IS_FULL ? [] : ['**/*.full.test.ts'])],
          testTimeout: 180_000,
          hookTimeout: 180_000,
          globalSetup: ['devstack/vitest-setup.ts'],
        },
      },
    ],
  },
});
