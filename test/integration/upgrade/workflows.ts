/** What the upgrade tests do with the workflows that a release started. */

import type { Client } from '@temporalio/client';
import { expect } from 'vitest';
import { hasResult } from '../../../core/util/run-result.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { listRuns, RUNNING } from '../../../workers/dispatch/workflow-scans.ts';
import { isOldRun, REBUILT_TYPES } from '../../../workflows/old-formats.ts';
import { isReplayed, LATEST_RELEASE, type Release } from '../../replay/releases.ts';
import { saveReleaseHistory } from '../../replay/save-history.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';

export const runIdsOf = (client: Client, workflowIds: readonly string[]) =>
  Promise.all(workflowIds.map(async (id) => (await client.workflow.getHandle(id).describe()).runId));

/** The others close when they have no work, and so need no successor. */
const LONG_LIVED = ['workload', 'rollout', 'release', 'computeNode'];

/** Runs `upgrade`, and waits until the controller has rebuilt each run that a release before 0.9.0 has left open. */
export async function awaitRebuilds({ workflow }: Client, upgrade: () => Promise<unknown>): Promise<void> {
  const open = await listRuns({ workflow }, REBUILT_TYPES, RUNNING);
  await upgrade();
  for (const { workflowId } of open)
    await eventually(`${workflowId} is no old run`, () => workflow.getHandle(workflowId).describe(), {
      until: ({ type, memo, status }) =>
        !isOldRun(type, memo) ||
        hasResult({ status, memo }) ||
        (status.name !== 'RUNNING' && !LONG_LIVED.includes(type)),
    });
}

/** The runs of a replayed release must still be the latest. Those of another release must have ended. */
export async function expectRuns(release: Release, client: Client, workflowIds: readonly string[], runIds: string[]) {
  if (isReplayed(release)) return expect(await runIdsOf(client, workflowIds)).toEqual(runIds);
  for (const [index, id] of workflowIds.entries()) {
    const { status } = await client.workflow.getHandle(id, runIds[index]).describe();
    expect(['TERMINATED', 'COMPLETED'], id).toContain(status.name);
  }
}

/** Returns the latest run, once it has this status. A later run can then take over the ID. */
export function waitForStatus(client: Client, workflowId: string, status: 'RUNNING' | 'COMPLETED') {
  return eventually(`${workflowId} is ${status}`, async () => {
    const { runId, status: found } = await client.workflow.getHandle(workflowId).describe();
    return found.name === status && { workflowId, runId };
  });
}

/** A workflow ID stands for its latest run. */
type Run = string | { workflowId: string; runId: string };

/** Saves the history of each run under its key, if EXPORT_HISTORIES is set and this is the latest release. */
export async function exportHistories(release: Release, { env }: Devstack, runs: Record<string, Run>) {
  if (process.env.EXPORT_HISTORIES === undefined || release !== LATEST_RELEASE) return;
  const { exec } = commandsFor(env);
  for (const [name, run] of Object.entries(runs)) {
    const flags = typeof run === 'string' ? ['-w', run] : ['-w', run.workflowId, '--run-id', run.runId];
    saveReleaseHistory(name, await exec('temporal', ['workflow', 'show', ...flags, '--output=json']));
  }
}
