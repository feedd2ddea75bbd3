/** Implements `RolloutRuns` with the Temporal client, for the `startRollout` activity. */

import type { Client, WorkflowExecutionDescription, WorkflowHandle } from '@temporalio/client';
import { WorkflowExecutionAlreadyStartedError } from '@temporalio/common';
import type { ChangeReader } from '../../activities/rollout/read-change.ts';
import type { RolloutMemo, RolloutRun, RolloutRuns } from '../../activities/rollout/start.ts';
import { type Change, describeStart, summarizeRollout } from '../../core/rollout/change.ts';
import { createRolloutState, firstAllowanceOf } from '../../core/rollout/initial-state.ts';
import { hasResult } from '../../core/util/run-result.ts';
import { priorityOf } from '../../workflows/fairness.ts';
import { rolloutId } from '../../workflows/ids.ts';
import { commandSignal, supersede } from '../../workflows/messages.ts';
import { FORMAT_MEMO } from '../../workflows/old-formats.ts';
import { WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { type RolloutArgs, rolloutArgs } from '../../workflows/rollout/start.ts';
import { type LostHistoryPorts, reportLostHistory } from '../rebuild/lost-history.ts';
import { ignoreNotFound } from './errors.ts';

export function createRolloutRuns(
  { workflow }: Pick<Client, 'workflow'>,
  beginChangeRead: ChangeReader,
  ports: LostHistoryPorts & { nowMs(): number },
): RolloutRuns {
  return {
    beginChangeRead,
    reportLostHistory: (key) => reportLostHistory(ports, rolloutId(key)),
    async newest(key) {
      const description = await ignoreNotFound(workflow.getHandle(rolloutId(key)).describe());
      if (description === null) return null;
      return { runId: description.runId, state: toRunState(description), memo: parseMemo(description.memo) };
    },
    async supersede(key, runId, message) {
      await ignoreNotFound(workflow.getHandle(rolloutId(key), runId).signal(supersede, message));
    },
    async waitForEnd(key, runId, signal) {
      await waitForClose(workflow, workflow.getHandle(rolloutId(key), runId, { followRuns: false }), signal);
    },
    async terminate(key, runId, reason) {
      await ignoreNotFound(workflow.getHandle(rolloutId(key), runId).terminate(reason));
    },
    async start(request, change) {
      const args = rolloutArgs(request);
      const options = buildStartOptions(args, change);
      if (request.takesFirstAllowance) args.start.handedOverAtMs = ports.nowMs();
      try {
        if (wouldLosePause(args, ports.nowMs())) await startPaused(workflow, options);
        else await workflow.start('rollout', options);
        const first = firstAllowanceOf({ ...args.start, temporalNamespace: workflow.options.namespace });
        return first === undefined ? {} : { first };
      } catch (error) {
        if (error instanceof WorkflowExecutionAlreadyStartedError) return null;
        throw error;
      }
    },
  };
}

/** A restarted run begins a pause step again, in place of a `pause` command that came during that step. */
const wouldLosePause = ({ start }: RolloutArgs, nowMs: number): boolean =>
  start.resumeAt?.pausedBy === 'PausedByUser' &&
  !start.pausedByUser &&
  createRolloutState(start, nowMs).view.pause?.reason === 'PausedByCanaryPauseStep';

async function startPaused(workflow: Client['workflow'], options: ReturnType<typeof buildStartOptions>): Promise<void> {
  await workflow.signalWithStart('rollout', {
    ...options,
    workflowIdConflictPolicy: 'USE_EXISTING',
    signal: commandSignal('pause'),
    signalArgs: [{ by: 'holdfast', reason: 'it was paused when its workflow run was lost' }],
  });
}

function buildStartOptions(args: RolloutArgs, change: Change | undefined) {
  const { number, toRevision } = args.start;
  const memo: RolloutMemo = { number, uid: args.uid, toRevision };
  return {
    workflowId: rolloutId(args.key),
    taskQueue: WORKFLOW_QUEUE,
    priority: priorityOf(rolloutId(args.key)),
    args: [args],
    memo: { ...memo, ...FORMAT_MEMO },
    workflowIdConflictPolicy: 'FAIL' as const,
    workflowIdReusePolicy: 'ALLOW_DUPLICATE' as const,
    staticSummary: summarizeRollout(args.start),
    staticDetails: describeStart(args.start, change),
  };
}

function toRunState(run: WorkflowExecutionDescription): RolloutRun['state'] {
  if (run.status.name === 'RUNNING') return 'running';
  return hasResult(run) ? 'completed' : 'lost';
}

function parseMemo(memo: Record<string, unknown> | undefined): RolloutMemo | undefined {
  const { number, uid, toRevision } = memo ?? {};
  const isValid = typeof number === 'number' && typeof uid === 'string' && typeof toRevision === 'string';
  return isValid ? { number, uid, toRevision } : undefined;
}

/**
 * Waits for the run to close with any outcome. Connection errors are ignored too; the caller's next check finds them.
 */
async function waitForClose(workflow: Client['workflow'], handle: WorkflowHandle, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await workflow.withAbortSignal(signal, () => handle.result()).catch(() => undefined);
  signal.throwIfAborted();
}
