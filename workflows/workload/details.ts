/** Renders the workload's "current details" in the Temporal UI as Markdown. */
import type { WorkloadKey, WorkloadObservation } from '../../activities/workload/types.ts';
import { quote } from '../../core/audit/text.ts';
import type { WorkloadState } from '../../core/workload/state.ts';
import { formatBlockedSince, withFirstSeenTime } from '../../core/workload/status/blocked-since.ts';

const MAX_MESSAGE_LENGTH = 1_024;

const listRevisions = (counts: WorkloadObservation['counts']): string =>
  Object.entries(counts.perRevision)
    .map(([revision, count]) => `- ${revision}: ${count}`)
    .join('\n');

export function renderWorkloadDetails(
  key: WorkloadKey,
  state: WorkloadState,
  observation: WorkloadObservation,
): string {
  const { counts, blockers, asOfMs } = observation;
  const lines = [
    `**${key.kind} ${key.namespace}/${key.name}**: ${counts.available} of ${counts.replicas} pods available`,
    `Pods by revision:\n${listRevisions(counts)}`,
    ...(state.rollout?.view == null ? [] : [quote(state.rollout.view.message, MAX_MESSAGE_LENGTH)]),
    ...blockers.map(
      (blocker) =>
        `- ${quote(formatBlockedSince(withFirstSeenTime(blocker, state.sent.since ?? {}, asOfMs)), MAX_MESSAGE_LENGTH)}`,
    ),
    ...state.notices.map((text) => `- ${quote(text, MAX_MESSAGE_LENGTH)}`),
  ];
  return lines.join('\n\n');
}
