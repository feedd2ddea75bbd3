/** The planner's input and output types. Pod templates stay inside activities and never enter workflow history. */

import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { ControllerRevision, Pod, Taint } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import type { Grounds } from '../../game-stop/types.ts';
import type { LifecycleHookType } from '../../hooks/names.ts';
import type { EndedPod } from '../../pods/game-end.ts';
import type { HostPorts } from '../../pods/host-ports.ts';
import type { ReadyReader } from '../../pods/in-place/gate-need.ts';
import type { Mark } from '../../pods/marks.ts';
import type { Revision } from '../../pods/new-pod.ts';
import type { IndexAssignment } from '../../pods/pod-index.ts';
import type { WorldEntry, WorldRecord } from '../../pods/world-record.ts';
import type { PullRequest } from '../../prewarm/request.ts';
import type { BLOCKER_REASONS, Reason } from '../../reasons.ts';
import type { Counts } from '../../rollout/messages.ts';
import type { Allowance, Safeguards } from '../../rollout/types.ts';
import type { StartFailures } from './failed-starts/types.ts';

/** The Node fields that the planner uses. A deleted or not yet observed Node has no entry. */
export interface NodeSummary {
  ready: boolean;
  /** Annotation `io.tencent.bcs.dev/node-deletion-cost`, unparsed. */
  deletionCost?: string;
  /** Present if the node is cordoned, or an autoscaler is about to remove it. */
  leavingTaints?: Taint[];
  zone?: string;
  kubeletVersion?: string;
  /** See core/prewarm/node-images.ts. */
  imageKeys?: string;
}

interface PodItem {
  pod: string;
  uid: string;
  /** The resourceVersion that the plan was based on, used as the write's precondition. */
  resourceVersion: string;
  /** A short, human-readable explanation of the move. */
  reason: string;
  /** An `updated` mark that the same patch writes. See hooks/drained-pods.ts. */
  postUpdateMark?: Mark;
}

/** A move that can stop a game. */
interface StopItem extends PodItem, Grounds {
  /** The wait for players that begins instead, if the last check of a pod without a mark gets no answer. */
  ifSilent?: { mark: Mark; template: string };
}

/**
 * One planned write to one pod. `spends: true` identifies a disruptive move, the only kind that lowers availability.
 */
export type Move = PodMove & {
  /** The entry of the pod's world that must be stored first, or null if it must be removed. See worlds.ts. */
  world?: WorldEntry | null;
};

type PodMove =
  /** `claims` lists the missing PersistentVolumeClaims to create before the pod. For `insteadOfPorts`, see ordinal-ports.ts. */
  | ({
      act: 'create';
      reason: string;
      claims?: string[];
      avoidedNodes?: string[];
      insteadOfPorts?: HostPorts;
    } & IssuedPod)
  /**
   * `spends` is false if the pod is not serving. `force` uses grace period 0 and does not wait for the kubelet. `cause`
   * is absent for scale-in, `update` for a recreation, `failed` for a pod that has ended, `stuck` for one that does not
   * start, and `failed-match` for a pod that has failed while it was claimed.
   */
  | (StopItem & {
      act: 'delete';
      spends: boolean;
      force?: true;
      cause?: 'update' | 'failed' | 'stuck' | 'failed-match';
    })
  /**
   * Sets the readiness gate to False. With `thenPatch`, the image patch follows in the same activity, without a grace
   * period. With `isLate`, the update has begun with an open gate.
   */
  | (StopItem & { act: 'close-gate'; revision: string; thenPatch: boolean; spends: boolean; isLate?: true })
  /**
   * Patches the images, revision label and state annotation in one write. Disruptive if the pod is still serving, as in
   * a hot patch. A reload is hot too. New ConfigMap contents take further patches, which have `isFollowUp`.
   */
  | (StopItem & {
      act: 'patch-images';
      revision: string;
      spends: boolean;
      isHot?: true;
      isReload?: true;
      isFollowUp?: true;
      /** An earlier patch of this update has set the pod's revision. */
      keepsRevision?: true;
      leavesGateOpen?: true;
    })
  /** Patches only the template metadata and the revision label. No container restarts. */
  | (PodItem & { act: 'patch-metadata'; revision: string })
  /** Changes CPU and memory to those of `revision`, without a restart. The pod's own revision undoes a resize. */
  | (PodItem & { act: 'resize'; revision: string })
  /** Sets the readiness gate to False on a pod that waits for its players. */
  | (PodItem & { act: 'leave-services'; spends: true })
  /** Sets the readiness gate to True on a new pod, or after an update completes or is canceled. */
  | (PodItem & { act: 'open-gate' })
  /** Writes the mark and creates its HookRun. If the mark exists, only creates the missing HookRun. */
  | (PodItem & { act: 'mark'; mark: Mark; template: string })
  /** Removes the mark, and terminates and deletes its HookRun. `hasReopened` also removes the record of a pre-delete hook. */
  | (PodItem & { act: 'unmark'; hookRun: string; kind?: 'updated'; hasReopened?: true })
  /** Terminates a HookRun that the user aborted, or that nobody waits for. Does not write to the pod. */
  | (PodItem & { act: 'end-hook'; hookRun: string })
  /** Bumps the pod's resourceVersion, so that an unresolved write can no longer be applied. */
  | (PodItem & { act: 'fence' })
  /** Makes the workload the controller of a pod that has none. */
  | (PodItem & { act: 'adopt' })
  /** Orphans a pod that no longer matches the selector, and removes its marks. */
  | (PodItem & { act: 'release' });

