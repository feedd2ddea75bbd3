/** Payloads of the activities that write to pods. Workflow histories store them, so field names must not change. */
import type { Move, Unresolved } from '../../core/workload/plan/types.ts';
import type { Fence, PlanContext, WorkloadKey } from '../workload/types.ts';

export interface MoveRequest {
  key: WorkloadKey;
  uid: string;
  context: PlanContext;
  fence: Fence;
  updateRevision: string;
  stableRevision: string;
  /** At most 200. */
  items: Move[];
  /**
   * Spending moves that other activities of the same wave carry out now: a plan that is made again meanwhile counts them as
   * spent until they are seen.
   */
  siblings?: Unresolved[];
  asOfMs: number;
}

export interface MoveResult {
  done: number;
  /** Items that somebody else changed first, or that the attempt did not want any more. */
  moved: number;
  unresolved: Unresolved[];
  written: Record<string, string>;
  gone: string[];
  /**
   * The next observe must read a quorum LIST: this was not the first attempt, an outcome is unknown, or a name given to a
   * create stands for no pod of ours (protocol §2, rule 6).
   */
  quorum: boolean;
  /** One sentence of the first refusal, for conditions and events. */
  refusal?: string;
}

export interface PodActivities {
  createPods(request: MoveRequest): Promise<MoveResult>;
  deletePods(request: MoveRequest): Promise<MoveResult>;
  updatePodsInPlace(request: MoveRequest): Promise<MoveResult>;
  markPods(request: MoveRequest): Promise<MoveResult>;
  /** Adopts pods that nobody controls, and lets go of those that are not selected any more. */
  adoptPods(request: MoveRequest): Promise<MoveResult>;
  /** After an orphan delete: removes marks and opens gates of half-updated pods (decision 45). */
  releasePods(request: { key: WorkloadKey; uid: string }): Promise<void>;
}
