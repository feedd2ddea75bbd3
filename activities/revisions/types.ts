import type { Fence, ObserveRequest, WorkloadKey, WorkloadObservation } from '../workload/types.ts';

export interface RecordRevisionRequest {
  key: WorkloadKey;
  uid: string;
  stableRevision?: string;
  fence: Fence;
  /** An observation to make right after recording. */
  look?: ObserveRequest;
}

export interface RecordRevisionResult {
  updateRevision: string;
  /** Error message if the template failed dry-run validation. */
  invalid?: string;
  /** Number of name collisions, if any. The workflow passes it on to `report`. */
  collisionCount?: number;
  written: Record<string, string>;
  /** The observation requested in `look`. Absent if the workload is gone, terminating or recreated. */
  seen?: WorkloadObservation;
}

export interface RevisionActivities {
  recordRevision(request: RecordRevisionRequest): Promise<RecordRevisionResult>;
}
