/** The dispatcher of the game workloads and their HookRuns. */
import type { Client } from '@temporalio/client';
import type { RecorderPorts } from '../../activities/ports.ts';
import type { Metrics } from '../metrics/registry.ts';
import { type Dispatcher, startDispatcher } from './dispatcher.ts';
import { addEventHandlers } from './event-handlers.ts';
import { createReconcileSender } from './reconcile-sender.ts';
import { findStaleKeys } from './staleness.ts';
import { reportStuckWorkflows } from './stuck-workflows.ts';
import { createTerminatedWorkflowScanner } from './terminated-workflows.ts';
import { findUnmatchedWorkflows } from './unmatched-workflows.ts';

export function startWorkloadDispatcher(ports: RecorderPorts & { metrics: Metrics }, temporal: Client): Dispatcher {
  const { stores, log, metrics, nowMs } = ports;
  return startDispatcher({
    log,
    listen: (queue, onEvent) => addEventHandlers({ stores, queue, onEvent }),
    send: createReconcileSender({ client: temporal, stores }),
    onSendResult: metrics.recordReconcileRequest,
    findStale: () => findStaleKeys(ports),
    reportStuck: () => reportStuckWorkflows({ ...ports, temporal }),
    findUnmatched: () => findUnmatchedWorkflows({ temporal, stores }),
    findTerminated: createTerminatedWorkflowScanner({ temporal, nowMs }),
  });
}
