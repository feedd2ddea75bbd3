/** What the reconcile loop and the message handlers of one run share. */
import type { WorkloadKey } from '../../activities/workload/types.ts';
import type { SentCommand } from '../../core/audit/sender.ts';
import type { PendingWork } from '../../core/workload/pending-work.ts';
import type { WorkloadState } from '../../core/workload/state.ts';

export interface WorkloadContext {
  readonly key: WorkloadKey;
  readonly state: WorkloadState;
  readonly pending: PendingWork;
  /** Commands that the history has no note of yet. */
  readonly commands: (SentCommand & { isForwarded: boolean })[];
  /** Cancels the waiting observation or the running wave, if there is one. */
  interrupt?: () => void;
}
