/**
 * The workflow of one ComputeBackupRepository. A run lists or maintains the repository, and ends when nothing is under way.
 * A pod runs restic, and no activity waits for that. All state is in the object's status.
 */
import { proxyActivities } from '@temporalio/workflow';
import type {
  RepositoryActivities,
  RepositoryKey,
  RepositoryProgress,
} from '../../activities/backups/repository/types.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from '../step-loop.ts';
import { REPOSITORY_SUMMARIES } from './summaries.ts';

const activities = proxyActivities<RepositoryActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 30_000;

export function computeBackupRepository(key: RepositoryKey): Promise<RepositoryProgress> {
  return runSteps<RepositoryProgress>(key, {
    run: (step) => {
      const name = step ?? 'syncRepository';
      return activities[name].executeWithOptions({ summary: REPOSITORY_SUMMARIES[name] }, [key]);
    },
    display: ({ task, ...progress }) => displayPhase(progress, task && `\`${task.kind}\`: ${task.stage}`),
    isDone: ({ task, next }) => task === undefined && next === undefined,
    maxRetryMs: MAX_RETRY_MS,
  });
}
