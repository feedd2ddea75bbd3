/** The Temporal calls that deliver a Command. */

import { WorkflowNotFoundError, WorkflowUpdateFailedError } from '@temporalio/client';
import type { RolloutKey } from '../../activities/rollout/types.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { Delivery } from '../../crds/command.ts';
import { rebuildIfBehind } from '../rebuild/behind.ts';
import type { RebuildPorts } from '../rebuild/replace-run.ts';

export interface OpenRun extends Delivery {
  /** Only the run of a rollout has these. */
  memo: { uid?: string; toRevision?: string };
}

export interface Runs {
  namespace: string;
  /** @throws Error if the workflow is about to be restarted. */
  findOpen(workflowId: string): Promise<OpenRun | undefined>;
  /** A rollout that is behind its object would take a command, and lose it when it is rebuilt. */
  rebuildIfBehind(rollout: RolloutKey): Promise<void>;
  /** Returns undefined if the run has closed. @throws UserFacingError if the workflow rejects the update. */
  update(run: Delivery, updateId: string, name: string, input: object): Promise<unknown>;
  /** Returns undefined if the run has not accepted this update. Works on a closed run too. @throws RunGoneError. */
  findResult(run: Delivery, updateId: string): Promise<unknown>;
}

/** Temporal has deleted or lost the run, so nobody knows which updates it took. */
export class RunGoneError extends Error {}

const CALL_TIMEOUT_MS = 5_000;

/** The scan for terminated workflows takes up to 15 s, and a new run of a workload waits 5 s before it starts its rollout. */
const RESTART_MS = 25_000;

export function createRuns(ports: RebuildPorts & { nowMs(): number }): Runs {
  const { workflow, connection, options } = ports.temporal;
  async function call<T>(request: () => Promise<T>): Promise<T | undefined> {
    try {
      return await connection.withDeadline(Date.now() + CALL_TIMEOUT_MS, request);
    } catch (cause) {
      if (cause instanceof WorkflowNotFoundError) return undefined;
      if (cause instanceof WorkflowUpdateFailedError)
        throw new UserFacingError(formatErrorLine(cause.cause), { cause });
      throw cause;
    }
  }
  return {
    namespace: options.namespace,
    async findOpen(workflowId) {
      const description = await call(() => workflow.getHandle(workflowId).describe());
      if (description?.status.name === 'TERMINATED' && ports.nowMs() < Number(description.closeTime) + RESTART_MS)
        throw new Error(`${workflowId} was terminated, and has not been restarted yet`);
      if (description?.status.name !== 'RUNNING') return undefined;
      const { runId, memo = {}, raw } = description;
      return { workflowId, runId, firstRunId: raw.workflowExecutionInfo?.firstRunId || runId, memo };
    },
    rebuildIfBehind: (key) => rebuildIfBehind(ports, key, 'rollout'),
    update: ({ workflowId, runId }, updateId, name, input) =>
      call(() => workflow.getHandle(workflowId, runId).executeUpdate(name, { updateId, args: [input] })),
    async findResult({ workflowId, runId }, updateId) {
      const handle = workflow.getHandle(workflowId, runId);
      const result = await call(() => handle.getUpdateHandle(updateId).result());
      // Temporal gives the same answer for an unknown update and an unknown run.
      if (result === undefined && (await call(() => handle.describe())) === undefined) throw new RunGoneError();
      return result;
    },
  };
}
