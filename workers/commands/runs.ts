/** The Temporal calls that deliver a Command. */

import { setTimeout as delay } from 'node:timers/promises';
import { WorkflowNotFoundError, WorkflowUpdateFailedError } from '@temporalio/client';
import type { RolloutKey } from '../../activities/rollout/types.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import { hasResult } from '../../core/util/run-result.ts';
import type { Delivery } from '../../crds/command.ts';
import { rolloutId } from '../../workflows/ids.ts';
import { isOldRun } from '../../workflows/old-formats.ts';
import { awaitsRebuild, isHookCommandStored, isRolloutStored, rebuildIfBehind } from '../rebuild/behind.ts';
import type { RebuildPorts } from '../rebuild/replace-run.ts';

export interface OpenRun extends Delivery {
  /** Only the run of a rollout has these. */
  memo: { uid?: string; toRevision?: string };
}

export interface Runs {
  namespace: string;
  /** @throws Error if the workflow is about to be restarted. */
  findOpen(workflowId: string): Promise<OpenRun | undefined>;
  /** A workflow that is behind its object would take a command, and lose it when it is rebuilt. */
  rebuildIfBehind(key: RolloutKey, workflow: 'workload' | 'rollout'): Promise<void>;
  /** Whether the object's status shows a rollout or a hook that the workflow lacks so far. */
  awaitsRebuild(key: RolloutKey, workflow: 'workload' | 'rollout'): Promise<boolean>;
  /** Waits until the object has all that this run has decided. @throws NotStoredError, RunGoneError. */
  awaitStored(key: RolloutKey, run: Delivery, waitMs: number): Promise<void>;
  /** Returns undefined if the run has closed. @throws UserFacingError if the workflow rejects the update. */
  update(run: Delivery, updateId: string, name: string, input: object): Promise<unknown>;
  /** Returns undefined if the run has not accepted this update. Works on a closed run too. @throws RunGoneError. */
  findResult(run: Delivery, updateId: string): Promise<unknown>;
}

/** The run was deleted, lost or terminated, so nobody knows which of its updates took effect. */
export class RunGoneError extends Error {}

/** The workflow has taken the command, but a rebuild would still drop it. */
export class NotStoredError extends Error {}

const CALL_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 200;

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
      const { runId, type, memo = {}, raw } = description;
      if (isOldRun(type, memo)) throw new Error(`${workflowId} is about to be rebuilt`);
      return { workflowId, runId, firstRunId: raw.workflowExecutionInfo?.firstRunId || runId, memo };
    },
    rebuildIfBehind: (key, which) => rebuildIfBehind(ports, key, which),
    awaitsRebuild: (key, which) => awaitsRebuild(ports, key, which),
    async awaitStored(key, { workflowId, runId, firstRunId }, waitMs) {
      const isStored = workflowId === rolloutId(key) ? isRolloutStored : isHookCommandStored;
      for (const deadline = performance.now() + waitMs; ; await delay(POLL_INTERVAL_MS)) {
        const newest = await call(() => workflow.getHandle(workflowId).describe());
        const isSame = (newest?.raw.workflowExecutionInfo?.firstRunId || newest?.runId) === firstRunId;
        const run = isSame ? newest : await call(() => workflow.getHandle(workflowId, runId).describe());
        if (run !== undefined && hasResult(run)) return;
        if (run?.status.name !== 'RUNNING') throw new RunGoneError();
        if (await isStored(ports, key, { workflowId, runId: run.runId })) return;
        if (performance.now() >= deadline)
          throw new NotStoredError("the target's status does not show the command yet");
      }
    },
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
