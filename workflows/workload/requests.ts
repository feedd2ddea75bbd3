/** Builds activity requests from the workload state. */
import type { ObserveRequest, PlanContext, WorkloadKey } from '../../activities/workload/types.ts';
import { type Asked, isReachedTold } from '../../core/workload/rollout-notifications.ts';
import { allowanceInForce, type WorkloadState } from '../../core/workload/state.ts';

export function contextOf(state: WorkloadState): PlanContext {
  const { stableRevision, invalid, unresolved, issued, backOff, failures, gates } = state;
  const stable = stableRevision === '' ? {} : { stableRevision };
  const allowance = allowanceInForce(state);
  const rejected = invalid === undefined ? {} : { invalid };
  const created = state.createdInFull === true ? { createdInFull: true as const } : {};
  const unserved = state.hasNeverServed === true ? { hasNeverServed: true as const } : {};
  return { ...stable, allowance, ...rejected, unresolved, issued, backOff, failures, gates, ...created, ...unserved };
}

export function lookRequest(
  key: WorkloadKey,
  state: WorkloadState,
  basis: Asked,
  shown: ObserveRequest['shown'],
): ObserveRequest {
  const { uid, fence, needsQuorum: quorum, handled, told } = state;
  const toldReached = isReachedTold(state, basis);
  return {
    key,
    ...(uid === '' ? {} : { uid }),
    context: contextOf(state),
    fence,
    quorum,
    handled,
    toldReached,
    toldBlocked: told.blockers,
    shown,
    ...(told.progress && { progress: { stages: told.progress.stages, fromMs: told.progress.saidUntilMs } }),
  };
}
