/** Formats the results of the `replicas` part. */
import { formatTable } from '../../cli/table.ts';
import { describeRounds, formatSpread } from '../statistics.ts';
import type { ReplicaResult, ReplicaWork, SharedOperation } from './measure.ts';

const LABELS: Readonly<Record<keyof ReplicaWork, string>> = {
  podWrites: 'pod writes',
  workflowTasks: 'workflow tasks',
  activities: 'activities',
  localActivities: 'local activities',
  cpuMs: 'CPU ms',
};

export function formatReplicaReport({ workloads, podsEach, turns }: ReplicaResult): string {
  const rowsOf = (name: string, operations: readonly SharedOperation[]): string[][] =>
    (Object.keys(LABELS) as (keyof ReplicaWork)[]).map((field) => {
      const pairs = operations.map(({ leader, follower }) => [leader[field], follower[field]] as const);
      const shares = pairs.flatMap(([leader, follower]) =>
        leader + follower > 0 ? (100 * follower) / (leader + follower) : [],
      );
      return [
        `${name} ${workloads} x ${podsEach}: ${LABELS[field]}`,
        formatSpread(
          pairs.map(([leader]) => leader),
          0,
        ),
        formatSpread(
          pairs.map(([, follower]) => follower),
          0,
        ),
        shares.length > 0 ? formatSpread(shares, 0) : '-',
      ];
    });
  const rows = (['create', 'roll'] as const).flatMap((name) =>
    rowsOf(
      name,
      turns.map((turn) => turn[name]),
    ),
  );
  const table = formatTable(['MEASUREMENT', 'LEADER', 'FOLLOWER', "FOLLOWER'S SHARE, %"], rows);
  return `${table}\n\n${describeRounds(turns.length)} The aim is a share of about 50%.`;
}
