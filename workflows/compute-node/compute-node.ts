/**
 * The workflow of one ComputeNode, from creation to deletion. It runs one step at a time and puts commands in
 * order. All state is in the object's status, so a new run continues where a terminated one stopped. A settled VM has no
 * timer and adds nothing to the history.
 */
import {
  allHandlersFinished,
  condition,
  continueAsNew,
  proxyActivities,
  setHandler,
  workflowInfo,
} from '@temporalio/workflow';
import type { VmActivities, VmKey, VmProgress } from '../../activities/compute-node/types.ts';
import { wake } from '../messages.ts';
import { type QueuedCommand, receiveCommands } from './handlers.ts';
import { displayPhase, FIRST_RETRY_MS, MAX_HISTORY_EVENTS, STEP_OPTIONS } from './step-loop.ts';

const activities = proxyActivities<VmActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 300_000;

export async function computeNode(key: VmKey): Promise<VmProgress> {
  let needsReconcile = false;
  setHandler(wake, () => {
    needsReconcile = true;
  });
  const commands = receiveCommands();
  const hasWork = (): boolean => needsReconcile || commands.length > 0;
  let progress: VmProgress | undefined;
  let retryMs = FIRST_RETRY_MS;
  for (;;) {
    await recordCommands(key, commands);
    // No command is pending here, and the next run starts with a sync, so nothing needs to be carried over.
    if (workflowInfo().historyLength > MAX_HISTORY_EVENTS) await continueAsNew<typeof computeNode>(key);
    needsReconcile = false;
    const activity: keyof VmActivities = progress?.next ?? 'syncVm';
    progress = await activities[activity](key);
    display(progress);
    // A pending reconcile request can be for a new object with the same name.
    if (progress.phase === 'Deleted' && !hasWork()) return progress;
    if (progress.next !== activity) retryMs = FIRST_RETRY_MS;
    else if (!(await condition(hasWork, retryMs))) retryMs = Math.min(2 * retryMs, MAX_RETRY_MS);
    if (progress.next === undefined) await condition(hasWork);
  }
}

/** Returns once the queue is empty and every update has its result. */
async function recordCommands(key: VmKey, queue: QueuedCommand[]): Promise<void> {
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    next.resolve(await activities.recordVmCommand(key, next.command));
    await condition(() => queue.length > 0 || allHandlersFinished());
  }
}

function display(progress: VmProgress): void {
  const { location, migration } = progress;
  const move = migration && `· move ${migration.sequence}: ${migration.phases.at(-1)} ${migration.reason ?? ''}`.trim();
  displayPhase(progress, location && `on \`${location}\``, move);
}
