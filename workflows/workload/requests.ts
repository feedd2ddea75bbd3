/** Builds activity requests from the workload state. */

import type { ObserveRequest, PlanContext, StatusContext, WorkloadKey } from '../../activities/workload/types.ts';
import { memoryOf } from '../../core/workload/memory.ts';
import { limitMessages } from '../../core/workload/plan/payload-size.ts';
import { findPassedRevision } from '../../core/workload/rollout-choice.ts';
import { isReachedSent, type PlanBasis } from '../../core/workload/rollout-notifications.ts';
import { allowanceInForce, hasStepsAhead, isAbortAutomatic, type WorkloadState } from '../../core/workload/state.ts';

export function buildPlanContext(state: WorkloadState): PlanContext {
  const { stableRevision, invalid, unresolved, issued, backOff, startFailures, hookCommands } = state;
  const stable =
    stableRevision === '' ? {} : { stableRevision, passed: findPassedRevision(state), memory: memoryOf(state) };
  const allowance = allowanceInForce(state);
  const rejected = invalid === undefined ? {} : { invalid };
  const created = state.createdInFull === true ? { createdInFull: true as const } : {};
  const unserved = state.hasNeverServed === true ? { hasNeverServed: true as const } : {};
  return {
    ...stable,
    allowance,
    ...rejected,
    unresolved: limitMessages(unresolved),
    issued,
    backOff,
    ...(startFailures && { startFailures }),
    gates: hookCommands,
    ...created,
    ...unserved,
    ...(isAbortAutomatic(state) && { isAbortAutomatic: true }),
    ...(hasStepsAhead(state) && { hasStepsAhead: true }),
  };
}

export function buildObserveRequest(
  key: WorkloadKey,
  state: WorkloadState,
  basis: PlanBasis,
  shown: ObserveRequest['shown'],
): ObserveRequest {
  const { uid, fence, needsConsistentRead: quorum, handled, sent } = state;
  const toldReached = isReachedSent(state, basis);
  return {
    key,
    ...(uid === '' ? {} : { uid }),
    context: buildPlanContext(state),
    fence,
    quorum,
    handled,
    toldReached,
    toldBlocked: sent.blockers,
    shown,
    ...(sent.progress && { progress: { stages: sent.progress.stages, fromMs: sent.progress.saidUntilMs } }),
  };
}

export function buildStatusContext(state: WorkloadState): StatusContext {
  const { handled, updateRevision, stableRevision, collisionCount, pauseWriteError, sent, rollout } = state;
  return {
    generation: handled.generation,
    updateRevision,
    stableRevision,
    ...(collisionCount === undefined ? {} : { collisionCount }),
    ...(pauseWriteError === undefined ? {} : { pauseTrouble: pauseWriteError.message }),
    ...(sent.since === undefined ? {} : { since: sent.since }),
    view: rollout?.view ?? null,
    sequences: state.sequences?.latest,
    rolledTo: rollout?.toRevision,
    consumedResume: rollout?.view?.consumedResume ?? [],
  };
}
