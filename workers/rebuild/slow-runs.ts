/** Replaces a run that the controller lacks the CPU to replay. */
import { objectIdOfWorkflow } from '../../core/util/workflow-id.ts';
import { COMMAND_VERBS } from '../../crds/command.ts';
import { WORKLOAD_IDS } from '../workload/queue-keys.ts';
import { type NewestFirst, readNewestFirst } from './history.ts';
import { type RebuildPorts, type Run, replaceRun } from './replace-run.ts';

/**
 * A rebuild drops the signals that the run has not handled, so a VM or Release with such a command waits for CPU instead.
 * A workload cannot wait, because it replaces pods. Its commands only retry or skip a hook, which then stays failed.
 */
export async function replaceSlowRun(ports: RebuildPorts, { workflowId, runId }: Run): Promise<void> {
  const run = { workflowId, runId };
  const isWorkload = WORKLOAD_IDS.has(objectIdOfWorkflow(workflowId));
  if (!isWorkload && (await hasUnhandledCommand(readNewestFirst(ports.temporal, run)))) return;
  await replaceRun(ports, run, 'takes too long to replay with the CPU that the controller gets');
}

async function hasUnhandledCommand(newestFirst: NewestFirst): Promise<boolean> {
  // A signal that arrives during a task is written after that task's end, so those before it have been handled.
  for await (const event of newestFirst) {
    if (event.workflowTaskCompletedEventAttributes) return false;
    const name = event.workflowExecutionSignaledEventAttributes?.signalName;
    if (COMMAND_VERBS.some((verb) => verb === name)) return true;
  }
  return false;
}
