/** How the rollout of a workload stands, according to its status. Each adapter decides this for its kind. */

import type { ObjectMeta } from '../../crds/kubernetes.ts';
import { RESUME_ANNOTATION } from '../well-known-keys.ts';

export interface PodProgress {
  desired: number;
  updated: number;
  updatedReady: number;
}

export interface RolloutOutcome {
  state: 'progressing' | 'completed' | 'paused' | 'failed';
  /** A condition reason. */
  reason: string;
  message: string;
  /** Absent while the status describes an earlier spec. */
  pods?: PodProgress;
  /** The spec itself causes this pause or failure, so no command can have ended it in the meantime. */
  isFromSpec?: boolean;
}

export const NOT_OBSERVED: RolloutOutcome = {
  state: 'progressing',
  reason: 'NotObserved',
  message: 'Waiting for the controller to observe the current spec',
};

/** The resume annotation has this step's value, and the rollout has yet to act on it. */
export const isResumePending = ({ annotations }: ObjectMeta, token: string, consumed: string[] = []): boolean =>
  annotations?.[RESUME_ANNOTATION] === token && !consumed.includes(token);
