/**
 * Derives the partition at a given time from the step log in a rollout's result, because the workload status can lag by
 * minutes. A step is logged before its first move, so its start time is exact.
 */
import type { RolloutResult } from '../../../core/rollout/types.ts';
import type { Split } from './limits.ts';

export interface EndedRollout {
  /** `<namespace>/<name>` of the workload. */
  workload: string;
  result: RolloutResult;
}

interface PartitionQuery {
  workload: string;
  revision: string;
  atMs: number;
}

/** Returns undefined if no rollout to this revision was open at `atMs`, or if the spec determined the partition. */
export function findRolloutPartition(rollouts: readonly EndedRollout[], { workload, revision, atMs }: PartitionQuery) {
  const isOpen = ({ startedAt, endedAt }: RolloutResult) =>
    Date.parse(startedAt) <= atMs && atMs <= Date.parse(endedAt);
  const open = rollouts.find(
    ({ result, workload: key }) => key === workload && result.toRevision === revision && isOpen(result),
  );
  return open && partitionAt(open.result, atMs);
}

/** The partition of the latest started step that sets one, or 0 after a promote. */
function partitionAt({ steps }: RolloutResult, atMs: number): Split | undefined {
  const entered = steps.filter(({ startedAt }) => Date.parse(startedAt) <= atMs);
  const isPromoted = entered.some(
    ({ outcome, endedAt }) => outcome === 'promoted' && endedAt !== undefined && Date.parse(endedAt) <= atMs,
  );
  const partitions = entered.map(({ what }) => parsePartition(what)).filter((partition) => partition !== undefined);
  return isPromoted ? 0 : partitions.at(-1);
}

/** Parses the step description that the rollout stores in its step log. */
function parsePartition(what: string): Split | undefined {
  if (what === 'all pods') return 0;
  const [, field, value] = /^(partition|canaryReplicas) (\d+%?)$/.exec(what) ?? [];
  if (value === undefined) return undefined;
  const pods = value.endsWith('%') ? value : Number(value);
  return field === 'partition' ? pods : { canaryReplicas: pods };
}
