import type { Fence, Observation, ObserveRequest, WorkloadKey } from '../workload/types.ts';

export interface RecordRevisionRequest {
  key: WorkloadKey;
  uid: string;
  stableRevision?: string;
  fence: Fence;
  /** What is to be seen right after; absent in runs of before. */
  look?: ObserveRequest;
}

export interface RecordRevisionResult {
  updateRevision: string;
  /** The API refused the template in a dry run: one sentence. */
  invalid?: string;
  /** How many names were found taken, where any was; to be handed to report. */
  collisionCount?: number;
  written: Record<string, string>;
  /** Of the look that was asked for; absent where the object is gone or another one. */
  seen?: Observation;
}

export interface RevisionActivities {
  recordRevision(request: RecordRevisionRequest): Promise<RecordRevisionResult>;
}
