/** Starts the workflow `diskErasure`. */
import type { Client } from '@temporalio/client';
import { toSummary } from '../../core/audit/text.ts';
import { describeErasure, type Erasure } from '../../core/compute-node/audit/erasure.ts';
import { priorityOf } from '../../workflows/fairness.ts';
import { computeNodeId, erasureId } from '../../workflows/ids.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import type { Requeue } from '../reconcile-loop.ts';

const CALL_TIMEOUT_MS = 5_000;
/** The start is repeated for as long as the erasure is due, which replaces a run that was terminated or lost. */
const REPEAT = { afterMs: 10_000 };

export interface ErasureStarter {
  waitsForTemporal(): boolean;
  start(erasure: Erasure): Promise<Requeue>;
}

/** `findClient` returns undefined while Temporal is unavailable. */
export const createErasureStarter = (findClient: () => Client | undefined): ErasureStarter => ({
  waitsForTemporal: () => findClient() === undefined,
  async start(erasure) {
    const [client, workflowId, { namespace, vm }] = [findClient(), erasureId(erasure), erasure];
    await client?.connection.withDeadline(Date.now() + CALL_TIMEOUT_MS, () =>
      client.workflow.start('diskErasure', {
        workflowId,
        workflowIdConflictPolicy: 'USE_EXISTING',
        priority: priorityOf(workflowId),
        taskQueue: WORKFLOW_QUEUE,
        args: [erasure],
        staticSummary: toSummary(describeErasure(erasure)),
        typedSearchAttributes: vm ? [{ key: workloadAttribute, value: computeNodeId({ namespace, name: vm }) }] : [],
      }),
    );
    return REPEAT;
  },
});
