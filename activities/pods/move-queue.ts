/**
 * Selects the moves that an attempt sends. While the plan is fresh, these are the requested moves. Otherwise they are
 * the requested moves that a new plan also contains (docs/adr/0006).
 */
import { isDisruptiveMove } from '../../core/workload/plan/disruption.ts';
import type { Move, UnresolvedWrite } from '../../core/workload/plan/types.ts';
import { toIssuedPod, toUnresolvedWrite, writeKey } from '../../core/workload/plan/unresolved-writes.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { Attempt } from '../attempt.ts';
import type { Ports } from '../ports.ts';
import { planByKind } from '../workload/kinds.ts';
import { getCachedMoveSources, type MoveSources, readObservedState } from '../workload/plan-input.ts';
import type { PlanContext } from '../workload/types.ts';
import type { MoveRequest } from './types.ts';

/** An older plan is recomputed before any write. Clock skew of this size between workers has the same effect. */
const MAX_PLAN_AGE_MS = 5_000;

export interface MoveQueue {
  items: Move[];
  /** Requested moves that are no longer planned and can no longer be committed. */
  dropped: Move[];
  /** Moves that are no longer planned, but that an earlier wave may have sent and that may still be committed. */
  inFlight: Move[];
  /** Absent if the workload is gone, terminating or recreated with another UID. */
  observed?: MoveSources;
  /** When the state behind `items` was observed, in epoch milliseconds. */
  asOfMs: number;
}

/**
 * `isLaterRound` means that the plan went stale while earlier moves were being sent. The remaining moves are then
 * replanned from stores that include those writes.
 * @throws ApiError if a new plan is needed and neither the stores nor the API server can be read.
 */
export async function buildMoveQueue(
  ports: Ports,
  request: MoveRequest,
  attempt: Attempt,
  isLaterRound: boolean,
): Promise<MoveQueue> {
  const isFresh = !isLaterRound && Math.abs(ports.nowMs() - request.asOfMs) <= MAX_PLAN_AGE_MS;
  const observed = isFresh ? getCachedMoveSources(ports, request) : undefined;
  if (observed !== undefined)
    return { items: request.items, dropped: [], inFlight: [], observed, asOfMs: request.asOfMs };
  return replan(ports, request, attempt);
}

async function replan(ports: Ports, request: MoveRequest, attempt: Attempt): Promise<MoveQueue> {
  const context = buildReplanContext(request);
  const stateRequest = { ...request, context, quorum: false, isWithinWave: true };
  const result = await readObservedState(ports, stateRequest, attempt.signal);
  if (result.state !== 'live') return { items: [], dropped: request.items, inFlight: [], asOfMs: request.asOfMs };
  const { observed } = result;
  const planned = new Map(planByKind(observed.input).moves.map((move) => [moveKey(move), move]));
  const matches = request.items.map((item) => ({ item, move: stillPlanned(item, planned.get(moveKey(item))) }));
  const items = matches.flatMap(({ move }) => move ?? []);
  const rest = matches.flatMap(({ item, move }) => (move === undefined ? [item] : []));
  const wasSent = possiblySent(request);
  const inFlight = rest.filter((item) => wasSent(item) && mayStillCommit(item, observed.input.pods));
  return {
    items,
    dropped: rest.filter((item) => !inFlight.includes(item)),
    inFlight,
    observed,
    asOfMs: observed.asOfMs,
  };
}

/**
 * A disruptive move is only sent for the resourceVersion in the original request. If the activity never returns, that
 * is the only version the workflow can track as unresolved.
 */
function stillPlanned(item: Move, move: Move | undefined): Move | undefined {
  if (move === undefined || !isDisruptiveMove(move)) return move;
  return versionOf(move) === versionOf(item) ? move : undefined;
}

const versionOf = (move: Move): string | undefined => ('uid' in move ? move.resourceVersion : undefined);

/**
 * Builds a context in which the planner picks the same pods and names again. The requested creates count as issued
 * and unresolved.
 */
function buildReplanContext({ context, items, stableRevision }: MoveRequest): PlanContext {
  const creates = items.filter((item) => item.act === 'create');
  const createNames = new Set(creates.map(({ pod }) => pod));
  const issued = context.issued.filter(({ pod }) => !createNames.has(pod));
  return {
    ...context,
    stableRevision: context.stableRevision ?? stableRevision,
    issued: [...issued, ...creates.map(toIssuedPod)],
    unresolved: [
      ...withoutPods(context.unresolved, creates),
      ...creates.map((item) => toUnresolvedWrite(item, 'unknown')),
    ],
  };
}

function withoutPods(unresolved: UnresolvedWrite[], items: Move[]): UnresolvedWrite[] {
  const pods = new Set(items.map(({ pod }) => pod));
  return unresolved.filter(({ pod }) => !pods.has(pod));
}

/** Returns a predicate for moves that an earlier wave may have sent without getting a response. */
export function possiblySent({ context }: MoveRequest): (item: Move) => boolean {
  const unresolvedKeys = new Set(context.unresolved.map(writeKey));
  return (item) => unresolvedKeys.has(writeKey(item));
}

/** Matches moves across plans. Omits the resourceVersion, which may be newer in the new plan. */
const moveKey = (move: Move): string => `${move.act}/${move.pod}/${'uid' in move ? move.uid : ''}`;

/**
 * A delayed write can only be committed on its original resourceVersion, and a delayed create only if the name is free.
 */
function mayStillCommit(item: Move, pods: Pod[]): boolean {
  const pod = pods.find(({ metadata }) => metadata.name === item.pod);
  if (item.act === 'create') return pod === undefined;
  return pod?.metadata.uid === item.uid && pod.metadata.resourceVersion === item.resourceVersion;
}
