/** Renders the workload's "current details" in the Temporal UI as Markdown. */
import type { WorkloadKey, WorkloadObservation } from '../../activities/workload/types.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import { formatBlockedSince, withFirstSeenTime } from '../../core/workload/status/blocked-since.ts';

const revisionRows = (counts: WorkloadObservation['counts']): string =>
  Object.entries(counts.perRevision)
    .map(([revision, count]) => `| ${revision} | ${count} |`)
    .join('\n');

export function renderWorkloadDetails(
  key: WorkloadKey,
  state: WorkloadState,
  observation: WorkloadObservation,
): string {
  const { counts, blockers, asOfMs } = observation;
  const lines = [
    `**${key.kind} ${key.namespace}/${key.name}**: ${counts.available} of ${counts.replicas} pods available`,
    `| revision | pods |\n|---|---|\n${revisionRows(counts)}`,
    ...(state.rollout?.view == null ? [] : [state.rollout.view.message]),
    ...blockers.map((blocker) => `- ${formatBlockedSince(withFirstSeenTime(blocker, state.sent.since ?? {}, asOfMs))}`),
    ...state.notices.map((text) => `- ${text}`),
  ];
  return lines.join('\n\n');
}
