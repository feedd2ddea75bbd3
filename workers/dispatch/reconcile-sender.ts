/** Sends a reconcile request as a `wake` signal, starting the object's workflow if needed. */

import type { Client } from '@temporalio/client';
import { TypedSearchAttributes } from '@temporalio/common';
import { priorityOf } from '../../workflows/fairness.ts';
import { wake } from '../../workflows/messages.ts';
import { FORMAT_MEMO } from '../../workflows/old-formats.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { workloadAttribute } from '../../workflows/search-attributes.ts';
import { ignoreNotFound } from '../temporal/errors.ts';
import { buildWake, type Controller } from './controller.ts';
import type { ReconcileRequest } from './work-queue.ts';

type Workflows = Pick<Client, 'workflow'>;

/** @throws Temporal's errors. The caller must then retry the request. */
export async function sendRequest(
  temporal: Workflows,
  { workflow }: Pick<Controller, 'workflow'>,
  request: ReconcileRequest,
): Promise<void> {
  const key = workflow.ids.parse(request.key);
  if (key === undefined) throw new Error(`${request.key} is not a work queue key`);
  const start = workflow.start(key, request);
  if (start === 'skip') return;
  if (start === 'deleted') return await signalDeleted(temporal, request);
  const { args, memo, summary, details, workload } = start;
  await temporal.workflow.signalWithStart(workflow.type, {
    workflowId: workflow.ids.format(key),
    taskQueue: WORKFLOW_QUEUE,
    priority: priorityOf(request.key),
    args,
    signal: wake,
    signalArgs: [start.wake],
    typedSearchAttributes:
      workload === undefined ? undefined : new TypedSearchAttributes([{ key: workloadAttribute, value: workload }]),
    memo: { ...memo, ...FORMAT_MEMO },
    staticSummary: summary,
    staticDetails: details,
  });
}

/** Never starts a workflow, because there is nothing to clean up if none is running. */
async function signalDeleted({ workflow }: Workflows, { key, reason }: ReconcileRequest): Promise<void> {
  await ignoreNotFound(workflow.getHandle(key).signal(wake, buildWake(undefined, reason)));
}
