/** What an apply would do. `holdfast plan -o json` prints these as they are, so the names must not change. */

import type { RootStorage } from '../../crds/compute/disks.ts';
import type { NetworkMode } from '../../crds/compute/machine.ts';
import type { IntOrString } from '../../crds/kubernetes.ts';
import type { ReleaseWindow } from '../../crds/release/stage.ts';
import type { KeyChanges } from '../config-maps/keys.ts';
import type { SkipReason, Step } from '../rollout/types.ts';

/** In the order in which they happen within a step. `create` leaves out the pods that replace recreated ones. */
export const POD_ACTIONS = [
  'scaleIn',
  'create',
  'recreate',
  'resize',
  'restart',
  'hotPatch',
  'reload',
  'relabel',
  'surgeDelete',
] as const;
export type PodAction = (typeof POD_ACTIONS)[number];

export interface PodChange {
  action: PodAction;
  reason?: string;
  /** The pod's revision before the change. */
  revision?: string;
  /** The HookTemplates that run for the pod. */
  hookBefore?: string;
  hookAfter?: string;
}

export interface PodGroup extends PodChange {
  count: number;
  /** Only pods that exist now have a name. Empty for a Deployment. */
  pods: string[];
}

export type WaitReason = 'Suspended' | 'Paused' | 'Release' | 'Prewarm';

/** Its parts happen in the order of the fields. */
export interface PreviewStep extends Pick<Step, 'pause' | 'onFailure'> {
  /** The index of the canary step. Absent before the first and after the last. */
  index?: number;
  pods: PodGroup[];
  /** For a step that changes either of them. The canary's pods count under `pods` once they replace the old ones. */
  traffic?: { weight: number; canaryPods: number };
  hook?: string;
  waitsFor?: WaitReason[];
}

export interface RolloutPreview {
  /** `rollsBack` is a return to the stable revision. `continues` and `staysAborted` are about the open rollout. */
  state: 'starts' | 'rollsBack' | 'continues' | 'staysAborted';
  fromRevision: string;
  toRevision: string;
  /** The target of the open rollout that this one ends. */
  supersedes?: string;
  skipReason?: SkipReason;
  backgroundHook?: string;
}

/** The output has only the message. Code that looks for a finding uses the other fields, so that any wording may change. */
export interface Finding {
  message: string;
  code?: 'PodForbidden' | 'HookUnusable' | 'NotAdmitted';
  /** Tells apart the findings of one code. */
  subject?: string;
  /** The message may contain values of the manifest, which the plan then hides. */
  quotesServer?: true;
}

export const toFinding = (message: string): Finding => ({ message });

export interface Findings {
  /** What would stop the rollout until someone intervenes. */
  blockers: Finding[];
  warnings: string[];
}

export interface ConfigChange {
  configMap: string;
  renamedFrom?: string;
  /** Absent if one of the two contents cannot be read. */
  keys?: KeyChanges;
}

export interface GuardPreview {
  name: string;
  /** Whether the stops wait for players. */
  waits: 'yes' | 'no' | 'unknown' | 'notEnforced';
  /** Those that were last counted on the pods that may stop. */
  players?: number;
  /** The HookTemplate that runs before each stop. */
  hook?: string;
  /** Follows the guard's name. */
  message: string;
}

export interface WorkloadPreview extends Findings {
  rollout?: RolloutPreview;
  /** The ConfigMaps of `spec.config` whose content the rollout changes. */
  config?: ConfigChange[];
  /** The limits in pods. */
  pace: { maxUnavailable: number; maxSurge: number };
  /** How many pods run at the end of a rollout with traffic weights. */
  peakPods?: number;
  /** A pod counts once for each thing that happens to it. */
  totals: Record<PodAction, number>;
  /** How many of `totals.scaleIn` would be deleted without the apply too. */
  earlierScaleIn?: number;
  /** The number of existing pods to which nothing happens. */
  untouched: number;
  /** How many of `untouched` are claimed. Absent if none is. */
  claimed?: number;
  /** The unclaimed pods that end at an old revision. */
  outdated?: { count: number; reason: string };
  /** The pods that end at another revision because their ordinals are held. They are not in `outdated`. */
  held?: string[];
  /** The pods of `steps` whose hook waits for players, or for a game that has stopped answering. */
  waitsForPlayers?: { occupied: string[]; silent: string[] };
  /** The PlayerGuards of the pods that stop. */
  guards?: GuardPreview[];
  /** Counts the restarts in place. `reason` is that of the first pod whose gate closes. */
  readinessGate?: { closes: number; staysOpen: number; unknown: number; reason?: string };
  steps: PreviewStep[];
}

export interface VmPreview extends Findings {
  power: 'create' | 'start' | 'stop' | 'restart' | 'none';
  /** The fields that need a new pod, and when the VM gets it. */
  machineChange?: {
    fields: string[];
    /** The reason of the condition RestartRequired, if the VM's Release restarts it for an upgrade. */
    upgrade?: string;
    appliesAt: 'now' | 'nextRestart' | 'nextStart' | 'release';
  };
  growsDiskToGiB?: number;
  /** Of a new VM. Without `storage`, its cluster decides, or it takes an existing disk. */
  settings?: { networkMode: NetworkMode; storage?: RootStorage; isExistingDisk: boolean };
}

export interface StagePreview extends Pick<Step, 'pause' | 'onFailure'> {
  name: string;
  /** The members in the Release's own cluster, in the order of their admission. */
  members: string[];
  /** Those of them that wait for this stage after the apply. */
  waiting: string[];
  otherClusters: string[];
  maxConcurrent: IntOrString;
  windows?: ReleaseWindow[];
  waitForMatches?: boolean;
  hook?: string;
}

export interface ReleasePreview extends Findings {
  version: string;
  /** The version is new, so the release begins at its first stage. */
  starts: boolean;
  /** The open version that this one ends. */
  supersedes?: string;
  /** The version returns members to their earlier revisions, so its stages have no hooks, pauses or windows. */
  rollback?: true;
  stages: StagePreview[];
}

export interface FieldChange {
  path: string;
  change: 'added' | 'removed' | 'changed';
  /** Only for replicas and images. Other values may be secret. */
  from?: string;
  to?: string;
}
