/** Reads and caches the results of all ended rollout workflows. */

import type { Client } from '@temporalio/client';
import type { RolloutResult } from '../../core/rollout/types.ts';
import { hasResult, readResult } from '../../core/util/run-result.ts';
import type { EndedRollout } from '../support/audit/rollout-log.ts';

const QUERY = 'WorkflowType = "rollout"';
/** `gamedeployment/<namespace>/<name>/rollout` */
const ROLLOUT_ID_PATTERN = /^[^/]+\/([^/]+\/[^/]+)\/rollout$/;

export class EndedRollouts {
  readonly #byRun = new Map<string, EndedRollout>();

  async read({ workflow }: Client): Promise<EndedRollout[]> {
    for await (const { workflowId, runId, ...listed } of workflow.list({ query: QUERY })) {
      if (this.#byRun.has(runId)) continue;
      const handle = workflow.getHandle(workflowId, runId);
      // Visibility is eventually consistent and may still list a closed run as running.
      if (!hasResult(listed.status.name === 'RUNNING' ? await handle.describe() : listed)) continue;
      const [, workload = workflowId] = ROLLOUT_ID_PATTERN.exec(workflowId) ?? [];
      const result = await readResult<RolloutResult>(handle);
      this.#byRun.set(runId, { workload, result });
    }
    return [...this.#byRun.values()];
  }
}
