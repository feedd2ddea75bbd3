/**
 * The activity `report`: the only writer of a workload's status, and of the events that tell its story. It decides nothing:
 * what is shown is computed by core/workload/status from facts as fresh as the fence asks for.
 */
import type { Plan } from '../../core/workload/plan/types.ts';
import { shownKey } from '../../core/workload/plan/wave.ts';
import { transitionsOf } from '../../core/workload/status/events.ts';
import { sentence } from '../../core/workload/status/message.ts';
import { computeStatus, equalStatus } from '../../core/workload/status/status.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../crds/game-workload.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { referenceTo } from '../../kubernetes/event-format.ts';
import type { EventRecorder } from '../../kubernetes/event-recorder.ts';
import type { Attempt } from '../attempt.ts';
import { removeStrayRuns } from '../pods/unused-hook-runs.ts';
import type { Ports } from '../ports.ts';
import { liveNames, truncateHistory } from '../revisions/history.ts';
import { workloadTypeOf } from './kinds.ts';
import { type Facts, planOf, readFacts } from './plan-input.ts';
import { shownOf } from './status-key.ts';
import type { EventNote, ReportRequest, ReportResult } from './types.ts';

/** Rounds of reading and writing when others write the object at the same time; then Temporal tries again. */
const ROUNDS = 4;
/** Of the events that we write: they are about the state that a status shows. */
const ACTION = 'Report';

export interface ReportPorts extends Ports {
  recorder: Pick<EventRecorder, 'record'>;
}

/** The object at the version that was observed, and its next status; none where the workflow has yet to see its spec. */
interface Draft {
  workload: GameWorkload;
  status: GameWorkloadStatus | null;
  /** `shownKey` of that status. */
  shown: string;
  revisions: ControllerRevision[];
  input: Facts['input'];
}

/**
 * Writes the status at the observed resourceVersion, unless it is the same (decision 43), and tells what turned; then cuts the history,
 * whose limit may be all that was edited, tells what the workflow has to say, and removes HookRuns that nobody waits for.
 * @throws ApiError when the API cannot be reached or the object changes all the time.
 */
export async function report(
  ports: ReportPorts,
  request: ReportRequest,
  attempt: Attempt,
): Promise<ReportResult | undefined> {
  for (let round = 1; ; round += 1) {
    const draft = await draftOf(ports, request, round > 1 || attempt.number > 1, attempt.signal);
    if (draft === null) return undefined;
    try {
      // What turned is told here or never: once the status is written, another attempt finds nothing that is new.
      record(ports, draft.workload, await writeDraft(ports, draft, request, attempt.signal));
      await cutHistory(ports, draft, request, attempt.signal);
      record(ports, draft.workload, request.events);
      await removeStrayRuns(ports, draft.input, attempt.signal);
      return draft.status === null ? undefined : { shown: draft.shown };
    } catch (error) {
      if (isApiError(error, 'notFound')) return undefined;
      if (!isApiError(error, 'conflict') || round === ROUNDS) throw error;
    }
  }
}

/** null: the object is gone, being deleted or another one. */
async function draftOf(
  ports: ReportPorts,
  request: ReportRequest,
  quorum: boolean,
  signal: AbortSignal,
): Promise<Draft | null> {
  const sighting = await readFacts(ports, { ...request, quorum }, signal);
  if (sighting.state !== 'live') return null;
  const { controllerRevisions: revisions, blockers } = sighting.facts;
  const workload = asHandled(sighting.facts.workload, request.generation);
  const input = { ...sighting.facts.input, workload, stableRevision: request.stableRevision };
  const plan = planOf({ input, blockers });
  const isKnownSpec = input.updateRevision === request.updateRevision;
  const status = isKnownSpec ? statusOf(input, plan, request) : null;
  return { workload, status, shown: shownKey(shownOf({ workload, input }, plan)), revisions, input };
}

/**
 * With the generation that the status may name: pods are moved as an earlier spec says until the workflow has seen the newest. Who has set
 * `paused: true` waits for its generation, and then no update is begun any more.
 */
function asHandled(workload: GameWorkload, handled = 0): GameWorkload {
  const { metadata, status } = workload;
  const generation = Math.max(handled, status?.observedGeneration ?? 0);
  if (handled === 0 || generation >= (metadata.generation ?? 0)) return workload;
  return { ...workload, metadata: { ...metadata, generation } };
}

/** A pod that a create sent may still bring about carries its revision as much as one that is there. */
async function cutHistory(ports: ReportPorts, draft: Draft, request: ReportRequest, signal: AbortSignal) {
  const { workload, status, revisions } = draft;
  if (status === null) return;
  const issued = request.context.issued.map(({ revision }) => revision);
  const live = liveNames(workload, [request.updateRevision, request.stableRevision, ...issued]);
  await truncateHistory(ports, workload, revisions, live, signal);
}

function statusOf(facts: Facts['input'], plan: Plan, request: ReportRequest): GameWorkloadStatus {
  const { view, moving, consumedResume, collisionCount, pauseTrouble, since, context } = request;
  const { invalid } = context;
  return computeStatus({ facts, plan, view, invalid, moving, consumedResume, collisionCount, pauseTrouble, since });
}

/** Answers the events of what changed; none where nothing was written. */
async function writeDraft(
  { client }: ReportPorts,
  { workload, status }: Draft,
  { rolledTo }: ReportRequest,
  signal: AbortSignal,
) {
  const previous = workload.status ?? {};
  if (status === null || equalStatus(previous, status)) return [];
  // Computed for the workload's own kind.
  const next = { ...workload, status } as GameWorkload;
  await client.replaceStatus(workloadTypeOf(workload.kind), next, { signal });
  return transitionsOf(previous, status, rolledTo);
}

function record({ recorder }: ReportPorts, workload: GameWorkload, notes: EventNote[]): void {
  const regarding = referenceTo(workload);
  for (const { type, reason, message } of notes)
    recorder.record({ regarding, type, reason, action: ACTION, note: sentence(message) });
}
