/** The activities of the computeBackupRepository workflow. Each reads the current state, so a retry or a duplicate is harmless. */
import { listBackupWrites } from '../../../core/backups/repository/backup-writes.ts';
import { findTaskPod } from '../../../core/backups/repository/observation.ts';
import { NO_NODE } from '../../../core/backups/repository/placement.ts';
import type { RepositoryStep } from '../../../core/backups/repository/plan.ts';
import { describeTaskPod } from '../../../core/backups/repository/pod.ts';
import { readCredentials } from '../../restic/pods.ts';
import { createStepActivities, heartbeating, StepError } from '../../step-runner.ts';
import type { BackupPorts } from '../ports.ts';
import { writeBackup } from './backup-writes.ts';
import { findCluster } from './observe.ts';
import { type SyncedRepository, syncRepository, writeStatus } from './sync.ts';
import type { RepositoryActivities, RepositoryProgress } from './types.ts';

const HANDLERS: Record<RepositoryStep, (synced: SyncedRepository, ports: BackupPorts) => Promise<void>> = {
  async createRepositoryPod({ repository, observation }, ports) {
    if (repository?.status.task === undefined || observation === undefined) return;
    const { task } = repository.status;
    const cluster = findCluster(ports, task.clusterUid);
    if (cluster === undefined) return;
    const input = describeTaskPod(repository, task, observation);
    if (input === undefined) throw new StepError(NO_NODE);
    await cluster.pods.create(input, await readCredentials(ports.client, repository));
    // The pod alone does not show that its Secret exists too.
    await writeStatus(ports, repository, { ...repository.status, task: { ...task, stage: 'Running' } });
  },
  async recordSnapshots({ repository, observation }, { client }) {
    if (repository === undefined || observation === undefined) return;
    const listing = findTaskPod(repository.status, observation)?.report?.listing;
    if (listing === undefined) return;
    for (const write of listBackupWrites(repository, observation, listing))
      await writeBackup(client, repository, write);
  },
  async deleteRepositoryPods({ leftovers = [] }, ports) {
    for (const { pod, clusterUid } of leftovers) await findCluster(ports, clusterUid)?.pods.delete(pod);
  },
};

export function createRepositoryActivities(ports: BackupPorts): RepositoryActivities {
  return {
    ...createStepActivities(ports, { subject: 'repository', sync: syncRepository, handlers: HANDLERS, toProgress }),
    syncRepository: (key) => heartbeating(async () => toProgress(await syncRepository(ports, key))),
  };
}

function toProgress({ repository, step }: SyncedRepository = {}): RepositoryProgress {
  if (repository === undefined) return { phase: 'Deleted', next: step };
  const { phase = 'Pending', reason, task } = repository.status;
  return { phase, reason, task: task && { kind: task.kind, stage: task.stage }, next: step };
}
