/** The `state` query, used by `temporal workflow query` and `holdfast get`. */
import { defineQuery } from '@temporalio/workflow';
import type { RolloutState } from '../../core/rollout/state.ts';
import type { RolloutView, Step, StepLogEntry } from '../../core/rollout/types.ts';

export interface RolloutReport {
  workload: string;
  fromRevision: string;
  toRevision: string;
  view: RolloutView;
  steps: Step[];
  log: StepLogEntry[];
  /** The blocker that the workload last reported. */
  blocked?: { reason: string; message: string; sinceMs: number };
  /** Recently ignored messages. */
  notices: { atMs: number; text: string }[];
}

export const rolloutState = defineQuery<RolloutReport>('state');

/** The public part of the state. */
export function reportOf(state: RolloutState): RolloutReport {
  const { workload, fromRevision, toRevision, view, steps, log, blocked, notices } = state;
  return { workload, fromRevision, toRevision, view, steps, log, ...(blocked ? { blocked } : {}), notices };
}
