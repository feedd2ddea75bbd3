/** Everything that the controller manages. Features are set up in this order and stopped in reverse. */
import { setUpCommands } from './commands/feature.ts';
import { setUpComputeNodes } from './compute-node/feature.ts';
import { setUpDeployments } from './deployment/feature.ts';
import type { FeatureSetup } from './feature.ts';
import { setUpHooks } from './hooks/feature.ts';
import { setUpNotifiers } from './notifier/feature.ts';
import { setUpPrewarming } from './prewarm/feature.ts';
import { setUpReleases } from './release/feature.ts';
import { setUpWorkloads } from './workload/feature.ts';

export const FEATURES: readonly FeatureSetup[] = [
  setUpWorkloads,
  setUpHooks,
  setUpPrewarming,
  setUpDeployments,
  setUpComputeNodes,
  setUpCommands,
  setUpReleases,
  setUpNotifiers,
];
