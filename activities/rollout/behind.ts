/** Keeps a rollout workflow that is behind its object from acting on it. */
import { readRecord } from '../../core/deployment/rollout-record.ts';
import {
  decisionOf,
  isRolloutBehind,
  type RolloutMemory,
  readStoredDecision,
  type StoredDecision,
} from '../../core/rollout/behind.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Ports } from '../ports.ts';
import type { RolloutHookRequest, RolloutKey } from './types.ts';

export function findStoredDecision(key: RolloutKey, object: GameWorkload | Deployment): StoredDecision | undefined {
  if (key.kind !== 'Deployment') return readStoredDecision((object as GameWorkload).status);
  const record = readRecord(object as Deployment);
  return record?.last && decisionOf(record, record.last);
}

export class RolloutBehindError extends Error {}

/** A Deployment has a record before its rollout starts, so a rollout without one is over. */
export const isRolloutOver = ({ key, revision }: RolloutHookRequest, object: GameWorkload | Deployment): boolean =>
  key.kind === 'Deployment' && readRecord(object as Deployment)?.to !== revision;

/** @throws RolloutBehindError (retryable) if the rollout seems to be behind. It is then rebuilt, or the status catches up. */
export function assertRolloutIsCurrent(
  { onBehind }: Pick<Ports, 'onBehind'>,
  { key, memory }: { key: RolloutKey; memory: RolloutMemory },
  object: GameWorkload | Deployment,
): void {
  if (!isRolloutBehind(memory, findStoredDecision(key, object))) return;
  onBehind?.(key, 'rollout');
  throw new RolloutBehindError(
    `${key.kind} ${key.namespace}/${key.name} has a later state of the rollout than this workflow`,
  );
}
