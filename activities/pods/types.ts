/** What `runMoves` takes and returns, and the activity that writes to pods outside a wave. */
import type { Move, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import type { Fence, PlanContext, WorkloadKey } from '../workload/types.ts';
import type { WriteOutcome } from './write-outcome.ts';

export interface MoveRequest {
  key: WorkloadKey;
  uid: string;
  context: PlanContext;
  fence: Fence;
  updateRevision: string;
  stableRevision: string;
  items: Move[];
  /** When the state behind `items` was observed, in epoch milliseconds. */
  asOfMs: number;
}

export interface MoveResult {
  done: number;
  /** Number of skipped moves: another writer changed the pod first, or the attempt dropped the move. */
  moved: number;
  /** The skipped moves, as `<act>/<pod>`. Absent if there are none. */
  skipped?: string[];
  unresolved: UnresolvedWrite[];
  /** `written` and `gone` are merged into the workflow's `Fence`. */
  written: Record<string, string>;
  gone: string[];
  /**
   * The next observation must use a consistent read. Set after an unknown outcome, or if a name issued
   * for a create did not result in a pod of this workload.
   */
  quorum: boolean;
  /** Message of the first rejection, for conditions and events. */
  refusal?: string;
}

export interface PodActivities {
  /** After an orphaning delete, removes marks and opens the readiness gates of partly updated pods. */
  releasePods(request: { key: WorkloadKey; uid: string }): Promise<void>;
}

/** If a `close-gate` move went on to its image patch, `item` is that patch and not the original move. */
export interface MoveOutcome {
  item: Move;
  outcome: WriteOutcome;
}
