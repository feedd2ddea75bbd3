import type { ReleaseCommand } from '../../core/release/commands.ts';
import type { ReleaseKey } from '../../core/release/types.ts';
import type { ReleaseCluster } from '../../crds/release/release.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';

export interface ReleaseArgs {
  key: ReleaseKey;
  /** Those of the spec. A deleted Release no longer tells where its members are. */
  clusters: ReleaseCluster[];
}

/** What the workflow shows and waits for. It has no member lists, so its size does not depend on their number. */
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
  clusters: ReleaseCluster[];
}

export interface ReleaseActivities {
  /** Returns null if the Release is gone. */
  syncRelease(key: ReleaseKey): Promise<ReleaseReport | null>;
  applyReleaseCommand(key: ReleaseKey, command: ReleaseCommand): Promise<{ response: string } | { rejection: string }>;
  /** Tells the members that have an open rollout. Returns what could not be told. */
  abandonMembers(key: ReleaseKey, clusters: ReleaseCluster[]): Promise<string[]>;
}
