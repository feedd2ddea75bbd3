/** Registers the leader's work for the ConfigMaps of game workloads. None of it needs Temporal. */

import type { Feature, FeatureContext } from '../feature.ts';
import { readConfigMaps } from './reader.ts';
import { sweepCopies } from './sweep.ts';
import { warnAboutGameConfig } from './warnings.ts';

export const setUpConfigMaps = ({ ports, isStandby }: FeatureContext): Feature => ({
  leaderTasks: [
    () => readConfigMaps({ ...ports, isStandby }),
    () => sweepCopies({ ...ports, isStandby }),
    () => warnAboutGameConfig(ports, ports.stores.gameDeployments),
    () => warnAboutGameConfig(ports, ports.stores.gameStatefulSets),
  ],
  workers: () => [],
  controllers: () => [],
});
