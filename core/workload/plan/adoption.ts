/** Adopts matching orphans and orphans pods that no longer match the selector. Neither move disrupts the pod. */

import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Move, PlanInput } from './types.ts';

const buildMove = (act: 'adopt' | 'release', { metadata }: Pod, reason: string): Move => {
  const { name, uid = '', resourceVersion = '' } = metadata;
  return { act, pod: name, uid, resourceVersion, reason };
};

export const planAdoptions = ({ orphans = [] }: PlanInput<GameWorkload>): Move[] =>
  orphans.map((pod) => buildMove('adopt', pod, 'it has no controller and matches the selector'));

export const planOrphaning = ({ unselected = [] }: PlanInput<GameWorkload>): Move[] =>
  unselected.map((pod) => buildMove('release', pod, 'it no longer matches the selector'));

export const isAdoption = ({ act }: Move): boolean => act === 'adopt';
