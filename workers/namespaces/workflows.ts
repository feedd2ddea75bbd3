/**
 * Ends the workflows of namespaces that are not served, which would otherwise retry forever. Nothing is lost: when a
 * namespace is served again, new runs continue from the statuses of its objects, as after any termination.
 */

import type { Client } from '@temporalio/client';
import { ApplicationFailure, ApplicationFailureCategory } from '@temporalio/common';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import type { Logger } from '../../activities/ports.ts';
import { namespaceOfWorkflow } from '../../core/util/workflow-id.ts';
import { COMPUTE_DISK } from '../../crds/api.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import type { Controller } from '../dispatch/controller.ts';
import { RUNNING } from '../dispatch/workflow-scans.ts';
import { startLoop } from '../reconcile-loop.ts';
import { ignoreNotFound } from '../temporal/errors.ts';
import type { ServedNamespaces } from './served.ts';

type Served = Pick<ServedNamespaces, 'has' | 'isAbandoned' | 'onChange'>;

/** Temporal's list lags, so it may lack a run that has just started. */
const RESYNC_MS = 300_000;
const KEY = { name: 'workflows' };
const REASON = 'Holdfast does not serve this namespace';

function isUnserved(served: Pick<Served, 'has'>, workflowId = ''): boolean {
  const namespace = namespaceOfWorkflow(workflowId);
  // A kept disk outlasts its namespace, and its erasure checks by itself that no VM there can hold it.
  const isErasure = workflowId.startsWith(`${COMPUTE_DISK.kind.toLowerCase()}/`);
  return namespace !== '' && !served.has(namespace) && !isErasure;
}

/** Runs for one term of the leader. Returns the function that stops it. */
export function terminateUnserved(served: Served, { workflow }: Pick<Client, 'workflow'>, log: Logger): () => void {
  // Other applications may use the same Temporal namespace.
  const query = `TaskQueue = '${WORKFLOW_QUEUE}' AND ${RUNNING}`;
  return startLoop({
    log,
    failureMessage: 'failed to end the workflows of a namespace that is not served; retrying',
    resyncMs: RESYNC_MS,
    list: () => [KEY],
    watch: ({ add }) => [served.onChange(() => add(KEY))],
    async reconcile(_, signal) {
      let count = 0;
      for await (const { workflowId, runId } of workflow.list({ query })) {
        const namespace = namespaceOfWorkflow(workflowId);
        if (signal.aborted || namespace === '' || !served.isAbandoned(namespace)) continue;
        await ignoreNotFound(workflow.getHandle(workflowId, runId).terminate(REASON));
        count += 1;
      }
      if (count > 0) log.info({ count }, 'ended the workflows of namespaces that are not served');
    },
  });
}

/** Until its workflow is terminated, an activity must not act on caches that lack its namespace. The SDK does not log this failure. */
export const refuseUnservedActivities =
  (served: Pick<Served, 'has'>): ActivityInterceptorsFactory =>
  ({ info }) => ({
    inbound: {
      async execute(input, next) {
        if (!isUnserved(served, info.workflowExecution?.workflowId)) return await next(input);
        throw ApplicationFailure.create({ message: REASON, category: ApplicationFailureCategory.BENIGN });
      },
    },
  });

/** Keeps back the reconcile requests of a namespace until it is served. They include those for its terminated workflows. */
export function confineController(served: Served, controller: Controller): Controller {
  const postponed = new Set<string>();
  return {
    ...controller,
    admit(request) {
      if (!isUnserved(served, request.key)) return controller.admit?.(request) ?? true;
      postponed.add(request.key);
      return false;
    },
    watch: (queue) => [
      ...controller.watch(queue),
      served.onChange(() => {
        for (const key of postponed)
          if (!isUnserved(served, key) && postponed.delete(key)) queue.enqueue(key, 'resync', 'object');
      }),
    ],
  };
}
