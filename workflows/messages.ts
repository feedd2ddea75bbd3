/** Signal and update definitions. Their names and payload fields must not change. */

import { defineSignal, defineUpdate } from '@temporalio/workflow';
import type { CommandInput, RolloutCommand, RolloutView, Step } from '../core/rollout/types.ts';
import type { Allowance, Counts } from '../core/workload/plan/types.ts';
import type { IntOrString } from '../crds/kubernetes.ts';

/** Dispatcher to workflow: a reconcile request. It carries no object state. */
export interface Wake {
  uid: string;
  generation?: number;
  reason: string;
}

/** Rollout to workload. `sequence` increases with each signal, and `reached` and `blocked` echo it. */
export interface Allow {
  uid: string;
  /** The rollout number. Signals from older rollouts are ignored. */
  number: number;
  sequence: number;
  allowance: Allowance;
  view: RolloutView;
}

/** Workload to rollout: all that this allowance permits is done. */
export interface Reached {
  number: number;
  sequence: number;
  observedGeneration: number;
  /** Resolved against replicas; above 0 a rollout without steps stays open. */
  partition: number;
  /** The partition in the spec, if it resolves to 0 but still keeps the rollout open. */
  heldBy?: IntOrString;
  counts: Counts;
}

/** Workload to rollout: why pods cannot be updated. An empty reason clears it. */
export interface Blocked {
  number: number;
  sequence: number;
  observedGeneration: number;
  reason: string;
  message: string;
}

/** Workload to rollout: more pods are updated or available, so the progress deadline restarts. */
export interface Progressed {
  number: number;
  /** No further `progressed` signal is sent for this long. */
  goodForMs: number;
  /** The spec's partition was lowered after it was reached. */
  isReopened?: true;
}

/** Workload to rollout: rollout fields of the spec changed, but not the template. */
export interface Revise {
  steps?: Step[];
  stepsHash?: string;
  /** Value of `spec.updateStrategy.paused`. */
  pausedByUser: boolean;
  /** `paused` changed from true to false. */
  pauseLifted?: boolean;
  /** The pause that Holdfast wrote to the spec and the user then cleared. */
  liftedPause?: { step: number; startedAtMs: number };
  /** Value of the annotation `holdfast.dev/resume`. */
  resumeToken?: string;
  /** Value of `spec.progressDeadlineSeconds`. Null if unset, absent if unchanged. */
  progressDeadlineSeconds?: number | null;
}

/** Workload to rollout: the template changed again. */
export interface Supersede {
  /** Number of the rollout that follows. */
  number: number;
  revision: string;
  /** The template equals the stable revision again: the outcome is RolledBack. */
  rolledBack: boolean;
}

/** HookRun to rollout: the hook of a canary step finished. */
export interface Finished {
  hookRun: string;
  phase: string;
  message?: string;
}

export const wake = defineSignal<[Wake]>('wake');
export const allow = defineSignal<[Allow]>('allow');
export const reached = defineSignal<[Reached]>('reached');
export const blocked = defineSignal<[Blocked]>('blocked');
export const progressed = defineSignal<[Progressed]>('progressed');
export const revise = defineSignal<[Revise]>('revise');
export const supersede = defineSignal<[Supersede]>('supersede');
export const finished = defineSignal<[Finished]>('finished');

/** A user command as a signal, which has no response. */
export const commandSignal = (command: RolloutCommand) => defineSignal<[CommandInput?]>(command);
/** A user command as an update, which returns the result or fails with the reason. */
export const commandUpdate = (command: RolloutCommand) => defineUpdate<string, [CommandInput?]>(command);
