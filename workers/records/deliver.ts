/** Hands a complete record to Temporal. */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { TypedSearchAttributes } from '@temporalio/common';
import { describeRecord } from '../../core/records/text.ts';
import type { AuditRecord } from '../../crds/audit-record.ts';
import { priorityOf } from '../../workflows/fairness.ts';
import { auditRecordId, workloadId } from '../../workflows/ids.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';

const CALL_TIMEOUT_MS = 5_000;

/** The workflow's ID makes a second delivery harmless. */
export async function startRecordRun({ workflow, connection }: Client, { metadata, spec }: AuditRecord): Promise<void> {
  const workflowId = auditRecordId(spec, metadata.name);
  const { summary: staticSummary, details: staticDetails } = describeRecord(spec);
  const { images, ...stop } = { ...spec.stop, pod: spec.pod };
  const options = {
    ...{ workflowId, staticSummary, staticDetails, taskQueue: WORKFLOW_QUEUE, priority: priorityOf(workflowId) },
    workflowIdReusePolicy: 'REJECT_DUPLICATE' as const,
    typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: workloadId(spec) }]),
    args: [spec.stop ? { stop } : {}],
  };
  await connection
    .withDeadline(Date.now() + CALL_TIMEOUT_MS, () => workflow.start('auditRecord', options))
    .catch((error: unknown) => {
      if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
    });
}
