/** Deletes unused HookRuns left by a crash or a failed delete. See core/workload/plan/hooks/unused-runs.ts. */
import { isTerminal } from '../../core/hooks/phases.ts';
import { findUnusedHookRuns } from '../../core/workload/plan/hooks/unused-runs.ts';
import type { Ports } from '../ports.ts';
import type { ObservedState } from '../workload/plan-input.ts';
import { terminateAndDeleteHookRun } from './marks.ts';

/** Keeps `report` short. The next report deletes the rest. */
const MAX_DELETES_PER_REPORT = 50;

/** Failures are only logged, because the next report retries. */
export async function deleteUnusedHookRuns(
  { client, log, nowMs }: Ports,
  input: ObservedState['input'],
  signal: AbortSignal,
): Promise<void> {
  const tools = { client, nowMs, fence: { isOpen: () => !signal.aborted } };
  for (const { metadata, status } of findUnusedHookRuns(input).slice(0, MAX_DELETES_PER_REPORT)) {
    const { name, namespace = '', uid = '' } = metadata;
    await terminateAndDeleteHookRun(
      tools,
      { namespace, name, uid, isFinished: isTerminal(status?.phase), keepsFailed: true },
      (err) => log.warn({ err, hookRun: name }, 'failed to delete unused HookRun'),
    );
  }
}
