/** What the reconcile loop and the message handlers of one run share. */
import type { WorkloadKey } from '../../activities/workload/types.ts';
import type { PendingWork } from '../../core/workload/pending-work.ts';
import type { WorkloadState } from '../../core/workload/state.ts';

export interface WorkloadContext {
  readonly key: WorkloadKey;
  readonly state: WorkloadState;
  readonly pending: PendingWork;
  /** Cancels the waiting observation or the running wave, if there is one. */
  interrupt?: () => void;
}
