/** Payloads of the signals in workflows/messages.ts. Their field names must not change. */

import type { FleetStatus } from '../../crds/fleet.ts';
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { Crash } from '../pods/crash.ts';
import type { PodChange } from './pod-changes.ts';
import type { Allowance, RolloutView, Safeguards, Step } from './types.ts';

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
  /** What was done to pods since the last signal that had this field. */
  pods?: PodChange[];
}

/** Workload to rollout: why pods cannot be updated. An empty reason clears it. */
export interface Blocked {
  number: number;
  sequence: number;
  observedGeneration: number;
  reason: string;
  message: string;
  /** An updated pod is not available, so the progress deadline runs whatever the reason. */
  runsClock?: true;
  pods?: PodChange[];
}

/** Workload to rollout: more pods are updated or available, so the progress deadline restarts. */
export interface Progressed {
  number: number;
  /** No further `progressed` signal is sent for this long. */
  goodForMs: number;
  /** The spec's partition was lowered after it was reached. */
  isReopened?: true;
}

/** Deployment to rollout: the progress deadline passed under the allowance with this sequence number. */
export interface DeadlineExceeded {
  number: number;
  sequence: number;
}

/** Workload to rollout: rollout fields of the spec changed, but not the template. */
export interface Revise {
  /** Absent if unchanged. */
  steps?: Step[];
  stepsHash?: string;
  /** Value of `spec.updateStrategy.paused`. */
  pausedByUser: boolean;
  /** `paused` changed from true to false. */
  pauseLifted?: boolean;
  /** The pause that Holdfast wrote to the spec and the user then cleared. Only that pause is resumed. */
  liftedPause?: { step: number; startedAtMs: number };
  /** Value of the annotation `holdfast.dev/resume`. */
  resumeToken?: string;
  /** Value of `spec.progressDeadlineSeconds`. Null if unset, absent if unchanged. */
  progressDeadlineSeconds?: number | null;
  /** Absent if the spec has none. */
  safeguards?: Safeguards;
  changeCause?: string;
}

/** Workload to rollout: the template changed again. */
export interface Supersede {
  /** Number of the rollout that follows. */
  number: number;
  revision: string;
  /** The template equals the stable revision again: the outcome is RolledBack. */
  rolledBack: boolean;
  /** Of the rollout that follows. If this one leads to it, the outcome is Completed. See passed.ts. */
  stableRevision?: string;
  pods?: PodChange[];
}

/** HookRun to rollout: a step hook or the background hook finished. */
export interface Finished {
  hookRun: string;
  phase: string;
  message?: string;
  /** Each metric's value, condition and query. Users' text in the sentences is quoted (core/audit/text.ts). */
  measured?: string[];
}

/** Leader to rollout: a pod of this revision has crashed. */
export interface Crashed extends Crash {
  revision: string;
}

/** The result of `readEvidence`. */
export interface Evidence {
  /** The latest crash of a canary pod. */
  crash?: Crash;
  hook?: Partial<Finished>;
  /** What the background hook has yet to show. */
  missing?: string;
}

/** From a Deployment: during this step, its canary lost all available pods or its route. */
export interface Interrupted {
  number: number;
  step: number;
}

/** Pod counts from one observation. Terminating pods are excluded, and a fleet's claimed pods are only in `fleet`. */
export interface Counts {
  replicas: number;
  ready: number;
  available: number;
  updated: number;
  updatedReady: number;
  updatedAvailable: number;
  /** Marked pods, which are waiting for a lifecycle hook. */
  waiting: number;
  /** Pods whose readiness gate is False or whose restart is not confirmed yet. */
  updating: number;
  unavailable: number;
  /** Failed and Succeeded pods that await replacement. Absent if there are none. */
  failed?: number;
  fleet?: FleetStatus;
  /** The fleet is healthy, and any unavailable pods are only starting in place of claimed ones. */
  isRefilling?: true;
  /** For a member of a Release: all pods that are next have players, and no update of a pod is under way. */
  waitsForPlayers?: true;
  /** Pods that are held at another revision than the update revision. Absent if there are none. */
  held?: number;
  /** Ordinals that were held, and that no rollout has completed with. Absent if there are none. */
  released?: number;
  /** See `countScaledIn`. Absent if there are none. */
  scaledIn?: number;
  /** Active pods per revision name, without those in `held`, for which no rollout is due. */
  perRevision: Record<string, number>;
}
