/**
 * Implements `report`, which writes a workload's status and events. core/workload/status computes the status from state
 * that is at least as new as the fence.
 */

import { annotateRolloutEvent } from '../../core/notifier/event-facts.ts';
import type { EventNote } from '../../core/util/events.ts';
import { formatStatusMessage } from '../../core/util/status-message.ts';
import type { Plan } from '../../core/workload/plan/types.ts';
import { computeStatusKey } from '../../core/workload/plan/wave.ts';
import type { StatusInput } from '../../core/workload/status/assessment.ts';
import { computeStatusEvents, mergeEvents } from '../../core/workload/status/events.ts';
import { getSpecWarnings } from '../../core/workload/status/spec-warnings.ts';
import { getFullStatusGeneration } from '../../core/workload/status/stalled.ts';
import { computeStatus, equalStatus } from '../../core/workload/status/status.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordEvent } from '../../kubernetes/event-recorder.ts';
import type { Attempt } from '../attempt.ts';
import { deleteUnusedHookRuns } from '../pods/unused-hook-runs.ts';
import type { RecorderPorts } from '../ports.ts';
import { protectedRevisionNames, truncateHistory } from '../revisions/history.ts';
import { workloadTypeOf } from './kinds.ts';
import { type ObservedState, planWithBlockers, readObservedState } from './plan-input.ts';
import { buildStatusKeyInput } from './status-key.ts';
import type { ReportRequest, ReportResult } from './types.ts';

/** Read-and-write attempts on conflict. After that, Temporal retries the activity. */
const MAX_ROUNDS = 4;
const EVENT_ACTION = 'Report';

/** The observed workload and its next status. `status` is null if the workflow has not seen this template yet. */
interface StatusDraft {
  workload: GameWorkload;
  status: GameWorkloadStatus | null;
  /** The status key of `status`. */
  statusKey: string;
  revisions: ControllerRevision[];
  input: ObservedState['input'];
}

/**
 * Writes the status at the observed resourceVersion, unless it is unchanged, and records the workflow's events and
 * those of the status transitions. Then truncates the revision history and deletes unused HookRuns.
 * @throws ApiError if the API server is unreachable or the write keeps conflicting.
 */
export async function writeStatus(
  ports: RecorderPorts,
  request: ReportRequest,
  attempt: Attempt,
): Promise<(ReportResult & { status: GameWorkloadStatus }) | undefined> {
  for (let round = 1; ; round += 1) {
    const draft = await buildDraft(ports, request, round > 1 || attempt.number > 1, attempt.signal);
    if (draft === null) return undefined;
    try {
      // Record transitions right away. Once the status is written, a retry would find none.
      const transitions = await writeDraft(ports, draft, request, attempt.signal);
      const written = { ...draft.workload, status: draft.status ?? undefined } as GameWorkload;
      recordEvents(ports, written, mergeEvents(transitions, request.events));
      await pruneRevisions(ports, draft, request, attempt.signal);
      await deleteUnusedHookRuns(ports, draft.input, attempt.signal);
      return draft.status === null ? undefined : { shown: draft.statusKey, status: draft.status };
    } catch (error) {
      if (isApiError(error, 'notFound')) return undefined;
      if (!isApiError(error, 'conflict') || round === MAX_ROUNDS) throw error;
    }
  }
}

/** Keeps the status out of the workflow's history. @throws like `writeStatus`. */
export async function report(...args: Parameters<typeof writeStatus>): Promise<ReportResult | undefined> {
  const written = await writeStatus(...args);
  return written && { shown: written.shown };
}

/** Returns null if the workload is gone, terminating or recreated. */
async function buildDraft(
  ports: RecorderPorts,
  request: ReportRequest,
  quorum: boolean,
  signal: AbortSignal,
): Promise<StatusDraft | null> {
  const result = await readObservedState(ports, { ...request, quorum }, signal);
  if (result.state !== 'live') return null;
  const { controllerRevisions: revisions, blockers } = result.observed;
  const workload = withHandledGeneration(result.observed.workload, request.generation);
  const input = { ...result.observed.input, workload, stableRevision: request.stableRevision };
  const plan = planWithBlockers({ input, blockers });
  const isKnownSpec = input.updateRevision === request.updateRevision;
  const status = isKnownSpec ? computeStatus(toStatusInput(input, plan, request)) : null;
  return {
    workload,
    status,
    statusKey: computeStatusKey(buildStatusKeyInput({ workload, input }, plan)),
    revisions,
    input,
  };
}

/**
 * Caps the generation at the one the workflow has handled, because pods follow the older spec until then. A user who
 * sets `paused: true` and waits for `observedGeneration` can then rely on no further update starting.
 */
function withHandledGeneration(workload: GameWorkload, handled = 0): GameWorkload {
  const { metadata, status } = workload;
  const generation = Math.max(handled, status?.observedGeneration ?? 0);
  if (handled === 0 || generation >= (metadata.generation ?? 0)) return workload;
  return { ...workload, metadata: { ...metadata, generation } };
}

/** Runs after `draft.status` is written. Also keeps the revisions of creates that may still be committed. */
async function pruneRevisions(ports: RecorderPorts, draft: StatusDraft, request: ReportRequest, signal: AbortSignal) {
  const { workload, status, revisions } = draft;
  if (status === null) return;
  const issued = request.context.issued.map(({ revision }) => revision);
  const live = protectedRevisionNames(status, [request.updateRevision, request.stableRevision, ...issued]);
  await truncateHistory(ports, { ...workload, status } as GameWorkload, revisions, live, signal);
}

export const toStatusInput = (input: ObservedState['input'], plan: Plan, request: ReportRequest): StatusInput => ({
  ...request,
  planInput: input,
  plan,
  invalid: request.context.invalid,
});

/** Returns the events for the status transitions and for a new generation, or none if nothing was written. */
async function writeDraft(
  { client }: RecorderPorts,
  { workload, status }: StatusDraft,
  { rolledTo }: ReportRequest,
  signal: AbortSignal,
) {
  const previous = workload.status ?? {};
  if (status === null || equalStatus(previous, status)) return [];
  // The cast is safe, because the status was computed for this workload's kind.
  const next = { ...workload, status } as GameWorkload;
  await client.replaceStatus(workloadTypeOf(workload.kind), next, { signal });
  const isNewSpec = getFullStatusGeneration(previous) !== status.observedGeneration;
  return [...(isNewSpec ? getSpecWarnings(workload) : []), ...computeStatusEvents(previous, status, rolledTo)];
}

export function recordEvents(
  { recorder }: RecorderPorts,
  workload: GameWorkload,
  notes: EventNote[],
  action = EVENT_ACTION,
): void {
  for (const { type, reason, message } of notes)
    recordEvent(recorder, workload, action, {
      type,
      reason,
      message: formatStatusMessage(message),
      annotations: annotateRolloutEvent(workload.status ?? {}, message),
    });
}
