/** Reads and caches the results of all completed rollout workflows. */
import type { Client } from '@temporalio/client';
import type { RolloutResult } from '../../core/rollout/types.ts';
import type { EndedRollout } from '../support/audit/rollout-log.ts';

const QUERY = 'WorkflowType = "rollout"';
/** `gamedeployment/<namespace>/<name>/rollout` */
const ROLLOUT_ID_PATTERN = /^[^/]+\/([^/]+\/[^/]+)\/rollout$/;

export class EndedRollouts {
  readonly #byRun = new Map<string, EndedRollout>();

  async read({ workflow }: Client): Promise<EndedRollout[]> {
    for await (const { workflowId, runId, status: listed } of workflow.list({ query: QUERY })) {
      if (this.#byRun.has(runId)) continue;
      const handle = workflow.getHandle(workflowId, runId);
      // Visibility is eventually consistent and may still list a closed run as running.
      const status = listed.name === 'RUNNING' ? (await handle.describe()).status : listed;
      if (status.name !== 'COMPLETED') continue;
      const [, workload = workflowId] = ROLLOUT_ID_PATTERN.exec(workflowId) ?? [];
      const result = (await handle.result()) as RolloutResult;
      this.#byRun.set(runId, { workload, result });
    }
    return [...this.#byRun.values()];
  }
}
