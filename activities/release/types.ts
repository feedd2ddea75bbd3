import type { ReleaseCommand } from '../../core/release/commands.ts';
import type { NoteCursor, ReleaseKey } from '../../core/release/types.ts';
import type { ReleaseCluster } from '../../crds/release/release.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';

export interface ReleaseArgs {
  key: ReleaseKey;
  /** Those of the spec. A deleted Release no longer tells where its members are. */
  clusters: ReleaseCluster[];
  /** Only continue-as-new sets it. */
  cursor?: NoteCursor;
}

/** What the workflow shows and waits for. Its lists are bounded, whatever the number of members. */
export interface ReleaseReport extends Pick<ReleaseStatus, 'version' | 'phase'> {
  reason: string;
  message: string;
  stageIndex: number;
  /** When a pause ends or a window opens. */
  untilMs?: number;
  /** What the activity did. */
  changes: string[];
  /** Markdown for the Temporal UI. */
  details: string;
  /** What happened after the sync's cursor. */
  notes: string[];
  /** Absent if it is unchanged. */
  cursor?: NoteCursor;
  clusters: ReleaseCluster[];
}

export interface ReleaseActivities {
  /** Returns null if the Release is gone. */
  syncRelease(key: ReleaseKey, cursor: NoteCursor): Promise<ReleaseReport | null>;
  applyReleaseCommand(key: ReleaseKey, command: ReleaseCommand): Promise<{ response: string } | { rejection: string }>;
  /** Tells the members that have an open rollout. Returns what could not be told. */
  abandonMembers(key: ReleaseKey, clusters: ReleaseCluster[]): Promise<string[]>;
}
