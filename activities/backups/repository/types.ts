/** The payloads of the ComputeBackupRepository activities. They are stored in histories, so they hold no spec and no messages. */
import type { RepositoryStep } from '../../../core/backups/repository/plan.ts';
import type { RepositoryStatus, RepositoryTask } from '../../../crds/compute/compute-backup-repository.ts';

export interface RepositoryKey {
  namespace: string;
  name: string;
}

export interface RepositoryProgress {
  phase: NonNullable<RepositoryStatus['phase']> | 'Deleted';
  reason?: string;
  task?: Pick<RepositoryTask, 'kind' | 'stage'>;
  next?: RepositoryStep;
}

export type RepositoryActivities = Record<
  RepositoryStep | 'syncRepository',
  (key: RepositoryKey) => Promise<RepositoryProgress>
>;
