/** Renders a workload's conditions for `holdfast get`. A message is printed only if it adds something to the page. */

import type { RolloutOverview } from '../client/rollout/overview.ts';
import { HALTED_ROLLOUT_REASONS } from '../core/outcome/outcome.ts';
import { findWait } from '../core/outcome/waiting.ts';
import { readWaits } from '../core/workload/status/waiting.ts';
import type { Condition } from '../crds/kubernetes.ts';
import { formatTable } from './table.ts';

const HEALTHY_STATUS: Readonly<Record<string, string>> = {
  Ready: 'True',
  Available: 'True',
  Progressing: 'True',
  Paused: 'False',
  Degraded: 'False',
};

const ROLLOUT_REASONS: ReadonlySet<string> = new Set([
  ...HALTED_ROLLOUT_REASONS,
  'RolloutInProgress',
  'PausedByRelease',
]);

export function renderConditions(overview: RolloutOverview, width: number): string {
  const conditions = overview.workload.status?.conditions ?? [];
  const seen = new Set<string>();
  const rows = conditions.map((condition) => {
    const { type, status, reason = '', message = '' } = condition;
    if (HEALTHY_STATUS[type] === status || seen.has(message)) return [type, status, reason, ''];
    seen.add(message);
    return [type, status, reason, describeCondition(condition, overview)];
  });
  if (rows.length === 0) return '';
  const hasMessages = rows.some((row) => row[3] !== '');
  const headings = ['CONDITION', 'STATUS', 'REASON', ...(hasMessages ? ['MESSAGE'] : [])];
  return formatTable(headings, rows, { width, overflow: ['MESSAGE'] });
}

function describeCondition(
  { type, reason = '', message = '' }: Condition,
  { workload, rollout }: RolloutOverview,
): string {
  if (reason === 'DeploymentPaused' || (reason === 'Prewarming' && workload.status?.prewarm !== undefined)) return '';
  // The page starts with the message of a running rollout, and has a progress bar.
  const isInHeader = rollout.from === 'run' && ROLLOUT_REASONS.has(reason);
  // The summary of a rollout in progress lacks the number of updated pods.
  const wait = reason === 'RolloutInProgress' ? undefined : findWait(readWaits(workload), type);
  return [isInHeader ? '' : (wait?.summary ?? message.replace(/\.$/, '')), wait?.warning].filter(Boolean).join('. ');
}
