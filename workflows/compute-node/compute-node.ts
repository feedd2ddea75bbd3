/**
 * The workflow of one ComputeNode, from creation to deletion. It runs one step at a time and puts commands in
 * order. All state is in the object's status, so a new run continues where a terminated one stopped. A settled VM has no
 * timer and adds nothing to the history.
 */
import { allHandlersFinished, condition, proxyActivities } from '@temporalio/workflow';
import type { VmActivities, VmKey, VmProgress } from '../../activities/compute-node/types.ts';
import { RESTORE_COMMANDS } from '../../core/compute-node/commands.ts';
import { type QueuedCommand, receiveCommands } from './handlers.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from './step-loop.ts';

const activities = proxyActivities<VmActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 300_000;

export function computeNode(key: VmKey): Promise<VmProgress> {
  return runSteps<VmProgress>(key, {
    run: (step) => activities[step ?? 'syncVm'](key),
    display,
    isDone: ({ phase }) => phase === 'Deleted',
    maxRetryMs: MAX_RETRY_MS,
    openCommandQueue() {
      // 0.4.0 cannot replay an update that it has no handler for, so a downgrade would leave the workflow stuck.
      let hasRestoreUpdate = false;
      const queue = receiveCommands((name) => {
        hasRestoreUpdate ||= RESTORE_COMMANDS.some((each) => each === name);
      });
      return {
        hasPending: () => queue.length > 0,
        drain: () => recordCommands(key, queue),
        needsNewRun: () => hasRestoreUpdate,
      };
    },
  });
}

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
