/** Start options of the hookRun workflow. The dispatcher starts it with signal-with-start. */
import type { HookOccasion } from '../../core/hooks/occasion.ts';
import { hookRunId } from '../ids.ts';
import { WORKFLOW_QUEUE } from '../queues.ts';

export interface HookRunInput {
  namespace: string;
  name: string;
  /** Empty if unknown. The workflow then uses whichever HookRun has the name. */
  uid: string;
  /** The workload whose canary step waits for this HookRun, if any. */
  step?: { kind: string; name: string };
  /** Absent if the HookRun was gone at the start. */
  occasion?: HookOccasion;
  /** The generation already known. A `wake` for a higher one restarts the activity. */
  generation?: number;
  /** The first attempt already does without frequent heartbeats. Holds only until the HookRun changes. */
  isLongWait?: true;
  /** The history length that triggers continue-as-new. Only tests set it. */
  maxHistoryEvents?: number;
}

export const HOOK_RUN_WORKFLOW = 'hookRun';

export function hookRunStart(input: HookRunInput) {
  const { namespace, name } = input;
  return {
    workflowId: hookRunId(namespace, name),
    taskQueue: WORKFLOW_QUEUE,
    args: [input] as [HookRunInput],
    staticSummary: `HookRun ${namespace}/${name}`,
  };
}
