/** What a workload's page shows. Times are ISO 8601. */

import type { PlayerWait, RevisionRole, StepProgress } from '../../client/workload/description-types.ts';
import type { HookCard } from './hook-card.ts';
import type { Activity, Badge, ObjectPage, Section, TroubledPod, Worlds } from './pages.ts';

export interface StepRow extends StepProgress {
  parts: string[];
}

/** In order of urgency. A server in a stop shows its phase. The last six tell more about one that is in none. */
export const POD_STATES = [
  'Failing',
  'Saving',
  'Waiting',
  'Leaving',
  'Restarting',
  'Reopening',
  'Not ready',
  'Terminating',
  'Occupied',
  'Ready',
  'Claimed',
  'Free',
] as const;
export type PodState = (typeof POD_STATES)[number];

export interface PodRow {
  name: string;
  revision: string;
  state: PodState;
  detail?: string;
  /** Of its running containers. */
  images: string[];
  node?: string;
  /** Its count, or what its game last said. */
  players?: string;
  /** Whether it is held, or named by a step. */
  zone?: string;
  isRestartable: boolean;
  /** The IDs of its claims, with commas, unless Holdfast holds the claim itself. */
  claim?: string;
  /** Its host ports and the addresses of its node. A free or claimed pod without host ports has its own IPs. */
  address?: string[];
  restarts: number;
  createdAt?: string;
}

export interface Pods {
  total: number;
  revisions: { name: string; role: RevisionRole; images: string[]; counts: Partial<Record<PodState, number>> }[];
  /** The most urgent ones. */
  pods: PodRow[];
}

export interface RevisionRow {
  name: string;
  number: number;
  role: RevisionRole;
  images: string[];
  changeCause?: string;
  /** Its template differs from the spec's. */
  isRestorable: boolean;
  createdAt: string;
  /** The rollouts to it, newest first. */
  rollouts: RolloutRow[];
}

export interface RolloutRow {
  outcome?: Badge;
  startedAt?: string;
  endedAt?: string;
  log: Activity[];
  /** Of its workflow run in the Temporal UI. */
  url?: string;
}

export interface Revisions {
  /** Newest first. */
  history: RevisionRow[];
  diff?: { from: string; to: string; text: string };
}

export interface WorkloadPage extends ObjectPage {
  type: 'workload';
  /** The last one is the update of the remaining pods. Empty without canary steps. */
  steps: StepRow[];
  backgroundHook?: string;
  playerWait?: PlayerWait;
  mayRestartPods?: boolean;
  troubledPods: TroubledPod[];
  pods: Section<Pods>;
  hooks: Section<HookCard[]>;
  revisions: Section<Revisions>;
  worlds?: Worlds;
}
