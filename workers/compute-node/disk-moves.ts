/** The leader creates and deletes the ComputeNodes that move kept disks off cordoned nodes. */

import {
  type DiskObservation,
  type DiskPorts,
  listReservingTolerations,
} from '../../activities/compute-node/kept-disks.ts';
import { withQuotaLoans } from '../../activities/compute-node/quota-loans.ts';
import type { KeptDisk } from '../../core/compute-node/disks/kept-disk.ts';
import { planMovers, renderMover } from '../../core/compute-node/disks/moves.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { Taint } from '../../crds/kubernetes.ts';
import { recordEvent, recordWarning } from '../../kubernetes/event-recorder.ts';
import { ensure, remove } from '../../kubernetes/idempotent-writes.ts';
import { computeNodes } from '../../kubernetes/resource-types.ts';
import type { Work } from './planned-loop.ts';

/** A node goes on reporting the disk that a VM has just left or erased, until its next scan. */
const SETTLE_MS = 3_000;

export function planDiskMoves(ports: DiskPorts, { clusters, movers }: DiskObservation): Work[] {
  const plan = planMovers(
    clusters.flatMap(({ disks }) => disks),
    movers,
  );
  const taintsOf = ({ cluster, node = '' }: KeptDisk): Taint[] => {
    const cache = clusters.find((each) => each.cluster === cluster)?.connection.cache;
    // The mover must not tolerate the taints that it is to leave.
    const draining = cache?.describeNode(node, listReservingTolerations(ports, cache, node)).drainingTaints;
    return cache?.nodes.get({ name: node })?.spec?.taints?.filter((taint) => !draining?.includes(taint)) ?? [];
  };
  return [
    ...plan.create.map((kept) => ({
      name: `move/${kept.cluster}/${kept.listedIn}/${kept.disk.name}`,
      settleMs: SETTLE_MS,
      run: () => createMover(ports, kept, taintsOf(kept)),
    })),
    ...plan.remove.map(({ metadata }) => ({
      name: `moved/${metadata.uid}`,
      run: () => remove(ports.client, computeNodes, metadata, { resourceVersion: metadata.resourceVersion }),
    })),
  ];
}

async function createMover({ client, recorder }: DiskPorts, kept: KeptDisk, taints: Taint[]): Promise<void> {
  try {
    const mover = renderMover(kept, taints);
    const lending = withQuotaLoans(client, (event) =>
      recordEvent(recorder, kept.listed ?? mover, 'Move', { ...event, type: 'Normal' }),
    );
    await ensure(lending, computeNodes, mover);
  } catch (error) {
    const message = `A drain of node ${kept.node} waits for disk ${kept.disk.name}, because the ComputeNode that moves it was refused: ${formatErrorLine(error)}`;
    if (kept.listed !== undefined) recordWarning(recorder, kept.listed, 'Move', { reason: 'DiskAtRisk', message });
    throw error;
  }
}
