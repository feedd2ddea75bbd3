/**
 * An edit of a ConfigMap raises no generation. Until its revision is recorded, `helm --wait`, Flux and Argo CD would take
 * the last rollout's success or failure for that of the edit.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { toCondition } from './conditions.ts';

const CHANGING = {
  status: 'False',
  reason: 'ConfigChanging',
  message: 'The workload or one of its ConfigMaps has changed, and the new revision is not recorded yet',
} as const;

export const withConfigChanging = (
  conditions: Condition[],
  { metadata, status }: GameWorkload,
  nowMs: number,
): Condition[] => [
  toCondition('Ready', CHANGING, status?.conditions ?? [], metadata.generation ?? 0, nowMs),
  ...conditions.filter(({ type }) => type !== 'Ready' && type !== 'Stalled'),
];
