/** Builds the input of the rollout workflow. */

import type { RolloutKey, StartRolloutRequest } from '../../activities/rollout/types.ts';
import { ROLLOUT_VERSION, type RolloutStart, type RolloutState } from '../../core/rollout/state.ts';
import { workloadId } from '../ids.ts';

export interface RolloutArgs {
  key: RolloutKey;
  uid: string;
  start: RolloutStart;
  /** State of the previous run. Only continue-as-new sets it. */
  carried?: RolloutState;
}

export function rolloutArgs({ key, uid, spec, ...request }: StartRolloutRequest): RolloutArgs {
  const { number, fromRevision, toRevision, rolledBack, skipReason, followsAbort, hasPodsToReturn, resumeAt } = request;
  const { steps, stepsHash, pausedByUser, resumeToken, progressDeadlineSeconds, safeguards, changeCause } = spec;
  return {
    key,
    uid,
    start: {
      rulesVersion: ROLLOUT_VERSION,
      workload: workloadId(key),
      number,
      fromRevision,
      toRevision,
      rolledBack,
      steps,
      stepsHash,
      pausedByUser,
      resumeToken,
      progressDeadlineSeconds,
      safeguards,
      changeCause,
      skipReason,
      rollbackRequest: request.rollbackRequest,
      followsAbort,
      followsUnapproved: request.followsUnapproved,
      hasPodsToReturn,
      resumeAt,
    },
  };
}
