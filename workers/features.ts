/** Everything that the controller manages. Features are set up in this order and stopped in reverse. */
import { setUpBackups } from './backups/feature.ts';
import { setUpCommands } from './commands/feature.ts';
import { setUpConfigMaps } from './config-maps/feature.ts';
import type { FeatureSetup } from './feature.ts';
import { setUpHooks } from './hooks/feature.ts';
import { setUpNotifiers } from './notifier/feature.ts';
import { setUpPlayers } from './players/feature.ts';
import { setUpPrewarming } from './prewarm/feature.ts';
import { setUpReleases } from './release/feature.ts';
import { setUpTrialVolume } from './temporal/built-in/trial-volume.ts';
import { setUpWorkloads } from './workload/feature.ts';

// This is off by default, and its code is loaded only if it is on.
const setUpDeployments: FeatureSetup = async (context) =>
  context.config.deployments && (await import('./deployment/feature.ts')).setUpDeployments(context);

export const FEATURES: readonly FeatureSetup[] = [
  setUpWorkloads,
  setUpHooks,
  setUpPlayers,
  setUpConfigMaps,
  setUpPrewarming,
  setUpDeployments,
  setUpBackups,
  setUpCommands,
  setUpReleases,
  setUpNotifiers,
  setUpTrialVolume,
];
