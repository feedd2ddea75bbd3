/** The dispatcher of the game workloads and their HookRuns. */
import type { Client } from '@temporalio/client';
import type { RecorderPorts } from '../../activities/ports.ts';
import { WORKLOAD_KINDS, workloadStoreOf } from '../../activities/workload/kinds.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { type Dispatcher, startDispatcher } from '../dispatch/dispatcher.ts';
import { createReconcileSender } from '../dispatch/reconcile-sender.ts';
import { createTerminatedWorkflowScanner } from '../dispatch/terminated-workflows.ts';
import { findUnmatchedWorkflows } from '../dispatch/unmatched-workflows.ts';
import type { Metrics } from '../metrics/registry.ts';
import { addEventHandlers } from './event-handlers.ts';
import { buildLongNameEvent } from './long-names.ts';
import { SpecChangeLimiter } from './spec-change-limiter.ts';
import { findStaleKeys, isSettledWorkload } from './staleness.ts';
import { reportStuckWorkflows } from './stuck-workflows.ts';

export function startWorkloadDispatcher(ports: RecorderPorts & { metrics: Metrics }, temporal: Client): Dispatcher {
  const { stores, log, metrics, nowMs } = ports;
  const limiter = new SpecChangeLimiter(stores);
  return startDispatcher({
    log,
    listen(queue, onEvent) {
      const isSettled = (workload: GameWorkload): boolean => isSettledWorkload(ports, workload);
      const stopLimiter = limiter.start(({ key, reason }) => {
        queue.enqueue(key, reason, 'object');
        onEvent();
      });
      const stops = [
        stopLimiter,
        addEventHandlers({ stores, queue, onEvent, isSettled }),
        ...warnAboutLongNames(ports),
      ];
      return () => {
        for (const stop of stops) stop();
      };
    },
    admit: (request) => limiter.admit(request),
    send: createReconcileSender({ client: temporal, stores }),
    onSendResult: metrics.recordReconcileRequest,
    findStale: () => findStaleKeys(ports),
    reportStuck: () => reportStuckWorkflows({ ...ports, temporal }),
    findUnmatched: () => findUnmatchedWorkflows({ temporal, stores }),
    findTerminated: createTerminatedWorkflowScanner({ temporal, nowMs }),
  });
}

/** Returns the functions that remove the handlers. */
function warnAboutLongNames({ stores, recorder }: RecorderPorts): (() => void)[] {
  return WORKLOAD_KINDS.map((kind) =>
    workloadStoreOf(stores, kind).onChange((change) => {
      const event = change.kind === 'added' ? buildLongNameEvent(change.object) : undefined;
      if (event !== undefined) recorder.record(event);
    }),
  );
}
