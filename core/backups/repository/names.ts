/** Names, labels and annotations of a ComputeBackupRepository and its pods. They are stored in clusters and must not change. */
import { COMPUTE_GROUP } from '../../../crds/api.ts';

/** On a ComputeBackupRepository, each new value starts a verification. */
export const VERIFY_ANNOTATION = `${COMPUTE_GROUP}/verify`;
/** `status.task.kind`, on the restic pods that the repository's own workflow runs. */
export const TASK_LABEL = `${COMPUTE_GROUP}/repository-task`;

/** As restic prints it. */
export const shortId = (id: string): string => id.slice(0, 8);

/** Each attempt has its own name, because a pod on a dead node keeps its name. */
export const taskPodName = (repository: string, taskId: string): string =>
  `repository-${repository}-${taskId.slice(0, 8)}`;
