/** The activity of the diskErasure workflow. It reads the current state, so a retry or a duplicate is harmless. */
import type { Erasure, ErasureProgress } from '../../../core/compute-node/audit/erasure.ts';
import { heartbeating } from '../../step-runner.ts';
import type { DiskPorts } from '../kept-disks.ts';
import { eraseDiscardedClaim } from './discarded-claim.ts';
import { eraseKeptDisk } from './kept-disk.ts';

export interface ErasureActivities {
  advanceErasure(erasure: Erasure, earlier: ErasureProgress, waitedMs: number): Promise<ErasureProgress>;
}

export const createErasureActivities = (ports: DiskPorts): ErasureActivities => ({
  async advanceErasure(erasure, earlier, waitedMs) {
    const cluster = ports.clusters.list().find(({ name }) => name === erasure.cluster);
    if (cluster === undefined && ports.computeClusters.isFresh())
      return { result: earlier.result ?? { outcome: 'Unknown', message: 'no ComputeCluster has that name' } };
    const connection = cluster?.connection;
    if (!connection?.isFresh()) return { next: 'observe' };
    return await heartbeating(() =>
      erasure.kind === 'ComputeDisk'
        ? eraseKeptDisk(ports, connection, erasure, earlier)
        : eraseDiscardedClaim(ports, connection, erasure, { ...earlier, waitedMs }),
    );
  },
});
