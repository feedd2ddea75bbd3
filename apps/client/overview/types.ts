/**
 * One object of the overview, as the dashboard and `holdfast get` show it. Times are ISO 8601. The browser loads this file,
 * so it must import nothing.
 */

export const TARGET_KINDS = [
  'GameDeployment',
  'GameStatefulSet',
  'Deployment',
  'Release',
  'ComputeNode',
  'PlayerGuard',
] as const;
export type TargetKind = (typeof TARGET_KINDS)[number];

export interface TargetKey {
  kind: TargetKind;
  namespace: string;
  name: string;
}

/** In order of urgency. `failed` and `waiting` need attention. */
export const TONES = ['failed', 'waiting', 'progressing', 'queued', 'healthy', 'idle'] as const;
export type Tone = (typeof TONES)[number];

export interface Badge {
  tone: Tone;
  label: string;
}

export interface Status extends Badge {
  /** Why it needs attention, as its condition `NeedsAttention` or its staleness says. Absent if it needs none. */
  reason?: string;
  message: string;
  since?: string;
  /** The wait ends by itself at this time. */
  until?: string;
}

/** Why a status is not being kept up to date. */
export interface Staleness {
  reason: 'NoLeader' | 'TemporalUnavailable' | 'Contradicted';
  message: string;
  since?: string;
}

/** What a command would go on past. */
export interface KnownFailure {
  /** Stays the same while only details change, such as a count of restarts. An answer is valid for one `id`. */
  id: string;
  message: string;
}

export interface ProgressCount {
  done: number;
  total: number;
  /** Such as `updated`. */
  unit: string;
}

/** Printed by `holdfast get -o json`, so the names must not change. */
export interface PlayerCount {
  count: number;
  /** Their players are not in `count`. */
  silentServers: number;
}

export function describePlayers({ count, silentServers }: PlayerCount): string {
  const players = `${count} ${count === 1 ? 'player' : 'players'}`;
  return silentServers === 0
    ? players
    : `${players}, ${silentServers} silent ${silentServers === 1 ? 'server' : 'servers'}`;
}

export interface GuardServerRow {
  pod: string;
  state: string;
  players: string;
  phase: string;
  wait?: { text: string; since: string; hookRun: string };
}

export interface Row extends TargetKey {
  status: Status;
  stale?: Staleness;
  /** Such as `Step 2`, or the stage of a Release. */
  position?: string;
  progress?: ProgressCount;
  /** The free and claimed pods of a workload that takes claims. */
  claims?: string;
  players?: PlayerCount;
  /** The images of a workload, the version of a Release, the size of a VM or the selector of a guard. */
  detail: string;
  /** Those of a workload's pods, which differ from its template's during a rollout and after an abort. */
  images?: string[];
  labels?: Record<string, string>;
  release?: string;
}
