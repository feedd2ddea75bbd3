/** The restic of a pod. Each `yield` is a step, after which anything may happen. */
import { createHash } from 'node:crypto';
import { isHalfRestored } from '../../../core/restic/claim-lock.ts';
import type { ResticReport, WorldBackupTask, WorldRestoreTask } from '../../../core/restic/protocol.ts';
import { RECORD_VERSION } from '../../../core/restic/record.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Cluster } from './cluster.ts';
import type { Process } from './world.ts';

export type Steps = Generator<ResticReport, void>;

const UNREACHABLE: ResticReport = { state: 'failed', reason: 'BucketUnreachable', message: 'No route to the bucket' };

export function* backUp(cluster: Cluster, task: WorldBackupTask): Steps {
  const { world } = cluster;
  const first = world.files;
  const takenAt = new Date(cluster.nowMs).toISOString();
  yield { state: 'staging' };
  yield { state: 'staging', progress: { diskBytes: 1, diskTotalBytes: 2 } };
  if (cluster.isRepositoryBroken) return yield UNREACHABLE;
  const record = { ...task.record, version: RECORD_VERSION, attempt: task.id, takenAt };
  const id = createHash('sha256').update(task.id).digest('hex');
  world.bucket.set(id, { record, first, last: world.files });
  yield { state: 'running' };
  yield { state: 'succeeded', snapshot: { id, record } };
}

export function* restore(
  cluster: Cluster,
  task: WorldRestoreTask,
  process: Process,
  { spec }: ComputeNodeBackup,
): Steps {
  const { world } = cluster;
  if (cluster.isRepositoryBroken) return yield UNREACHABLE;
  // After a restore has failed, nobody knows whether it has changed a file. So the next one takes no backup either.
  const attempts = cluster.listBackups().filter(isHalfRestored);
  world.beginRestore(
    process,
    attempts.some((each) => each.spec.restore?.skipBackup),
  );
  yield { state: 'running' };
  const fails = cluster.isRepositoryBroken || cluster.failsNextRestore;
  cluster.failsNextRestore = false;
  if (fails) return yield UNREACHABLE;
  world.restoreSome(process);
  yield { state: 'running', progress: { diskBytes: 1, diskTotalBytes: 2 } };
  world.endRestore(process, spec, world.bucket.get(task.snapshot)!);
  yield { state: 'running', progress: { diskBytes: 2, diskTotalBytes: 2 } };
  yield { state: 'succeeded' };
}
