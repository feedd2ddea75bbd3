/**
 * Workflow `<kind>/<namespace>/<name>/prewarm`. It pulls the images of a workload's rollout or of an ImageLoader, and
 * stays open while a failed pull pauses the rollout. The progress is stored in Kubernetes, so the history does not grow
 * with the number of nodes, and a new run continues where a terminated one stopped.
 */
import {
  allHandlersFinished,
  condition,
  continueAsNew,
  defineUpdate,
  patched,
  proxyActivities,
  setCurrentDetails,
  setDefaultSignalHandler,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import type { PrewarmActivities, PrewarmKey, PrewarmReport } from '../../activities/prewarm/types.ts';
import { quote } from '../../core/audit/text.ts';
import { temporalSignalCommand } from '../../core/rollout/command-text.ts';
import { MAX_STATUS_MESSAGE_BYTES } from '../../core/util/status-message.ts';
import { reportIgnoredSignal } from '../ignored-signals.ts';
import { commandSignal, wake } from '../messages.ts';
import { PREWARM_QUEUE } from '../queues.ts';

const { pullImages, resetFailedPulls } = proxyActivities<PrewarmActivities>({
  taskQueue: PREWARM_QUEUE,
  startToCloseTimeout: '5m',
  heartbeatTimeout: '10s',
  retry: { initialInterval: '1s', maximumInterval: '15s' },
});

const MAX_HISTORY_EVENTS = 1_000;

export async function prewarm(key: PrewarmKey): Promise<PrewarmReport> {
  let needsReconcile = false;
  let wakes = 0;
  const retry = async (): Promise<number> => {
    const nodes = await resetFailedPulls(key);
    needsReconcile = true;
    return nodes;
  };
  const description = 'Pulls again on the nodes that failed';
  setHandler(defineUpdate<number>('retry'), retry, { description });
  setHandler(commandSignal('retry'), async () => void (await retry()), { description });
  setHandler(wake, () => {
    wakes += 1;
    needsReconcile = true;
  });
  setDefaultSignalHandler((name) => reportIgnoredSignal(`unknown signal ${name}: this workflow takes retry`));
  for (;;) {
    const wakesBefore = wakes;
    const report = await pullImages({ ...key, workflowId: workflowInfo().workflowId });
    display(report);
    if (report.phase === 'Paused') await condition(() => needsReconcile);
    await condition(allHandlersFinished);
    const isOver = report.phase !== 'Pulling' && report.phase !== 'Paused';
    // The planner asks for the next nodes just as these are done. For later work, the dispatcher starts another run.
    if (isOver && !(wakes > wakesBefore && patched('0.10.0'))) return report;
    if (workflowInfo().historyLength > MAX_HISTORY_EVENTS) await continueAsNew<typeof prewarm>(key);
    needsReconcile = false;
  }
}

function display({ phase, message }: PrewarmReport): void {
  const { workflowId, namespace: temporalNamespace } = workflowInfo();
  const hint =
    phase === 'Paused' ? ` Retry with \`${temporalSignalCommand(workflowId, 'retry', { temporalNamespace })}\`.` : '';
  setCurrentDetails(`**${phase}** ${quote(message, MAX_STATUS_MESSAGE_BYTES)}${hint}`);
}
