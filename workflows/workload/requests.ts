/** What a workload's activities are told of its state: what the planner needs of it, and what a look is about. */
import type { ObserveRequest, PlanContext, WorkloadKey } from '../../activities/workload/types.ts';
import { type Asked, isReachedTold } from '../../core/workload/rollout-notifications.ts';
import { allowanceInForce, type WorkloadState } from '../../core/workload/state.ts';

export function contextOf(state: WorkloadState): PlanContext {
  const { stableRevision, invalid, unresolved, issued, backOff, failures, gates } = state;
  const stable = stableRevision === '' ? {} : { stableRevision };
  const allowance = allowanceInForce(state);
  const refused = invalid === undefined ? {} : { invalid };
  const created = state.createdInFull === true ? { createdInFull: true as const } : {};
  const unserved = state.hasNeverServed === true ? { hasNeverServed: true as const } : {};
  return { ...stable, allowance, ...refused, unresolved, issued, backOff, failures, gates, ...created, ...unserved };
}

export function lookRequest(
  key: WorkloadKey,
  state: WorkloadState,
  asked: Asked,
  shown: ObserveRequest['shown'],
): ObserveRequest {
  const { uid, fence, needsQuorum: quorum, handled, told } = state;
  const toldReached = isReachedTold(state, asked);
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