export type StoppingMove = Extract<Move, StopItem>;

export type MoveAction = Move['act'];

/**
 * A write that was rejected (`refused`) or whose outcome is unknown. Its pod counts as disrupted until the write is
 * resolved (docs/write-protocol.md).
 */
export interface UnresolvedWrite {
  act: MoveAction;
  pod: string;
  uid?: string;
  resourceVersion?: string;
  outcome: 'refused' | 'unknown';
  /** The reason for the rejection. Kept only for the first few writes (payload-size.ts). */
  message?: string;
  /** For a rejected create, the backoff of this pod name. */
  backOff?: BackOff;
}

/** The PersistentVolumeClaim fields that the planner uses. */
export interface VolumeClaimSummary {
  isTerminating: boolean;
  deletedAtMs?: number;
}

/** When a pod left the EndpointSlices of some Services. */
export interface Departure {
  /** Infinite while one lists it as ready. Without `isSeen`, it is the time from which they are known to lack it. */
  atMs: number;
  isSeen: boolean;
}

/** A pod whose create was issued, but which has not been observed yet. */
export interface IssuedPod extends IndexAssignment {
  pod: string;
  revision: string;
  hostPorts?: HostPorts;
}

/**
 * The latest time of each hook command, in epoch milliseconds. Retry and skip apply to the runs that had failed by
 * then. Abort applies to the runs that had started by then.
 */
export interface HookCommandTimes {
  retriedAtMs?: number;
  skippedAtMs?: number;
  abortedAtMs?: number;
}

/** The user's lifecycle hook commands. The inherited fields apply to all pods, and `pods` to single pods by name. */
export interface HookCommandState extends HookCommandTimes {
  pods?: Record<string, HookCommandTimes>;
  /** Retries requested with `retry: true` in the spec, which applies to one hook type. */
  hooks?: Partial<Record<LifecycleHookType, Pick<HookCommandTimes, 'retriedAtMs'>>>;
  /** The target revision and when it became the target (0 if unknown). Older failures belong to an earlier attempt. */
  target?: { revision: string; sinceMs: number };
}

/** The retry backoff of an operation that keeps failing. */
export interface BackOff {
  /** The number of consecutive failures. */
  count: number;
  /** The earliest time of the next attempt, in epoch milliseconds. */
  untilMs: number;
}

/** The backoff after rejected creates. */
export interface CreateBackOff extends BackOff {
  /** The number of pods after the last wave with creates. Absent if that wave left no create rejected. */
  podCount?: number;
}

/** What the workflow tells the planner. Activity payloads have these fields, so their names must not change. */
export interface PlannerState {
  /** If null, no pod is updated and new pods get the stable revision. */
  allowance: Allowance | null;
  unresolved: UnresolvedWrite[];
  issued: IssuedPod[];
  /** A GameStatefulSet takes the delay from the per-name backoff in `unresolved` instead. */
  backOff: CreateBackOff;
  startFailures?: StartFailures;
  /** The user's retry, skip and abort commands for lifecycle hooks. */
  gates: HookCommandState;
  /** All replicas have existed at the same time, even if the status does not record that yet. */
  createdInFull?: true;
  /** No pod of the workload has ever been ready. Absent if one has, or if that is unknown. */
  hasNeverServed?: true;
  /** A failure has aborted the rollout, and not a person. */
  isAbortAutomatic?: true;
  /** The rollout has not passed its last step. */
  hasStepsAhead?: true;
  /** The plan is for the leader in outage mode, not for the workflow. See core/workload/outage. */
  isOutage?: true;
}

