/** What a Release knows about its members and their clusters. */

import type { Command, CommandSpec } from '../../crds/command.ts';
import type { ComputeNode } from '../../crds/compute/compute-node.ts';
import type { Deployment, ReplicaSet } from '../../crds/deployment.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { ReleaseGate } from '../../crds/workload-status.ts';
import type { RebuildState } from '../compute-node/rebuild/state.ts';
import type { Content } from '../config-maps/template.ts';
import type { Misconfiguration } from './misconfigured.ts';
import type { ReleaseReason } from './reasons.ts';

export interface ReleaseKey {
  namespace: string;
  name: string;
}

export type MemberObject = GameWorkload | Deployment | ComputeNode;

export interface MemberObjects {
  object: MemberObject;
  /** Those of a Deployment, by ascending revision. */
  replicaSets: ReplicaSet[];
  /** The newest Command that the Release has sent to it. */
  lastCommand?: Command;
}

/**
 * - `Pending`: its status does not describe its spec yet, or a VM is busy.
 * - `Unmanaged`: nothing holds back its rollout, or a restart would not update the VM.
 * - `Waiting`: for admission.
 * - `Paused`: by its owner, before admission.
 * - `Updated`: all pods are, and its rollout stays open for confirmation.
 * - `Failed`: stalled or aborted.
 * - `Current`: it has nothing to update.
 */
export type MemberState =
  'Pending' | 'Unmanaged' | 'Waiting' | 'Paused' | 'Updating' | 'Updated' | 'Failed' | 'Current';

export interface Member extends Judgment {
  /** `gamedeployment/lobby`, or `eu/gamedeployment/lobby` in another cluster. */
  id: string;
  cluster: string;
  kind: MemberObject['kind'];
  name: string;
  uid: string;
  generation: number;
  createdAtMs: number;
  /** Those of its pod template, or the image and user data of a VM that can be rebuilt. */
  images: string[];
  /** The ConfigMaps of its revision. */
  contents?: Content[];
  labels: Record<string, string>;
  version: string | undefined;
  lastCommand?: Command;
}

export interface Judgment {
  state: MemberState;
  /** Absent without an open rollout. It stays `Admitted` while a member that has begun is `Waiting` again. */
  gate?: ReleaseGate;
  /** What an admission is bound to. */
  revision?: string;
  /** The hashes of its template's revision and of its stable one. Absent while its status is about an earlier spec. */
  template?: string;
  stable?: string;
  /** The index of its canary step. Absent after the last one. */
  step?: number;
  /** It is `Current`, but has released ordinals that wait for an admission. */
  hasWaitingZones?: true;
  /** Its rollout returns to a revision that was stable earlier, without steps. */
  isRollingBack?: boolean;
  /** Its template is a new revision, but only takes back the last version. */
  isRevert?: boolean;
  /** It has an available pod, or is a VM that is ready. */
  isServing: boolean;
  /** It has the pods that it needs, which may be none. */
  isAvailable: boolean;
  isAborted: boolean;
  /** Set only for a VM with `onImageChange: Rebuild`. */
  rebuild?: RebuildState;
  /** Identifies the image and user data of that VM's root disk. */
  disk?: string;
  /** A VM that is ready as soon as qemu runs. */
  lacksProbe?: boolean;
  /** It has worlds that older versions must stay away from. With `newer`, some are known to have a newer revision. */
  hasWorlds?: 'newer' | 'any';
  /** For a `Pending` member: its last status showed a failure, or `ConfigChanging` may hide one. */
  hadFailed?: boolean;
  /** Why it has failed, is paused or is unmanaged, or the upgrade that a VM waits for. It changes only when that cause does. */
  cause?: string;
  /** The message of its verdict, if that is a failure. It may still be `Updating`. */
  trouble?: string;
  /** When an `Updating` VM is overdue: the later of `atMs`, and `afterMs` from its record's `unreadySince`. */
  deadline?: { cause: string; atMs?: number; afterMs?: number };
  isOverdue?: true;
  /** It has nothing to do until players leave, whether or not it is admitted. */
  waitsForPlayers?: boolean;
  /** Some of its pods have its template. Set only for a game workload, as is `sequence`. */
  hasUpdatedPods?: boolean;
  /** Grows with each decision of its rollout, and so orders its statuses. */
  sequence?: number;
  /** The servers of a fleet that have another revision than its template's: some are free, or all are claimed. */
  oldServers?: 'free' | 'claimed';
  /** The ordinals that are held at another revision than its template's. */
  heldOrdinals?: number[];
  /** What an aborted member still has of its template: pods that take new players, or only running matches. */
  remains?: 'pods' | 'matches';
  /** It needs pods, and none is available. */
  isDown?: boolean;
}

export interface ClusterProblem {
  reason: Extract<ReleaseReason, 'ClusterUnreachable' | 'ClusterForbidden' | 'InvalidKubeconfig' | 'SecretMissing'>;
  /** The same on every replica, and free of credentials. It names neither the cluster nor the field. */
  message: string;
}

/** `connecting` lasts a few seconds at most, at the start and after a lost watch. */
export type ClusterState = { state: 'ready' } | { state: 'connecting' } | ({ state: 'failed' } & ClusterProblem);

/** Only a ready cluster has members. */
export type ClusterView = ClusterState & {
  name: string;
  address?: string;
  /** Those of a kubeconfig that has worked. */
  hosts?: string[];
  members: Member[];
  survey?: NamespaceSurvey;
};

/** The workloads of a namespace, whether or not they are members. IDs are `<kind>/<name>`. */
export interface NamespaceSurvey {
  /** Those of any Release. */
  misconfigured: SurveyedMisconfiguration[];
  /** The Releases that are known to reach the namespace. Undefined if its own cannot be read. */
  releases: string[] | undefined;
  find(id: string): { hasLabel: boolean; editedAtMs: number } | undefined;
}

export type SurveyedMisconfiguration = Misconfiguration & { id: string; editedAtMs: number };

/** A Command to create, without what only its cluster knows. */
export interface MemberCommand {
  /** The ID of the member. */
  member: string;
  cluster: string;
  /** Follows from the member and its previous Command, so that two attempts create only one. */
  name: string;
  release: string;
  spec: Omit<CommandSpec, 'user'> & { notAfter: string };
}

/** What the workflow of a Release has noted so far. */
export interface NoteCursor {
  /** When it began to take notes. */
  sinceMs: number;
  /** The last entry of `status.log`: its time, and how many entries had that time. */
  log?: { time: string; count: number };
  /** The version that `members` and `isFull` are about. */
  version?: string;
  members?: NotedMember[];
  /** A note has said that members are left out. */
  isFull?: boolean;
}

export interface NotedMember {
  member: string;
  /** Hashes that identify its run, and the revision that this run rolls out. A VM has no revision. */
  run: string;
  revision?: string;
  outcome?: 'Completed' | 'Aborted' | 'Superseded' | 'Gone' | 'Failed';
}
