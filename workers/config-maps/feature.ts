/** Registers the leader's work for `spec.config`. None of it needs Temporal. */
import type { Feature, FeatureContext } from '../feature.ts';
import { readConfigMaps } from './reader.ts';
import { sweepCopies } from './sweep.ts';

export const setUpConfigMaps = ({ ports, isStandby }: FeatureContext): Feature => ({
  leaderTasks: [() => readConfigMaps({ ...ports, isStandby }), () => sweepCopies({ ...ports, isStandby })],
  workers: () => [],
  controllers: () => [],
});
