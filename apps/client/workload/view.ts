/** What operations and pages read of a workload, whatever its kind. */

import type { Tally } from '../../../core/claims/tally.ts';
import type { PlayerState } from '../../../core/pods/player-state.ts';
import type { RecordedRevision } from '../../../core/revisions/revisions.ts';
import type { RollbackRequest } from '../../../core/rollout/rollback-request.ts';
import type { RolloutKind } from '../../../core/rollout/target.ts';
import type { RolloutResult } from '../../../core/rollout/types.ts';
import type { FleetStatus } from '../../../crds/fleet.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { GameWorkload, GameWorkloadStatus } from '../../../crds/game-workload.ts';
import type { HeldOrdinal, ReleasedOrdinal } from '../../../crds/held-ordinals.ts';
import type { Condition, KubernetesObject } from '../../../crds/kubernetes.ts';
import type { ServerWait } from './description-types.ts';

export type WorkloadKind = RolloutKind;

export interface WorkloadKey {
  kind: WorkloadKind;
  namespace: string;
  name: string;
}

/**
 * A game workload is its own view, and the view of a Deployment is derived from its ReplicaSets and rollout record.
 * `holdfast get -o json` prints views as they are, including the fields that this type omits.
 */
export interface WorkloadView extends KubernetesObject {
  kind: WorkloadKind;
  spec: Pick<GameWorkload['spec'], 'replicas' | 'selector' | 'template' | 'updateStrategy' | 'players' | 'config'> &
    Pick<GameDeployment['spec'], 'fleet' | 'preDeleteUpdateStrategy' | 'preInplaceUpdateStrategy'>;
  status?: WorkloadStatusView;
}

type StatusField =
  | 'observedGeneration'
  | 'replicas'
  | 'readyReplicas'
  | 'updatedReplicas'
  | 'currentRevision'
  | 'previousRevisions'
  | 'updateRevision'
  | 'currentStepIndex'
  | 'pauseConditions'
  | 'canary'
  | 'prewarm'
  | 'release'
  | 'waiting'
  | 'commands'
  | 'images'
  | 'config'
  | 'moving';

export interface WorkloadStatusView extends Pick<GameWorkloadStatus, StatusField> {
  conditions?: Condition[];
  fleet?: FleetStatus;
  heldOrdinals?: HeldOrdinal[];
  releasedOrdinals?: ReleasedOrdinal[];
  heldReplicas?: number;
  /** Only while a Deployment with traffic weights has a rollout. */
  traffic?: TrafficView;
}

export interface TrafficView {
  /** The percentage of the requests that the canary Service gets. */
  weight: number;
  /** The rollout has completed, and the stable Service is taking over the new pods. */
  isHandingOver: boolean;
}

export interface RevisionCount {
  name: string;
  /** Like the numbers of the status, this and `ready` leave out claimed pods, which no rollout changes. */
  pods: number;
  ready: number;
  /** Both are absent if the revision has no free or claimed pod. */
  free?: number;
  claimed?: number;
}

/** A pod that has been asked for its players. */
export interface Server {
  name: string;
  /** Stands for the pod in the leader's Lease. */
  key: string;
  state: PlayerState;
  players?: number;
  /** Set while a stop waits for the server. */
  wait?: ServerWait;
}

export interface HistoryEntry extends RecordedRevision, RevisionCount {
  /** From the annotation `kubernetes.io/change-cause`, as one line of at most 200 characters. */
  changeCause?: string;
  /** How the last rollout to this revision ended. Absent if none has, or it was not recorded. */
  outcome?: RolloutResult['outcome'];
  /** The details of that rollout. Deployments do not store them. */
  result?: RolloutResult;
  /** That and the rollouts before it, newest first. */
  results?: RolloutResult[];
  /** Set if `holdfast rollback` or the dashboard started that rollout. */
  rollbackRequest?: RollbackRequest;
  /** The query of `spec.players` that its pods have last answered, as JSON. */
  playersQuery?: string;
  /** Of a fleet's canary, while it has a share of the matches. */
  matches?: Tally;
  /** One of its pods may have players. */
  isOccupied?: true;
}

export const describeTraffic = ({ weight, isHandingOver }: TrafficView): string =>
  isHandingOver ? 'all to the new revision; handing over to the stable Service' : `${weight}% to the canary`;

/** Formats a workload as kubectl does: `gamedeployment/lobby`. */
export const formatWorkloadName = ({ kind, metadata: { name } }: WorkloadView): string =>
  `${kind.toLowerCase()}/${name}`;
