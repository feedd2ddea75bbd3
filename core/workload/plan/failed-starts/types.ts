import type { Cause } from '../../../cause.ts';
import type { Reason } from '../../../reasons.ts';

export interface Failure {
  trouble: Cause<Reason>;
  /** When the failed pod would need attention. */
  troubleAtMs: number;
}

/** The failures of a revision since one of its pods last started. */
export interface Streak extends Failure {
  revision: string;
  /** How often failed pods have been replaced. `trouble` is from the last round, and `troubleAtMs` from the first. */
  rounds: number;
  atMs: number;
}

export interface FailingNode {
  name: string;
  revision: string;
  /** The pods that have failed there since one last started there. */
  count: number;
  atMs: number;
}

/** How long the newest pod of a revision took from the start of its containers until it was ready, or was given up. */
export interface SlowStart {
  revision: string;
  createdAtMs: number;
  tookMs: number;
}

/** How the old servers with a volume stop in the rollout to `revision`. See ../saves.ts. */
export interface Saves {
  revision: string;
  /** `atMs` is the end of the grace period, and `sinceMs` the start of a deletion. */
  stopping: { pod: string; uid: string; atMs: number; sinceMs?: number }[];
  /**
   * The first lost save. With `exitCode`, it has failed and was not killed. With `isUnseen`, the pod was gone when it was
   * next observed, after its grace period or a restart of the controller.
   */
  kill?: { pod: string; atMs: number; exitCode?: number; isUnseen?: boolean };
  isSkipped?: boolean;
}

/** Stored in the workflow's state. Each `atMs` is the time of the entry's last round, and each list has the oldest first. */
export interface StartFailures {
  streaks: Streak[];
  nodes: FailingNode[];
  /** The host ports of pods that the scheduler or a kubelet has refused. */
  ports: { port: number; atMs: number; pod: string }[];
  /** Only for a fleet, and absent if empty. */
  slowStarts?: SlowStart[];
  /** No start, but the workflow keeps this object for the planner without reading it. */
  saves?: Saves;
}
