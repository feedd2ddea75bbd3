/** Formats a finished rollout as a table with the outcome, user and duration of each step. */
import { formatTable } from '../../cli/table.ts';
import type { RolloutResult, StepLogEntry } from '../../core/rollout/types.ts';

/** The result has no trailing newline. */
export function formatDemoSummary(result: RolloutResult): string {
  const head = `Rollout ${result.number}, ${result.fromRevision} → ${result.toRevision}: ${result.outcome} in ${formatDuration(result)}`;
  const rows = result.steps.map((entry) => [
    String(entry.step),
    entry.what,
    entry.outcome ?? 'open',
    entry.by ?? '',
    formatDuration(entry),
  ]);
  return `${head}\n\n${formatTable(['STEP', 'WHAT', 'ENDED AS', 'BY', 'TOOK'], rows)}`;
}

function formatDuration({ startedAt, endedAt = startedAt }: Pick<StepLogEntry, 'startedAt' | 'endedAt'>): string {
  return `${((Date.parse(endedAt) - Date.parse(startedAt)) / 1000).toFixed(1)} s`;
}