/** The observed state of one workload. Code shared by both kinds takes `PlanInput<GameWorkload>`. */
export interface PlanInput<W extends GameWorkload = GameDeployment> extends PlannerState {
  workload: W;
  /** All revisions of the workload, in any order. */
  revisions: Revision[];
  /** The objects behind `revisions`, which also hold the prewarm progress. */
  controllerRevisions?: ControllerRevision[];
  /** The revision of the template in the spec. */
  updateRevision: string;
  /** The last revision that finished its rollout. */
  stableRevision: string;
  /** The pods that this workload controls, including terminating ones, plus `orphans`. */
  pods: Pod[];
  /** The subset of `pods` without a controller. They are adopted before any other move. */
  orphans?: Pod[];
  /** Owned pods that no longer match the selector and must be orphaned. Not included in `pods`. */
  unselected?: Pod[];
  /** Pods of other owners, or of none, that may use a new pod's claims. Read only if a create or an update depends on them. */
  otherPods?: Pod[];
  /** The backups that lock a claim of the namespace. */
  locks?: readonly ComputeNodeBackup[];
  /** The stored spec has a `maxSurge`, which outage mode has removed from `workload`. */
  hasSurgeInSpec?: boolean;
  /** Names that a GameStatefulSet needs, but that are taken by pods it does not own. */
  takenNames?: string[];
  nodes: Record<string, NodeSummary>;
  /** The node cache may be out of date, so `nodes` must not be used to justify a force deletion. */
  areNodesStale?: true;
  /** Finds a PersistentVolumeClaim of a GameStatefulSet's pod. */
  findVolumeClaim?: (name: string) => VolumeClaimSummary | undefined;
  /** Finds the pods of other workloads that were given this host port. */
  findOtherPortUsers?: (port: number) => readonly Pod[];
  /** Without an answer, every restart in place closes the readiness gate. */
  listReadyReaders?: () => readonly ReadyReader[] | undefined;
  /** Without this function, no restart waits for proxies. Without an answer, it waits a fixed time. */
  findDeparture?: (pod: Pod, services: readonly string[]) => Departure | undefined;
  /** From `decideProxyLag`. Defaults to that of a usual cluster. */
  proxyLagMs?: number;
  /** For a pod that has become unready in a delivery: a time at which it was so already. Without it, the wait is fixed. */
  findUnreadySinceMs?: (pod: Pod) => number;
  /** The recently deleted worlds of the namespace, as far as this process has seen them end. */
  listEndedPods?: () => readonly EndedPod[];
  /** That list lacks the pods that were gone before this time. */
  seesEndsSinceMs?: number;
  hookRuns: HookRun[];
  /** The HookRuns that evictions and deletions have started. Their pod owns them. */
  listRemovalRuns?: (pod: Pod) => readonly HookRun[];
  /** The HookTemplates in the namespace, by name. */
  hookTemplates: Record<string, HookTemplate>;
  /** A revision that failed dry-run validation. No pod is created at it or updated to it. */
  invalidRevision?: string;
  /** The admission policy that checks claims is not in force. Absent if it is, or if that is unknown. */
  isClaimPolicyMissing?: true;
  /** Absent for the `default` namespace. */
  temporalNamespace?: string;
  nowMs: number;
  /** Varies between plans; new pod names are derived from it. */
  seed: string;
}

/** Explains why the workload is not progressing. */
export interface Blocker {
  reason: keyof typeof BLOCKER_REASONS;
  message: string;
  pod?: string;
  sinceMs?: number;
  /** The message has a time of its own, so `sinceMs` is not appended. */
  hasTime?: true;
  /** When the claim that the pod waits for was deleted. */
  deletedAtMs?: number;
  /** From this time on, the wait needs a person. */
  overdueAtMs?: number;
  /** The pod waits for its players, and for no hook of the user's. */
  waitsForPlayers?: true;
  /** It waits because its node is drained, and not for an update or a scale-in. */
  isDrained?: true;
  /** The blocker is informational and does not stop progress. */
  isNotice?: true;
  /** An updated pod is not available, so the progress deadline runs even if another blocker would stop it. */
  runsClock?: true;
}

export interface Plan {
  moves: Move[];
  /** Issued pod names that are no longer needed. */
  retired: string[];
  counts: Counts;
  /** The number of pods in any state, including terminating ones. */
  podCount: number;
  /** The number of pods that are expected to change soon. It sets the pace of planning. */
  podsInFlight: number;
  /** The limits as absolute numbers, for the status. */
  resolved: { replicas: number; partition: number; maxUnavailable: number; maxSurge: number };
  /**
   * Everything that the allowance permits is done: the counts match, updated pods are available and nothing is in
   * flight.
   */
  reached: boolean;
  blockers: Blocker[];
  /** A wait for pods that is unlikely to end without a person. */
  trouble?: Cause<Reason>;
  /** Pods are starting, restarting or terminating, or hooks are running. */
  inTransition: boolean;
  /** What to remember once the moves are applied. Absent if that is nothing. */
  startFailures?: StartFailures;
  /**
   * When to plan again without an event, in epoch milliseconds: a grace period, minReadySeconds or backoff ends then.
   */
  lookAgainAtMs?: number;
  worlds: PlanWorlds;
  /** A new request for pulls, and the ControllerRevision that stores it. */
  pulls?: { owner: ControllerRevision['metadata']; request: PullRequest };
}

/** Which worlds are ahead of the stable revision, before the moves. */
export interface PlanWorlds {
  record: WorldRecord;
  apply(moves: Move[], partition: number): Move[];
  nameChanged(): string | undefined;
  withSafeguard(safeguards: Safeguards | undefined): Safeguards | undefined;
}
