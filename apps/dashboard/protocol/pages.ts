/** What each page shows. Times are ISO 8601. */

import type { CommandSpec } from '../../../crds/command.ts';
import type {
  Badge,
  GuardServerRow,
  KnownFailure,
  ProgressCount,
  Row,
  Status,
  TargetKey,
  TargetKind,
  Tone,
} from '../../client/overview/types.ts';
import type { HookCard } from './hook-card.ts';

export { matchesLabelSelector, parseRequirement } from '../../../core/util/label-selector.ts';
export { describePlayers, TARGET_KINDS, TONES } from '../../client/overview/types.ts';
export type { Badge, ProgressCount, Row, TargetKey, TargetKind, Tone };

export interface ProblemPage {
  type: 'problem';
  reason: 'forbidden' | 'notFound' | 'notInstalled' | 'unreadable';
  message: string;
}

/** A part of a page that needs objects of its own, which may be slow to read or forbidden. */
export type Section<T> = { state: 'loading' } | { state: 'refused'; message: string } | { state: 'ready'; data: T };

export interface OverviewPage {
  type: 'overview';
  /** Absent for all namespaces. */
  namespace?: string;
  /** The user may not list all namespaces, so this is the default one. */
  isNarrowed?: boolean;
  /** Keyed, so that a change of one row sends only that row. */
  rows: Record<string, Row>;
  forbiddenKinds: TargetKind[];
  /** Why it is unknown whether the statuses are up to date. */
  unverified?: string;
}

export interface Action {
  verb: CommandSpec['verb'];
  label: string;
  step?: number;
  stage?: string;
  revision?: string;
  emphasis?: 'primary' | 'danger';
  /** What will happen. If set, the page asks first. */
  consequence?: string;
  failure?: KnownFailure;
}

/** What a click agrees to. */
export const meaningOf = ({ failure, ...action }: Action): object => ({ ...action, failure: failure?.id });

/** A button that changes the spec, instead of sending a command. */
export interface Edit {
  verb: 'rollback' | 'restart';
  label: string;
  /** Defaults to the choice of `holdfast rollback`. */
  toRevision?: string;
  withWorlds?: boolean;
  /** Restarts only this pod. */
  pod?: string;
  emphasis?: 'primary';
}

export interface LogTail {
  text: string;
  /** The size limit has cut off the end. */
  isCut: boolean;
}

export interface TroubledPod {
  name: string;
  node?: string;
  reason: string;
  /** The kubelet's or the scheduler's, if it has given one. */
  message: string;
  /** The number of other pods with the same trouble. */
  others: number;
  container?: { name: string; image: string; restarts: number; exit?: string };
  /** Absent if the container has not started. */
  log?: Section<LogTail>;
  isPreviousLog: boolean;
}

export interface WarningRow {
  object: string;
  reason: string;
  message: string;
  count: number;
  time: string;
}

export interface Fact {
  label: string;
  value: string;
}

export interface ConditionRow {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  since?: string;
}

export interface Activity {
  time?: string;
  what: string;
  by?: string;
  /** A Command proves `by`. */
  isVerified?: boolean;
  detail?: string;
}

export interface ObjectPage extends Row {
  uid: string;
  /** Only those that the user may send. Absent until that is known. */
  actions?: Action[];
  /** Empty unless the user may patch the object. Known together with `actions`. */
  edits?: Edit[];
  mayEdit?: boolean;
  /** What to do about a failure that no command ends. */
  remedy?: string;
  /** What the commands are about, for their confirmations. */
  subject?: Fact[];
  /** The user may use none of the buttons that apply now. */
  isReadOnly?: boolean;
  facts: Fact[];
  conditions: ConditionRow[];
  /** Newest first. */
  warnings: Section<WarningRow[]>;
  /** Newest first. */
  activity: Section<Activity[]>;
  /** A guard has none. */
  workflow?: { id: string; url?: string };
}

export interface GridCell {
  badge: Badge;
  message?: string;
  members: number;
  updated: number;
  updating: number;
  failed: number;
  /** The most urgent members. Only those in the dashboard's cluster have a `key`. */
  tiles: { name: string; badge: Badge; key?: TargetKey }[];
}

export interface StageRow {
  name: string;
  /** In `spec.stages`. A rollback lists the last stage first. */
  index: number;
  badge: Badge;
  isCurrent: boolean;
  /** Its concurrency, windows, hook and pause. */
  rules: string[];
  /** Finds its members in the overview, along with any that an earlier stage has taken. */
  selector: string;
  /** By cluster name, for the clusters of the stage. */
  cells: { cluster: string; cell: GridCell }[];
}

export interface ReleasePage extends ObjectPage {
  type: 'release';
  clusters: string[];
  stages: StageRow[];
  /** The most urgent of the members in this cluster that need attention. */
  stuck: (TargetKey & { status: Status })[];
  /** Can exceed the length of `stuck`. */
  stuckCount: number;
  leftOut: { object: string; reason: string; message: string }[];
  /** Can exceed the length of `leftOut`. */
  leftOutCount: number;
  hooks: Section<HookCard[]>;
  versions: { version: string; outcome: Badge; startedAt?: string; endedAt?: string }[];
}

export interface WorldBackupRow extends BackupRow {
  revision: string;
  consistency?: string;
}

export interface World {
  claim: string;
  locks: string[];
  /** The newest ones. */
  backups: WorldBackupRow[];
  /** Can exceed the length of `backups`. */
  count: number;
}

export interface Worlds {
  claims: Section<World[]>;
  /** Can exceed the length of `claims`. */
  count: number;
  mayRollBack?: boolean;
}

export interface GuardPage extends ObjectPage {
  type: 'guard';
  worlds?: Worlds;
  /** Those with a wait come first. */
  servers: GuardServerRow[];
  /** Can exceed the length of `servers`. */
  serverCount: number;
  wayOut?: { advice: string; command: string };
}

export interface MigrationCard {
  badge: Badge;
  route: string;
  message: string;
  percent?: number;
  /** Those that are still to come have no time. */
  phases: { phase: string; at?: string }[];
}

export interface BackupRow {
  name: string;
  badge: Badge;
  size?: string;
  createdAt?: string;
  message?: string;
}

export interface VmPage extends ObjectPage {
  type: 'vm';
  troubledPods: TroubledPod[];
  migration?: MigrationCard;
  backups: Section<BackupRow[]>;
  console: 'available' | 'forbidden' | 'notRunning';
}
